//go:build linux

package acceptance

import (
	"net/http"
	"slices"
	"time"
)

// languageWithdrawals take an interpreter's voice out of a replay.
var languageWithdrawals = []*withdrawal{
	{
		name:         "delete a language",
		declarations: []string{"command replaylanguages.delete"},
		phases:       onlyAfterwards,
		hides:        []mark{earlyVoice},
		from:         everywhere,
		prepare:      recordLanguage,
		apply:        ownerSends(http.MethodDelete, "/shoal/videos/{uuid}/languages/fr", nil),
		worksOffline: true,
	},
	{
		name:         "private with a language",
		phases:       onlyAfterwards,
		hides:        []mark{earlyVoice},
		from:         everywhere,
		prepare:      recordLanguage,
		apply:        makePrivate,
		group:        "private",
		worksOffline: true,
	},
	{
		name:         "stop recording a language",
		declarations: []string{"setting languages"},
		phases:       onlyOnAir,
		hides:        []mark{laterVoice},
		from:         replayFiles | copies,
		prepare:      recordLanguage,
		apply:        func(s *subject) { s.saveLanguage(false) },
		worksOffline: true,
	},
}

// saveLanguage returns the interpreter's key.
func (s *subject) saveLanguage(isRecorded bool) string {
	return s.owner.saveLanguage(s.uuid, map[string]any{"code": "fr", "name": s.word(earlyVoice), "record": isRecorded})
}

func recordLanguage(s *subject) {
	s.isInterpreted = true
	s.startEncoder(s.saveLanguage(true), opusSource(s.t, func(time.Time) []byte {
		voice := earlyVoice
		if s.sendsLater.Load() {
			voice = laterVoice
		}
		return []byte(silentOpus + s.word(voice))
	}))
}

// isInterpreterRecorded reports whether a segment with the interpreter's voice has reached the disk.
func (s *subject) isInterpreterRecorded() bool {
	type check struct {
		Check, State string
		Idle         bool
	}
	var reply struct{ Checks []check }
	s.call(http.MethodGet, "/shoal/studio/{uuid}/checks", nil, &reply)
	return slices.Contains(reply.Checks, check{Check: "language_recording", State: "good"})
}
