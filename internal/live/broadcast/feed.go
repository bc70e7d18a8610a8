package broadcast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"shoal/internal/live/vitals"
	"shoal/internal/media"
)

const (
	// goLivePollInterval is how often a feed checks whether the owner has pressed "Go live" or
	// revoked the key. It notices a break at the next frame.
	goLivePollInterval = 200 * time.Millisecond
	// goLiveRetryDelay is the wait after a broadcast could not be opened, for example at a limit.
	goLiveRetryDelay = 5 * time.Second
	// goLiveTimeout bounds how long opening the broadcast can hold up the encoder.
	goLiveTimeout = 5 * time.Second
	// firstViewerWait is how long a new session counts as watched, because guests may be waiting for
	// its first frames.
	firstViewerWait = 5 * time.Second
)

// Feed forwards one encoder's media to its current Session. If the session belongs to a
// rehearsal, the feed moves to a session of the public stream at the first keyframe after the owner
// presses "Go live", without the encoder noticing. When the broadcast is paused, the feed moves
// back to the rehearsal at once. The feed of a language (an interpreter's audio) moves whenever
// Register.ByKey names another stream. The caller must call Split before each frame. A Feed has the
// same concurrency rules as a Session.
type Feed struct {
	lives   *Lives
	stream  media.LiveID
	parent  media.LiveID // the stream whose breaks apply: stream, or the one that a language follows
	request Request
	session atomic.Pointer[Session]

	// Split sets these two fields, and the next Begin acts on them. They cannot take effect sooner,
	// because the caller may still send frames that pad the end of the current run.
	next          *Session // the session to move to, or nil
	stopsSkipping bool     // the session has been dropping media until a keyframe, and now accepts it again

	announced       vitals.Announcement
	isLanguage      bool
	rehearsing      bool
	onBreak         bool   // the encoder feeds the rehearsal because the broadcast is paused
	pausedBroadcast string // the last result of Options.PausedBroadcast
	nextPoll        time.Time
	moveDueSince    time.Time // zero unless the feed must move
}

// Connect is like Publish, but returns a Feed, which can move between a stream and its rehearsal.
func (l *Lives) Connect(ctx context.Context, r Request) (*Feed, error) {
	s, err := l.Publish(ctx, r)
	if err != nil {
		return nil, err
	}
	f := &Feed{lives: l, stream: s.StreamID(), request: r}
	f.session.Store(s)
	s.actor.mu.Lock()
	defer s.actor.mu.Unlock()
	f.isLanguage = s.actor.settings.LanguageOf != ""
	if publicID := s.actor.settings.RehearsalOf; publicID != "" {
		f.stream, f.rehearsing = publicID, true
	}
	f.parent = cmp.Or(s.actor.settings.LanguageOf, f.stream)
	return f, nil
}

// Split reports whether a new run must begin with the next frame, at which playback can start if
// canStart is true. If so, the caller must finish the current run and call Begin, which completes a
// move. An error means that the encoder must be disconnected.
func (f *Feed) Split(canStart bool) (bool, error) {
	current, now := f.session.Load(), time.Now()
	// The server has ended the session, so the feed no longer moves. A session that is draining
	// still accepts frames, but those of a paused broadcast must not go on the air.
	if current.closedErr() != nil {
		if current.actor.isPaused() {
			return false, ErrExpelled // even if the session is draining
		}
		return false, nil
	}
	if err := f.pollIfDue(current, now); err != nil {
		return false, err
	}
	if f.mayMove(canStart, now) {
		err := f.openNext(current)
		// A break starts at once, even between keyframes. The rehearsal then drops the media until
		// the next keyframe.
		if f.next != nil && !canStart && !f.rehearsing {
			f.next.skippingSince = now
		}
		return f.next != nil, err
	}
	since := current.skippingSince
	if since.IsZero() {
		// If this node has claimed the stream again, the new epoch needs a new run too.
		return current.isSwitchDue(canStart, now), nil
	}
	// The session is dropping media until a keyframe. A new run begins at that keyframe, or at any
	// frame once the wait has lasted too long.
	f.stopsSkipping = canStart || now.Sub(since) > keyframeWait
	return f.stopsSkipping, nil
}

