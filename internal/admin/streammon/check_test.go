package streammon

import (
	"slices"
	"testing"
	"time"

	"shoal/internal/live"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/sys/health"
)

func TestSourceDuringHandOver(t *testing.T) {
	const id = media.LiveID("hall")
	stream := func(state broadcast.State) broadcast.Status {
		return broadcast.Status{Live: broadcast.Live{ID: id}, State: state, Info: live.Info{Updated: time.Now()}}
	}
	withRehearsal := func(state broadcast.State) []broadcast.Status {
		rehearsal := stream(state)
		rehearsal.ID, rehearsal.RehearsalOf = "rehearsal", id
		return []broadcast.Status{stream(broadcast.Interrupted), rehearsal}
	}
	handingOver := stream(broadcast.Interrupted)
	handingOver.HandsOver = true
	for _, c := range []struct {
		name     string
		open     []broadcast.Status
		isPaused bool
		want     health.State
	}{
		{name: "a break", open: withRehearsal(broadcast.Running), isPaused: true, want: health.Good},
		{name: "a break has just ended", open: withRehearsal(broadcast.Running), want: health.Good},
		{name: "the encoder has left", open: withRehearsal(broadcast.Interrupted), want: health.Bad},
		{name: "one source replaces another", open: []broadcast.Status{handingOver}, want: health.Unknown},
	} {
		for range 2 {
			results := judgeSources(c.open, func(media.LiveID) bool { return c.isPaused })
			if got := results[id]; len(results) != 1 || got.State != c.want {
				t.Errorf("%s: results = %+v, want one that is %v", c.name, results, c.want)
			}
			slices.Reverse(c.open)
		}
	}
}
