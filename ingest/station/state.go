package station

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"shoal/ingest/internal/playout"
	"shoal/internal/catalog/stations"
	"shoal/internal/media"
)

// streamState is what this node keeps in memory about a station, or a stream with a fallback.
type streamState struct {
	deck     *playout.Deck
	refusals refusals
	// auditioning holds the names of the sources that have just reconnected after being
	// disconnected for silence, and are kept off the air until they send sound.
	auditioning sync.Map

	admitting chan struct{} // a lock that is held while a source is admitted or disconnected
	show      string        // the show when the live source was last checked; guarded by admitting

	lastOnAir time.Time // guarded by Service.mu
}

// state returns a stream's state, which it creates if necessary.
func (s *Service) state(id media.LiveID) *streamState {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.streams[id] == nil {
		s.streams[id] = &streamState{deck: s.newDeck(id), admitting: make(chan struct{}, 1), lastOnAir: time.Now()}
	}
	return s.streams[id]
}

func (s *Service) newDeck(id media.LiveID) *playout.Deck {
	o, deck := &s.opts, &playout.Deck{Now: s.opts.Now}
	deck.Load = func(ctx context.Context, version int64) (*stations.Position, error) {
		return o.Store.Position(ctx, id, version)
	}
	deck.OnStart = func(p playout.Playing) {
		stream, _ := o.Store.Get(context.Background(), id)
		o.Lives.SetProgram(id, p.Program, isIntended(&p, stream.Schedule, o.Now()))
		o.PlayLog.trackStarted(id, p, deck)
	}
	deck.OnEnd = func(played time.Duration) { o.PlayLog.trackEnded(id, played) }
	return deck
}

// isIntended reports whether a track plays as planned. That is so if the track is scheduled, if it
// is the music after a show's last track, or if no playlist or URL is scheduled now. Any other
// track replaces a source that has failed, which raises an alert.
func isIntended(p *playout.Playing, schedule *stations.Schedule, now time.Time) bool {
	if schedule == nil {
		return false
	}
	// p.Choice.Program is the index of the playing program, in order of preference, and p.Program
	// is its name. The first program is the schedule's slot, unless it has no name.
	isFirstChoice := p.Program != "" && p.Choice.Program == 0
	airing := schedule.At(now)
	isFreeTime := airing == nil || airing.Playlist+airing.URL == ""
	return isFirstChoice || p.AfterShow || isFreeTime
}

// activeStreams lists the streams that have a state, and forgets those that have long been idle.
func (s *Service) activeStreams() []media.LiveID {
	local := s.opts.Lives.LocalStreams()
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, st := range s.streams {
		if slices.Contains(local, id) {
			st.lastOnAir = time.Now()
		} else if time.Since(st.lastOnAir) > refusalLifetime && len(st.refusals.list()) == 0 {
			delete(s.streams, id)
		}
	}
	return slices.Collect(maps.Keys(s.streams))
}
