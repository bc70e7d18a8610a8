package station

import (
	"context"

	"shoal/ingest/internal/rotation"
	"shoal/internal/catalog/stations"
	"shoal/internal/live/titles"
	"shoal/internal/media"
)

// announce shows listeners the track that a stream's player has just started.
func (s *Service) announce(id media.LiveID, title string) {
	var track titles.Track
	_, p := s.state(id).deck.State()
	switch {
	case p == nil: // nothing is playing, so there are no tags
	case p.Choice.Kind == rotation.Jingle:
		track.Jingle = true
	default:
		t := &p.Track
		track = titles.Track{Artist: t.Artist, Title: t.Title, Album: t.Album}
		if t.Cover != 0 {
			track.Cover = titles.Cover{Video: t.UUID, Version: t.Cover, Privacy: t.Privacy}
		}
	}
	if p != nil && !p.Relay {
		track.Source = titles.Source{Video: p.Track.UUID, Name: p.Track.Name, Privacy: p.Track.Privacy}
	}
	s.opts.SetTrack(id, title, track)
}

// Program implements titles.Options.Program. It names the scheduled show only while that show is
// really on the air: not during filler music, and not while someone other than the show's
// presenters is live.
func (s Shows) Program(ctx context.Context, id media.LiveID) (program titles.Program) {
	status, _ := s.Status(id)
	stream, _ := s.Store.Get(ctx, id)
	source := sourceOf(&status)
	if source == stations.SourcePresenter {
		program.Presenter = status.SourceName
	}
	airing := stream.Schedule.At(s.Now())
	isShowTime := airing != nil && airing.Show
	hasContent := source != "" && !status.Filler
	if !isShowTime || !hasContent || awaitsReview(ctx, s.Review, id) {
		return program
	}
	mayPresent := len(airing.Presenters) == 0 || presents(airing, status.SourceName)
	if !isLive(source) || mayPresent {
		program.Show = airing.Name
	}
	return program
}
