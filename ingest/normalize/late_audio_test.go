package normalize

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"shoal/ingest"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

// lateness is what viewers and the stream's owner notice of a source's audio.
type lateness struct {
	longestHold time.Duration // of a video frame
	reported    time.Duration // as lost
	dropped     time.Duration
}

func measureLateness(t *testing.T, a ingest.Announcement, packets []ingest.Packet) lateness {
	t.Helper()
	var l lateness
	n := New(discard{}, Config{FillGaps: true, OnLateAudio: func(d time.Duration) { l.reported += d }})
	n.Announce(a)
	for _, p := range packets {
		if waiting := n.stall.video; len(waiting) > 0 {
			l.longestHold = max(l.longestHold, p.Arrival.Sub(waiting[0].arrival))
		}
		assert.NoError(t, n.Packet(p))
	}
	for _, frames := range n.Stats().Audio.Dropped {
		l.dropped += media.TicksToDuration(int64(frames)*n.audio.frameTicks, n.run.audioRate)
	}
	return l
}

// Audio that is really lost must not lengthen the next wait, or be reported as late.
func TestLostAudioHoldsVideoBriefly(t *testing.T) {
	const s = time.Second
	for _, length := range []time.Duration{s / 2, s, 2 * s, 4 * s} {
		packets := clip.packets(t)
		for _, from := range []time.Duration{2 * s, 8 * s} {
			packets = without(packets, media.Audio, from, from+length)
		}
		packets = without(packets, media.Audio, 15*s, time.Hour)
		limit := 900 * time.Millisecond
		if length == s {
			limit += gapWait // audio that returns at the last moment may be the start of a backlog
		}
		if l := measureLateness(t, *audioAndVideo, packets); l.longestHold > limit || l.reported > 0 {
			t.Errorf("audio is lost for %v: %+v", length, l)
		}
	}
}

func TestLateSourceLosesAudioOnce(t *testing.T) {
	a, packets := encodeFromZero(t, uniqueFrames)
	const every = 6 * time.Second
	isAfterFirst := func(p ingest.Packet) bool { return p.Kind == media.Video || at(&p) >= 2*every }
	for _, length := range []time.Duration{1200 * time.Millisecond, 2 * time.Second, 2900 * time.Millisecond} {
		for _, wallClock := range []bool{false, true} {
			for _, spacing := range []time.Duration{0, time.Millisecond, 11 * time.Millisecond} {
				t.Run(fmt.Sprint(length, wallClock, spacing), func(t *testing.T) {
					s := stall{kinds: []media.Kind{media.Audio}, every: every, length: length, wallClock: wallClock, spacing: spacing}
					sent := s.apply(packets)
					l := measureLateness(t, a, sent)
					if l.reported == 0 || l.reported > length || (l.reported-l.dropped).Abs() > 50*time.Millisecond {
						t.Errorf("the loss is misreported: %+v", l)
					}
					out := packageStream(t, a, sent, true)
					out.checkContinuous(t)
					out.checkRules(t, slices.DeleteFunc(sent, func(p ingest.Packet) bool { return !isAfterFirst(p) }))
				})
			}
		}
	}
}

func TestSlightlyLateSourceGetsLongerWait(t *testing.T) {
	a, packets := encodeFromZero(t, uniqueFrames)
	stalls := map[time.Duration]time.Duration{3 * time.Second: 900 * time.Millisecond, 15 * time.Second: 2 * time.Second}
	sent := edit(packets, func(p *ingest.Packet) bool {
		for from, length := range stalls {
			if p.Kind == media.Audio && at(p) >= from && at(p) < from+length {
				p.Arrival = startTime.Add(from + length)
			}
		}
		return true
	})
	packageStream(t, a, sent, true).checkRules(t, sent)
}
