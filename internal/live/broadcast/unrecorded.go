package broadcast

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"shoal/internal/media"
)

// lastWordsMargin is how long frames stay unrecorded after the end of a talk that must not be
// recorded, because the talk's last words may still be in the encoder.
const lastWordsMargin = time.Second

var errUnknownTalk = errors.New("a talk that must not be recorded may still be running: start the current talk under Talks")

// TalkHolds suspends a stream's recording during a talk that must not be recorded, for as long as the
// talk's start is not stored in the cluster. talks.Holds implements it.
type TalkHolds interface {
	// Refresh reads whether a stream is in such a talk. A session starts only if that succeeds, so
	// that it has an answer to keep when later reads fail.
	Refresh(context.Context, media.LiveID) error
	// Inherit reports that another node has flagged a stream's segments as unrecorded, from first on.
	Inherit(ctx context.Context, id media.LiveID, first uint64)
	// InUnknownTalk reports whether recording is suspended for a talk that this node cannot name.
	InUnknownTalk(media.LiveID) bool
}

// talkFlag decides which of a session's frames must not be recorded. Only the encoder's
// goroutine changes it.
type talkFlag struct {
	room   media.LiveID // the stream that has the program
	inTalk atomic.Bool  // as of the last frame
	until  time.Time    // end of the margin after the last unrecorded talk
}

// room returns the stream whose program applies to l.
func (l *Live) room() media.LiveID { return cmp.Or(l.LanguageOf, l.ID) }

// refreshTalk calls TalkHolds.Refresh, if that is set.
func (l *Lives) refreshTalk(ctx context.Context, settings *Live) error {
	if l.TalkHolds == nil {
		return nil
	}
	return l.TalkHolds.Refresh(ctx, settings.room())
}

// initTalkFlag sets up s.talk, and must be called before the session's first frame.
//
// The session may resume a broadcast whose latest segments another node has flagged as unrecorded.
// The talk that caused the flags may still be running. initTalkFlag then passes the first of those
// segments to TalkHolds.Inherit, so that recording stays suspended.
func (s *Session) initTalkFlag(ctx context.Context, settings *Live) {
	s.talk.room = settings.room()
	w := s.stream.Window(media.Main)
	if !s.resumed || w == nil || settings.leavesNoRecord() || s.actor.lives.TalkHolds == nil {
		return
	}
	s.actor.mu.Lock()
	// If the last segment came from a session on this node, this node set its flag itself and has
	// nothing to inherit.
	isOwnDecision := w.Last().Init.Epoch == s.actor.decidedEpoch
	s.actor.mu.Unlock()
	if isOwnDecision || !w.Last().Unrecorded {
		return
	}
	if s.actor.isDropout(ctx, w.Last()) {
		return // the flag is on a radio show's fallback, and not on a talk
	}
	var first uint64 // the first of the unrecorded segments at the end of the stream
	for _, segment := range slices.Backward(w.Retained()) {
		if !segment.Unrecorded {
			break
		}
		first = segment.Number
	}
	s.actor.lives.TalkHolds.Inherit(ctx, s.talk.room, first)
}

// isUnrecorded reports whether a frame that arrives now must not be recorded.
func (s *Session) isUnrecorded(now time.Time) bool {
	lives, flag := s.actor.lives, &s.talk
	if lives.InUnrecordedTalk == nil {
		return false
	}
	if flag.inTalk.Load() {
		flag.until = now.Add(lastWordsMargin)
	}
	inTalk := lives.InUnrecordedTalk(flag.room)
	flag.inTalk.Store(inTalk)
	return inTalk || now.Before(flag.until)
}

// recordingPause returns why the frames of a session, which may be nil, are not being recorded.
func (a *actor) recordingPause(s *Session) RecordingPause {
	switch holds := a.lives.TalkHolds; {
	case holds != nil && holds.InUnknownTalk(a.id):
		return PausedForUnknownTalk
	case s != nil && s.talk.inTalk.Load():
		return PausedForRefusal
	}
	return NotPaused
}
