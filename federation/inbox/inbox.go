package inbox

import (
	"context"
	"crypto/rsa"
	"errors"
	"hash/maphash"
	"io"
	"log/slog"
	"net/http"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/federation/activitypub"
	"shoal/federation/httpsig"
	"shoal/internal/network/httpd"
	"shoal/internal/network/listen"
	"shoal/internal/sys/keyed"
	"shoal/internal/sys/obs"
)

// maxBodyBytes limits an activity's size in bytes. PeerTube's largest activity, the Update of a
// video with ten resolutions, is 60 kB.
const maxBodyBytes = 1 << 20

// retryAfter is the Retry-After delay of 429 and 503 responses.
const retryAfter = 30 * time.Second

// Patterns are the ServeMux patterns of the shared inbox and of the account and channel inboxes.
// All inboxes are handled alike, because an activity names its own target.
var Patterns = []string{"POST /inbox", "POST /accounts/{name}/inbox", "POST /video-channels/{name}/inbox"}

// Keys looks up actors' public keys. *actors.Actors implements it.
type Keys interface {
	httpsig.KeySource
	// Near reports whether a key lookup is cached, so that Key would return without a fetch.
	Near(name string, refresh bool) bool
	// Known returns the cached key, however old, without fetching. The ok result is false if no key
	// is cached or the key was invalidated.
	Known(name string) (owner string, key *rsa.PublicKey, ok bool)
}

// Taker is the handler for incoming activities. Take receives an activity that is verified to come
// from its actor. The sender is the actor that delivered it, either the author or a forwarder. An
// activity without effect is not an error. Take must return only temporary errors, because the
// sender is told to retry.
type Taker interface {
	Take(ctx context.Context, sender string, a *activitypub.Activity) error
}

// Options configures an Inbox.
type Options struct {
	Keys    Keys
	Taker   Taker
	Host    string // this instance's host, including any port
	Now     func() time.Time
	MinBits int // minimum key size; 0 for httpsig.MinBits
	// Muted, if not nil, reports whether a host is blocked. Its activities are dropped without
	// verifying the signature, except for a Follow, which gets a response.
	Muted func(ctx context.Context, host string) (bool, error)
	// Related, if not nil, reports whether a host follows or is followed by this instance. Such
	// hosts have reserved capacity for key fetches.
	Related func(ctx context.Context, host string) (bool, error)
	Log     *slog.Logger
	Metrics prometheus.Registerer
}

// Inbox is the http.Handler for Patterns.
type Inbox struct {
	o    Options
	seed maphash.Seed // for the keys of all tables

	// Rate limits, concurrency limits and queues. limits.go explains each.
	requestLimiter, keyRateByAddress, keyRateBySite, keyRateByHost, followLimiter, commentLimiter *keyed.Limiter[uint64]
	bodySlots, keyFetches                                                                         slotTable
	keyLocks, hostSlots, subjectLocks                                                             keyed.Semaphore[uint64]
	dedup                                                                                         dedupCache

	activities *prometheus.CounterVec // by outcome
	counters   counters
}

// New returns an Inbox.
func New(o Options) *Inbox {
	return &Inbox{
		o:                o,
		seed:             maphash.MakeSeed(),
		counters:         counters{started: o.Now(), successes: map[string]int{}, errors: map[string]int{}},
		requestLimiter:   newLimiter(maxRequests, requestWindow),
		keyRateByAddress: newLimiter(keyRateByAddress, keyRateWindow),
		keyRateBySite:    newLimiter(keyRateBySite, keyRateWindow),
		keyRateByHost:    newLimiter(keyRateByHost, keyRateWindow),
		followLimiter:    newLimiter(maxFollows, followWindow),
		commentLimiter:   newLimiter(maxComments, commentWindow),
		keyLocks:         keyed.Semaphore[uint64]{Slots: 1, MaxWaiting: maxWaiting},
		hostSlots:        keyed.Semaphore[uint64]{Slots: maxActivePerHost, MaxWaiting: maxWaiting},
		subjectLocks:     keyed.Semaphore[uint64]{Slots: 1, MaxWaiting: maxWaiting},
		dedup:            dedupCache{processed: map[uint64]dedupEntry{}},
		activities: obs.Must(o.Metrics).CounterVec("shoal_inbox_activities_total",
			"Activities received from remote instances, by outcome: "+
				"taken (accepted), repeated (duplicate), refused (rejected) or later (sender asked to retry).", "outcome"),
	}
}

// ServeHTTP responds with 204 to an authentic activity, whatever its effect, as PeerTube does. It
// responds with 4xx to an invalid or unauthenticated one, and with 429 or 503 if the sender should
// retry.
func (in *Inbox) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// Disable keep-alive. PeerTube may send on a connection that this server has closed as idle,
	// and does not retry that activity.
	if r.ProtoMajor == 1 {
		w.Header().Set("Connection", "close")
	}
	outcome, err := in.handle(r)
	in.activities.WithLabelValues(outcome).Inc()
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	e, ok := errors.AsType[*httpd.Error](err)
	if ok && (e.Status == http.StatusServiceUnavailable || e.Status == http.StatusTooManyRequests) {
		w.Header().Set("Retry-After", strconv.Itoa(int(retryAfter/time.Second)))
	}
	in.o.Log.Debug("incoming activity rejected", "error", err)
	httpd.WriteError(w, err)
}

