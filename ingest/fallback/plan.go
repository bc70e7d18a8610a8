package fallback

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"shoal/ingest/internal/rotation"
	"shoal/internal/catalog"
	"shoal/internal/catalog/tracks"
	"shoal/internal/media"
)

// recheckPerTrack sets how long a cached list stays valid if some of its playlist's videos cannot
// be played: this long for each track in the list. Such a list must expire, because those videos
// may become ready or public without a change to the playlist.
const recheckPerTrack = 15 * time.Millisecond

// Plan lets f plan the music of a stream. It passes f a function that converts programs to a
// rotation.Plan, with one source for each program, in the same order.
//
// A source's tracks are loaded when they are first needed, and at most once during a call of Plan.
// A list that fails to load counts as empty, and Plan returns the error after f has returned.
func (l Library) Plan(ctx context.Context, id media.LiveID, f func(func([]Program) rotation.Plan)) error {
	stream, err := l.Catalog.Video(ctx, string(id))
	if err != nil {
		return err
	}
	lists := map[Setting]*rotation.List{}
	loadOnce := func(s Setting) *rotation.List {
		if lists[s] != nil {
			return lists[s]
		}
		list, listErr := l.list(ctx, &stream, s)
		lists[s] = cmp.Or(list, new(rotation.List))
		// A deleted or forbidden playlist counts as empty, and is not an error.
		if !errors.Is(listErr, ErrNotFound) {
			err = errors.Join(err, listErr)
		}
		return lists[s]
	}
	f(func(programs []Program) (plan rotation.Plan) {
		for _, p := range programs {
			load := func() *rotation.List { return loadOnce(p.Setting) }
			plan = append(plan, rotation.Source{ID: p.sourceID(), Shuffle: p.Shuffle, Show: p.Show, Jingles: p.Jingles, List: load})
		}
		return plan
	})
	return err
}

// list returns the tracks that a setting allows. A playlist is cached, so each track must be
// checked again before it is played.
func (l Library) list(ctx context.Context, stream *catalog.Video, s Setting) (*rotation.List, error) {
	playlist, err := l.playlist(ctx, stream, &s)
	if err != nil {
		return nil, err
	}
	if playlist == nil || l.Cache == nil {
		entries, err := l.entries(ctx, stream, &s, playlist)
		if err != nil {
			return nil, err
		}
		return s.filter(stream, entries), nil
	}
	// The consent is the owner's permission to broadcast non-public videos, so it changes which
	// tracks are allowed. It is part of the key because a schedule and a fallback may have the same
	// playlist, one with consent and one without.
	key := fmt.Sprint(s.Playlist, s.Consent.covers(stream))
	version := []any{playlist, s.Consent}
	// Use the cached list if the playlist and the consent are unchanged. A list that lacks some of
	// the videos also expires; see recheckPerTrack.
	if c := l.Cache.Get(key); c != nil && reflect.DeepEqual(c.Version, version) {
		isComplete := c.Len() == playlist.Videos
		lifetime := time.Duration(c.Len()) * recheckPerTrack
		if isComplete || time.Since(c.Loaded) < lifetime {
			return c.List, nil
		}
	}
	entries, err := l.entries(ctx, stream, &s, playlist)
	if err != nil {
		return nil, err
	}
	list := s.filter(stream, entries)
	l.Cache.Put(key, list, version)
	return list, nil
}

// filter returns the entries that s allows, as tracks with their silence trimmed.
func (s *Setting) filter(stream *catalog.Video, entries []tracks.Entry) *rotation.List {
	allowed := make([]rotation.Track, 0, len(entries))
	for _, e := range entries {
		if s.allows(stream, e) {
			// A Stop of 0 means the end of the video.
			length := max(min(cmp.Or(e.Stop, e.Duration), e.Duration)-e.Start, 0)
			t := rotation.Track{Video: e.Video, Start: e.Start, Stop: e.Stop, Length: length, Artist: rotation.ArtistKey(e.Artist)}
			const isInShow = false // a list serves every program, so lookUp corrects the length
			allowed = append(allowed, withoutSilence(t, e.Duration, skippable(e.Silence, e.Duration, isInShow)))
		}
	}
	return rotation.NewList(allowed)
}
