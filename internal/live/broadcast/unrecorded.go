package broadcast

import (
	"cmp"
	"context"
	"errors"
	"slices"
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
	// Inherit reports that another node has flagged a stream's segments as unrecorded, from first on.
	Inherit(id media.LiveID, first uint64)
	// InUnknownTalk reports whether recording is suspended for a talk that this node cannot name.
	InUnknownTalk(media.LiveID) bool
}

// talkFlag decides which of a session's frames must not be recorded. The encoder's goroutine owns it.
type talkFlag struct {
	room   media.LiveID // the stream that has the program
	inTalk bool         // as of the last frame
	until  time.Time    // end of the margin after the last unrecorded talk
}

// initTalkFlag sets up s.talk, and must be called before the session's first frame.
//
// The session may resume a broadcast whose latest segments another node has flagged as unrecorded.
// The talk that caused the flags may still be running. initTalkFlag then passes the first of those
// segments to TalkHolds.Inherit, so that recording stays suspended.
func (s *Session) initTalkFlag(ctx context.Context, settings *Live) {
	s.talk.room = cmp.Or(settings.LanguageOf, settings.ID)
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
	s.actor.lives.TalkHolds.Inherit(s.talk.room, first)
}

// isUnrecorded reports whether a frame that arrives now must not be recorded.
func (s *Session) isUnrecorded(now time.Time) bool {
	lives, flag := s.actor.lives, &s.talk
	if lives.InUnrecordedTalk == nil {
		return false
	}
	if flag.inTalk {
		flag.until = now.Add(lastWordsMargin)
	}
	flag.inTalk = lives.InUnrecordedTalk(flag.room)
	return flag.inTalk || now.Before(flag.until)
}
