package vod

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/storage/recording"
	"shoal/relay/hls"
)

// With the query format=mp4, a replay's media playlist lists MP3 audio in its stored MP4 form
// instead of as MPEG-TS.
const formatKey, mp4Format = "format", "mp4"

// servePlaylist responds with a replay's media playlist.
func (s *Server) servePlaylist(ex *exchange, res *resource) error {
	video, recs, err := s.openVideo(ex, res)
	if err != nil {
		return err
	}
	sources := []media.RenditionID{res.rendition} // the renditions on which the playlist depends
	if recording.IsAlternate(res.rendition) {
		if !slices.Contains(renditions(recs), res.rendition) {
			return errNoVideo
		}
		sources = append(sources, media.Main) // an alternate's gaps are filled from the main rendition
	}
	suffix, forceMP4 := ex.tsSuffix(), ex.r.URL.Query().Get(formatKey) == mp4Format
	// Each form of the playlist needs its own name in the cache.
	name := string(res.rendition) + suffix
	if forceMP4 {
		name += "?" + mp4Format
	}
	text, err := s.cache.getOrRender(cacheKey{res.kind, res.uuid, name}, versionOf(recs, sources...), func() ([]byte, error) {
		if len(recs) < len(video.Recordings) {
			s.log.Warn("some of the video's recordings are missing; serving the rest",
				"video", res.uuid, "missing", len(video.Recordings)-len(recs))
		}
		files, err := s.playlistFiles(res, recs, forceMP4)
		if err != nil {
			return nil, err
		}
		for i := range files {
			files[i].Suffix = suffix
		}
		return renderVOD(files, longestSegment(recs, res.rendition))
	})
	if err != nil {
		return err
	}
	return s.servePlaylistText(ex, text)
}

// tsSuffix returns the suffix for the names of a replay's MPEG-TS segments: m3u8.MirrorSuffix if
// the request has m3u8.MirrorQuery, and otherwise "". A request with a token is for a private video,
// which has no mirrors and gets no suffix.
func (ex *exchange) tsSuffix() string {
	if ex.token == "" && m3u8.HasMirrorQuery(ex.r.URL.RawQuery) {
		return m3u8.MirrorSuffix
	}
	return ""
}

// versionOf returns the current version of the given renditions in recs.
func versionOf(recs []*sessionRecording, renditions ...media.RenditionID) (version contentVersion) {
	var sessions []string
	for _, rec := range recs {
		sessions = append(sessions, rec.session)
		for _, r := range renditions {
			e := rec.Extent(r)
			version.segments += uint64(e.Segments)
			version.bytes += e.Bytes
		}
	}
	version.sessions = strings.Join(sessions, " ")
	return version
}

// renderVOD renders a replay's media playlist. longest is the longest segment of the other
// renditions, with which this one shares its target duration. renderVOD returns errNoVideo if there
// is nothing to list.
func renderVOD(files []m3u8.File, longest time.Duration) ([]byte, error) {
	segmentCount, maxNameLength := 0, 0
	for i := range files {
		segmentCount += len(files[i].Segments)
		maxNameLength = max(maxNameLength, len(files[i].URI))
	}
	// The capacity is an estimate: a header, and each segment's name and tags.
	b, ok := m3u8.AppendVOD(make([]byte, 0, 512+segmentCount*(maxNameLength+110)), files, longest)
	if !ok {
		return nil, errNoVideo
	}
	return b, nil
}

// serveMaster responds with a replay's multivariant playlist. It is short, so it is rendered for
// each request.
func (s *Server) serveMaster(ex *exchange, res *resource) error {
	// missingErr is set if this node's recordings are incomplete. errUnavailable must be sent if no
	// other node answers. With any other value, the recordings that are here may be served.
	video, recs, missingErr, err := s.localRecordings(res)
	if err != nil {
		return err
	}
	steering := s.steeringInfo(ex, res, steeringFile(res.uuid), video.Recordings)
	if missingErr != nil {
		if done, err := s.serveRemoteMaster(ex, steering, video.Recordings); done {
			return err
		}
	}
	if missingErr == errUnavailable {
		return errUnavailable
	}
	subtitles := s.subtitles(ex, res.uuid)
	var variants []m3u8.Variant
	for _, r := range renditions(recs) {
		vr, ok := variant(recs, r)
		if !ok || !worthListing(recs, r) {
			continue
		}
		vr.URI = playlistFile(res.uuid, r)
		vr.Subtitles = subtitles
		isForMirrors := ex.tsSuffix() != ""
		if isForMirrors {
			vr.URI += "?" + m3u8.MirrorQuery
		}
		variants = append(variants, vr)
		// Also offer MPEG-TS audio as MP4.
		if m3u8.UsesTS(r, vr.Codecs) && !isForMirrors {
			variants = append(variants, mp4Variant(vr))
		}
	}
	if len(variants) == 0 {
		return errNoVideo
	}
	return s.serveVariants(ex, steering, variants)
}

