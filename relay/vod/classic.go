package vod

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"hash/crc32"
	"strings"
	"time"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/storage/recording"
	"shoal/relay"
	"shoal/relay/hls"
)

// This file serves classic playlists that reach back over a stream's rewind (DVR) window. Such a
// playlist lists merged segments: each joins the segments of one group, which runs from one
// keyframe to the next. During a break it lists fillers, which are placeholder segments. A hash
// list is a JSON object with the SHA-256 of each listed file, which PeerTube's player verifies.

// classicState is a snapshot of a running stream. It is used to render the stream's classic
// playlists when a request has m3u8.RewindQuery. Classic playlists are for players without
// low-latency HLS.
type classicState struct {
	stream  *live.Stream
	breaks  live.Breaks
	windows []*live.Window // windows of the requested renditions that have a segment to list
	version contentVersion
	// Live holds the stream's rewind settings. It is set only on a cache miss, because looking it
	// up queries the database.
	Live
}

// serveClassic responds with a classic playlist or hash list that covers the rewind window. Remote
// instances depend on these playlists, so the request must not fail if the stream has no recording.
// In that case, the response lists only the segments in memory.
func (s *Server) serveClassic(ex *exchange, res *resource) error {
	if !m3u8.HasRewindQuery(ex.r.URL.RawQuery) {
		return errNoFile
	}
	state, err := s.classicState(res)
	if err != nil {
		// This node cannot list the stream, so forward the request if another node records it.
		if remoteSession := s.remoteRewindSession(res); remoteSession != "" && s.cluster.Pass(ex.w, ex.r, []string{remoteSession}) {
			return errForwarded
		}
		return err
	}
	if res.kind == hashesKind {
		return s.serveClassicHashes(ex, res, state)
	}
	w := state.windows[0]
	key := cacheKey{res.kind, res.uuid, classicPrefix + string(res.rendition)}
	const noETag = ""
	text, err := s.classicText(ex, res, state, key, noETag, func() ([]byte, error) {
		includeWithheld := w.Ended
		p := m3u8.PartlessPlaylist{
			Rendition: w.Rendition,
			Segments:  s.recentSegments(state, w, state.Back, includeWithheld),
			Ended:     w.Ended,
		}
		return m3u8.AppendPartless(make([]byte, 0, 512+len(p.Segments)*120), &p), nil
	})
	if err != nil {
		return err
	}
	return s.servePlaylistText(ex, text)
}

// classicState takes a snapshot of the requested stream. For a hash list it covers all renditions,
// and for a playlist only the requested rendition.
func (s *Server) classicState(res *resource) (*classicState, error) {
	stream, ok := s.hub.Stream(media.LiveID(res.uuid))
	if !ok {
		return nil, errNoRewind
	}
	state := &classicState{stream: stream, breaks: stream.Breaks()}
	state.version = contentVersion{breaks: state.breaks.Version()}
	// The gate can withhold a broadcast's start. The first allowed segments, in memory and in the
	// recording, are therefore part of the version.
	state.version.first[0], state.version.first[1] = relay.FirstSegment(s.gate, stream.ID())
	for _, r := range stream.Renditions() {
		w := hls.AdmittedWindow(s.gate, stream, r)
		isRequested := res.kind == hashesKind || r == res.rendition
		if w == nil || w.Dropped || !isRequested {
			continue
		}
		w = state.breaks.FinishLastGroup(w) // a break ends the last group without a new keyframe
		if merged := recentMerged(w); len(merged) > 0 {
			state.windows = append(state.windows, w)
			// The sum of the renditions' last segment numbers changes whenever any of them grows.
			state.version.segments += merged[len(merged)-1].End()
			state.version.ended = state.version.ended || w.Ended
		}
	}
	if len(state.windows) == 0 {
		return nil, noMediaYet
	}
	return state, nil
}

// recentMerged returns the last few entries of w.Merged(), without the cost of merging every group.
func recentMerged(w *live.Window) []live.MergedSegment {
	n := len(w.Groups)
	for n > 0 && w.Groups[n-1].First > w.Last().Number { // a rendition can lag behind the groups
		n--
	}
	recent := *w
	recent.Groups = w.Groups[max(0, n-2):] // the last one may be unfinished
	return recent.Merged()
}

