package recording

import (
	"time"

	"shoal/internal/media"
)

// Stretch is a run of the main rendition, with its place in the MP4 download.
type Stretch struct {
	First      Position
	Segments   int
	Begin, End time.Duration // playback times
	Date       time.Time     // of Begin, by the clock of the node that recorded it
}

// Stretches lists the main rendition's runs that have segments, in order. Unlike CutPoints, it reads
// only the ends of each index.
func (r *Recording) Stretches() ([]Stretch, error) {
	m, err := r.planTimeline(media.Main)
	if err != nil {
		return nil, err
	}
	// Each piece is one run. Adding its shift to a time in the run gives the playback time.
	var all []Stretch
	for _, p := range m.pieces {
		all = append(all, Stretch{
			First:    Position{Epoch: p.run.Epoch, Number: p.run.First},
			Segments: p.segmentCount,
			Begin:    p.begin,
			End:      p.shift + p.last.maxEnd,
			Date:     p.run.date(p.begin - p.shift),
		})
	}
	return all, nil
}
