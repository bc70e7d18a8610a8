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
)

const (
	// mediaType is PeerTube's, without a charset.
	mediaType = "application/activity+json"
	// slow is how long an answer may take before a host counts as one that keeps us waiting. That long is waited for one to what others
	// wrote; an inbox that takes longer gets nothing of that kind for a while: its own news wait behind it.
	slow, spare = 3 * time.Second, 10 * time.Minute
	// maxAnswer is how much of an answer is read. It says nothing that we need.
	maxAnswer = 64 << 10
	// rest is how long a host waits when the fault is ours.
	rest = 30 * time.Second
)

// fate is what becomes of an item.
type fate int

const (
	passed  fate = iota // it was taken, or never will be
	refused             // the inbox does not take it now
	gone                // there is no such inbox any more
	away                // the host does not answer, or asks for time
	ours                // it could not be made yet
)

// result is how it went with an item.
type result struct {
	fate     fate
	seen     int64 // the news that it stood for
	even     bool  // there were none after it
	answered bool  // by the host
	hearsay  bool  // it was what others wrote
	took     time.Duration
	wait     time.Duration // until it is tried again, at least
	error    string
}

// hand gives an inbox an item.
func (l *leader) hand(ctx context.Context, i *item) result {
	if i.letter > 0 {
		actor, body, ok, err := l.open(ctx, i.letter)
		switch {
		case err != nil:
			return l.fault(ctx, err)
		case !ok:
			return result{} // it had to make room for others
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

// messages are what an inbox gets for a piece of news. Its cursor does not say for certain whether it knows the subject: this may have
// moved on in the log before the inbox's turn came, and the answer to what it did take may have been lost. So, unless it surely knows
// it, it is told of the subject's appearance and of what has changed since it may have heard of it, once if that is the same; and of its
// end in any case.
func (l *leader) messages(ctx context.Context, i *item, n catalog.News) (all []publish.Message, err error) {
	if n.Since > i.even && !n.Gone {
		if all, err = l.press.print(ctx, n, true); err != nil || n.Seq == n.First {
			return all, err
		}
	}
	rest, err := l.press.print(ctx, n, false)
	all = slices.Clip(all) // it is shared
	for _, m := range rest {
		if !slices.ContainsFunc(all, func(said publish.Message) bool { return bytes.Equal(said.Body, m.Body) }) {
			all = append(all, m)
		}
	}
	return all, err
}

// meant says whether a message for followers of some names is for one who follows others.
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

// errSign marks what is wrong on our side of a request.
type errSign struct{ error }

func (e errSign) Unwrap() error { return e.error }

// send makes the request. What others wrote is sent once: an inbox may refuse it, or take its time, for what is neither its fault nor
// ours, such as an author whose key it cannot get. That says nothing of what comes next.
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

// breathe leaves lives on this node the processor for a while after a signature, which is most of what a message costs. So 10,000
// messages take three minutes, on one core, instead of 24 s; and frames come 4 ms later meanwhile instead of 130 (bench, section fediverse).
func (l *leader) breathe(ctx context.Context, took time.Duration) {
	if l.o.Busy == nil || !l.o.Busy() {
		return
	}
	select {
	case <-time.After(min(8*took, 15*time.Millisecond)):
	case <-ctx.Done():
	}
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

// judge says what an answer, or none, means for a message.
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
	case err == nil, errors.Is(err, fetch.ErrTooLarge): // that is only said of an answer 2xx
		return result{answered: true}
	case errors.Is(err, fetch.ErrAddress):
		return result{error: words(err)}
	}
	return result{fate: away, error: words(err)}
}

// words says in few words why there was no answer.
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
