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

// This file builds shape.Live, which describes a stream, a replay or an upload to the web UI's
// player. It combines two sources: the video in the catalog, and the in-memory status of its
// current or most recent broadcast. A stream that has not been live recently has no such status.
//
// The "ingest node" is the node that receives the encoder's media. A "safety delay" holds the media
// back for a fixed time before viewers get it. Status.Playout is set if there is such a delay.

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
	status, hasStatus := c.api.Lives.Get(v.LiveID())
	return c.renderLiveWithStatus(v, &status, hasStatus)
}

// renderLiveWithStatus is like renderLive, for a local video whose broadcast status the caller
// already has. The last argument is false if the stream has not been live recently.
func (c *call) renderLiveWithStatus(v *catalog.Video, status *broadcast.Status, hasStatus bool) (shape.Live, error) {
	reply := shape.Live{
		UUID: v.UUID, ShortUUID: catalog.ShortUUID(v.UUID), Alias: v.Alias, Name: v.Name, Description: v.Description,
		Channel: c.channelRef(&v.Channel),
		Privacy: int64(v.Privacy),
		Tags:    api.EmptyIfNil(v.Tags), NSFW: v.NSFW,
		State: stateOf(v, status, hasStatus), IsLive: v.IsLive,
		Viewers: c.viewers(v), Views: v.Views,
		Poster:   c.thumbnailPath(v, previewSize),
		Duration: v.Duration.Seconds(),
	}
	// The status still describes the ended broadcast, but the stream has been reopened for a new
	// one.
	if reply.State == stateEnded && c.isReopened(v, status) {
		reply.State = broadcast.Waiting.String()
	}
	if v.Live != nil {
		reply.Permanent, reply.LatencyMode = v.Live.Permanent, int64(v.Live.Latency)
	}
	if err := c.addEventStatus(&reply, v, status); err != nil {
		return reply, err
	}
	query, err := c.tokenQuery(v)
	if err != nil {
		return reply, err
	}
	if !v.IsLive {
		c.addReplayDetails(&reply, v, query)
		reply.Talk = c.recordedTalk(v)
		reply.DatedTitle = c.datedTitle(v)
		return reply, nil
	}
	playlistDir := links.Media + v.UUID + "/"
	reply.LowLatencyURL, reply.ClassicURL = playlistDir+"master.m3u8"+query, playlistDir+"classic.m3u8"+query
	c.addTransports(&reply, query)
	if links.OnAir(v) {
		reply.StartedAt = shape.Time(v.Published)
	}
	if hasStatus {
		reply.StartedAt = shape.Time(status.Started)
		// With a safety delay (status.Playout), viewers are behind the encoder. They see the
		// broadcast start later, and may still be watching the previous broadcast.
		if status.PlaysPrevious() {
			// The start of the broadcast that they are watching is no longer known.
			reply.StartedAt = nil
		} else if p := status.Playout; p != nil && p.Started {
			reply.StartedAt = shape.Time(status.Started.Add(p.Delay))
		}
		err = c.addBroadcastDetails(&reply, status, playlistDir, query)
	}
	return reply, err
}

// addBroadcastDetails adds the details of the current or most recent broadcast. playlistDir is the
// directory of its playlists, and query holds any media token.
func (c *call) addBroadcastDetails(reply *shape.Live, status *broadcast.Status, playlistDir, query string) error {
	// Offer rewind (DVR) only if the broadcast is being recorded.
	isUnderWay := status.State == broadcast.Running || status.State == broadcast.Interrupted
	if c.isBeingRecorded(status) && isUnderWay {
		settings, err := c.api.catalog.Settings(c.Context())
		if err != nil {
			return err
		}
		// Rewind must be enabled. It is not offered while the safety delay keeps viewers in the
		// previous broadcast, because the recording belongs to the new one.
		if settings.Replays.DVR > 0 && !status.PlaysPrevious() {
			reply.DVRURL, reply.DVRSeconds = playlistDir+"dvr.m3u8"+query, int64(settings.Replays.DVR/time.Second)
		}
	}
	reply.Bitrate = status.Info.Rates[media.Main].Average
	reply.Heights, reply.WithheldHeights = status.Info.Heights, status.Info.WithheldHeights
	// AtVenue is true if the ingest node is at a venue and this node is outside it. The media then
	// crosses the venue's uplink and may arrive late, unless a safety delay absorbs that.
	reply.FromVenue = status.Playout == nil && c.api.AtVenue != nil && c.api.AtVenue(status.Node)
	init := status.Info.Init
	if init == nil { // no media has arrived, so the tracks are unknown
		return nil
	}
	if _, ok := init.Data[media.AudioOnly]; ok {
		reply.AudioURL = playlistDir + "audio.m3u8" + query
	}
	if v := init.Track(media.Video); v != nil {
		reply.Width, reply.Height, reply.FrameRate, reply.VideoCodec = v.Width, v.Height, v.FrameRate, v.Codec.Name()
	}
	if a := init.Track(media.Audio); a != nil {
		reply.AudioCodec = a.Codec.Name()
	}
	return nil
}

