package rest

import (
	"cmp"
	"fmt"

	"shoal/federation/links"
	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/network/cachecontrol"
)

// refreshIfStale reports that c.Video is being viewed, so that a stale remote video is refreshed.
func (c *call) refreshIfStale() {
	if c.Video.Remote != nil && c.api.Elsewhere != nil {
		c.api.Elsewhere.Look(&c.Video) // queues a background refresh if needed
	}
}

// viewers returns a video's current viewers on all nodes and instances. The count is 0 for a remote
// video that is not live.
func (c *call) viewers(v *catalog.Video) (count int) {
	switch {
	case v.Remote == nil:
		count = c.api.audience.Count(v.UUID, c.Now)
	case !links.OnAir(v):
		return 0
	}
	if c.api.Nodes == nil {
		return count
	}
	return c.api.Nodes.Watching(v.UUID, count)
}

// renderRemote converts a remote video for the web UI. The video plays from its origin instance, or
// from this node if this instance mirrors it.
func (c *call) renderRemote(v *catalog.Video) shape.Live {
	remote := v.Remote
	reply := shape.Live{
		UUID:        v.UUID,
		ShortUUID:   catalog.ShortUUID(v.UUID),
		Name:        v.Name,
		Description: v.Description,
		Channel:     c.channelRef(&v.Channel),
		Privacy:     int64(catalog.Public),
		Tags:        api.EmptyIfNil(v.Tags),
		NSFW:        v.NSFW,
		IsLive:      v.IsLive,
		Permanent:   remote.Permanent,
		Viewers:     c.viewers(v),
		Views:       v.Views,
		Host:        remote.Host,
		URL:         remote.Page,
		Poster:      c.thumbnailPath(v, previewSize),
		Duration:    v.Duration.Seconds(),
		StartedAt:   shape.Time(v.Published),
	}
	playlist := remote.Playlist
	if c.api.Carried != nil {
		playlist = cmp.Or(c.api.Carried(v.UUID), playlist) // prefer the local mirror
	}
	switch {
	case !v.IsLive:
		reply.State, reply.VODURL, reply.FileURL = stateReplay, playlist, remote.File.URL
	case v.State == catalog.Published && remote.Playlist != "":
		reply.State, reply.ClassicURL = broadcast.Running.String(), playlist
	case v.State == catalog.LiveEnded:
		reply.State = stateEnded
	default:
		reply.State, reply.StartedAt = broadcast.Waiting.String(), nil
	}
	return reply
}

// remoteFiles returns the file of a remote video that has no HLS playlist.
func remoteFiles(v *catalog.Video) []shape.VideoFile {
	f := v.Remote.File
	if f.URL == "" {
		return []shape.VideoFile{}
	}
	return []shape.VideoFile{{
		ID: v.ID, Resolution: resolution(f.Height), Width: f.Width, Height: f.Height, Size: f.Bytes, FileURL: f.URL, FileDownloadURL: f.URL,
		HasAudio: true, HasVideo: f.Height > 0,
	}}
}

// remoteThumbnail serves a remote video's thumbnail or preview. If the image is unavailable, it
// serves a placeholder with a short cache lifetime.
func (a *API) remoteThumbnail(c *call, v *catalog.Video, preview bool, cache string) (api.Raw, error) {
	url := v.Remote.Thumbnail
	if preview {
		url = v.Remote.Preview
	}
	if a.Assets != nil {
		if data, contentType, err := a.Assets.Picture(c.Context(), url); err == nil {
			return api.Raw{Data: data, Cache: cache, Type: contentType}, nil
		}
	}
	const placeholderVersion = 0
	data, err := a.Posters.Get(v, placeholderVersion, preview)
	if err != nil {
		return api.Raw{}, fmt.Errorf("generate placeholder thumbnail for %s: %w", v.UUID, err)
	}
	return api.Raw{Data: data, Cache: cachecontrol.OneMinute}, nil
}
