// Package links builds the URL paths of videos and avatars. It covers a video's page, playlist,
// files and images, so that the REST API and ActivityPub use the same paths. It also has the checks
// that choose between paths, such as whether a stream is live (OnAir) or allows P2P (Shared).
//
// Callers prepend the instance's origin. They also add a media token where one is needed, after
// checking access.
package links

import (
	"regexp"
	"slices"
	"strconv"

	"shoal/internal/catalog"
	"shoal/internal/catalog/avatars"
	"shoal/internal/live/m3u8"
)

// Path prefixes. The lazy-static paths and image sizes are PeerTube's.
const (
	Media      = "/static/streaming-playlists/hls/"          // followed by UUID/FILE
	Downloads  = "/download/streaming-playlists/hls/videos/" // whole files, as attachments
	Thumbnails = "/lazy-static/thumbnails/"                  // 280 x 157
	Previews   = "/lazy-static/previews/"                    // 850 x 480
	Captions   = "/lazy-static/video-captions/"              // WebVTT
	// Images of accounts, channels and the instance.
	Avatars = "/lazy-static/avatars/"
	Banners = "/lazy-static/banners/"
)

// OnAir reports whether v is a stream that is currently live.
func OnAir(v *catalog.Video) bool { return v.OnAir() }

// Page returns the path of a video's watch page.
func Page(v *catalog.Video) string { return "/w/" + catalog.ShortUUID(v.UUID) }

// tabPath matches the path of a tab on an account or channel page. The group is the page's path.
var tabPath = regexp.MustCompile(`^(/(?:a|c|accounts|video-channels)/[^/]+)/(?:videos|video-channels|video-playlists)/?$`)

// TrimTab removes the tab name from the path of a PeerTube account or channel page. For example,
// /c/NAME/videos becomes /c/NAME. It returns other paths unchanged.
func TrimTab(path string) string { return tabPath.ReplaceAllString(path, "$1") }

// Embed returns the path of a video's embeddable player.
func Embed(v *catalog.Video) string { return "/videos/embed/" + v.UUID }

// Playlist returns the path of a replay's or running stream's HLS playlist, for third-party
// players. For a stream, it is the classic playlist, which has no low-latency parts. It returns ""
// if nothing is playable.
func Playlist(v *catalog.Video) string {
	switch {
	case OnAir(v):
		return Live(v)
	case !v.IsLive && len(v.Recordings) > 0:
		return Media + v.UUID + "/" + v.UUID + "-master.m3u8"
	}
	return ""
}

// FederatedQuery returns the query string, including the "?", to append to the Playlist and Hashes
// URLs that are sent to remote instances. For a live stream it is m3u8.RewindQuery, which makes the
// playlist cover the rewind window. For an audio-only replay it is m3u8.MirrorQuery, which adds
// ".mp4" to the names of any MPEG-TS segments, so that PeerTube can mirror them. It is empty for a
// replay with video.
func FederatedQuery(v *catalog.Video) string {
	switch {
	case v.IsLive:
		return "?" + m3u8.RewindQuery
	case !slices.ContainsFunc(v.Recordings, func(r catalog.Recording) bool { return r.HasVideo || r.Height > 0 }):
		return "?" + m3u8.MirrorQuery
	}
	return ""
}

// Tracker is the path of the WebSocket tracker for P2P playback.
const Tracker = "/tracker/socket"

// Hashes returns the path of the segment hash list for Playlist, or "" if nothing is playable.
// PeerTube's player uses P2P only if it is given this list.
func Hashes(v *catalog.Video) string {
	const file = "segments-sha256.json"
	switch {
	case OnAir(v):
		return Media + v.UUID + "/" + file
	case Playlist(v) != "":
		return Media + v.UUID + "/" + v.UUID + "-" + file
	}
	return ""
}

// Shared reports whether a video's viewers may use P2P. That requires a public or unlisted video.
func Shared(v *catalog.Video, settings *catalog.Settings) bool {
	return settings.Sharing != catalog.SharingOff && v.Privacy.IsOpen()
}

// Live returns the path of a stream's classic playlist. The path can be published before the stream
// starts.
func Live(v *catalog.Video) string { return Media + v.UUID + "/classic.m3u8" }

