package timeline

import (
	"slices"
	"testing"
	"time"

	"shoal/internal/storage/aircheck"
)

// The power fails during a dropout, and the music resumes in several runs.
func TestGapWithSomeMusic(t *testing.T) {
	seconds := func(start, end int64) Period { return Period{Start: time.Unix(start, 0), End: time.Unix(end, 0)} }
	var music []aircheck.Period
	for _, p := range []Period{seconds(12, 30), seconds(60, 70), seconds(71, 99)} {
		music = append(music, aircheck.Period(p))
	}
	gaps, dropouts := divideGaps([]Period{seconds(10, 100), seconds(200, 202)}, music)
	if want := []Period{seconds(30, 60), seconds(200, 202)}; !slices.Equal(gaps, want) {
		t.Errorf("the gaps are %v, want %v", gaps, want)
	}
	if want := []Period{seconds(10, 30), seconds(60, 100)}; !slices.Equal(dropouts, want) {
		t.Errorf("the dropouts are %v, want %v", dropouts, want)
	}
}
