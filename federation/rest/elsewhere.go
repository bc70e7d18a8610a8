package rest

import (
	"cmp"
	"fmt"

	"shoal/federation/links"
	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
)

// look says that the caller looks at a video: one of another instance may have to be asked for anew.
func (c *call) look() {
	if c.video.Remote != nil && c.api.Elsewhere != nil {
		c.api.Elsewhere.Look(&c.video)
	}
}

// viewers says how many watch a video now, wherever they do; of a recording that is elsewhere nobody knows.
func (c *call) viewers(v *catalog.Video) (here int) {
	switch {
	case v.Remote == nil:
		here = c.api.audience.Count(v.UUID, c.now)
	case !links.OnAir(v):
		return 0
	}
	if c.api.Nodes == nil {
		return here
	}
	return c.api.Nodes.Watching(v.UUID, here)
}

// showElsewhere gives another instance's video as the pages show it: it is played from there, or from here if this node carries it.
func (c *call) showElsewhere(v *catalog.Video) shape.Live {
	r := v.Remote
	l := shape.Live{
		UUID: v.UUID, ShortUUID: catalog.ShortUUID(v.UUID), Name: v.Name, Description: v.Description,
		Channel: c.channelRef(&v.Channel),
		Privacy: int64(catalog.Public), Tags: notNil(v.Tags), NSFW: v.NSFW, IsLive: v.IsLive, Permanent: r.Permanent,
		Viewers: c.viewers(v), Views: v.Views, Host: r.Host, URL: r.Page, Poster: c.posterLink(v, true), Duration: v.Duration.Seconds(),
		StartedAt: shape.Time(v.Published),
	}
	playlist := r.Playlist
	if c.api.Carried != nil {
		playlist = cmp.Or(c.api.Carried(v.UUID), playlist)
	}
	switch {
	case !v.IsLive:
		l.State, l.VODURL, l.FileURL = stateReplay, playlist, r.File.URL
	case v.State == catalog.Published && r.Playlist != "":
		l.State, l.ClassicURL = broadcast.Running.String(), playlist
	case v.State == catalog.LiveEnded:
		l.State = stateEnded
	default:
		l.State, l.StartedAt = broadcast.Waiting.String(), nil
	}
	return l
}

// filesElsewhere gives the file of another instance's video, if it is played from one.
func filesElsewhere(v *catalog.Video) []shape.VideoFile {
	f := v.Remote.File
	if f.URL == "" {
		return []shape.VideoFile{}
	}
	return []shape.VideoFile{{
		ID: v.ID, Resolution: resolution(f.Height), Width: f.Width, Height: f.Height, Size: f.Bytes, FileURL: f.URL, FileDownloadURL: f.URL,
		HasAudio: true, HasVideo: f.Height > 0,
	}}
}

// pictureElsewhere answers with a picture of another instance's video; with a drawn card, for a while, if there is none.
func (a *API) pictureElsewhere(c *call, v *catalog.Video, preview bool, cache string) (raw, error) {
	url := v.Remote.Thumbnail
	if preview {
		url = v.Remote.Preview
	}
	if a.Assets != nil {
		if data, kind, err := a.Assets.Picture(c.ctx(), url); err == nil {
			return raw{data, cache, kind}, nil
		}
	}
	data, err := a.Posters.Get(v, 0, preview)
	if err != nil {
		return raw{}, fmt.Errorf("generate placeholder thumbnail for %s: %w", v.UUID, err)
	}
	return raw{data: data, cache: "public, max-age=60"}, nil
}