// FileName returns the name of a replay's fragmented MP4 file. It is unique across instances, as
// PeerTube requires.
func FileName(v *catalog.Video) string { return FileStem(v) + "-fragmented.mp4" }

// FileStem returns the start of a replay's file names: its UUID and its height in pixels.
func FileStem(v *catalog.Video) string {
	height := 0
	for _, r := range v.Recordings {
		height = max(height, r.Height)
	}
	return v.UUID + "-" + strconv.Itoa(height)
}

// ShownBytes estimates the size in bytes of the part of recording r that video v plays. The result
// is less than r.Bytes if the replay is trimmed.
func ShownBytes(v *catalog.Video, r catalog.Recording) int64 {
	if v.Duration <= 0 || v.Duration >= r.Duration {
		return r.Bytes
	}
	return int64(float64(r.Bytes) * v.Duration.Seconds() / r.Duration.Seconds())
}

// File returns the path of a replay's MP4 file for playback.
func File(v *catalog.Video) string { return Media + v.UUID + "/" + FileName(v) }

// Download returns the path that serves a replay's MP4 file as an attachment.
func Download(v *catalog.Video) string { return Downloads + FileName(v) }

// Quality is a replay's file in a resolution other than the main one.
type Quality struct {
	Width, Height, FPS int
	Size               int64 // of the fragmented MP4, in bytes
	ProgressiveSize    int64 // of the web video, in bytes; 0 if unknown
}

// Of returns a copy of v that has only the quality q. Pass the copy to File, Download, Torrent or
// TorrentDownload to get that quality's path.
func (q Quality) Of(v *catalog.Video) *catalog.Video {
	c := *v
	c.Recordings = []catalog.Recording{{Width: q.Width, Height: q.Height, Rate: q.FPS, Bytes: q.Size, HasVideo: true}}
	for _, r := range v.Recordings {
		c.Recordings[0].HasAudio = c.Recordings[0].HasAudio || r.HasAudio
	}
	return &c
}

// AudioFile returns the path of a replay's audio as one file. The 0 in the name is the height, by
// which PeerTube marks audio-only files.
func AudioFile(v *catalog.Video) string { return Media + v.UUID + "/" + v.UUID + "-0-fragmented.mp4" }

// Episode returns the path of the same file as AudioFile, with the .m4a extension that podcast apps
// require.
func Episode(v *catalog.Video) string { return Media + v.UUID + "/" + v.UUID + "-audio.m4a" }

// Torrent returns the path of the torrent for File.
func Torrent(v *catalog.Video) string { return "/lazy-static/torrents/" + FileStem(v) + "-hls.torrent" }

// TorrentDownload returns the path that serves the torrent as an attachment.
func TorrentDownload(v *catalog.Video) string {
	return "/download/torrents/" + FileStem(v) + "-hls.torrent"
}

// Caption returns the path of a video's captions in a language.
func Caption(v *catalog.Video, language string) string {
	return Captions + v.UUID + "-" + language + ".vtt"
}

// ActorImage returns the path of an avatar or banner at the given width. Each new image has a new
// path.
func ActorImage(img avatars.Image, width int) string {
	prefix := Avatars
	if img.Kind == avatars.Banner {
		prefix = Banners
	}
	return prefix + img.Name + "-" + strconv.Itoa(width) + ".jpg"
}

// ActorImageOf returns the path of the avatar or banner in the given slot, at its largest size. It
// returns "" if the slot has no image. The images come from avatars.Store.All.
func ActorImageOf(images map[avatars.Slot]avatars.Image, slot avatars.Slot) string {
	img, ok := images[slot]
	if !ok {
		return ""
	}
	return ActorImage(img, slot.Kind.Sizes()[0].Width)
}

// Thumbnail returns the path of a video's thumbnail. If preview is true, it returns the path of the
// larger preview image. Each version has a new path, so the image can be cached indefinitely.
func Thumbnail(v *catalog.Video, preview bool) string {
	prefix := Thumbnails
	if preview {
		prefix = Previews
	}
	// v.Poster is the version of the image.
	return prefix + v.UUID + "-" + strconv.FormatInt(v.Poster, 10) + ".jpg"
}
