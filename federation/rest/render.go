package rest

import (
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"shoal/federation/links"
	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/avatars"
)

// maxListDescription is the maximum length of a description in lists, in characters, as in
// PeerTube.
const maxListDescription = 250

// accountOf converts an account to its full form.
func (c *call) accountOf(a *catalog.Account) shape.Account {
	return shape.Account{
		Actor:       c.accountActor(a),
		CreatedAt:   a.Created,
		UpdatedAt:   a.Updated,
		Description: shape.Text(a.Description),
		UserID:      a.UserID,
	}
}

// channelOf converts a channel to its full form.
func (c *call) channelOf(ch *catalog.Channel) shape.Channel {
	var owner *shape.Account
	if ch.Account.ID != 0 { // 0 for a stub from stubChannel
		owner = new(c.accountOf(&ch.Account))
	}
	return shape.Channel{
		Actor:        c.channelActor(ch),
		CreatedAt:    ch.Created,
		UpdatedAt:    ch.Updated,
		Banners:      c.imageSizes(avatars.Slot{OwnerType: avatars.Channel, Owner: ch.ID, Kind: avatars.Banner}, ch.Banner, ch.Updated),
		Description:  shape.Text(ch.Description),
		Support:      shape.Text(ch.Support),
		IsLocal:      ch.URL == "",
		OwnerAccount: owner,

		FollowersCount: c.followerCounts[ch.Name],
	}
}

// accountActor converts an account to its summary.
func (c *call) accountActor(a *catalog.Account) shape.Actor {
	s := c.actor(a.ID, a.Name, a.DisplayName, a.URL, "/accounts/")
	s.Avatars = c.imageSizes(avatars.Slot{OwnerType: avatars.Account, Owner: a.ID, Kind: avatars.Avatar}, a.Avatar, a.Updated)
	return s
}

// channelActor converts a channel to its summary.
func (c *call) channelActor(ch *catalog.Channel) shape.Actor {
	s := c.actor(ch.ID, ch.Name, ch.DisplayName, ch.URL, "/video-channels/")
	s.Avatars = c.imageSizes(avatars.Slot{OwnerType: avatars.Channel, Owner: ch.ID, Kind: avatars.Avatar}, ch.Avatar, ch.Updated)
	return s
}

// actor returns the fields common to accounts and channels. The last two arguments are the URL of a
// remote actor ("" for a local actor), and the path prefix of a local actor's URL. A remote actor's
// name has the form name@host.
func (c *call) actor(id int64, name, display, remoteURL, localPrefix string) shape.Actor {
	a := shape.Actor{ID: id, Name: name, DisplayName: display, URL: c.Origin.String() + localPrefix + name, Host: c.Origin.Host}
	if remoteURL != "" {
		a.URL = remoteURL
		a.Name, a.Host, _ = strings.Cut(name, "@")
	}
	return a
}

// channelRef converts a channel to the summary that the web UI shows with a video.
func (c *call) channelRef(ch *catalog.Channel) shape.ChannelRef {
	return shape.ChannelRef{
		Name:        ch.Name,
		DisplayName: ch.DisplayName,
		Avatar:      c.imagePath(avatars.Slot{OwnerType: avatars.Channel, Owner: ch.ID, Kind: avatars.Avatar}, ch.Avatar),
	}
}

