package fallback

import (
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"strconv"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/playlists"
	"shoal/internal/media"
)

// maxItems is the maximum number of a playlist's videos that are played.
const maxItems = 1000

// Errors of Library.Choose.
var (
	ErrNotFound = errors.New("no such video or playlist")
	ErrNotOwner = errors.New("only the owner can broadcast videos that are not public")
	ErrConsent  = errors.New("the selection includes videos that are not public")
)

// Setting is a stream's stored choice of fallback.
type Setting struct {
	Video    string   `json:"video,omitempty"` // UUID; either this or Playlist is set
	Playlist string   `json:"playlist,omitempty"`
	Consent  *Consent `json:"consent,omitempty"`
}

// Consent records which non-public videos their owner agreed to broadcast, and to what audience. It
// lapses when any of these privacy settings changes.
type Consent struct {
	Videos map[string]catalog.Privacy `json:"videos"` // by UUID
	Stream catalog.Privacy            `json:"stream"`
	Replay catalog.Privacy            `json:"replay"`
	// Playlists lists playlists for which the consent also covers videos added later, even though
	// those videos are not in Videos. It is set only for radio stations.
	Playlists []string `json:"playlists,omitempty"`
}

// Library decides which stored videos a stream may play as its fallback.
type Library struct {
	Catalog interface {
		Video(ctx context.Context, ref string) (catalog.Video, error)
	}
	Playlists interface {
		Get(ctx context.Context, ref string) (playlists.Playlist, error)
		Videos(ctx context.Context, playlist int64, start, count int) ([]playlists.Element, error)
	}
}

// entry refers to a video and the range of it to play. A stop of 0 means the end of the video.
type entry struct {
	ref         string // the video's UUID or numeric ID
	start, stop time.Duration
}

// item is an entry together with the video that it refers to.
type item struct {
	entry
	index int // in its playlist
	video catalog.Video
}

// Choose validates a user's choice of a video or playlist for a stream. The video or playlist must
// be public or belong to the stream's owner. Videos that are not public also need consent, which
// only that owner can give.
func (l Library) Choose(ctx context.Context, stream *catalog.Video, user int64, video, playlist string, consent bool) (Setting, error) {
	return l.choose(ctx, stream, user, Setting{Video: video, Playlist: playlist}, consent, false)
}

// ChooseForStation is like Choose, but consent to one of the owner's playlists also covers the
// videos that are added to it later.
func (l Library) ChooseForStation(ctx context.Context, stream *catalog.Video, user int64, video, playlist string, consent bool) (Setting, error) {
	return l.choose(ctx, stream, user, Setting{Video: video, Playlist: playlist}, consent, true)
}

// choose implements Choose and ChooseForStation.
func (l Library) choose(ctx context.Context, stream *catalog.Video, userID int64, setting Setting, hasConsent, isStation bool) (Setting, error) {
	entries, ownPlaylist, err := l.resolve(ctx, stream, &setting)
	if err != nil {
		return Setting{}, err
	}
	public, restricted := map[string]catalog.Privacy{}, map[string]catalog.Privacy{}
	for _, e := range entries {
		switch v, err := l.Catalog.Video(ctx, e.ref); {
		case errors.Is(err, catalog.ErrNotFound), err == nil && !eligible(stream, &v):
		case err != nil:
			return Setting{}, err
		case v.Privacy == catalog.Public:
			public[v.UUID] = v.Privacy
		default:
			restricted[v.UUID] = v.Privacy
		}
	}
	isOwner := userID == stream.Channel.Account.UserID
	switch {
	case len(public)+len(restricted) == 0:
		return Setting{}, ErrNothingToPlay
	case hasConsent && isOwner && isStation && ownPlaylist:
		// List public videos too, so that they stop playing if they are made private.
		maps.Copy(restricted, public)
		setting.Consent = &Consent{restricted, stream.Privacy, stream.Live.ReplayPrivacy, []string{setting.Playlist}}
	case len(restricted) == 0:
	case hasConsent && !isOwner:
		return Setting{}, ErrNotOwner
	case hasConsent:
		setting.Consent = &Consent{restricted, stream.Privacy, stream.Live.ReplayPrivacy, nil}
	case len(public) == 0:
		return Setting{}, ErrConsent
	}
	return setting, nil
}

