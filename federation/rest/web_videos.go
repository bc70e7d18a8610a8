package rest

import (
	"shoal/federation/links"
	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
)

// WebVideoDownloads is a Downloads that also knows a replay's web videos, as PeerTube calls ordinary
// MP4 files.
type WebVideoDownloads interface {
	// WebVideoSizes returns the sizes in bytes of the main file and of the audio-only one, or 0 if
	// they are unknown. ok is false if web videos cannot be offered yet.
	WebVideoSizes(v *catalog.Video) (main, audio int64, ok bool)
}

// webVideoSize returns the size of a replay's main web video. ok is false if there is none.
func (c *call) webVideoSize(v *catalog.Video) (size int64, ok bool) {
	if d, isSupported := c.api.Downloads.(WebVideoDownloads); isSupported {
		size, _, ok = d.WebVideoSizes(v)
	}
	return size, ok
}

// topLevelFiles returns the list for a local video's own Files field, as opposed to the Files of
// its HLS playlist. The list normally has the web videos. Until web videos can be offered, it
// repeats the playlist's files, because some clients read only this list.
func (c *call) topLevelFiles(v *catalog.Video, playlist *shape.StreamingPlaylist) []shape.VideoFile {
	if len(playlist.Files) == 0 {
		return playlist.Files
	}
	size, ok := c.webVideoSize(v)
	if !ok {
		return playlist.Files
	}
	files := []shape.VideoFile{c.webVideoFile(v, size)}
	for _, q := range c.qualities(v) {
		f := c.webVideoFile(q.Of(v), q.ProgressiveSize)
		f.ID += int64(q.Height) << qualityIDShift // each file needs its own ID
		files = append(files, f)
	}
	return files
}

// webVideoFile is like videoFile, for a web video.
func (c *call) webVideoFile(v *catalog.Video, size int64) shape.VideoFile {
	f := c.videoFile(v, size)
	f.FileURL = c.absolute(links.WebVideo(v))
	f.FileDownloadURL = c.absolute(links.WebVideoDownload(v))
	f.TorrentURL = new(c.absolute(links.WebVideoTorrent(v)))
	f.TorrentDownloadURL = new(c.absolute(links.WebVideoTorrentDownload(v)))
	return f
}

// downloadPath returns the path behind a replay's Download button, and prefers the web video. If
// downloads are disabled (v.Download is false), it returns the path for playing the file instead.
// Only the video's managers see the button then.
func (c *call) downloadPath(v *catalog.Video) string {
	_, hasWebVideo := c.webVideoSize(v)
	switch {
	case hasWebVideo && v.Download:
		return links.WebVideoDownload(v)
	case hasWebVideo:
		return links.WebVideo(v)
	case v.Download:
		return links.Download(v)
	}
	return links.File(v)
}
