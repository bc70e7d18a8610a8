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
		hides:        []mark{earlyVoice, languageText},
		from:         everywhere,
		apply:        ownerSends(http.MethodDelete, "/shoal/videos/{uuid}/languages/fr", nil),
		worksOffline: true,
	},
	{
		name:         "private with a language",
		phases:       onlyAfterwards,
		hides:        []mark{earlyVoice, languageText},
		from:         everywhere,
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
		apply:        func(s *subject) { s.saveLanguage(false) },
		worksOffline: true,
	},
}

// saveLanguage returns the interpreter's key.
func (s *subject) saveLanguage(isRecorded bool) string {
	return s.owner.saveLanguage(s.uuid, map[string]any{"code": "fr", "name": s.word(languageText), "record": isRecorded})
}

var mediaOfVoice = map[mark]mark{earlyVoice: earlyMedia, laterVoice: laterMedia}

// needsLanguage reports whether the subject must have an interpreter. That is so if a withdrawal is about
// one. On some sites, it is also so for the control, and wherever media is withdrawn from a replay.
func (s *subject) needsLanguage() bool {
	isAboutVoice := slices.ContainsFunc(s.withdrawals, func(w *withdrawal) bool { return slices.Contains(languageWithdrawals, w) })
	losesVoice := s.hides(replayFiles, earlyVoice) || s.hides(replayFiles, laterVoice)
	return isAboutVoice || s.site.hasAllLanguages && !s.phase.isStation() && (losesVoice || s.isControl())
}

func (s *subject) recordLanguage() {
	s.isInterpreted = true
	s.startEncoder(s.saveLanguage(true), opusSource(s.t, func(time.Time) []byte {
		switch {
		case s.isSilent.Load():
			return []byte(silentOpus)
		case s.sendsLater.Load():
			return []byte(silentOpus + s.word(laterVoice))
		}
		return []byte(silentOpus + s.word(earlyVoice))
	}))
}

// recordVoice puts the interpreter into a replay, but not into an end that a withdrawal leaves public.
// That takes real time, because a voice is aligned by its arrival.
func (s *subject) recordVoice() {
	s.owner.awaitInterpreter(s.uuid, "")
	s.await("the interpreter is recorded", s.isInterpreterRecorded)
	s.owner.awaitRecorded(s.uuid, 3)
	if slices.ContainsFunc(s.withdrawals, func(w *withdrawal) bool { return w.keepsPlaylists }) {
		s.isSilent.Store(true)
		s.owner.awaitRecorded(s.uuid, harmlessLength.Seconds())
	}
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