// isBeingRecorded reports whether a broadcast's recorder works. Any node can serve the recording, but
// only the ingest node knows whether the recorder works (Recording.On). Other nodes assume that it
// works if recording is enabled (Record).
func (c *call) isBeingRecorded(status *broadcast.Status) bool {
	// status.Node is the ingest node's full ID, or "" if it is unknown. This node's short ID is a
	// prefix of its own full ID, and is "" outside a cluster.
	self := c.api.shortNodeID()
	ingestedElsewhere := self != "" && status.Node != "" && !strings.HasPrefix(status.Node, self)
	return status.Recording.On || (status.Record && ingestedElsewhere)
}

// addReplayDetails adds the URLs and format of a replay or upload. query holds any media token.
func (c *call) addReplayDetails(reply *shape.Live, v *catalog.Video, query string) {
	reply.StartedAt = shape.Time(v.Published)
	if len(v.Recordings) == 0 {
		return
	}
	reply.VODURL = links.Playlist(v) + query
	switch {
	case c.mediaMissing(v):
		reply.MediaMissing = true
	case v.Download || c.CanManage(v):
		reply.DownloadURL = c.downloadPath(v) + query
	}
	for _, r := range v.Recordings {
		if r.Height > reply.Height {
			reply.Width, reply.Height, reply.FrameRate = r.Width, r.Height, float64(r.Rate)
		}
	}
	var bytes int64
	for _, r := range v.Recordings {
		bytes += links.ShownBytes(v, r)
	}
	if s := v.Duration.Seconds(); s > 0 {
		reply.Bitrate = int(float64(bytes) * 8 / s)
	}
}

// tokenQuery returns the query string to append to a video's media URLs, or "" if it needs no
// token.
func (c *call) tokenQuery(v *catalog.Video) (string, error) {
	// c.shared means that this reply is built once for all anonymous viewers, so it must have no
	// token.
	if c.shared || !auth.NeedsToken(v) {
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
func stateOf(v *catalog.Video, s *broadcast.Status, hasStatus bool) string {
	switch {
	case !v.IsLive:
		return stateReplay
	case hasStatus && isOpenAfterEmptyBroadcast(v, s):
		return broadcast.Waiting.String()
	case hasStatus:
		return s.ViewerState().String()
	case v.State == catalog.Published:
		// For a stream, Published means on the air, but this node has no status for it. The encoder
		// is on another node, or has not reconnected after a restart.
		return broadcast.Interrupted.String()
	case v.State == catalog.LiveEnded:
		return stateEnded
	}
	return broadcast.Waiting.String()
}

// isOpenAfterEmptyBroadcast reports whether a one-time stream, which normally ends with its broadcast,
// is still open for another. That is so if the broadcast ended before any media arrived (Init is nil),
// and the catalog has not marked the stream as ended.
func isOpenAfterEmptyBroadcast(v *catalog.Video, s *broadcast.Status) bool {
	isOneTime := v.Live != nil && !v.Live.Permanent
	endedWithoutMedia := s.State == broadcast.Ended && s.Info.Init == nil
	return isOneTime && endedWithoutMedia && v.State != catalog.LiveEnded
}

// endLive ends a stream's broadcast, if there is one.
func (a *API) endLive(ctx context.Context, id media.LiveID) error {
	if err := a.Lives.End(ctx, id); err != nil && !errors.Is(err, broadcast.ErrNotRunning) {
		return err
	}
	return nil
}
