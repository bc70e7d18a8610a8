package uplink

import (
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/media"
)

func TestWait(t *testing.T) {
	for rtt, wantPaced := range map[time.Duration]bool{time.Millisecond: false, 80 * time.Millisecond: true} {
		synctest.Test(t, func(t *testing.T) {
			var s Scheduler
			start := time.Now()
			f := s.Open(FlowOptions{Node: "server", Stream: "a", Rendition: media.Main})
			f.Admit(media.Main, &media.Chunk{Duration: 1, Timescale: 1, Data: make([]byte, 100)}, false, start)
			f.line.rtt.add(rtt, start)
			err := s.Wait(t.Context(), 64<<10)
			if took := time.Since(start); err != nil || (took > 0) != wantPaced {
				t.Errorf("round trip of %v: Wait = %v after %v, want paced = %t", rtt, err, took, wantPaced)
			}
		})
	}
}
