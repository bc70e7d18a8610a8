package broadcast

import (
	"cmp"
	"time"

	"shoal/internal/media"
)

// lastWordsMargin is how long frames stay unrecorded after the end of such a talk, because its last
// words may still be in the encoder.
const lastWordsMargin = time.Second

// talkFlag decides which of a session's frames must not be recorded.
type talkFlag struct {
	room   media.LiveID // the stream that has the program; empty before the first frame
	inTalk bool         // as of the last frame
	until  time.Time    // end of the margin after the last unrecorded talk
}

// isUnrecorded reports whether a frame that arrives now must not be recorded.
func (s *Session) isUnrecorded(now time.Time) bool {
	a, flag := s.actor, &s.talk
	if a.lives.InUnrecordedTalk == nil {
		return false
	}
	if flag.room == "" {
		a.mu.Lock()
		flag.room = cmp.Or(a.settings.LanguageOf, a.id)
		a.mu.Unlock()
	}
	if flag.inTalk {
		flag.until = now.Add(lastWordsMargin)
	}
	flag.inTalk = a.lives.InUnrecordedTalk(flag.room)
	return flag.inTalk || now.Before(flag.until)
}
