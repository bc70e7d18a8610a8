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
func (s *Server) servePlaylist(v *exchange, a *resource) error {
	video, recs, err := s.openVideo(v, a)
	if err != nil {
		return err
	}
	sources := []media.RenditionID{a.rendition}
	if recording.IsAlternate(a.rendition) {
		if !slices.Contains(renditions(recs), a.rendition) {
			return noVideo
		}
		sources = append(sources, media.Main)
	}
	suffix, mp4 := v.tsSuffix(), v.r.URL.Query().Get(formatKey) == mp4Format
	name := string(a.rendition) + suffix
	if mp4 {
		name += "?" + mp4Format
	}
	t, err := s.cache.getOrRender(cacheKey{a.kind, a.uuid, name}, versionOf(recs, sources...), func() ([]byte, error) {
		if len(recs) < len(video.Recordings) {
			s.log.Warn("some of the video's recordings are missing; serving the rest", "video", a.uuid, "missing", len(video.Recordings)-len(recs))
		}
		files, err := s.playlistFiles(a, recs, mp4)
		if err != nil {
			return nil, err
		}
		for i := range files {
			files[i].Suffix = suffix
		}
		return renderVOD(files, longestSegment(recs, a.rendition))
	})
	if err != nil {
		return err
	}
	return s.servePlaylistText(v, t)
}

// tsSuffix returns the suffix for the names of a replay's MPEG-TS segments: m3u8.MirrorSuffix if
// the request has m3u8.MirrorQuery, and otherwise "". Private videos have no mirrors, and get no
// suffix.
func (v *exchange) tsSuffix() string {
	if v.token == "" && m3u8.HasMirror(v.r.URL.RawQuery) {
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

// renderVOD renders a replay's media playlist. It returns noVideo if there is nothing to list.
func renderVOD(files []m3u8.File, longest time.Duration) ([]byte, error) {
	segmentCount, maxNameLength := 0, 0
	for i := range files {
		segmentCount += len(files[i].Segments)
		maxNameLength = max(maxNameLength, len(files[i].URI))
	}
	b, ok := m3u8.AppendVOD(make([]byte, 0, 512+segmentCount*(maxNameLength+110)), files, longest)
	if !ok {
		return nil, noVideo
	}
	return b, nil
}

// serveMaster responds with a replay's multivariant playlist. It is short, so it is rendered for
// each request.
func (s *Server) serveMaster(v *exchange, a *resource) error {
	video, recs, missingErr, err := s.localRecordings(a)
	if err != nil {
		return err
	}
	steering := s.steeringInfo(v, a, steeringFile(a.uuid), video.Recordings)
	if missingErr != nil {
		if done, err := s.serveRemoteMaster(v, steering, video.Recordings); done {
			return err
		}
	}
	if missingErr == unavailable {
		return unavailable
	}
	var variants []m3u8.Variant
	for _, r := range renditions(recs) {
		if vr, ok := variant(recs, r); ok && worthListing(recs, r) {
			vr.URI = playlistFile(a.uuid, r)
			if v.tsSuffix() != "" {
				vr.URI += "?" + m3u8.MirrorQuery
			}
			variants = append(variants, vr)
			if m3u8.UsesTS(r, vr.Codecs) && v.tsSuffix() == "" {
				variants = append(variants, mp4Variant(vr))
			}
		}
	}
	if len(variants) == 0 {
		return noVideo
	}
	return s.serveSteered(v, steering, m3u8.AppendMultivariant(nil, variants...))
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
func renditions(recs []*sessionRecording) (all []media.RenditionID) {
	for _, rec := range recs {
		for _, r := range rec.Renditions() {
			if !slices.Contains(all, r) {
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
	var best recording.Run
	var video, audio string
	for _, rec := range recs {
		e := rec.Extent(r)
		total.Bytes += e.Bytes
		total.Duration += e.Duration
		total.Peak = max(total.Peak, e.Peak)
		total.Segments += e.Segments
		for _, run := range rec.Runs(r) {
			if rec.Len(run) == 0 {
				continue
			}
			for codec := range strings.SplitSeq(run.Codecs, ",") {
				switch {
				case strings.HasPrefix(codec, "mp4a.") || codec == "opus":
					if audio == "" {
						audio = codec
					}
				case video == "" || run.Height > best.Height:
					// Players accept one codec of each kind, so list the most demanding.
					video = codec
				}
			}
			if run.Height > best.Height {
				best = run
			}
		}
	}
	codecs := slices.DeleteFunc([]string{video, audio}, func(s string) bool { return s == "" })
	return m3u8.Variant{
		Bandwidth: max(total.Peak, total.Average()), Average: total.Average(), Codecs: strings.Join(codecs, ","),
		Width: best.Width, Height: best.Height, FrameRate: best.FrameRate,
	}, total.Segments > 0
}

const playlistType = "application/vnd.apple.mpegurl"

// servePlaylistText responds with a playlist, adding the viewer's token if there is one.
func (s *Server) servePlaylistText(v *exchange, t *cachedText) error {
	return v.serveText(t, playlistType, cacheRevalidate)
}

// serveText responds with a cached text. It sends cacheControl as the Cache-Control header if the
// video is public.
func (v *exchange) serveText(t *cachedText, contentType, cache string) error {
	h := v.w.Header()
	useGzip := hls.AcceptsGzip(strings.Join(v.r.Header["Accept-Encoding"], ","))
	h.Set("Content-Type", contentType)
	h.Set("Vary", "Accept-Encoding")
	if useGzip {
		h.Set("Content-Encoding", "gzip")
	}
	if v.token != "" {
		h.Set("Cache-Control", "private, no-store")
	} else {
		// The playlist changes when a replay is trimmed or deleted, or a stream continues. Clients
		// must therefore revalidate it, which is cheap.
		tag := `"` + t.etag + `"`
		if useGzip {
			tag = `"` + t.etag + `-gzip"`
		}
		h.Set("Cache-Control", cache)
		h.Set("ETag", tag)
		if matchesETag(v.r.Header["If-None-Match"], tag) {
			h.Del("Content-Type")
			h.Del("Content-Encoding")
			v.w.WriteHeader(http.StatusNotModified)
			return nil
		}
		length := t.length
		if useGzip {
			length = len(t.gzipped)
		}
		h.Set("Content-Length", decimal(int64(length)))
	}
	v.w.WriteHeader(http.StatusOK)
	if v.r.Method == http.MethodGet {
		token := v.token
		if contentType != playlistType {
			token = ""
		}
		_ = t.send(v.w, token, useGzip) // fails if the viewer has left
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
