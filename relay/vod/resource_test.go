package vod

import (
	"strings"
	"testing"
	"time"

	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/storage/recording"
	"shoal/relay/hls"
)

var validPaths = map[string]resource{
	base + "dvr.m3u8":                                {kind: rewindMasterKind},
	base + "dvr-steering.json":                       {kind: rewindSteeringKind},
	base + liveID + "-steering.json":                 {kind: steeringKind},
	base + liveID + "-segments-sha256.json":          {kind: hashesKind},
	base + "dvr-main.m3u8":                           {kind: rewindKind, rendition: media.Main},
	base + "dvr-v720.m3u8":                           {kind: rewindKind, rendition: "v720"},
	base + liveID + "-master.m3u8":                   {kind: masterKind},
	base + liveID + "-main.m3u8":                     {kind: playlistKind, rendition: media.Main},
	base + liveID + "-audio.m3u8":                    {kind: playlistKind, rendition: media.AudioOnly},
	base + liveID + "-main-7-0-fragmented.mp4":       {kind: fileKind, rendition: media.Main, run: "main-7-init0"},
	base + liveID + "-main-7-12.3-fragmented.mp4":    {kind: fileKind, rendition: media.Main, run: "main-7-init12.3"},
	base + liveID + "-main-7.2.a-b-0-fragmented.mp4": {kind: fileKind, rendition: media.Main, run: "main-7.2.a-b-init0"},
	base + liveID + "-720-fragmented.mp4":            {kind: downloadKind, height: 720},
	base + liveID + "-0-fragmented.mp4":              {kind: downloadKind},
	DownloadPrefix + liveID + "-720-fragmented.mp4":  {kind: downloadKind, height: 720, download: true},
	WebVideoPrefix + liveID + "-720.mp4":             {kind: downloadKind, height: 720, progressive: true},
	WebVideoDownloadPrefix + liveID + "-0.mp4":       {kind: downloadKind, download: true, progressive: true},
	base + "main-7-12.mp4":                           {kind: segmentKind, rendition: media.Main, name: m3u8.DerivedName{Name: segment12}},
	base + liveID + "-1500ms-main-7-12.ts":           {kind: segmentKind, rendition: media.Main, name: m3u8.DerivedName{Name: segment12, TS: true}, shift: 1500 * time.Millisecond},
	base + "classic-main.m3u8":                       {kind: rewindKind, rendition: media.Main, classic: true},
	base + "segments-sha256.json":                    {kind: hashesKind, classic: true},
	base + "audio-7-init1.mp4": {kind: initKind, rendition: media.AudioOnly, name: m3u8.DerivedName{Name: m3u8.Name{
		Sort: m3u8.InitFile, Rendition: media.AudioOnly, Epoch: media.Epoch{N: 7}, Number: 1,
	}}},
}

var segment12 = m3u8.SegmentName(media.Main, media.Epoch{N: 7}, 12, 1)

var invalidPaths = []string{
	WebVideoPrefix, WebVideoPrefix + liveID + "720.mp4", WebVideoPrefix + liveID + "-0720.mp4", WebVideoPrefix + liveID + "-720",
	WebVideoPrefix + liveID + "-720-fragmented.mp4", WebVideoDownloadPrefix + liveID + "-master.m3u8",
	"", "/", hls.Prefix, hls.Prefix + liveID, base, base + "main.m3u8", base + "dvr-.m3u8", base + "dvr-a-b.m3u8", base + "dvr.m3u", base + "main-7-1.2.mp4",
	base + "steering.json", base + "dvr-steering", base + liveID + "-dvr-steering.json", base + liveID + "steering.json",
	base + liveID, base + liveID + "-", base + liveID + "-.m3u8", base + liveID + "-a-b.m3u8", base + liveID + "main.m3u8",
	base + liveID + "-master.mp4", base + liveID + "-0720-fragmented.mp4", base + liveID + "-99999-fragmented.mp4", base + liveID + "--fragmented.mp4",
	base + liveID + "-fragmented.mp4", base + liveID + "-main-7-init0-fragmented.mp4", base + liveID + "-main-7-00-fragmented.mp4", base + liveID + "-main-7-0.0-fragmented.mp4",
	base + liveID + "-../x-7-0-fragmented.mp4", base + "../" + liveID + "-master.m3u8", base + "/" + liveID + "-master.m3u8",
	base + strings.ToUpper(liveID) + "-master.m3u8", hls.Prefix + strings.ToUpper(liveID) + "/dvr.m3u8", hls.Prefix + liveID[1:] + "/dvr.m3u8",
	base + strings.Replace(liveID, "7", "8", 1) + "-master.m3u8", DownloadPrefix, DownloadPrefix + liveID, DownloadPrefix + liveID + "-master.m3u8",
	DownloadPrefix + liveID + "/" + liveID + "-720-fragmented.mp4", DownloadPrefix + liveID + "-main-7-0-fragmented.mp4", DownloadPrefix + "x-720-fragmented.mp4",
}

