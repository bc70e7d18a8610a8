package fallback

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"

	"shoal/ingest/internal/playout"
	"shoal/internal/catalog"
	"shoal/internal/catalog/playlists"
	"shoal/internal/catalog/stations"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/catalog/tracks"
	"shoal/internal/media"
)

// A stream's fallback broadcasts stored videos, so it must not reveal a video that its owner wants
// to keep from the stream's audience. Two checks apply. A video is "eligible" if it is public or
// belongs to the stream's owner. An eligible video is "allowed" if it is public, or if the owner
// has agreed to broadcast it (see Consent).

// maxListed is the most videos that Consent.Videos names when the owner consents to a whole
// playlist. The limit keeps the setting small, because it is decoded often. The videos of a longer
// playlist are recorded in Consent.NotPrivate, which is more compact.
const maxListed = 1000

// Errors of Library.Choose.
var (
	ErrNotFound = errors.New("no such video or playlist")
	ErrNotOwner = errors.New("only the owner can broadcast videos that are not public")
	ErrConsent  = errors.New("the selection includes videos that are not public")
)

// Setting is a stream's stored choice of fallback.
type Setting struct {
	Video    string   `json:"video,omitempty" narrow:"grant,remove"` // UUID; either this or Playlist is set
	Playlist string   `json:"playlist,omitempty" narrow:"grant,remove"`
	Consent  *Consent `json:"consent,omitempty" narrow:"fewer"`
	Shuffle  bool     `json:"shuffle,omitempty" narrow:"none"`
	AddedBy  int64    `json:"addedBy,omitempty" narrow:"none"` // ID of the user who saved the setting
}

// Declaration registers the setting's "narrow" tags. They tell package streamconfig which edits
// publish less than before, such as a consent for fewer videos.
var Declaration = streamconfig.Declare[Setting](SettingName)

// sourceID identifies the setting's videos.
func (s *Setting) sourceID() string { return s.Video + s.Playlist }

// Consent records which non-public videos their owner agreed to broadcast, and to what audience. It
// lapses for a video whose privacy changes, and for all if the audience grows.
type Consent struct {
	Videos map[string]catalog.Privacy `json:"videos"` // by UUID
	Stream catalog.Privacy            `json:"stream"` // the stream's privacy at the time of the consent
	Replay catalog.Privacy            `json:"replay"` // the same for the stream's replays
	// Playlists lists playlists for which the consent also covers videos added later, even though
	// those videos are not in Videos. It is set only for radio stations.
	Playlists []string `json:"playlists,omitempty"`
	// NotPrivate holds the playlists' videos that were not private, if Videos cannot list them all.
	NotPrivate stations.VideoSet `json:"notPrivate,omitempty"`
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
	Tracks *tracks.Store
	// Cache, if set, belongs to the one stream for which the Library is used.
	Cache *playout.Cache
}

// Choose validates a user's choice of a video or playlist for a stream. The video or playlist must
// be public or belong to the stream's owner. Videos that are not public also need consent, which
// only that owner can give.
func (l Library) Choose(ctx context.Context, stream *catalog.Video, user int64, video, playlist string, consent bool) (Setting, error) {
	const isStation = false
	return l.choose(ctx, stream, user, Setting{Video: video, Playlist: playlist}, consent, isStation)
}

// ChooseForStation is like Choose, but consent to one of the owner's playlists also covers the
// videos that are added to it later.
func (l Library) ChooseForStation(
	ctx context.Context,
	stream *catalog.Video,
	user int64,
	video, playlist string,
	consent bool,
) (Setting, error) {
	const isStation = true
	return l.choose(ctx, stream, user, Setting{Video: video, Playlist: playlist}, consent, isStation)
}