// mp4Variant returns the MP4 equivalent of an MPEG-TS variant, for programs that save a replay.
// yt-dlp 2023 fails on MP3 in MPEG-TS because it mistakes the audio for AAC. Given two equal
// variants, yt-dlp chooses the last, so the MP4 variant is listed second. The MP4 variant
// identifies MP3 by its MP4 object type. Browsers do not accept that codec string, so hls.js
// ignores the variant.
func mp4Variant(v m3u8.Variant) m3u8.Variant {
	v.URI += "?" + formatKey + "=" + mp4Format
	v.Codecs = "mp4a.6B"
	return v
}

// renditions returns the renditions found in any of the recordings, with main first and audio last.
// It leaves out the languages, which are the renditions with interpreters' audio.
func renditions(recs []*sessionRecording) (all []media.RenditionID) {
	for _, rec := range recs {
		for _, r := range rec.Renditions() {
			if !slices.Contains(all, r) && !recording.IsLanguage(r) {
				all = append(all, r)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b media.RenditionID) int {
		switch {
		case a == media.Main, b == media.AudioOnly:
			return -1
		case b == media.Main, a == media.AudioOnly:
			return 1
		}
		return heightOf(recs, b) - heightOf(recs, a)
	})
	return all
}

// variant describes a rendition for a multivariant playlist. It returns false if the rendition has
// no segments.
func variant(recs []*sessionRecording, r media.RenditionID) (v m3u8.Variant, ok bool) {
	var total recording.Extent
	var format variantFormat
	for _, rec := range recs {
		e := rec.Extent(r)
		total.Bytes += e.Bytes
		total.Duration += e.Duration
		total.Peak = max(total.Peak, e.Peak)
		total.Segments += e.Segments
		for _, run := range rec.Runs(r) {
			if rec.Len(run) != 0 {
				format.add(run)
			}
		}
	}
	v = m3u8.Variant{
		Bandwidth: max(total.Peak, total.Average()),
		Average:   total.Average(),
		Codecs:    format.codecs(),
		Width:     format.tallestRun.Width,
		Height:    format.tallestRun.Height,
		FrameRate: format.tallestRun.FrameRate,
	}
	return v, total.Segments > 0
}

// variantFormat summarizes the formats of a rendition's runs (recorded files). Players accept one
// codec of each kind, so it keeps the first audio codec and the most demanding video codec.
type variantFormat struct {
	tallestRun             recording.Run
	videoCodec, audioCodec string
}

func (f *variantFormat) add(run recording.Run) {
	isTallest := run.Height > f.tallestRun.Height
	for codec := range strings.SplitSeq(run.Codecs, ",") {
		isAudio := strings.HasPrefix(codec, "mp4a.") || codec == "opus"
		switch {
		case isAudio && f.audioCodec == "":
			f.audioCodec = codec
		case !isAudio && (f.videoCodec == "" || isTallest):
			f.videoCodec = codec
		}
	}
	if isTallest {
		f.tallestRun = run
	}
}

// codecs returns the value of the CODECS attribute.
func (f *variantFormat) codecs() string {
	codecs := slices.DeleteFunc([]string{f.videoCodec, f.audioCodec}, func(s string) bool { return s == "" })
	return strings.Join(codecs, ",")
}

const playlistType = "application/vnd.apple.mpegurl"

// servePlaylistText responds with a playlist, adding the viewer's token if there is one.
func (s *Server) servePlaylistText(ex *exchange, text *cachedText) error {
	return ex.serveText(text, playlistType, cacheRevalidate)
}

// serveText responds with a cached text. It sends cacheControl as the Cache-Control header if the
// video is public.
func (ex *exchange) serveText(text *cachedText, contentType, cacheControl string) error {
	h := ex.w.Header()
	useGzip := hls.AcceptsGzip(strings.Join(ex.r.Header["Accept-Encoding"], ","))
	h.Set("Content-Type", contentType)
	h.Set("Vary", "Accept-Encoding")
	if useGzip {
		h.Set("Content-Encoding", "gzip")
	}
	if ex.token != "" {
		h.Set("Cache-Control", "private, no-store")
	} else {
		// The playlist changes when a replay is trimmed or deleted, or a stream continues. Clients
		// must therefore revalidate it, which is cheap.
		tag := `"` + text.etag + `"`
		if useGzip {
			tag = `"` + text.etag + `-gzip"`
		}
		h.Set("Cache-Control", cacheControl)
		h.Set("ETag", tag)
		if matchesETag(ex.r.Header["If-None-Match"], tag) {
			h.Del("Content-Type")
			h.Del("Content-Encoding")
			ex.w.WriteHeader(http.StatusNotModified)
			return nil
		}
		length := text.length
		if useGzip {
			length = len(text.gzipped)
		}
		h.Set("Content-Length", decimal(int64(length)))
	}
	ex.w.WriteHeader(http.StatusOK)
	if ex.r.Method == http.MethodGet {
		token := ex.token
		if contentType != playlistType {
			token = "" // only playlists have URIs that need the token
		}
		_ = text.send(ex.w, token, useGzip) // fails if the viewer has left
	}
	return nil
}

// matchesETag reports whether an If-None-Match header matches tag (RFC 9110, section 13.1.2).
func matchesETag(header []string, tag string) bool {
	for _, line := range header {
		for candidate := range strings.SplitSeq(line, ",") {
			candidate = strings.TrimSpace(candidate)
			if candidate == "*" || strings.TrimPrefix(candidate, "W/") == tag {
				return true
			}
		}
	}
	return false
}
