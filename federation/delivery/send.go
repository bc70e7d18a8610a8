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

// This file sends one item of work to a remote inbox and classifies the outcome. An item is either
// a direct activity, which is queued for that inbox alone, or the next entry of the change log
// after the inbox's cursor. The subject of an entry is the object that changed, such as a video. A
// forwarded activity was written on another instance, such as a remote comment that this instance
// passes on to its followers.

const (
	// mediaType is the Content-Type that PeerTube sends, without a charset.
	mediaType = "application/activity+json"
	// slowThreshold is the response time beyond which a host counts as slow. It is also the timeout
	// for forwarded activities. An inbox that hits that timeout gets no forwarded activities for
	// the next skipForwardedPeriod, because they would delay its other activities.
	slowThreshold, skipForwardedPeriod = 3 * time.Second, 10 * time.Minute
	// maxResponse limits how much of a response body is read. The body is not used.
	maxResponse = 64 << 10
	// localRetryDelay is the retry delay after a local error.
	localRetryDelay = 30 * time.Second
)

// outcomeKind classifies the outcome of a delivery.
type outcomeKind int

const (
	outcomeDone        outcomeKind = iota // accepted, or permanently rejected
	outcomeRefused                        // temporarily rejected by the inbox
	outcomeGone                           // the inbox no longer exists
	outcomeUnreachable                    // the host is unreachable or asks for a delay
	outcomeLocalError                     // not sent because of a local problem
)

// result is the outcome of delivering an item.
type result struct {
	outcome       outcomeKind
	seen          int64 // log position that the item covered
	caughtUp      bool  // no later change log entry existed
	responded     bool  // the host responded
	unauthorized  bool  // the status was 401 or 403
	forwarded     bool  // the message was a forwarded activity
	elapsed       time.Duration
	minRetryDelay time.Duration // minimum retry delay
	error         string
}

// deliverItem delivers one item to its inbox.
func (l *leader) deliverItem(ctx context.Context, work *item) result {
	// If the signing key was replaced, the inbox must learn the new key before anything else.
	if r, done := l.rekey(ctx, work); !done {
		return r
	}
	if work.directID > 0 {
		return l.deliverDirectActivity(ctx, work)
	}
	return l.deliverNextChange(ctx, work)
}

// deliverDirectActivity delivers the direct activity that the item names.
func (l *leader) deliverDirectActivity(ctx context.Context, work *item) result {
	actor, body, ok, err := l.loadDirect(ctx, work.directID)
	if err != nil {
		return l.localFailure(ctx, err)
	}
	if !ok { // the activity was evicted from the full queue, or is withdrawn
		return result{outcome: outcomeDone}
	}
	return l.send(ctx, work.inbox, publish.Message{Actor: actor, Body: body})
}

// deliverNextChange delivers the first change log entry after the item's cursor.
func (l *leader) deliverNextChange(ctx context.Context, work *item) result {
	// Only the first entry is sent. The second entry shows whether the inbox is then caught up.
	changes, err := l.o.Catalog.News(ctx, work.cursor, 2)
	if err != nil {
		return l.localFailure(ctx, err)
	}
	if len(changes) == 0 {
		return result{seen: work.logPosition, caughtUp: true}
	}
	change := changes[0]
	isKeyChange := change.Video == catalog.KeyChange
	// The entry marks a replacement of the signing key that is newer than this item, so deliverItem's
	// call of rekey may have missed it. Retry later instead of moving the cursor past it.
	if isKeyChange && change.Seq > work.logPosition {
		return l.localFailure(ctx, errNotReady)
	}
	all, err := l.messages(ctx, work, change)
	if err != nil {
		return l.localFailure(ctx, err)
	}
	// The entry for a key replacement has no messages, because rekey has sent them. If the inbox
	// accepted the new key, count that as a response, which ends any earlier failure.
	r := result{responded: isKeyChange && work.rekeying.accepted} // the zero outcome is outcomeDone
	for _, m := range all {
		if m, ok := work.messageToSend(m); ok {
			elapsed := r.elapsed
			r = l.send(ctx, work.inbox, m)
			r.elapsed = max(r.elapsed, elapsed) // report the slowest of the messages
		}
		if r.outcome != outcomeDone {
			break
		}
	}
	r.seen, r.caughtUp = change.Seq, len(changes) == 1
	return r
}

