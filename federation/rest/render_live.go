package rest

import (
	"context"
	"errors"
	"net/url"
	"strings"
	"time"

	"shoal/federation/links"
	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
)

// Values of shape.Live.State in addition to the broadcast states.
const (
	stateReplay = "replay"
	stateEnded  = "ended"
)

// renderLive converts a video for the web UI, with a media token in its URLs if one is needed.
// Access to the video must already have been checked.
func (c *call) renderLive(v *catalog.Video) (shape.Live, error) {
	if v.Remote != nil {
		l := c.renderRemote(v)
		err := c.addEventStatus(&l, v, &broadcast.Status{})
		return l, err
	}
	status, known := c.api.Lives.Get(v.LiveID())
	return c.renderLiveWithStatus(v, &status, known)
}

// renderLiveWithStatus is like renderLive, for a local video whose broadcast status the caller
// already has. The last argument is false if the stream has not been live recently.
func (c *call) renderLiveWithStatus(v *catalog.Video, s *broadcast.Status, known bool) (shape.Live, error) {
	l := shape.Live{
		UUID: v.UUID, ShortUUID: catalog.ShortUUID(v.UUID), Alias: v.Alias, Name: v.Name, Description: v.Description,
		Channel: c.channelRef(&v.Channel),
		Privacy: int64(v.Privacy),
		Tags:    api.NotNil(v.Tags), NSFW: v.NSFW,
		State: stateOf(v, s, known), IsLive: v.IsLive,
		Viewers: c.viewers(v), Views: v.Views,
		Poster:   c.thumbnailPath(v, true),
		Duration: v.Duration.Seconds(),
	}
	if v.Live != nil {
		l.Permanent = v.Live.Permanent
	}
	if err := c.addEventStatus(&l, v, s); err != nil {
		return l, err
	}
	query, err := c.tokenQuery(v)
	if err != nil {
		return l, err
	}
	if !v.IsLive {
		c.addReplayDetails(&l, v, query)
		return l, nil
	}
	playlistDir := links.Media + v.UUID + "/"
	l.LowLatencyURL, l.ClassicURL = playlistDir+"master.m3u8"+query, playlistDir+"classic.m3u8"+query
	c.addTransports(&l, query)
	if links.OnAir(v) {
		l.StartedAt = shape.Time(v.Published)
	}
	if known {
		l.StartedAt = shape.Time(s.Started)
		err = c.addBroadcastDetails(&l, s, playlistDir, query)
	}
	return l, err
}

// addBroadcastDetails adds the details of the current or most recent broadcast. playlistDir is the
// directory of its playlists, and query holds any media token.
func (c *call) addBroadcastDetails(l *shape.Live, s *broadcast.Status, playlistDir, query string) error {
	// Rewind needs a recording. Only the ingest node knows whether recording works, so other nodes
	// assume that it does if recording is enabled. Any node can serve the recording.
	remote := c.api.shortNodeID() != "" && s.Node != "" && !strings.HasPrefix(s.Node, c.api.shortNodeID())
	if (s.Recording.On || s.Record && remote) && (s.State == broadcast.Running || s.State == broadcast.Interrupted) {
		settings, err := c.api.catalog.Settings(c.Context())
		if err != nil {
			return err
		}
		if settings.Replays.DVR > 0 {
			l.DVRURL, l.DVRSeconds = playlistDir+"dvr.m3u8"+query, int64(settings.Replays.DVR/time.Second)
		}
	}
	l.Bitrate = s.Info.Rates[media.Main].Average
	l.Heights = s.Info.Heights
	init := s.Info.Init
	if init == nil {
		return nil
	}
	if _, ok := init.Data[media.AudioOnly]; ok {
		l.AudioURL = playlistDir + "audio.m3u8" + query
	}
	if v := init.Track(media.Video); v != nil {
		l.Width, l.Height, l.FrameRate, l.VideoCodec = v.Width, v.Height, v.FrameRate, v.Codec.Name()
	}
	if a := init.Track(media.Audio); a != nil {
		l.AudioCodec = a.Codec.Name()
	}
	return nil
}

// addReplayDetails adds the URLs and format of a replay or upload. query holds any media token.
func (c *call) addReplayDetails(l *shape.Live, v *catalog.Video, query string) {
	l.StartedAt = shape.Time(v.Published)
	if len(v.Recordings) == 0 {
		return
	}
	l.VODURL = links.Playlist(v) + query
	switch {
	case v.Download:
		l.DownloadURL = links.Download(v) + query
	case c.CanManage(v): // with downloads disabled, managers can still use the playback file
		l.DownloadURL = links.File(v) + query
	}
	for _, r := range v.Recordings {
		if r.Height > l.Height {
			l.Width, l.Height, l.FrameRate = r.Width, r.Height, float64(r.Rate)
		}
	}
	var bytes int64
	for _, r := range v.Recordings {
		bytes += links.ShownBytes(v, r)
	}
	if s := v.Duration.Seconds(); s > 0 {
		l.Bitrate = int(float64(bytes) * 8 / s)
	}
}

// tokenQuery returns the query string to append to a video's media URLs, or "" if it needs no
// token.
func (c *call) tokenQuery(v *catalog.Video) (string, error) {
	if !auth.NeedsToken(v) {
		return "", nil
	}
	token, _, err := c.MediaToken(v)
	if err != nil {
		return "", err
	}
	return tokenQueryString(token), nil
}

// tokenQueryString returns the query string for a media token.
func tokenQueryString(token string) string { return "?" + m3u8.TokenKey + "=" + url.QueryEscape(token) }

// stateOf returns the value of shape.Live.State for a local video. The last argument is false if
// the stream has no recent broadcast status, in which case the catalog's state decides.
func stateOf(v *catalog.Video, s *broadcast.Status, known bool) string {
	switch {
	case !v.IsLive:
		return stateReplay
	case known && s.State == broadcast.Ended && s.Info.Init == nil && v.State != catalog.LiveEnded &&
		v.Live != nil && !v.Live.Permanent:
		return broadcast.Waiting.String() // the broadcast carried no media, so the stream is still open
	case known:
		return s.State.String()
	case v.State == catalog.Published:
		// The stream's encoder is on another node, or has not reconnected after a restart.
		return broadcast.Interrupted.String()
	case v.State == catalog.LiveEnded:
		return stateEnded
	}
	return broadcast.Waiting.String()
}

// endLive ends a stream's broadcast, if there is one.
func (a *API) endLive(ctx context.Context, id media.LiveID) error {
	if err := a.Lives.End(ctx, id); err != nil && !errors.Is(err, broadcast.ErrNotRunning) {
		return err
	}
	return nil
}