const (
	outcomeAccepted  = "taken" // these are the values of the metric's "outcome" label
	outcomeDuplicate = "repeated"
	outcomeRefused   = "refused"
	outcomeDeferred  = "later"
)

// refuse returns the metric outcome and the HTTP error for a rejected activity.
func refuse(status int, message string, cause error) (string, error) {
	outcome := outcomeRefused
	if status == http.StatusServiceUnavailable || status == http.StatusTooManyRequests {
		outcome = outcomeDeferred
	}
	return outcome, &httpd.Error{Status: status, Message: message, Cause: cause}
}

// handle reads, authenticates and processes one request. The outcome result is the request's label
// in the metrics.
func (in *Inbox) handle(r *http.Request) (outcome string, _ error) {
	addressKey := in.addressKey(r)
	if !in.requestLimiter.Allow(addressKey, in.o.Now()) {
		return refuse(http.StatusTooManyRequests, "too many activities from this IP address; retry later", nil)
	}
	release, ok := in.bodySlots.acquire(addressKey, maxBodiesPerAddress)
	if !ok {
		return refuse(http.StatusTooManyRequests, "too many concurrent requests from this IP address; retry later", nil)
	}
	defer release()
	hasUnknownLength := r.ContentLength < 0
	if hasUnknownLength || r.ContentLength > largeBodySize {
		// A large body needs two more slots in the same table. The table's other keys are hashes, so
		// these two keys are in practice unused.
		largeFromAddress := slotKey{addressKey + 1, maxLargePerAddress}
		largeFromAnyone := slotKey{0, maxLargeTotal}
		release, ok := acquireAll(&in.bodySlots, largeFromAddress, largeFromAnyone)
		if !ok {
			return refuse(http.StatusServiceUnavailable, "too many concurrent large activities; retry later", nil)
		}
		defer release()
	}
	body, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, maxBodyBytes))
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return refuse(http.StatusRequestEntityTooLarge, "activity exceeds the 1 MiB limit", err)
	} else if err != nil {
		return refuse(http.StatusBadRequest, "incomplete request body", err)
	}
	a, err := activitypub.DecodeActivity(body)
	if err != nil {
		return refuse(http.StatusBadRequest, err.Error(), nil)
	}
	if blocked, err := in.isBlocked(r.Context(), a); err != nil {
		return refuse(http.StatusServiceUnavailable, "server temporarily unavailable; retry later", err)
	} else if blocked {
		return outcomeRefused, nil
	}
	a.Text = body
	siteKey := in.networkKey("site", r, listen.SiteBits) // like addressKey, but for a whole IPv6 /48
	sender, err := in.authenticate(r, body, a, keyFetcher{in, addressKey, siteKey})
	if err != nil {
		return refuse(authStatus(err), publicMessage(err), err)
	}
	if sender == "" { // acknowledge the activity, but ignore it
		return outcomeRefused, nil
	}
	in.counters.begin()
	outcome, err = in.process(r, body, a, sender)
	in.counters.end(a.Type, err)
	return outcome, err
}

// isBlocked reports whether to drop an activity because its actor's host is blocked. A Follow is
// let through, so that the handler can answer it with a Reject.
func (in *Inbox) isBlocked(ctx context.Context, a *activitypub.Activity) (bool, error) {
	if in.o.Muted == nil || a.Type == activitypub.TypeFollow {
		return false, nil
	}
	return in.o.Muted(ctx, activitypub.HostOf(a.Actor))
}

// process passes an authenticated activity to the handler, unless it exceeds a rate limit or is a
// duplicate. It first waits until earlier activities about the same object have finished, and until
// the sender's host has fewer than maxActivePerHost activities in progress.
func (in *Inbox) process(r *http.Request, body []byte, a *activitypub.Activity, sender string) (outcome string, _ error) {
	// subjectKey identifies the object that the activity is about. It includes the sender, so that a
	// forwarded copy does not make the actor's own delivery look like a duplicate.
	subjectKey := in.hash("about", sender, a.Actor, subjectID(a))
	hostKey := in.hash("host", activitypub.HostOf(sender))
	now := in.o.Now()
	if isFollowMirrorOrReport(a) && (!in.followLimiter.Allow(in.addressKey(r), now) || !in.followLimiter.Allow(hostKey, now)) {
		return refuse(http.StatusServiceUnavailable, "too many follows and reports from this instance; retry later", nil)
	}
	if isCommentOrRating(a) && !in.commentLimiter.Allow(in.addressKey(r), in.o.Now()) {
		return refuse(http.StatusServiceUnavailable, "too many comments and ratings from this IP address; retry later", nil)
	}
	for _, queue := range []struct {
		semaphore *keyed.Semaphore[uint64]
		key       uint64
	}{{&in.subjectLocks, subjectKey}, {&in.hostSlots, hostKey}} {
		release, err := acquire(r.Context(), queue.semaphore, queue.key)
		if err != nil {
			return refuse(http.StatusServiceUnavailable, "too many queued activities from this instance; retry later", err)
		}
		defer release()
	}
	requestKey := in.hash("request", sender, string(httpsig.SignatureValue(r)))
	duplicate, err := in.unlessDuplicate(requestKey, subjectKey, body, func() error {
		return in.o.Taker.Take(r.Context(), sender, a)
	})
	switch {
	case err != nil:
		return refuse(http.StatusServiceUnavailable, "server temporarily unavailable; retry later", err)
	case duplicate:
		return outcomeDuplicate, nil
	}
	return outcomeAccepted, nil
}