// messageToSend converts a message to the inbox's dialect, and reports whether the inbox should get it.
func (i *item) messageToSend(m publish.Message) (publish.Message, bool) {
	// Except is set only on a forwarded activity, which is never sent back to its origin host.
	isSkippedForward := m.Except != "" && (m.Except == activitypub.HostOf(i.inbox) || i.skipForwarded)
	m, isWanted := m.In(i.dialect)
	return m, isWanted && followsAny(m.Locals, i.follows) && !isSkippedForward
}

// messages returns the messages that an inbox must receive for a change log entry.
//
// The cursor does not prove that the inbox knows the subject. The entry may have moved to the end
// of the log before the inbox was served, or a response may have been lost. Unless the inbox
// certainly knows the subject, it gets both the creation and the later changes, without duplicates.
// A deletion is always sent.
//
// An entry has three log positions: First is where its subject first became public, Since is where
// it last became public (unless it is Gone, which means withdrawn), and Seq is its latest change.
func (l *leader) messages(ctx context.Context, work *item, change catalog.News) (all []publish.Message, err error) {
	const forNewSubject, forKnownSubject = true, false
	// The subject became public after the inbox was last caught up, so the inbox may not know it.
	if change.Since > work.caughtUpSeq && !change.Gone {
		all, err = l.renderer.render(ctx, change, forNewSubject)
		if err != nil {
			return all, err
		}
		// The subject has not changed since its first publication, so there are no updates to add.
		if change.Seq == change.First {
			return all, nil
		}
	}
	// Add the messages for an inbox that already knows the subject.
	updates, err := l.renderer.render(ctx, change, forKnownSubject)
	all = slices.Clip(all) // the slice is shared with the cache
	isCertainlyNew := change.Since > work.cursor && !change.Gone
	for _, m := range updates {
		// StandardOnly messages are posts about a video, for software such as Mastodon. An inbox that
		// is only now getting the video itself would show them as additional posts.
		if m.StandardOnly && isCertainlyNew {
			continue
		}
		if !slices.ContainsFunc(all, func(msg publish.Message) bool { return bytes.Equal(msg.Body, m.Body) }) {
			all = append(all, m)
		}
	}
	return all, err
}

// followsAny reports whether an inbox follows any of the local actors whose followers should
// receive a message.
func followsAny(locals, follows []string) bool {
	return slices.ContainsFunc(locals, func(name string) bool { return slices.Contains(follows, name) })
}

// localFailure returns the result for an item that was not sent because of a problem on this node.
// It logs only the first of several consecutive failures.
func (l *leader) localFailure(ctx context.Context, err error) result {
	if errors.Is(err, errNotReady) {
		return result{outcome: outcomeLocalError, minRetryDelay: pollInterval}
	}
	if ctx.Err() == nil && !l.localFailureLogged.Swap(true) {
		l.o.Log.Warn("failed to render activity; retrying", "error", err)
	}
	return result{outcome: outcomeLocalError, minRetryDelay: localRetryDelay}
}

// signError marks a local failure to sign a request.
type signError struct{ error }

func (e signError) Unwrap() error { return e.error }

// send posts a message to an inbox. A forwarded activity is not retried after an error status or a
// timeout, and such errors do not count as failures of the inbox. A third party may be the cause,
// for example if the recipient cannot fetch the author's key.
func (l *leader) send(ctx context.Context, inbox string, m publish.Message) result {
	return l.sendSigned(ctx, inbox, m, l.o.Sign)
}

type signFunc func(r *http.Request, body []byte, actor string) error

// sendSigned is like send, with a replacement for Options.Sign.
func (l *leader) sendSigned(ctx context.Context, inbox string, m publish.Message, sign signFunc) result {
	start, forwarded := time.Now(), m.Except != ""
	var timeout time.Duration
	if forwarded {
		timeout = slowThreshold
	}
	_, err := l.o.Client.Do(ctx, fetch.Request{
		Method: http.MethodPost, URL: inbox, Accept: activitypub.Accept, ContentType: mediaType, Body: m.Body, Limit: maxResponse,
		Timeout: timeout,
		Sign:    func(r *http.Request) error { return l.signInTurn(r, m, sign) },
	})
	if ctx.Err() != nil {
		return result{outcome: outcomeLocalError}
	}
	forwardTimedOut := forwarded && errors.Is(err, context.DeadlineExceeded)
	// A signing error is a local failure. The exception is a forwarded activity whose timeout
	// expired while it waited for signLock, which is handled like any other timeout below.
	var signErr signError
	if errors.As(err, &signErr) && !forwardTimedOut {
		return l.localFailure(ctx, err)
	}
	l.localFailureLogged.Store(false) // lets localFailure log the next failure
	r := classify(err)
	forwardRefused := forwarded && r.responded && err != nil
	if forwardTimedOut || forwardRefused {
		r = result{} // a failed forward counts as done, so that it is not retried
	}
	r.elapsed, r.forwarded = time.Since(start), forwarded
	l.metrics.requestSeconds.Observe(r.elapsed.Seconds())
	l.metrics.messages.WithLabelValues(outcomeLabel(r.outcome, err)).Inc()
	return r
}

