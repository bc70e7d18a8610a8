package station

import (
	"context"
	"errors"
	"time"

	"shoal/ingest/fallback"
	"shoal/ingest/internal/playout"
	"shoal/ingest/internal/rotation"
	"shoal/internal/catalog"
	"shoal/internal/catalog/stations"
	"shoal/internal/media"
)

// upNextLength is how many tracks are predicted, unless more are queued.
const upNextLength = 10

// currentTrack is the track on the air.
type currentTrack struct {
	Video    string  `json:"video" doc:"UUID."`
	Name     string  `json:"name"`
	Artist   string  `json:"artist"`
	Title    string  `json:"title"`
	Album    string  `json:"album"`
	Cover    int64   `json:"cover" doc:"The version of the thumbnail; 0 without cover art."`
	Duration float64 `json:"duration" doc:"In seconds."`
	Position float64 `json:"position" doc:"In seconds."`
	Jingle   bool    `json:"jingle"`
}

// comingTrack is a track that will play unless something changes.
type comingTrack struct {
	Video    string  `json:"video" doc:"UUID."`
	Name     string  `json:"name"`
	Artist   string  `json:"artist"`
	Title    string  `json:"title"`
	Album    string  `json:"album"`
	Cover    int64   `json:"cover" doc:"The version of the thumbnail; 0 without cover art."`
	Duration float64 `json:"duration" doc:"In seconds."`
	Program  string  `json:"program" doc:"The slot's name; empty for the fallback."`
	Jingle   bool    `json:"jingle"`
	Queued   bool    `json:"queued" doc:"A user has asked for it."`
}

// listTracks returns the playing track, and predicts the next ones. The deck holds the station's
// history, from which rotation.Next chooses each track. The prediction advances a copy of it.
func (s *Service) listTracks(ctx context.Context, id media.LiveID, deck *playout.Deck) (reply response, err error) {
	stream, err := s.opts.Store.Get(ctx, id)
	if err = errors.Join(err, deck.Refresh(ctx)); err != nil {
		return reply, err
	}
	history, p := deck.State()
	// at is the time at which the next predicted track starts.
	at := s.opts.Now()
	reply.Relay = p != nil && p.Relay
	if reply.Relay { // a slot's URL is on the air, and tracks resume when the slot ends
		if airing := stream.Schedule.At(at); airing != nil {
			at = airing.End
		}
	} else if p != nil {
		reply.Track = describePlaying(p)
		history.Finish(p.Choice)
		remaining := p.Choice.Length - p.Position()
		at = nextStart(stream.Schedule, p.Choice.Kind, at, remaining)
	}
	library := s.opts.Fallback.Player.Library
	library.Cache = &deck.Lists
	// The function plan turns programs into their lists of tracks.
	err = library.Plan(ctx, id, func(plan func([]fallback.Program) rotation.Plan) {
		filler := fallbackOf(&stream)
		for range max(upNextLength, len(history.Queue)) {
			programs := programsAt(stream.Schedule, filler, at)
			c, ok := rotation.Next(plan(programs), history, at)
			if !ok {
				return
			}
			t, err := library.Tracks.Get(ctx, c.Video)
			if err != nil {
				history.Omit(c)
				continue
			}
			if t.Privacy != catalog.Public && !s.sameOwner(ctx, id, t.UUID) {
				history.Omit(c)
				continue
			}
			coming := comingTrack{
				Video:    t.UUID,
				Name:     t.Name,
				Artist:   t.Artist,
				Title:    t.Title,
				Album:    t.Album,
				Cover:    t.Cover,
				Duration: c.Length.Seconds(),
				Jingle:   c.Kind == rotation.Jingle,
				Queued:   c.Kind == rotation.Requested,
			}
			if c.Program >= 0 { // -1 if no program has music
				coming.Program = programs[c.Program].Name
			}
			reply.UpNext = append(reply.UpNext, coming)
			// Play the track in the copy of the history, so that the next round chooses its successor.
			history.Start(c, at)
			history.Finish(c)
			at = nextStart(stream.Schedule, c.Kind, at, c.Length-c.Offset)
		}
	})
	return reply, err
}

func describePlaying(p *playout.Playing) *currentTrack {
	t := &p.Track
	return &currentTrack{
		Video:    t.UUID,
		Name:     t.Name,
		Artist:   t.Artist,
		Title:    t.Title,
		Album:    t.Album,
		Cover:    t.Cover,
		Duration: p.Choice.Length.Seconds(),
		Position: p.Position().Seconds(),
		Jingle:   p.Choice.Kind == rotation.Jingle,
	}
}

// sameOwner reports whether a video belongs to a stream's owner. A cached playlist may hold another
// user's video that is no longer public.
func (s *Service) sameOwner(ctx context.Context, id media.LiveID, video string) bool {
	stream, streamErr := s.opts.Catalog.Video(ctx, string(id))
	v, err := s.opts.Catalog.Video(ctx, video)
	return streamErr == nil && err == nil && v.Channel.Account.ID == stream.Channel.Account.ID
}

// nextStart returns the time at which the next track begins, if the current track plays from start
// for the given length. That is normally the track's end, but the schedule can cut the track short
// or put a relayed URL in between.
func nextStart(schedule *stations.Schedule, kind rotation.Kind, start time.Time, length time.Duration) time.Time {
	end := start.Add(length)
	for _, a := range schedule.Between(start, end) {
		switch isRunningAtStart := !a.Start.After(start); {
		case isRunningAtStart && kind == rotation.Show && a.End.Before(end):
			end = a.End // a show cuts off its own last track
		case isRunningAtStart, a.Start.After(end): // this airing does not interrupt the track
		case a.URL != "":
			return a.End // a relayed URL takes over, and tracks resume after it
		case a.Show && a.Playlist != "":
			return a.Start // a show interrupts the track
		}
	}
	return end
}