// resolve lists the setting's videos, and reports whether they come from a playlist that belongs to
// the stream's owner. It also replaces the video or playlist reference in s with its UUID.
func (l Library) resolve(ctx context.Context, stream *catalog.Video, s *Setting) (entries []entry, ownPlaylist bool, err error) {
	if s.Video+s.Playlist == "" {
		return nil, false, ErrNotFound
	}
	if s.Playlist == "" {
		v, err := l.Catalog.Video(ctx, s.Video)
		if errors.Is(err, catalog.ErrNotFound) || err == nil && !eligible(stream, &v) {
			err = ErrNotFound
		}
		if err != nil {
			return nil, false, err
		}
		s.Video = v.UUID
		return []entry{{ref: v.UUID}}, false, nil
	}
	list, err := l.Playlists.Get(ctx, s.Playlist)
	ownPlaylist = list.Account == stream.Channel.Account.ID
	if errors.Is(err, playlists.ErrNotFound) || err == nil && list.Privacy != catalog.Public && !ownPlaylist {
		err = ErrNotFound
	}
	if err != nil {
		return nil, false, err
	}
	s.Playlist = list.UUID
	elements, err := l.Playlists.Videos(ctx, list.ID, 0, maxItems)
	for _, e := range elements {
		entries = append(entries, entry{strconv.FormatInt(e.Video, 10), seconds(e.Start), seconds(e.Stop)})
	}
	return entries, ownPlaylist, err
}

// items yields the videos that a stream may play now. It makes one pass through the playlist,
// starting at the given index and wrapping around. An error ends the sequence. The sequence is
// never empty: if no video is playable, it yields ErrNothingToPlay. Videos are looked up one at a
// time, because looking up a long playlist would leave a gap after every track.
func (l Library) items(ctx context.Context, id media.LiveID, s *Setting, startIndex int) iter.Seq2[*item, error] {
	return func(yield func(*item, error) bool) {
		var entries []entry
		stream, err := l.Catalog.Video(ctx, string(id))
		if err == nil {
			entries, _, err = l.resolve(ctx, &stream, s)
		}
		if err != nil && !errors.Is(err, ErrNotFound) {
			yield(nil, err)
			return
		}
		found := false
		for i := range entries {
			index := (startIndex + i) % len(entries)
			switch v, err := l.Catalog.Video(ctx, entries[index].ref); {
			case errors.Is(err, catalog.ErrNotFound):
			case err != nil:
				yield(nil, err)
				return
			case s.allows(&stream, &v):
				if found = true; !yield(&item{entries[index], index, v}, nil) {
					return
				}
			}
		}
		if !found {
			yield(nil, ErrNothingToPlay)
		}
	}
}

// stillAllowed rereads a stream and a video from the catalog, and reports whether s allows the
// video.
func (l Library) stillAllowed(ctx context.Context, id media.LiveID, s *Setting, video string) (bool, error) {
	stream, err := l.Catalog.Video(ctx, string(id))
	if err != nil {
		return false, err
	}
	v, err := l.Catalog.Video(ctx, video)
	return err == nil && s.allows(&stream, &v), err
}

// eligible reports whether v has a recording and is public or belongs to the stream's owner.
func eligible(stream, v *catalog.Video) bool {
	return len(v.Recordings) > 0 && (v.Privacy == catalog.Public || v.Channel.Account.ID == stream.Channel.Account.ID)
}

// allows reports whether v is eligible, and is public or covered by a consent that is still valid.
func (s *Setting) allows(stream, v *catalog.Video) bool {
	switch c := s.Consent; {
	case !eligible(stream, v):
		return false
	case v.Privacy == catalog.Public:
		return true
	case c == nil || stream.Live == nil || c.Stream != stream.Privacy || c.Replay != stream.Live.ReplayPrivacy:
		return false
	}
	if privacy, listed := s.Consent.Videos[v.UUID]; listed {
		return privacy == v.Privacy
	}
	return slices.Contains(s.Consent.Playlists, s.Playlist)
}

func seconds(n *int64) time.Duration {
	if n == nil {
		return 0
	}
	return time.Duration(*n) * time.Second
}