// videoBase returns the fields common to all forms of a video.
func (c *call) videoBase(v *catalog.Video) shape.VideoBase {
	published := v.Published
	if published.IsZero() {
		published = v.Created
	}
	b := shape.VideoBase{
		ID: v.ID, UUID: v.UUID, ShortUUID: catalog.ShortUUID(v.UUID), URL: c.Origin.String() + "/videos/watch/" + v.UUID,
		Name:                  v.Name,
		Category:              shape.Chosen(shape.Categories, v.Category),
		Licence:               shape.Chosen(shape.Licences, v.Licence),
		Language:              shape.Spoken(v.Language),
		Privacy:               shape.Named(shape.Privacies, int64(v.Privacy)),
		NSFW:                  v.NSFW,
		TruncatedDescription:  shape.Text(truncate(v.Description)),
		IsLocal:               true,
		Duration:              int64(v.Duration.Round(time.Second) / time.Second),
		Views:                 v.Views,
		Viewers:               c.viewers(v),
		ThumbnailPath:         c.thumbnailPath(v, thumbnailSize),
		PreviewPath:           c.thumbnailPath(v, previewSize),
		EmbedPath:             links.Embed(v),
		CreatedAt:             v.Created,
		UpdatedAt:             v.Updated,
		PublishedAt:           published,
		OriginallyPublishedAt: shape.Time(v.Original),
		IsLive:                v.IsLive,
		MediaMissing:          c.mediaMissing(v),
		EndedAt:               c.endedAt(v),
		DatedTitle:            c.datedTitle(v),
		MayContainRefusedTalk: v.MayContainRefusedTalk && c.CanManage(v),
	}
	c.addInterruption(&b, v)
	if talk := c.recordedTalk(v); talk != nil {
		b.Talk = &shape.RecordedTalk{Speakers: talk.Speakers, Room: talk.Room, Date: talk.Date}
	}
	tally := c.tallies[v.UUID]
	b.Likes, b.Dislikes, b.Comments = tally.Likes, tally.Dislikes, tally.Comments
	if v.Remote != nil {
		b.URL, b.IsLocal = v.Remote.URL, false
		// The catalog gives remote videos an internal privacy value, which clients know as public.
		b.Privacy = shape.Named(shape.Privacies, int64(catalog.Public))
	}
	// The catalog stores the aspect ratio multiplied by 10,000.
	if v.Aspect != 0 {
		b.AspectRatio = new(float64(v.Aspect) / 10000)
	}
	return b
}

// mediaMissing reports whether a video's media are on no reachable node or bucket. It returns false
// if Options.Downloads does not know.
func (c *call) mediaMissing(v *catalog.Video) bool {
	d, ok := c.api.Downloads.(interface{ MediaMissing(*catalog.Video) bool })
	return ok && d.MediaMissing(v)
}

// truncate shortens a description for a list.
func truncate(s string) string {
	if utf8.RuneCountInString(s) <= maxListDescription {
		return s
	}
	return string([]rune(s)[:maxListDescription-3]) + "..."
}

// videoSummary converts a video for a list.
func (c *call) videoSummary(v *catalog.Video) shape.Video {
	b := c.videoBase(v)
	b.Description = b.TruncatedDescription
	return shape.Video{
		VideoBase: b,
		Account:   c.accountActor(&v.Channel.Account),
		Channel:   c.channelActor(&v.Channel),
	}
}

// managedVideo is like videoSummary, with the fields for users who can manage the video.
func (c *call) managedVideo(v *catalog.Video) shape.Video {
	s := c.videoSummary(v)
	// Shoal always reports PeerTube's flags waitTranscoding and blacklisted as false.
	state, alwaysFalse := shape.Named(shape.States, int64(c.api.listing().StateOf(v))), false
	s.State, s.WaitTranscoded, s.Blacklisted = &state, &alwaysFalse, &alwaysFalse
	return s
}

// videoDetails converts a video to its full form.
func (c *call) videoDetails(v *catalog.Video) (shape.VideoDetails, error) {
	details := shape.VideoDetails{
		VideoBase:          c.videoBase(v),
		Account:            c.accountOf(&v.Channel.Account),
		Channel:            c.channelOf(&v.Channel),
		StreamingPlaylists: c.streamingPlaylists(v),
		Files:              []shape.VideoFile{},
		Support:            shape.Text(v.Support),
		DescriptionPath:    "/api/v1/videos/" + v.UUID + "/description",
		Tags:               api.EmptyIfNil(v.Tags),
		CommentsEnabled:    v.Comments != commentsOff,
		CommentsPolicy:     shape.Named(shape.Policies, int64(v.Comments)),
		DownloadEnabled:    v.Download,
		State:              shape.Named(shape.States, int64(c.api.listing().StateOf(v))),
		TrackerURLs:        []string{},
	}
	details.Description = shape.Text(v.Description)
	// Mirrors are other instances that serve a copy of the video. PeerTube calls them redundancies.
	if err := c.addMirrors(v, details.StreamingPlaylists); err != nil {
		return details, err
	}
	var err error
	if details.LiveSchedules, err = c.schedules(v); err != nil {
		return details, err
	}
	details.Shoal.Unmade = c.uploadFailure(v) // the processing error, if any
	if v.Remote != nil {
		details.Files = remoteFiles(v)
		return details, nil
	}
	switch {
	case len(details.StreamingPlaylists) > 0:
		details.Files = c.topLevelFiles(v, &details.StreamingPlaylists[0])
	case v.State == catalog.Processing:
		// After an upload, peertube-cli polls until files[0] has a torrentUrl. It crashes on an
		// empty list.
		details.Files = []shape.VideoFile{{ID: v.ID}}
	}
	if err := c.addSharing(v, &details); err != nil {
		return details, err
	}
	// Take the URLs of the additional playlists from the form of the video that the web UI uses.
	live, err := c.renderLive(v)
	if err != nil {
		return details, err
	}
	details.Shoal = shape.VideoExtra{
		Alias:    v.Alias,
		Unmade:   details.Shoal.Unmade,
		DVRURL:   c.absolute(live.DVRURL),
		AudioURL: c.absolute(live.AudioURL),
	}
	if links.OnAir(v) {
		details.Shoal.LowLatencyURL = c.absolute(live.LowLatencyURL)
	}
	return details, nil
}