// mayMove reports whether the feed must move, and can do so at the next frame.
func (f *Feed) mayMove(canStart bool, now time.Time) bool {
	switch {
	case f.moveDueSince.IsZero():
		return false
	case canStart, !f.rehearsing: // leaving the air needs no keyframe
		return true
	}
	// The feed is going on the air, and the next frame is not a keyframe. A new broadcast waits for
	// one indefinitely, because its recording could not be decoded otherwise. A broadcast that
	// resumes after a break waits for at most keyframeWait.
	return f.onBreak && now.Sub(f.moveDueSince) > keyframeWait
}

// openNext opens a session on the stream to which the encoder's key now belongs, and stores it in
// f.next. If it returns nil without setting f.next, the feed keeps its current session for now.
func (f *Feed) openNext(current *Session) error {
	ctx, cancel := context.WithTimeout(f.lives.workCtx, goLiveTimeout)
	defer cancel()
	f.moveDueSince, f.request.previous = time.Time{}, current
	next, err := f.lives.Publish(ctx, f.request)
	_, refused := errors.AsType[*Refusal](err)
	switch {
	case err == nil:
		f.next = next
	case errors.Is(err, errWithdrawn): // the move is no longer wanted, so the feed stays
	case errors.Is(err, ErrKeyInUse), errors.Is(err, ErrStopping), errors.Is(err, errDraining):
		return err
	// The encoder has nowhere to move to. For example, a one-time stream loses its keys when it ends,
	// which is also when its languages would move.
	case !f.rehearsing && errors.Is(err, ErrUnknownKey), f.isLanguage && refused:
		return ErrExpelled
	case !f.rehearsing: // a paused broadcast must not stay on the air
		return fmt.Errorf("start break: %w", err)
	default:
		f.lives.Log.Warn("failed to go live; rehearsal continues", "live", current.Name(), "error", err)
		f.nextPoll = time.Now().Add(goLiveRetryDelay)
	}
	return nil
}

// completeMove closes the current session and continues with f.next, if that is set.
func (f *Feed) completeMove() {
	if f.next == nil {
		return
	}
	current := f.session.Load()
	// A feed leaves a public stream only for a break, in which it feeds the rehearsal. A language
	// has no rehearsal.
	startsBreak := !f.rehearsing && !f.isLanguage
	current.paused = startsBreak
	current.Close(CleanStop)
	f.session.Store(f.next)
	f.next, f.rehearsing, f.onBreak = nil, startsBreak, startsBreak
	f.Announced(f.announced)
}

// pollIfDue updates f.moveDueSince every goLivePollInterval, and when a break starts or ends.
func (f *Feed) pollIfDue(current *Session, now time.Time) error {
	paused := f.lives.PausedBroadcast(f.lives.workCtx, f.parent)
	if paused == f.pausedBroadcast && now.Before(f.nextPoll) {
		return nil
	}
	f.pausedBroadcast, f.nextPoll = paused, now.Add(goLivePollInterval)
	shouldMove, err := f.shouldMove(current)
	if err != nil {
		current.disconnect()
		return err
	}
	if !shouldMove {
		f.moveDueSince = time.Time{}
	} else if f.moveDueSince.IsZero() {
		f.moveDueSince = now
	}
	return nil
}

// shouldMove reports whether the encoder belongs to another stream by now, or returns ErrExpelled.
// The register is read only for a rehearsal or a language, so that a slow read cannot delay a public
// broadcast.
func (f *Feed) shouldMove(current *Session) (bool, error) {
	if !f.rehearsing && !f.isLanguage {
		isPaused := current.actor.isPaused()
		// A fallback does not move to the rehearsal. It stops, and viewers see the break's message.
		if isPaused && f.request.Fallback {
			return false, ErrExpelled
		}
		return isPaused, nil
	}
	ctx, cancel := context.WithTimeout(f.lives.workCtx, statusTimeout)
	defer cancel()
	settings, err := f.lives.Register.ByKey(ctx, f.request.Key)
	_, refused := errors.AsType[*Refusal](err)
	isRevoked := refused || errors.Is(err, ErrUnknownKey)
	if isRevoked || f.rehearsing && f.endedDuringBreak() {
		return false, ErrExpelled
	}
	// After any other error the feed stays where it is, and the next poll tries again.
	return err == nil && settings.ID != current.StreamID(), nil
}

