package mixer

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/storage/recording"
)

// checkSpeech checks that the interpreter's packets follow each other, except for a number of pauses.
func checkSpeech(t *testing.T, rec *recording.Recording, pauses int) {
	t.Helper()
	language, err := rec.LanguageMP4(french)
	words := slices.DeleteFunc(wordsIn(contentOf(t, language, err)), func(w word) bool { return w.speaker != "booth" })
	for i := 1; i < len(words); i++ {
		step := words[i].sent - words[i-1].sent
		if step > frameDuration {
			pauses--
		}
		if step <= 0 || pauses < 0 {
			t.Fatalf("%+v follows %+v", words[i], words[i-1])
		}
	}
}

func TestPauseNeitherDropsNorRepeatsSpeech(t *testing.T) {
	pause := func(s *sender, length time.Duration, catchUp float64) {
		s.outageStart, s.outageEnd, s.catchUp = 10*time.Second, 10*time.Second+length, catchUp
	}
	for name, arrange := range map[string]func(*room){
		"the room pauses":                   func(r *room) { pause(r.floor, 12*time.Second, 0) },
		"the room catches up slowly":        func(r *room) { pause(r.floor, 12*time.Second, 1.5) },
		"the room never catches up":         func(r *room) { pause(r.floor, 12*time.Second, 1) },
		"the interpreter pauses":            func(r *room) { pause(r.booth, 12*time.Second, 0) },
		"the interpreter pauses for long":   func(r *room) { pause(r.booth, 40*time.Second, 0) },
		"the interpreter catches up slowly": func(r *room) { pause(r.booth, 12*time.Second, 1.5) },
		"both catch up at their own pace": func(r *room) {
			pause(r.floor, 12*time.Second, 2)
			pause(r.booth, 15*time.Second, 10)
		},
	} {
		t.Run(name, func(t *testing.T) {
			rec := record(t, func(r *room, running *sync.WaitGroup) {
				arrange(r)
				running.Go(func() { r.booth.send(32, frameDuration) })
				time.Sleep(time.Second)
				r.floor.send(30, frameDuration)
			})
			if got := checkSync(t, rec); got != "booth" {
				t.Errorf("the turns are %q", got)
			}
			checkSpeech(t, rec, 0)
		})
	}
}

// After 12 s, a sender reconnects and delivers what it has queued.
func TestRunThatBeginsWithBacklog(t *testing.T) {
	send := func(s *sender, segments int, reconnects bool) {
		if !reconnects {
			s.send(segments, frameDuration)
			return
		}
		s.send(5, frameDuration)
		s.outageStart, s.backlog, s.catchUp = time.Since(s.began), 12*time.Second, 3
		time.Sleep(s.backlog)
		s.outageEnd = time.Since(s.began)
		s.send(segments-5, frameDuration)
	}
	for _, reconnecting := range []string{"floor", "booth"} {
		t.Run(reconnecting, func(t *testing.T) {
			rec := record(t, func(r *room, running *sync.WaitGroup) {
				running.Go(func() { send(r.booth, 22, reconnecting == "booth") })
				time.Sleep(time.Second)
				send(r.floor, 20, reconnecting == "floor")
			})
			checkSync(t, rec)
			checkSpeech(t, rec, 1) // the seam between two runs
			language, err := rec.LanguageMP4(french)
			words := slices.DeleteFunc(wordsIn(contentOf(t, language, err)), func(w word) bool { return w.speaker != "booth" })
			if missing := 20*framesPerSegment - len(words); missing > 5 {
				t.Errorf("%d of the interpreter's packets are missing", missing)
			}
		})
	}
}

// The interpreter's microphone is suspended, and its timestamps leave that time out.
func TestPauseWithoutTimestamps(t *testing.T) {
	rec := record(t, func(r *room, running *sync.WaitGroup) {
		r.booth.pauseAt, r.booth.pause = 5*framesPerSegment, 20*time.Second
		running.Go(func() { r.booth.send(17, frameDuration) })
		time.Sleep(time.Second)
		r.floor.send(25, frameDuration)
	})
	if got := checkSync(t, rec); got != "booth floor booth" {
		t.Errorf("the turns are %q", got)
	}
	checkSpeech(t, rec, 1)
}

func TestMissingInterpreterDelaysNoOtherLanguage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, leaving := &room{floor: newSender(t, "floor"), booth: newSender(t, "booth")}, newSender(t, "leaving")
		o := r.options()
		o.Languages = func(context.Context) ([]Language, error) {
			return []Language{{Code: "fr", Stream: r.booth.stream}, {Code: "de", Stream: leaving.stream}}, nil
		}
		m := New(o)
		go m.Run(t.Context())
		var running sync.WaitGroup
		running.Go(func() { leaving.send(2, frameDuration) })
		running.Go(func() { r.booth.send(11, frameDuration) })
		r.floor.send(10, frameDuration)
		running.Wait()
		var mixed int
		for _, w := range m.Windows() {
			if w.Rendition == french {
				mixed = len(w.Segments)
			}
		}
		if mixed != 10 {
			t.Errorf("%d of 10 segments are mixed", mixed)
		}
	})
}
