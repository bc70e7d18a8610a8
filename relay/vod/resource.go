package vod

import (
	"math"
	"strings"
	"time"

	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/storage/recording"
	"shoal/relay/hls"
)

// DownloadPrefix is the path of downloads, the same as on PeerTube. A file name follows it.
const DownloadPrefix = "/download/streaming-playlists/hls/videos/"

const (
	playlistSuffix = ".m3u8"
	fileSuffix     = "-fragmented.mp4"
	episodeFile    = "audio.m4a" // the audio-only MP4 file; podcast apps require this extension
	mp3File        = "audio.mp3" // the same audio without a container, if it is MP3
	rewindFile     = "dvr.m3u8"
	rewindPrefix   = "dvr-"
	masterName     = "master"
	// classicPrefix starts the names of classic playlists, which relay/hls hands to this package
	// when a request asks for the rewind window.
	classicPrefix = "classic-"
	// steeringName ends the names of steering manifests. The manifests of live streams are served
	// by relay/hls.
	steeringName = "steering.json"
)

// MasterFile returns the name of a replay's multivariant playlist.
func MasterFile(uuid string) string { return uuid + "-" + masterName + playlistSuffix }

// DownloadName returns the name of a replay's fragmented MP4 file. height is the video height in
// pixels, or 0 for audio only.
func DownloadName(uuid string, height int) string {
	return uuid + "-" + decimal(int64(height)) + fileSuffix
}

// PastFile is the file name of a live stream's multivariant rewind (DVR) playlist.
const PastFile = rewindFile

// steeringFile returns the name of a replay's steering manifest.
func steeringFile(uuid string) string { return uuid + "-" + steeringName }

// rewindSteeringFile is the name of the steering manifest for rewind.
const rewindSteeringFile = rewindPrefix + steeringName

// HashFile returns the name of a replay's hash list. The hash lists of live streams are served by
// relay/hls.
func HashFile(uuid string) string { return uuid + "-" + hls.HashFile }

// playlistFile returns the name of a replay's media playlist.
func playlistFile(uuid string, r media.RenditionID) string {
	return uuid + "-" + string(r) + playlistSuffix
}

// rewindPlaylistFile returns the name of a rendition's rewind playlist.
func rewindPlaylistFile(r media.RenditionID) string { return rewindPrefix + string(r) + playlistSuffix }

// runFile returns the public name of a recorded file: the video's UUID, the run's name without
// "init", and the suffix that players expect of fragmented MP4. PeerTube requires such names to be
// unique across videos.
func runFile(uuid string, run *recording.Run) string {
	at := strings.LastIndexByte(run.Name, '-') + 1
	return uuid + "-" + run.Name[:at] + strings.TrimPrefix(run.Name[at:], initName) + fileSuffix
}

// retimedPrefix returns the name prefix for a segment that is served as a separate file with
// shifted decode times. The prefix is needed because caches may hold the unshifted bytes under the
// usual name.
func retimedPrefix(uuid string, shift time.Duration) string {
	if shift == 0 {
		return ""
	}
	return uuid + "-" + decimal(shift.Milliseconds()) + "ms-"
}

const initName = "init"

// resource is a parsed request path. The file that it names has not been looked up yet. A "recorded
// file" is a run: stored consecutive segments of one rendition. A "single file" is a whole replay
// as one MP4 or MP3 file, which is generated on request.
type resource struct {
	kind        kind
	uuid        string
	rendition   media.RenditionID
	name        m3u8.DerivedName  // for segments and init segments
	shift       time.Duration     // for segments of a trimmed replay; see retimedPrefix
	run         string            // for recorded files
	height      int               // for single MP4 files
	language    media.RenditionID // the single file has only this language
	mp3         bool              // the single file is MP3 instead of MP4
	download    bool              // the path is under DownloadPrefix or WebVideoDownloadPrefix
	progressive bool              // the single file is a progressive MP4 instead of a fragmented one
	classic     bool              // a classic playlist or hash list that covers the rewind window
}

// parsePath parses a path, and returns false if it is not a valid resource path. Only one spelling
// of each path is accepted, apart from m3u8.MirrorSuffix, so that caches store each file once.
func parsePath(path string) (res resource, ok bool) {
	if file, ok := strings.CutPrefix(path, WebVideoPrefix); ok {
		return res, res.parseWebVideo(file)
	}
	if file, ok := strings.CutPrefix(path, WebVideoDownloadPrefix); ok {
		res.download = true
		return res, res.parseWebVideo(file)
	}
	if file, ok := strings.CutPrefix(path, DownloadPrefix); ok {
		if len(file) < uuidLength || !res.parseUUID(file[:uuidLength]) {
			return res, false
		}
		res.download = true
		return res, res.parseVideoFile(file[uuidLength:]) && res.kind == downloadKind
	}
	rest, ok := strings.CutPrefix(path, hls.Prefix)
	if !ok {
		return res, false
	}
	uuid, file, ok := strings.Cut(rest, "/")
	if !ok || !res.parseUUID(uuid) {
		return res, false
	}
	file = m3u8.TrimMirrorSuffix(file)
	if rest, ok := strings.CutPrefix(file, uuid); ok {
		ok = res.parseVideoFile(rest)
		return res, ok
	}
	ok = res.parseLiveFile(file)
	return res, ok
}