func TestParse(t *testing.T) {
	for path, want := range validPaths {
		want.uuid = liveID
		if got, ok := parsePath(path); !ok || got != want {
			t.Errorf("parse(%q) = %+v, %v; want %+v", path, got, ok, want)
		}
	}
	for _, path := range invalidPaths {
		if got, ok := parsePath(path); ok {
			t.Errorf("parse(%q) = %+v", path, got)
		}
	}
}

// formatPath returns a resource's path as playlists and pages write it.
func formatPath(a *resource) string {
	switch {
	case a.progressive:
		return formatWebVideo(a)
	case a.mp3 && a.download:
		return DownloadPrefix + a.uuid + "-" + mp3File
	case a.mp3:
		return hls.Prefix + a.uuid + "/" + a.uuid + "-" + mp3File
	case a.download:
		return DownloadPrefix + DownloadName(a.uuid, a.height)
	case a.classic && a.kind == hashesKind:
		return hls.Prefix + a.uuid + "/" + hls.HashFile
	case a.classic:
		return hls.Prefix + a.uuid + "/" + classicPrefix + string(a.rendition) + playlistSuffix
	case a.kind == masterKind:
		return hls.Prefix + a.uuid + "/" + MasterFile(a.uuid)
	case a.kind == playlistKind:
		return hls.Prefix + a.uuid + "/" + playlistFile(a.uuid, a.rendition)
	case a.kind == downloadKind:
		return hls.Prefix + a.uuid + "/" + DownloadName(a.uuid, a.height)
	case a.kind == fileKind:
		return hls.Prefix + a.uuid + "/" + runFile(a.uuid, &recording.Run{Name: a.run})
	case a.kind == steeringKind:
		return hls.Prefix + a.uuid + "/" + steeringFile(a.uuid)
	case a.kind == hashesKind:
		return hls.Prefix + a.uuid + "/" + HashFile(a.uuid)
	case a.kind == rewindSteeringKind:
		return hls.Prefix + a.uuid + "/" + rewindSteeringFile
	case a.kind == rewindMasterKind:
		return hls.Prefix + a.uuid + "/" + PastFile
	case a.kind == rewindKind:
		return hls.Prefix + a.uuid + "/" + rewindPlaylistFile(a.rendition)
	}
	return hls.Prefix + a.uuid + "/" + retimedPrefix(a.uuid, a.shift) + a.name.String()
}

func formatWebVideo(a *resource) string {
	prefix := WebVideoPrefix
	if a.download {
		prefix = WebVideoDownloadPrefix
	}
	if a.mp3 {
		return prefix + a.uuid + "-" + mp3File
	}
	return prefix + webVideoName(a.uuid, a.height)
}

func FuzzParse(f *testing.F) {
	for path := range validPaths {
		f.Add(path)
	}
	for _, path := range invalidPaths {
		f.Add(path)
	}
	f.Fuzz(func(t *testing.T, path string) {
		if strings.HasSuffix(path, "-"+episodeFile) {
			t.Skip("an episode is another name for the file of height 0")
		}
		if a, ok := parsePath(path); ok && formatPath(&a) != path {
			t.Errorf("%q parses as %+v, which formats as %q", path, a, formatPath(&a))
		}
	})
}