// endedDuringBreak reports whether the paused broadcast has ended, for example at its duration
// limit. The user does not expect the encoder's media to be public at that point, so the encoder
// must not start the next broadcast.
func (f *Feed) endedDuringBreak() bool {
	s, _ := f.lives.Get(f.stream)
	// Remember the pause in f.onBreak, because an ended broadcast no longer reports it.
	f.onBreak = f.onBreak || s.State.IsOpen() && f.lives.isPaused(f.stream, s.Session)
	return f.onBreak && !s.State.IsOpen()
}

// errWithdrawn cancels a feed's move because the owner has withdrawn the "Go live" or the pause
// that caused it.
var errWithdrawn = errors.New("the encoder already feeds the right stream")

// checkStillOnAir returns errActorDropped, so that Publish starts over, if the stream went back to
// rehearsal while the encoder waited for a.transition.
func (a *actor) checkStillOnAir(ctx context.Context, settings *Live, key string) error {
	if !settings.Released { // only a stream that has left its rehearsal can return to it
		return nil
	}
	current, err := a.lives.Register.ByKey(ctx, key)
	if err == nil && current.ID != settings.ID {
		return errActorDropped
	}
	return err
}

// StreamID returns the ID of the stream that the encoder's key belongs to. During a rehearsal, it
// still returns the ID of the public stream.
func (f *Feed) StreamID() media.LiveID { return f.stream }

// IsLanguage reports whether the encoder's key belongs to a language, which carries only audio.
func (f *Feed) IsLanguage() bool { return f.isLanguage }

// Begin starts a run, on the next session if Split has opened one.
func (f *Feed) Begin(b media.Begin) error {
	f.completeMove()
	s := f.session.Load()
	if f.stopsSkipping {
		f.stopsSkipping, s.skippingSince = false, time.Time{}
	}
	return s.Begin(b)
}

// Unit calls Session.Unit on the current session.
func (f *Feed) Unit(u media.Unit) error { return f.session.Load().Unit(u) }

// Alternate calls Session.Alternate on the current session.
func (f *Feed) Alternate(t *media.Track, u media.Unit) { f.session.Load().Alternate(t, u) }

// EndAlternate calls Session.EndAlternate on the current session.
func (f *Feed) EndAlternate(track uint32) { f.session.Load().EndAlternate(track) }

// Flush calls Session.Flush on the current session.
func (f *Feed) Flush(flush func() error) { f.session.Load().Flush(flush) }

// Close closes the feed's sessions.
func (f *Feed) Close(d DisconnectReason) {
	f.completeMove()
	s := f.session.Load()
	s.hasStopped.Store(s.isDeliberateStop(d))
	s.Close(d)
}

// Done returns a channel that is closed when the server disconnects the encoder. The channel stays
// the same when the feed moves to another session.
func (f *Feed) Done() <-chan struct{} { return f.session.Load().Done() }

// IsWatched reports whether anything waits for the encoder's next frame. If not, its protocol may
// save CPU time by delivering frames in batches.
func (f *Feed) IsWatched() bool {
	s := f.session.Load()
	return time.Since(s.openedAt) < firstViewerWait || s.draining.Load() || s.stream.IsWatched()
}

// Name returns the stream's name, for logs.
func (f *Feed) Name() string { return f.session.Load().Name() }

// Resumed reports whether the current session continues a broadcast that an earlier session
// started.
func (f *Feed) Resumed() bool { return f.session.Load().Resumed() }

// Reject calls Session.Reject on the current session.
func (f *Feed) Reject(r vitals.Rejection) { f.session.Load().Reject(r) }

// Announced records the media properties that the encoder has declared, for the stream's health
// report.
func (f *Feed) Announced(a vitals.Announcement) {
	f.announced = a
	if s := f.session.Load(); s.closedErr() == nil {
		s.actor.vitals.Announced(a)
	}
}

// Unreadable calls Session.Unreadable on the current session.
func (f *Feed) Unreadable(k media.Kind) { f.session.Load().Unreadable(k) }

// LateAudio calls Session.LateAudio on the current session.
func (f *Feed) LateAudio(length time.Duration) { f.session.Load().LateAudio(length) }

// StaysOpen reports whether the broadcast stays open after a clean stop, for a fallback or a break.
func (f *Feed) StaysOpen() bool {
	s := f.session.Load()
	timeout, _ := f.lives.breakTimeout(s.StreamID())
	return timeout > 0 || s.FallbackFollows() || s.actor.isPaused()
}
