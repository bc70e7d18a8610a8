package station

import (
	"testing"
	"time"

	"shoal/internal/catalog/stations"
)

func TestTrackList(t *testing.T) {
	plays := []stations.Play{
		{Title: "before the cut"},
		{Title: "first", Position: 2 * time.Second},
		{Name: "Anna", Position: time.Minute},
		{Position: 2 * time.Minute},
		{Name: "Ben", Position: time.Hour},
		{Name: "Ben", Title: "last", Position: time.Hour + time.Second},
		{Title: "during the rollover", Position: 3 * time.Second},
		{Title: "after the cut", Position: 2*time.Hour - time.Second},
	}
	for size, want := range map[int]string{100: "0:00:00 first\n0:01:00 Anna\n1:00:00 last", 20: "0:00:00 first", -1: ""} {
		if got := trackList(plays, 2*time.Hour, size); got != want {
			t.Errorf("in %d bytes: got %q, want %q", size, got, want)
		}
	}
}
