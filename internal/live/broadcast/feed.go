package broadcast

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"shoal/internal/live/vitals"
	"shoal/internal/media"
)

const (
	// goLivePollInterval is how often a feed checks whether the owner has pressed "Go live", paused
	// the broadcast or revoked the key.
	goLivePollInterval = 200 * time.Millisecond
	// goLiveRetryDelay is the wait after a broadcast could not be opened, for example at a limit.
	goLiveRetryDelay = 5 * time.Second
	// goLiveTimeout bounds how long opening the broadcast can hold up the encoder.
	goLiveTimeout = 5 * time.Second
)

// Feed forwards one encoder's media to its current Session. If the session belongs to a
// rehearsal, the feed moves to a session of the public stream at the first keyframe after the owner
// presses "Go live", without the encoder noticing. While the broadcast is paused, the feed moves
// back to the rehearsal. A language's feed moves whenever Register.ByKey names another stream. A
// Feed has the same concurrency rules as a Session.
type Feed struct {
	lives   *Lives
	stream  media.LiveID
	request Request
	session atomic.Pointer[Session]

	announced   vitals.Announcement
	isLanguage  bool
	rehearsing  bool
	onBreak     bool // the encoder feeds the rehearsal because the broadcast is paused
	nextPoll    time.Time
	pendingMove *epochSwitch // set while a move waits for a keyframe; only its time is used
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
	return f, nil
}

// Unit accepts the next audio or video frame.
func (f *Feed) Unit(u media.Unit) error {
	if s := f.session.Load(); !s.flushing && s.closedErr() == nil {
		if err := f.moveIfDue(s, &u); err != nil {
			return err
		}
	}
	return f.session.Load().Unit(u)
}

// moveIfDue moves the feed between the rehearsal and the broadcast if a move is pending and a
// decoder can start at the unit u. It returns an error only if the encoder must be disconnected.
func (f *Feed) moveIfDue(current *Session, u *media.Unit) error {
	now := time.Now()
	if !now.Before(f.nextPoll) {
		f.nextPoll = now.Add(goLivePollInterval)
		if err := f.poll(current, now); err != nil {
			return err
		}
	}
	if f.pendingMove != nil && f.rehearsing && !f.onBreak {
		// A recording that starts without a keyframe cannot be decoded, so this wait has no limit.
		f.pendingMove.requestedAt = now
	}
	if f.pendingMove == nil || !current.canSwitchAt(u, f.pendingMove, now) {
		return nil
	}
	ctx, cancel := context.WithTimeout(f.lives.workCtx, goLiveTimeout)
	defer cancel()
	f.pendingMove, f.request.previous = nil, current
	next, err := f.lives.Publish(ctx, f.request)
	switch {
	case errors.Is(err, errWithdrawn):
		return nil
	case errors.Is(err, ErrKeyInUse), errors.Is(err, ErrStopping), errors.Is(err, errDraining):
		return err
	case err != nil && !f.rehearsing: // a paused broadcast must not stay on the air
		return fmt.Errorf("start break: %w", err)
	case err != nil:
		f.lives.Log.Warn("failed to go live; rehearsal continues", "live", current.Name(), "error", err)
		f.nextPoll = time.Now().Add(goLiveRetryDelay)
		return nil
	}
	current.paused = !f.rehearsing && !f.isLanguage
	current.Close(CleanStop)
	f.session.Store(next)
	f.rehearsing, f.onBreak = current.paused, current.paused
	f.Announced(f.announced)

	// The next session's clock starts at u.
	run, shift := current.run, time.Duration(0)
	if t := current.track(u.Track); t != nil {
		shift = media.TicksToDuration(u.DTS, t.Timescale)
	}
	run.Reason, run.Origin = "released", run.Origin+shift
	err = next.Begin(run)
	next.run, next.shift = current.run, shift
	return err
}

// poll updates f.pendingMove. The register is read only for a rehearsal or a language, so that a
// slow read cannot delay a public broadcast.
func (f *Feed) poll(current *Session, now time.Time) error {
	var shouldMove bool
	if f.rehearsing || f.isLanguage {
		ctx, cancel := context.WithTimeout(f.lives.workCtx, statusTimeout)
		defer cancel()
		settings, err := f.lives.Register.ByKey(ctx, f.request.Key)
		_, refused := errors.AsType[*Refusal](err)
		isRevoked := refused || errors.Is(err, ErrUnknownKey)
		if isRevoked || f.rehearsing && f.endedDuringBreak() {
			current.disconnect()
			return ErrExpelled
		}
		shouldMove = err == nil && settings.ID != current.StreamID()
	} else if shouldMove = current.actor.isPaused(); shouldMove && f.request.Fallback {
		current.disconnect()
		return ErrExpelled
	}
	if !shouldMove {
		f.pendingMove = nil
	} else if f.pendingMove == nil {
		f.pendingMove = &epochSwitch{requestedAt: now}
	}
	return nil
}

// endedDuringBreak reports whether the paused broadcast has ended, for example at its duration
// limit. The user does not expect the encoder's media to be public at that point, so the encoder
// must not start the next broadcast.
func (f *Feed) endedDuringBreak() bool {
	s, _ := f.lives.Get(f.stream)
	f.onBreak = f.onBreak || s.State.IsOpen() && f.lives.isPaused(s.Session)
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

// Begin calls Session.Begin on the current session.
func (f *Feed) Begin(b media.Begin) error { return f.session.Load().Begin(b) }

// Alternate calls Session.Alternate on the current session.
func (f *Feed) Alternate(t *media.Track, u media.Unit) { f.session.Load().Alternate(t, u) }

// EndAlternate calls Session.EndAlternate on the current session.
func (f *Feed) EndAlternate(track uint32) { f.session.Load().EndAlternate(track) }

// Flush calls Session.Flush on the current session.
func (f *Feed) Flush(flush func() error) { f.session.Load().Flush(flush) }

// Close closes the current session.
func (f *Feed) Close(d DisconnectReason) { f.session.Load().Close(d) }

// Done returns a channel that is closed when the server disconnects the encoder. The channel stays
// the same when the feed moves to another session.
func (f *Feed) Done() <-chan struct{} { return f.session.Load().Done() }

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

// StaysOpen reports whether the broadcast stays open after a clean stop, for a fallback or a break.
func (f *Feed) StaysOpen() bool {
	s := f.session.Load()
	timeout, _ := f.lives.breakTimeout(s.StreamID())
	return timeout > 0 || s.FallbackFollows() || s.actor.isPaused()
}
