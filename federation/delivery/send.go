package delivery

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"shoal/federation/activitypub"
	"shoal/federation/publish"
	"shoal/internal/catalog"
	"shoal/internal/network/fetch"
	"shoal/internal/sys/retry"
)

const (
	// mediaType is the Content-Type that PeerTube sends, without a charset.
	mediaType = "application/activity+json"
	// slow is the response time beyond which a host counts as slow, and the timeout for forwarded
	// activities. An inbox that hits that timeout gets no forwarded activities for the duration
	// spare, because they would delay its other news.
	slow, spare = 3 * time.Second, 10 * time.Minute
	// maxAnswer limits how much of a response body is read. The body is not used.
	maxAnswer = 64 << 10
	// rest is the retry delay after a local error.
	rest = 30 * time.Second
)

// fate classifies the outcome of a delivery.
type fate int

const (
	passed  fate = iota // accepted, or permanently rejected
	refused             // temporarily rejected by the inbox
	gone                // the inbox no longer exists
	away                // the host is unreachable or asks for a delay
	ours                // not sent because of a local problem
)

// result is the outcome of delivering an item.
type result struct {
	fate     fate
	seen     int64 // log position that the item covered
	even     bool  // no later news entry existed
	answered bool  // the host responded
	hearsay  bool  // the message was a forwarded activity
	took     time.Duration
	wait     time.Duration // minimum retry delay
	error    string
}

// hand delivers one item to its inbox.
func (l *leader) hand(ctx context.Context, i *item) result {
	if i.letter > 0 {
		actor, body, ok, err := l.open(ctx, i.letter)
		switch {
		case err != nil:
			return l.fault(ctx, err)
		case !ok:
			return result{} // evicted from the full queue
		}
		return l.send(ctx, i.inbox, publish.Message{Actor: actor, Body: body})
	}
	news, err := l.o.Catalog.News(ctx, i.cursor, 2)
	if err != nil {
		return l.fault(ctx, err)
	}
	if len(news) == 0 {
		return result{seen: i.last, even: true}
	}
	all, err := l.messages(ctx, i, news[0])
	if err != nil {
		return l.fault(ctx, err)
	}
	r := result{}
	for _, m := range all {
		if meant(m.Locals, i.follows) && (m.Except == "" || m.Except != activitypub.HostOf(i.inbox) && !i.spared) {
			took := r.took
			r = l.send(ctx, i.inbox, m)
			r.took = max(r.took, took)
		}
		if r.fate != passed {
			break
		}
	}
	r.seen, r.even = news[0].Seq, len(news) == 1
	return r
}

// messages returns what an inbox must receive for a news entry. The cursor does not prove that the
// inbox knows the subject: the entry may have moved to the end of the log before the inbox was
// served, or a response may have been lost. Unless the inbox certainly knows the subject, it gets
// both the creation and the later changes, without duplicates. A deletion is always sent.
func (l *leader) messages(ctx context.Context, i *item, n catalog.News) (all []publish.Message, err error) {
	if n.Since > i.even && !n.Gone {
		if all, err = l.press.print(ctx, n, true); err != nil || n.Seq == n.First {
			return all, err
		}
	}
	rest, err := l.press.print(ctx, n, false)
	all = slices.Clip(all) // the slice is shared with the cache
	for _, m := range rest {
		if !slices.ContainsFunc(all, func(said publish.Message) bool { return bytes.Equal(said.Body, m.Body) }) {
			all = append(all, m)
		}
	}
	return all, err
}

// meant reports whether an inbox follows any of the local actors that a message is for.
func meant(locals, follows []string) bool {
	return slices.ContainsFunc(locals, func(name string) bool { return slices.Contains(follows, name) })
}

func (l *leader) fault(ctx context.Context, err error) result {
	if errors.Is(err, errUnready) {
		return result{fate: ours, wait: beat}
	}
	if ctx.Err() == nil && !l.faulty.Swap(true) {
		l.o.Log.Warn("failed to render activity; retrying", "error", err)
	}
	return result{fate: ours, wait: rest}
}

// errSign marks a local failure to sign a request.
type errSign struct{ error }

func (e errSign) Unwrap() error { return e.error }