// recentSegments returns a rendition's most recent segments and fillers, covering the given span.
// After a long break, playlists withhold new segments until there are enough to fill a player's
// buffer. If includeWithheld is set, the result includes those too.
func (s *Server) recentSegments(state *classicState, w *live.Window, span time.Duration, includeWithheld bool) []live.MergedSegment {
	rewind := state.Live
	rewind.Back = span
	return state.breaks.InsertFillers(s.rewindPlaylist(state.stream, w, rewind).Segments, includeWithheld, span)
}

// serveClassicHashes responds with the hashes for the playlists of serveClassic.
//
// PeerTube's player reloads the list for every new segment, and the complete list can be larger
// than the segment. A browser that revalidates an older version therefore gets only the recent
// hashes. If it asks again while that version is still current, it must be missing a hash, so it
// gets the complete list.
func (s *Server) serveClassicHashes(ex *exchange, res *resource, state *classicState) error {
	const recent, complete = "recent", "complete"
	version := fmt.Sprintf("-%08x", crc32.ChecksumIEEE(fmt.Append(nil, state.version)))
	// If another node records the stream, the list is fetched from it with remoteETag. The made-up
	// ETag "older" matches no version, so that node returns its recent list.
	extent, remoteETag := complete, ""
	etag := ex.r.Header.Get("If-None-Match")
	hasOlderVersion := etag != "" && !strings.Contains(etag, version)
	if hasOlderVersion {
		extent, remoteETag = recent, `"older"`
	}
	text, err := s.classicText(ex, res, state, cacheKey{res.kind, res.uuid, extent}, remoteETag, func() ([]byte, error) {
		if extent == recent {
			return s.appendClassicHashes(nil, state, hls.MinHashListSpan), nil
		}
		return s.appendClassicHashes(nil, state, state.Back+rewindMargin), nil
	})
	if err != nil {
		return err
	}
	tagged := &cachedText{gzipped: text.gzipped, length: text.length, etag: extent + version}
	return ex.serveText(tagged, "application/json", privateRevalidate)
}

// appendClassicHashes appends a JSON object with the hashes of the segments in the most recent span
// of the stream. It omits the hashes of media that cannot be read.
func (s *Server) appendClassicHashes(b []byte, state *classicState, span time.Duration) []byte {
	finder := hashFinder{server: s, state: state}
	for _, session := range state.sessions() {
		if rec, err := s.open(session); err == nil {
			finder.recs = append(finder.recs, rec)
			finder.hashers = append(finder.hashers, rec.Hasher())
		}
	}
	b = append(b, '{')
	for _, w := range state.windows {
		const includeWithheld = true
		for _, m := range s.recentSegments(state, w, span, includeWithheld) {
			name := m3u8.ClassicName(w.Rendition, m)
			if sum, ok := finder.find(w, m, name); ok {
				b = hls.AppendHash(b, name, &sum)
			}
		}
	}
	return append(bytes.TrimSuffix(b, []byte(",")), '}')
}

// hashFinder finds the hashes of the files that a stream's classic playlists list.
type hashFinder struct {
	server  *Server
	state   *classicState
	recs    []*sessionRecording // the stream's recordings
	hashers []*recording.Hasher // one for each recording
}

// find returns a file's hash. A derived file (MPEG-TS or a filler) has to be built for that. A single
// segment, or a merged one that is still in memory, knows its hash. Any other is in a recording.
func (f *hashFinder) find(w *live.Window, m live.MergedSegment, name m3u8.DerivedName) ([sha256.Size]byte, bool) {
	switch {
	case !name.IsOriginal():
		sum, err := f.server.deriver.Sum(string(f.state.stream.ID()), name, originals(w, f.recs...))
		return sum, err == nil
	case m.Count == 1 || w.Segment(m.First) != nil:
		return m.SHA256()
	}
	for i, rec := range f.recs {
		if recorded, ok := rec.FindMerged(name.Name); ok {
			sum, err := f.hashers[i].Sum(recorded)
			return sum, err == nil
		}
	}
	return [sha256.Size]byte{}, false
}