// signInTurn signs a request once no other request is being signed. Its errors are signErrors.
func (l *leader) signInTurn(r *http.Request, m publish.Message, sign signFunc) error {
	select {
	case l.signLock <- struct{}{}:
	case <-r.Context().Done():
		return signError{r.Context().Err()}
	}
	defer func() { <-l.signLock }()
	start := time.Now()
	if err := sign(r, m.Body, m.Actor); err != nil {
		return signError{err}
	}
	l.yieldCPU(r.Context(), time.Since(start))
	return nil
}

// yieldCPU pauses after a signature, the main cost of a message, to leave CPU time for this node's
// live streams. With the pause, 10,000 messages take three minutes instead of 24 s on one core, but
// they delay frames by only 4 ms instead of 130 ms (measured by the fediverse benchmark).
func (l *leader) yieldCPU(ctx context.Context, elapsed time.Duration) {
	if l.o.Busy == nil || !l.o.Busy() {
		return
	}
	// Pause for eight times as long as the signature took, but for at most 15 ms. The caller still
	// holds signLock, so the pause also delays all other signatures.
	_ = retry.Sleep(ctx, min(8*elapsed, 15*time.Millisecond))
}

// outcomeLabel returns the "result" label of shoal_delivery_messages_total.
func outcomeLabel(outcome outcomeKind, err error) string {
	switch {
	case outcome != outcomeDone:
		return "failed"
	case err != nil && !errors.Is(err, fetch.ErrTooLarge):
		return "refused"
	}
	return "taken"
}

// classify converts a request's error, which may be nil, to a delivery result. Permanent errors
// count as outcomeDone, because a retry would not help.
func classify(err error) result {
	if s, ok := errors.AsType[*fetch.StatusError](err); ok {
		r := result{responded: true, minRetryDelay: s.RetryAfter, error: s.Error()}
		r.unauthorized = s.Status == http.StatusUnauthorized || s.Status == http.StatusForbidden
		switch {
		case s.Status == http.StatusGone:
			r.outcome = outcomeGone
		// 429 and 502 to 504 concern the whole host, not just this inbox.
		case s.Status == http.StatusTooManyRequests, s.Status >= http.StatusBadGateway && s.Status <= http.StatusGatewayTimeout:
			r.outcome = outcomeUnreachable
		case fetch.Temporary(err):
			r.outcome = outcomeRefused
		}
		return r
	}
	switch {
	case err == nil, errors.Is(err, fetch.ErrTooLarge): // ErrTooLarge implies a 2xx status
		return result{responded: true}
	case errors.Is(err, fetch.ErrInvalidURL):
		return result{error: failureReason(err)}
	}
	return result{outcome: outcomeUnreachable, error: failureReason(err)}
}

// failureReason returns the short failure reason to store for a request that got no response. The
// strings are kept in the replicated state, and failureText translates them for display.
func failureReason(err error) string {
	var dnsErr *net.DNSError
	var certErr *tls.CertificateVerificationError
	var netErr net.Error
	switch {
	case errors.As(err, &dnsErr) && dnsErr.IsNotFound:
		return "the name is not known"
	case errors.As(err, &dnsErr):
		return "the name cannot be looked up"
	case errors.As(err, &certErr):
		return "its certificate is not valid"
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded), errors.As(err, &netErr) && netErr.Timeout():
		return "no answer in time"
	case errors.Is(err, syscall.ECONNREFUSED):
		return "nobody listens there"
	}
	for _, known := range []error{fetch.ErrForbidden, fetch.ErrRedirect, fetch.ErrInvalidURL} {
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