// send posts a message to an inbox. A forwarded activity is not retried after an error status or a
// timeout, and neither counts against the inbox. The cause may be a third party, for example an
// author whose key the recipient cannot fetch.
func (l *leader) send(ctx context.Context, inbox string, m publish.Message) result {
	begun, hearsay := time.Now(), m.Except != ""
	var timeout time.Duration
	if hearsay {
		timeout = slow
	}
	_, err := l.o.Client.Do(ctx, fetch.Request{
		Method: http.MethodPost, URL: inbox, Accept: activitypub.Accept, ContentType: mediaType, Body: m.Body, Limit: maxAnswer,
		Timeout: timeout,
		Sign: func(r *http.Request) error {
			select {
			case l.pen <- struct{}{}:
			case <-r.Context().Done():
				return errSign{r.Context().Err()}
			}
			defer func() { <-l.pen }()
			took := time.Now()
			if err := l.o.Sign(r, m.Body, m.Actor); err != nil {
				return errSign{err}
			}
			l.breathe(r.Context(), time.Since(took))
			return nil
		},
	})
	if ctx.Err() != nil {
		return result{fate: ours}
	}
	late := hearsay && errors.Is(err, context.DeadlineExceeded)
	if sign := (errSign{}); errors.As(err, &sign) && !late {
		return l.fault(ctx, err)
	}
	l.faulty.Store(false)
	r := judge(err)
	if late || hearsay && r.answered && err != nil {
		r = result{}
	}
	r.took, r.hearsay = time.Since(begun), hearsay
	l.metrics.seconds.Observe(r.took.Seconds())
	l.metrics.messages.WithLabelValues(outcome(r.fate, err)).Inc()
	return r
}

// breathe pauses after a signature, the main cost of a message, to leave CPU time for this node's
// live streams. On one core, 10,000 messages then take three minutes instead of 24 s and delay
// frames by 4 ms instead of 130 ms (bench, section fediverse).
func (l *leader) breathe(ctx context.Context, took time.Duration) {
	if l.o.Busy == nil || !l.o.Busy() {
		return
	}
	_ = retry.Sleep(ctx, min(8*took, 15*time.Millisecond))
}

func outcome(f fate, err error) string {
	switch {
	case f != passed:
		return "failed"
	case err != nil && !errors.Is(err, fetch.ErrTooLarge):
		return "refused"
	}
	return "taken"
}

// judge classifies the result of a request.
func judge(err error) result {
	if s := (*fetch.StatusError)(nil); errors.As(err, &s) {
		r := result{answered: true, wait: s.RetryAfter, error: s.Error()}
		switch {
		case s.Status == http.StatusGone:
			r.fate = gone
		case s.Status == http.StatusTooManyRequests, s.Status >= http.StatusBadGateway && s.Status <= http.StatusGatewayTimeout:
			r.fate = away
		case fetch.Temporary(err):
			r.fate = refused
		}
		return r
	}
	switch {
	case err == nil, errors.Is(err, fetch.ErrTooLarge): // ErrTooLarge implies a 2xx status
		return result{answered: true}
	case errors.Is(err, fetch.ErrAddress):
		return result{error: words(err)}
	}
	return result{fate: away, error: words(err)}
}

// words returns the short failure reason to store for a request that got no response.
func words(err error) string {
	var name *net.DNSError
	var cert *tls.CertificateVerificationError
	var timeout net.Error
	switch {
	case errors.As(err, &name) && name.IsNotFound:
		return "the name is not known"
	case errors.As(err, &name):
		return "the name cannot be looked up"
	case errors.As(err, &cert):
		return "its certificate is not valid"
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded), errors.As(err, &timeout) && timeout.Timeout():
		return "no answer in time"
	case errors.Is(err, syscall.ECONNREFUSED):
		return "nobody listens there"
	}
	for _, known := range []error{fetch.ErrForbidden, fetch.ErrRedirect, fetch.ErrAddress} {
		if errors.Is(err, known) {
			return known.Error()
		}
	}
	return "the connection broke"
}

// failureText maps the failure reasons stored in replicated state to their display text.
var failureText = strings.NewReplacer(
	"the name is not known", "host not found",
	"the name cannot be looked up", "DNS lookup failed",
	"its certificate is not valid", "invalid TLS certificate",
	"no answer in time", "request timed out",
	"nobody listens there", "connection refused",
	"the connection broke", "connection failed",
)
