package livecaptions

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/internal/live/broadcast"
	"shoal/internal/live/speech"
	"shoal/internal/media"
	"shoal/internal/sys/health"
)

const (
	// pageTimeout is how long an open typing page may be silent. It reports every 3 s.
	pageTimeout = 5 * time.Second
	// maxTextGap is how long software or an encoder may send no text before the check counts that as
	// a fault. The fault is reported only after a further grace period.
	maxTextGap = 10 * time.Second
	// maxTypingGap replaces maxTextGap while the typing page is open. A typist sends whole lines, and
	// leaves out music and applause.
	maxTypingGap = time.Minute
)

var (
	captionerLost    = speech.NewReason("captioner_lost", false)   // an error: the typing page is gone
	captionerStopped = speech.NewReason("captioner_stopped", true) // only a warning: the text has stopped
)

// activity is what the ingest node has heard from the captioners of a broadcast, in any language.
type activity struct {
	session string
	textAt  time.Time // zero if there has been no text
	pageAt  time.Time // when a typing page last reported
}

// follow records the current session, and forgets the activity if that belongs to another broadcast.
// A rollover, which splits one broadcast into consecutive sessions, keeps the activity.
func (a *activity) follow(session string) {
	if session != a.session && session != broadcast.NextSession(a.session) {
		*a = activity{}
	}
	a.session = session
}

func (a *activity) note(p *post, session string) {
	a.follow(session)
	if p.FromPage {
		a.pageAt = time.Now()
	}
	if slices.ContainsFunc(p.Fragments, func(f fragment) bool { return strings.TrimSpace(f.Text) != "" }) {
		a.textAt = time.Now()
	}
}

// fault returns why there are no captions, or nil, and for how long the captioner has not been heard.
func (a *activity) fault() (*health.Reason, time.Duration) {
	sinceText, sincePage := time.Since(a.textAt), time.Since(a.pageAt)
	// The last text counts as typed if a typing page was open when it arrived, or has been since.
	wasTyped := a.textAt.Sub(a.pageAt) < pageTimeout
	switch {
	case sinceText < pageTimeout: // text this recent shows that the captioner is connected
		return nil, 0
	case wasTyped && sincePage >= pageTimeout: // the page was closed or has lost its connection
		return captionerLost, min(sinceText, sincePage)
	case wasTyped && sinceText < maxTypingGap, sinceText < maxTextGap: // a normal pause
		return nil, 0
	}
	return captionerStopped, sinceText
}

// CaptionerCheck reports whether the captions of this node's broadcasts continue once they have begun.
func (s *Service) CaptionerCheck(detector speech.Detector) health.Check {
	return health.Check{
		Name:    "captioner",
		Scope:   health.OfBroadcast,
		Reasons: []*health.Reason{captionerLost, captionerStopped},
		Observe: func(ctx context.Context) ([]health.Result, error) { return s.observeCaptioners(ctx, detector), nil },
	}
}

// observeCaptioners returns a result for each local stream that has had text or has a caption link. A
// gap in the text is a problem only if the detector reports that speech is being missed.
func (s *Service) observeCaptioners(ctx context.Context, detector speech.Detector) (results []health.Result) {
	for _, id := range s.opts.Lives.LocalStreams() {
		a := s.activityOf(id)
		if a.textAt.IsZero() {
			if s.linkOf(ctx, id) != nil {
				results = append(results, health.NotDue(string(id)))
			}
			continue
		}
		switch reason, unheard := a.fault(); {
		case reason == nil:
			results = append(results, health.Kept(string(id)))
		case detector.IsMissed(ctx, id, unheard):
			detail := fmt.Sprintf("The last text arrived %.0f s ago.", time.Since(a.textAt).Seconds())
			results = append(results, reason.Broken(string(id), detail))
		default:
			results = append(results, health.NotDue(string(id)))
		}
	}
	return results
}

func (s *Service) activityOf(id media.LiveID) activity {
	s.mu.Lock()
	defer s.mu.Unlock()
	if st := s.streams[id]; st != nil {
		return st.input.activity
	}
	return activity{}
}