// addSharing adds what players need for P2P and mirrors: the segment hashes and, if sharing is
// allowed, the tracker.
func (c *call) addSharing(v *catalog.Video, d *shape.VideoDetails) error {
	settings, err := c.api.catalog.Settings(c.Context())
	if err != nil {
		return err
	}
	if len(d.StreamingPlaylists) == 0 {
		return nil
	}
	allowsP2P := links.Shared(v, &settings)
	if allowsP2P {
		// The tracker is a WebSocket, so turn http(s) into ws(s).
		d.TrackerURLs = append(d.TrackerURLs, "ws"+strings.TrimPrefix(c.absolute(links.Tracker), "http"))
	}
	if allowsP2P || len(d.StreamingPlaylists[0].Redundancies) > 0 {
		d.StreamingPlaylists[0].SegmentsSha256URL = new(c.absolute(links.Hashes(v)))
	}
	return nil
}

// absolute converts a path to a URL. It returns "" for an empty path.
func (c *call) absolute(path string) string {
	if path == "" {
		return ""
	}
	return c.Origin.String() + path
}

// streamingPlaylists returns the HLS playlist for third-party players, or an empty list if the
// video has no playlist. For a remote video it returns the origin's playlist. The URL has no media
// token, because PeerTube's clients add the token themselves.
func (c *call) streamingPlaylists(v *catalog.Video) []shape.StreamingPlaylist {
	playlistURL := c.absolute(links.Playlist(v))
	if v.Remote != nil {
		playlistURL = v.Remote.Playlist
	}
	if playlistURL == "" {
		return []shape.StreamingPlaylist{}
	}
	p := shape.StreamingPlaylist{
		ID:           v.ID,
		Type:         1, // HLS
		PlaylistURL:  playlistURL,
		Redundancies: []shape.Redundancy{},
		Files:        []shape.VideoFile{},
	}
	if !v.IsLive && v.Remote == nil {
		p.Files = append(p.Files, c.videoFile(v, c.api.Downloads.Size(v)))
		for _, q := range c.qualities(v) { // the replay's files in other resolutions
			f := c.videoFile(q.Of(v), q.Size)
			// Each file needs its own ID, so put its height in the bits above the video's ID.
			f.ID += int64(q.Height) << qualityIDShift
			p.Files = append(p.Files, f)
		}
	}
	return []shape.StreamingPlaylist{p}
}

// videoFile describes a replay's MP4 file. If the given size is 0, the size is estimated from the
// recordings.
func (c *call) videoFile(v *catalog.Video, size int64) shape.VideoFile {
	f := shape.VideoFile{ID: v.ID}
	for _, r := range v.Recordings {
		f.Size += links.ShownBytes(v, r) // excludes what was trimmed
		f.HasVideo = f.HasVideo || r.HasVideo
		f.HasAudio = f.HasAudio || r.HasAudio
		if r.Height > f.Height {
			f.Width, f.Height, f.FPS = r.Width, r.Height, r.Rate
		}
	}
	if size > 0 {
		f.Size = size
	}
	f.Resolution = resolution(f.Height)
	f.FileURL, f.FileDownloadURL = c.absolute(links.File(v)), c.absolute(links.Download(v))
	f.TorrentURL, f.TorrentDownloadURL = new(c.absolute(links.Torrent(v))), new(c.absolute(links.TorrentDownload(v)))
	return f
}

// resolution labels a file's height, which is 0 for audio only.
func resolution(height int) shape.Constant {
	if height == 0 {
		return shape.Constant{Label: "Audio only"}
	}
	return shape.Constant{ID: int64(height), Label: strconv.Itoa(height) + "p"}
}

// videoID returns a video's three identifiers.
func videoID(v *catalog.Video) shape.VideoID {
	return shape.VideoID{ID: v.ID, UUID: v.UUID, ShortUUID: catalog.ShortUUID(v.UUID)}
}