// choose implements Choose and ChooseForStation.
func (l Library) choose(
	ctx context.Context,
	stream *catalog.Video,
	userID int64,
	setting Setting,
	hasConsent, isStation bool,
) (Setting, error) {
	playlist, err := l.playlist(ctx, stream, &setting)
	if err != nil {
		return Setting{}, err
	}
	isOwner := userID == stream.Channel.Account.UserID
	hasOwnerConsent := hasConsent && isOwner
	var hasPublic bool
	var notPublic map[string]catalog.Privacy // by UUID
	switch {
	case playlist == nil:
		v, err := l.video(ctx, stream, setting.Video)
		if err != nil {
			return Setting{}, err
		}
		if v.MayContainRefusedTalk {
			return Setting{}, catalog.ErrRefusedTalk
		}
		setting.Video = v.UUID
		hasPublic = isForEveryone(v.Privacy)
		if !hasPublic {
			notPublic = map[string]catalog.Privacy{v.UUID: v.Privacy}
		}
	case hasOwnerConsent && isStation && playlist.Account == stream.Channel.Account.ID:
		return l.chooseWhole(ctx, stream, playlist)
	default:
		hasPublic, notPublic, err = l.playlistPrivacy(ctx, stream, playlist, hasOwnerConsent)
		if err != nil {
			return Setting{}, err
		}
	}
	switch {
	case len(notPublic) == 0 && !hasPublic:
		return Setting{}, ErrNothingToPlay
	case len(notPublic) == 0: // all videos are public, so no consent is needed
	case hasConsent && !isOwner:
		return Setting{}, ErrNotOwner
	case hasConsent:
		setting.Consent = &Consent{Videos: notPublic, Stream: stream.Privacy, Replay: stream.Live.ReplayPrivacy}
	// Without consent only the public videos play, so there must be at least one.
	case !hasPublic:
		return Setting{}, ErrConsent
	}
	return setting, nil
}

// playlistPrivacy reports whether a playlist has a public video, and returns its eligible videos
// that are not public. To reject a choice, it is enough to find one of those. Consent must list all
// of them, which listAll requests.
func (l Library) playlistPrivacy(
	ctx context.Context,
	stream *catalog.Video,
	playlist *playlists.Playlist,
	listAll bool,
) (hasPublic bool, notPublic map[string]catalog.Privacy, _ error) {
	const noLimit = -1
	limit := 1
	if listAll {
		limit = noLimit
	}
	account := stream.Channel.Account.ID
	public, publicErr := l.Tracks.Find(ctx, playlist.ID, account, tracks.Public, 1)
	notPublic, notPublicErr := l.Tracks.Find(ctx, playlist.ID, account, tracks.NotPublic, limit)
	return len(public) > 0, notPublic, errors.Join(publicErr, notPublicErr)
}

// chooseWhole records the owner's consent to a whole playlist, including its private videos and
// videos that are added later. It also records which videos are not private now. If one of those is
// made private later, the change counts as withdrawing the consent for that video. "Not private" is
// wider than "public": it includes unlisted videos, for example.
func (l Library) chooseWhole(ctx context.Context, stream *catalog.Video, playlist *playlists.Playlist) (Setting, error) {
	if first, err := l.Tracks.Find(ctx, playlist.ID, playlist.Account, tracks.Any, 1); len(first) == 0 {
		return Setting{}, cmp.Or(err, ErrNothingToPlay)
	}
	listed, err := l.Tracks.Find(ctx, playlist.ID, playlist.Account, tracks.NotPrivate, maxListed)
	consent := &Consent{Videos: listed, Stream: stream.Privacy, Replay: stream.Live.ReplayPrivacy, Playlists: []string{playlist.UUID}}
	// If the list may have been cut off at maxListed, also record all videos that are not private
	// in NotPrivate, which is more compact.
	var all []tracks.Entry
	if err == nil && playlist.Videos > maxListed && len(listed) > 0 {
		all, err = l.Tracks.Playlist(ctx, playlist.ID)
	}
	for _, e := range all {
		if e.Privacy != catalog.Private {
			consent.NotPrivate.Add(e.Video)
		}
	}
	return Setting{Playlist: playlist.UUID, Consent: consent}, err
}

