package uplink

import (
	"fmt"
	"testing"
	"time"

	"shoal/internal/media"
)

func TestChoose(t *testing.T) {
	var s Scheduler
	add := func(stream media.LiveID, id media.RenditionID, rate int) {
		f := s.Open(FlowOptions{Node: "server", Stream: stream, Rendition: id})
		f.Admit(id, &media.Chunk{Duration: 1, Timescale: 1, Data: make([]byte, 100)}, false, time.Now())
		f.Admit(id, &media.Chunk{Duration: 1, Timescale: 1, Data: make([]byte, rate), Independent: true}, true, time.Now())
	}
	now := time.Now()
	add("a", media.Main, 6000)
	add("a", "720p", 2900)
	add("a", "480p", 1400)
	add("a", "360p", 500)
	add("b", media.Main, 2000)
	for room, want := range map[float64]string{
		700:   "",
		2500:  " a/360p a/480p",
		2900:  " a/360p b/main", // each stream gets video before any gets more
		6000:  " a/360p b/main a/720p",
		9000:  " a/360p b/main a/main",
		14000: " a/360p a/480p b/main a/720p a/main",
	} {
		got := ""
		for _, q := range s.lineTo("server").choose(room/usableShare, now) {
			got += fmt.Sprintf(" %s/%s", q.flow.Stream, q.id)
		}
		if got != want {
			t.Errorf("with room for %v: got%s, want%s", room, got, want)
		}
	}
}
