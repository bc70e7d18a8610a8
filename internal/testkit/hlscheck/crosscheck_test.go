package hlscheck

import (
	"testing"
	"time"
)

// TestReported tells reports of parts that never were from those of parts that came and went in a rush.
func TestReported(t *testing.T) {
	start := time.Now()
	// Segment 1 has two parts and was seen whole; 2 came and went unseen; of 3, one part was seen.
	seen := []partSighting{{1, 0, start}, {1, 1, start.Add(time.Second)}, {3, 0, start.Add(2 * time.Second)}}
	for name, tt := range map[string]struct {
		segment uint64
		part    int
		after   time.Duration
		wrong   bool
	}{
		"listed":                  {1, 1, time.Second, false},
		"before it was":           {1, 1, 0, true},
		"past the last part":      {1, 2, time.Second, true},
		"long past":               {1, 0, 5 * time.Second, true},
		"of a segment not seen":   {2, 0, 2 * time.Second, false},
		"the next":                {3, 1, 2 * time.Second, false},
		"the next, far too early": {3, 1, time.Second, true},
		"far ahead":               {5, 0, 2 * time.Second, true},
	} {
		t.Run(name, func(t *testing.T) {
			opts := &Options{Tolerance: 50 * time.Millisecond}
			w := &session{opts: opts, rec: newRecorder()}
			audio := newFollower(w.rec, opts, nil, "audio.m3u8")
			audio.seen, audio.parts[1] = seen, 2
			main := newFollower(w.rec, opts, nil, "main.m3u8")
			main.reported = []receivedReport{{report{"audio.m3u8", tt.segment, tt.part}, start.Add(tt.after), 200 * time.Millisecond}}
			w.followers = []*follower{main, audio}
			w.checkRenditionReports(main)
			if all, _ := w.rec.violations(); len(all) > 0 != tt.wrong {
				t.Errorf("violations: %v", all)
			}
		})
	}
}
