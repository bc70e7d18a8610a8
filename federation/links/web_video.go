package links

import "shoal/internal/catalog"

// A web video, as PeerTube calls it, is a replay as an ordinary MP4 file with its index first. File
// and Download name the fragmented MP4, which belongs to the HLS playlist.
const (
	webVideos         = "/static/web-videos/"
	webVideoDownloads = "/download/web-videos/"
)

// WebVideo returns the path of a replay's web video for playback.
func WebVideo(v *catalog.Video) string { return webVideos + FileStem(v) + ".mp4" }

// WebVideoDownload returns the path that serves a replay's web video as an attachment.
func WebVideoDownload(v *catalog.Video) string { return webVideoDownloads + FileStem(v) + ".mp4" }

// WebVideoEpisode returns the path of a replay's audio as an ordinary MP4 file, with the .m4a
// extension that podcast apps require.
func WebVideoEpisode(v *catalog.Video) string { return webVideos + v.UUID + "-audio.m4a" }

// WebVideoTorrent returns the path of the torrent for WebVideo.
func WebVideoTorrent(v *catalog.Video) string {
	return "/lazy-static/torrents/" + FileStem(v) + ".torrent"
}

// WebVideoTorrentDownload returns the path that serves that torrent as an attachment.
func WebVideoTorrentDownload(v *catalog.Video) string {
	return "/download/torrents/" + FileStem(v) + ".torrent"
}
