package hlscheck

import (
	"testing"
	"time"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

func TestShortParts(t *testing.T) {
	for _, tt := range []struct {
		name        string
		index       int
		independent bool
		violations  int
	}{
		{"dependent", 0, false, 1},
		{"independent", 0, true, 0},
		{"last of its segment", 1, false, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p, err := parsePlaylist(good)
			assert.NoError(t, err)
			short := &p.segments[1].parts[tt.index]
			short.duration, short.independent = 100*time.Millisecond, tt.independent
			c := checker{rec: newRecorder(), file: "main.m3u8", rendition: media.Main}
			c.checkPlaylist(p)
			if _, counts := c.rec.violations(); counts[ruleShortPart] != tt.violations {
				t.Errorf("%d short parts reported, want %d", counts[ruleShortPart], tt.violations)
			}
		})
	}
}
