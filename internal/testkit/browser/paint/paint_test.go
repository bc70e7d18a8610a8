package paint

import (
	"io"
	"slices"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

// TestFrameNumbers decodes the numbers in raw frames, as the page does.
func TestFrameNumbers(t *testing.T) {
	src := &frameSource{frames: 300}
	buf := make([]byte, width*height)
	seen := map[int]bool{}
	for n := range 300 {
		_, err := io.ReadFull(src, buf)
		assert.NoError(t, err)
		got := 0
		for bit := range bits {
			got <<= 1
			if buf[width*block/2+bit*block+block/2] > 125 {
				got |= 1
			}
		}
		if got>>checkBits != n || got != withChecksum(n) || seen[got] {
			t.Errorf("frame %d decodes as %d", n, got>>checkBits)
		}
		seen[got] = true
	}
	if _, err := src.Read(buf); err != io.EOF {
		t.Errorf("read after the last frame: %v", err)
	}
}

// TestOneWrongBlock checks that the checksum detects one misread block.
func TestOneWrongBlock(t *testing.T) {
	for n := range MaxFrames {
		for bit := range bits {
			wrong := withChecksum(n) ^ 1<<bit
			if withChecksum(wrong>>checkBits) == wrong {
				t.Fatalf("frame %d is misread as %d", n, wrong>>checkBits)
			}
		}
	}
}

func TestLatencies(t *testing.T) {
	start := time.Unix(1000, 0)
	at := func(ms int) time.Time { return start.Add(time.Duration(ms) * time.Millisecond) }
	sent := map[int]time.Time{1: at(0), 2: at(40), 3: at(80), 4: at(120)}
	s := Playback{Frames: []Frame{{1, at(500)}, {2, at(530)}, {3, at(600)}, {9, at(700)}, {4, at(2520)}}}
	want := []time.Duration{490 * time.Millisecond, 500 * time.Millisecond, 520 * time.Millisecond, 2400 * time.Millisecond}
	got := s.Latencies(sent)
	if !slices.Equal(got, want) {
		t.Errorf("delays %v, want %v", got, want)
	}
	if p := Percentile(got, 50); p != want[2] {
		t.Errorf("median %v", p)
	}
	if p := Percentile(got, 100); p != want[3] {
		t.Errorf("maximum %v", p)
	}
	if p := Percentile(nil, 50); p != 0 {
		t.Errorf("percentile of no samples = %v, want 0", p)
	}
	var series []time.Duration
	for _, d := range s.LatencyOverTime(sent, time.Second) {
		series = append(series, d)
	}
	if !slices.Equal(series, []time.Duration{500 * time.Millisecond, 2400 * time.Millisecond}) {
		t.Errorf("latency over time = %v", series)
	}
}