// parseLiveFile parses a file name that does not start with the video's UUID. It names a segment as
// the live stream listed it, or a file for rewinding.
func (res *resource) parseLiveFile(file string) bool {
	if name, ok := m3u8.ParseDerivedName(file); ok {
		res.name, res.rendition = name, name.Rendition
		switch name.Sort {
		case m3u8.SegmentFile, m3u8.MergedFile:
			res.kind = segmentKind
			return true
		case m3u8.InitFile:
			res.kind = initKind
			return true
		}
		return false
	}
	switch file {
	case rewindFile:
		res.kind = rewindMasterKind
		return true
	case rewindSteeringFile:
		res.kind = rewindSteeringKind
		return true
	case hls.HashFile:
		res.kind, res.classic = hashesKind, true
		return true
	}
	// What remains must be a rendition's rewind playlist: dvr-RENDITION.m3u8 or
	// classic-RENDITION.m3u8.
	if name, ok := strings.CutPrefix(file, rewindPrefix); ok {
		res.kind = rewindKind
		return res.parsePlaylistName(name)
	}
	if name, ok := strings.CutPrefix(file, classicPrefix); ok {
		res.kind, res.classic = rewindKind, true
		return res.parsePlaylistName(name)
	}
	return false
}

// filePath returns the path at which a single MP4 file is played.
func (res *resource) filePath() string {
	if res.progressive {
		return WebVideoPrefix + webVideoName(res.uuid, res.height)
	}
	return hls.Prefix + res.uuid + "/" + DownloadName(res.uuid, res.height)
}

// planMP4 lays out the single MP4 file of a recording's rendition, without reading the media yet.
func (res *resource) planMP4(rec *sessionRecording, id media.RenditionID) (*recording.MP4, error) {
	switch {
	case res.language != "":
		return rec.LanguageMP4(res.language)
	case res.mp3:
		return rec.MP3(id)
	case res.progressive:
		return rec.ProgressiveMP4(id)
	}
	return rec.MP4(id)
}

const uuidLength = 36

// parseUUID sets the uuid field, and reports whether s is a UUID in canonical form.
func (res *resource) parseUUID(s string) bool {
	id, err := media.ParseLiveID(s)
	res.uuid = string(id)
	return err == nil && res.uuid == s
}

// parseVideoFile parses the rest of a file name that starts with the video's UUID.
func (res *resource) parseVideoFile(s string) bool {
	s, ok := strings.CutPrefix(s, "-")
	if !ok {
		return false
	}
	switch s {
	case masterName + playlistSuffix:
		res.kind = masterKind
		return true
	case steeringName:
		res.kind = steeringKind
		return true
	case episodeFile, mp3File:
		res.kind, res.mp3 = downloadKind, s == mp3File
		return true
	case hls.HashFile:
		res.kind = hashesKind
		return true
	}
	if strings.HasSuffix(s, playlistSuffix) {
		res.kind = playlistKind
		return res.parsePlaylistName(s)
	}
	s, ok = strings.CutSuffix(s, fileSuffix)
	if !ok {
		return res.parseRetimed(s)
	}
	if n, ok := m3u8.ParseNumber(s, math.MaxUint16); ok {
		res.kind, res.height = downloadKind, int(n)
		return true
	}
	// What remains is the name of a recorded file. Put back the "init" that runFile has removed.
	at := strings.LastIndexByte(s, '-') + 1
	name, ok := recording.ParseName(s[:at] + initName + s[at:])
	if !ok {
		return false
	}
	res.kind, res.run, res.rendition = fileKind, name.String(), name.Rendition
	return true
}

// parseRetimed parses the name of a retimed segment, after the video's UUID.
func (res *resource) parseRetimed(s string) bool {
	shift, file, _ := strings.Cut(s, "ms-")
	millis, ok := m3u8.ParseNumber(shift, math.MaxInt64/uint64(time.Millisecond))
	name, valid := m3u8.ParseDerivedName(file)
	// A replay lists a segment as a separate file only if it is MPEG-TS or merged; see locate.
	isSeparateFile := name.TS || name.Sort == m3u8.MergedFile
	if !ok || millis == 0 || !valid || name.Filler > 0 || !isSeparateFile {
		return false
	}
	res.kind, res.name, res.rendition = segmentKind, name, name.Rendition
	res.shift = time.Duration(millis) * time.Millisecond
	return true
}

// parsePlaylistName parses a name of the form RENDITION.m3u8.
func (res *resource) parsePlaylistName(s string) bool {
	s, ok := strings.CutSuffix(s, playlistSuffix)
	res.rendition = media.RenditionID(s)
	return ok && m3u8.IsRendition(s)
}