// playlist returns the setting's playlist, or nil if it has a single video. It replaces the
// reference in s with the playlist's UUID.
func (l Library) playlist(ctx context.Context, stream *catalog.Video, s *Setting) (*playlists.Playlist, error) {
	if s.sourceID() == "" {
		return nil, ErrNotFound
	}
	if s.Playlist == "" {
		return nil, nil
	}
	list, err := l.Playlists.Get(ctx, s.Playlist)
	isForbidden := err == nil && !isForEveryone(list.Privacy) && list.Account != stream.Channel.Account.ID
	if errors.Is(err, playlists.ErrNotFound) || isForbidden {
		return nil, ErrNotFound
	}
	s.Playlist = list.UUID
	return &list, err
}

// entries lists the eligible videos of a playlist. Without one, it returns the setting's video.
func (l Library) entries(ctx context.Context, stream *catalog.Video, s *Setting, playlist *playlists.Playlist) ([]tracks.Entry, error) {
	if playlist != nil {
		all, err := l.Tracks.Playlist(ctx, playlist.ID)
		return slices.DeleteFunc(all, func(e tracks.Entry) bool { return !eligible(stream, e) }), err
	}
	v, err := l.video(ctx, stream, s.Video)
	return []tracks.Entry{entryOf(&v)}, err
}

// video returns an eligible video that has a recording, or ErrNotFound.
func (l Library) video(ctx context.Context, stream *catalog.Video, ref string) (catalog.Video, error) {
	v, err := l.Catalog.Video(ctx, ref)
	isUnplayable := err == nil && (len(v.Recordings) == 0 || !eligible(stream, entryOf(&v)))
	if errors.Is(err, catalog.ErrNotFound) || isUnplayable {
		return catalog.Video{}, ErrNotFound
	}
	return v, err
}

// allowed rereads a stream and a video. It returns ErrNotFound unless s allows the video. No consent
// covers one that may contain a refused talk.
func (l Library) allowed(ctx context.Context, id media.LiveID, s *Setting, video int64) (catalog.Video, error) {
	stream, err := l.Catalog.Video(ctx, string(id))
	if err != nil {
		return catalog.Video{}, err
	}
	v, err := l.video(ctx, &stream, strconv.FormatInt(video, 10))
	if err == nil && (v.MayContainRefusedTalk || !s.allows(&stream, entryOf(&v))) {
		return catalog.Video{}, ErrNotFound
	}
	return v, err
}

func entryOf(v *catalog.Video) tracks.Entry {
	return tracks.Entry{Video: v.ID, UUID: v.UUID, Account: v.Channel.Account.ID, Privacy: v.Privacy, Duration: v.Duration}
}

// isForEveryone reports whether any stream may play a local video or playlist without its owner's
// consent. That is so if guests can find it anyway.
func isForEveryone(p catalog.Privacy) bool {
	const loggedIn = false
	return p.IsListedFor(loggedIn)
}

// eligible reports whether a video is public or belongs to the stream's owner.
func eligible(stream *catalog.Video, e tracks.Entry) bool {
	return isForEveryone(e.Privacy) || e.Account == stream.Channel.Account.ID
}

// allows reports whether an eligible video is public or covered by a consent that is still valid.
func (s *Setting) allows(stream *catalog.Video, e tracks.Entry) bool {
	if isForEveryone(e.Privacy) {
		return true
	}
	if !s.Consent.covers(stream) {
		return false
	}
	if privacy, listed := s.Consent.Videos[e.UUID]; listed {
		return privacy == e.Privacy
	}
	// The video is not listed by itself, so only consent to its whole playlist can cover it. Making
	// the video private after that consent withdraws the consent for it.
	withdrawn := e.Privacy == catalog.Private && s.Consent.NotPrivate.Has(e.Video)
	return !withdrawn && slices.Contains(s.Consent.Playlists, s.Playlist)
}

// covers reports whether the stream and its replays reach only the agreed audience. c may be nil.
func (c *Consent) covers(stream *catalog.Video) bool {
	if c == nil || stream.Live == nil {
		return false
	}
	return !stream.Privacy.MorePublicThan(c.Stream) && !stream.Live.ReplayPrivacy.MorePublicThan(c.Replay)
}
