package station

import (
	"errors"
	"net/http"
	"slices"
	"time"

	"shoal/internal/api"
	"shoal/internal/catalog"
)

// maxWithdrawalTime bounds one call of publishOnlyShows. A year of replays takes minutes on a
// slow SD card.
const maxWithdrawalTime = 5 * time.Second

type musicReplays struct {
	Published int `json:"published" doc:"How many replays are not shows, have not been renamed and are not private."`
}

type musicSummary struct {
	musicReplays
	KeptSeconds int64 `json:"keptSeconds" doc:"The total length of the recordings of music, which are the first to be deleted when space runs out."`
}

func (s *Service) countMusicReplays(c *api.Call, _, _ *api.None) (musicSummary, error) {
	published, err := s.opts.Store.PublishedMusic(c.Context(), c.Video.LiveID())
	if err != nil {
		return musicSummary{}, err
	}
	kept, err := s.opts.Store.MusicKept(c.Context(), c.Video.LiveID())
	return musicSummary{musicReplays: musicReplays{Published: len(published)}, KeptSeconds: int64(kept.Seconds())}, err
}

func checkConfigure(c *api.Call, _ *api.None) error { return c.CheckConfigure() }

// publishOnlyShows changes the station's setting, and makes its earlier replays of music private.
// It stops after maxWithdrawalTime, and returns how many are left for the next call.
func (s *Service) publishOnlyShows(c *api.Call, _, _ *api.None) (musicReplays, error) {
	ctx, id, start := c.Context(), c.Video.LiveID(), time.Now()
	if err := s.opts.Store.PublishOnlyShows(ctx, id); errors.Is(err, catalog.ErrNotFound) {
		return musicReplays{}, api.Errorf(http.StatusConflict, "This stream is not a radio station.")
	} else if err != nil {
		return musicReplays{}, err
	}
	replays, err := s.opts.Store.PublishedMusic(ctx, id)
	for err == nil && len(replays) > 0 {
		_, err = s.opts.Catalog.UpdateVideo(ctx, replays[0], catalog.VideoChange{Privacy: new(catalog.Private)})
		if errors.Is(err, catalog.ErrNotFound) { // it has just been deleted
			err = nil
		}
		replays = replays[1:]
		if time.Since(start) > maxWithdrawalTime {
			break
		}
	}
	return musicReplays{len(replays)}, err
}

// keepingMusicPrivate adds a check to the DELETE operation of the station setting. Deleting that
// setting turns the station into an ordinary stream, which publishes all that it plays, including
// the running recording. The check refuses the deletion if that would publish private music.
func (s *Service) keepingMusicPrivate(operations []api.Operation) []api.Operation {
	op := &operations[slices.IndexFunc(operations, func(o api.Operation) bool { return o.Method == http.MethodDelete })]
	remove := op.Run
	op.Run = func(c *api.Call) error {
		id := c.Video.LiveID()
		stream, err := s.opts.Store.Get(c.Context(), id)
		if err != nil {
			return err
		}
		status, _ := s.opts.Lives.Get(id)
		// Refuse if the music is private now, and is playing or could start to play.
		if stream.Station.ShowsOnly() && (status.State.IsOpen() || HasFallback(s.opts.Store)(id)) {
			return api.CodeErrorf(http.StatusConflict, "station_has_music",
				"This would publish the station's music. First end the stream, and remove its schedule and fallback.")
		}
		return remove(c)
	}
	return operations
}
