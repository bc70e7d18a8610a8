package hls

import (
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
)

// This file renders and caches the playlists of live streams. A rendition is one quality of a
// stream, and its window is the list of its recent segments in memory. A "master" (multivariant)
// playlist lists the renditions. A "classic" playlist is for players without low-latency HLS, and a
// "delta" playlist omits old segments. Pathways are the nodes among which a master playlist lets a
// player choose (content steering).

// playlistForm identifies one of the playlists that can be rendered from a rendition's window.
type playlistForm uint8

const (
	fullForm playlistForm = iota
	deltaForm
	noPartsForm // low-latency, but lists only whole segments; see partsTooLong
	noPartsDeltaForm
	classicForm
	masterForm        // main rendition only
	classicMasterForm // main rendition only
	rewindMasterForm  // like classicMasterForm, with m3u8.RewindQuery in the URIs
	// These two are masterForm and classicMasterForm for m3u8.NoAudioOnlyQuery.
	videoMasterForm
	classicVideoMasterForm
	numForms
)

func (form playlistForm) isMaster() bool { return form >= masterForm }

// playlistCache caches the playlists of one version of a rendition's window. Each playlist is
// rendered on first request. The cache does not reference the window, whose media is a thousand
// times larger.
type playlistCache struct {
	version uint64 // the window's version
	// first is the number of the window's oldest segment. The access rules can hide old segments,
	// which raises this number although the version stays the same.
	first uint64

	mu    sync.Mutex                                    // held while rendering, so that each text is rendered once
	texts [numForms][2]atomic.Pointer[renderedPlaylist] // by form, then plain (0) or gzipped (1)
}

// renderedPlaylist is an immutable rendered playlist, plain or gzipped. Empty data means that the
// playlist does not exist.
type renderedPlaylist struct {
	data          []byte
	contentLength []string     // Content-Length value
	pathways      *pathwayList // the pathways that a multivariant playlist lists
}

func newRenderedPlaylist(data []byte, pathways *pathwayList) *renderedPlaylist {
	return &renderedPlaylist{data, []string{decimal(int64(len(data)))}, pathways}
}

func boolIndex(b bool) int {
	if b {
		return 1
	}
	return 0
}

// renderer renders and compresses playlists.
type renderer struct {
	cfg     Config
	gzip    Compressor
	metrics *metrics
	steer   Steering
}

// playlist returns a playlist from the cache, rendering it if necessary. The cache must belong to
// window w. The secure flag is true for a request over TLS.
func (rd *renderer) playlist(p *playlistCache, s *live.Stream, w *live.Window, form playlistForm, gzip, secure bool) *renderedPlaylist {
	// A delta playlist omits old segments. If none can be omitted, use the full playlist's cache entry.
	if form == deltaForm && !m3u8.CanSkip(w) {
		form = fullForm
	}
	if form == noPartsDeltaForm && !m3u8.CanSkip(w) {
		form = noPartsForm
	}
	var pathways *pathwayList
	if form.isMaster() {
		pathways = rd.steer.livePathways(secure)
	}
	if t := p.texts[form][boolIndex(gzip)].Load(); t != nil && t.pathways == pathways {
		return t
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	const uncompressed, gzipped = false, true
	plain := p.getOrRender(form, uncompressed, pathways, func() []byte {
		defer rd.metrics.timeRender(time.Now())
		return rd.render(s, w, form, pathways)
	})
	if !gzip || len(plain.data) == 0 {
		return plain
	}
	return p.getOrRender(form, gzipped, pathways, func() []byte {
		defer rd.metrics.timeCompress(time.Now())
		return rd.gzip.Compress(plain.data)
	})
}

// getOrRender returns a cached playlist. On a miss, or if the pathways have changed, it calls the
// render function. The caller must hold p.mu.
func (p *playlistCache) getOrRender(form playlistForm, gzip bool, pathways *pathwayList, render func() []byte) *renderedPlaylist {
	slot := &p.texts[form][boolIndex(gzip)]
	t := slot.Load()
	if t == nil || t.pathways != pathways {
		t = newRenderedPlaylist(render(), pathways)
		slot.Store(t)
	}
	return t
}

// render renders a playlist. The result is empty if that playlist does not exist yet.
func (rd *renderer) render(s *live.Stream, w *live.Window, form playlistForm, pathways *pathwayList) []byte {
	if form == classicForm {
		text, _ := m3u8.AppendClassic(make([]byte, 0, estimateSize(w, omitsParts)), w)
		return text
	}
	if form.isMaster() {
		return renderMaster(s, w, form, pathways)
	}
	return rd.renderLowLatency(s, w, form)
}

func renderMaster(s *live.Stream, w *live.Window, form playlistForm, pathways *pathwayList) []byte {
	uri := func(r media.RenditionID) string { return uriInMaster(w, form, r) }
	variants := describeVariants(s, arrivingVariants(s, w), uri)
	if form == videoMasterForm || form == classicVideoMasterForm {
		variants = m3u8.WithoutAudioOnly(variants)
	}
	return pathways.appendMaster(s.ID(), variants)
}

// uriInMaster returns the URI under which a master playlist of the given form lists a rendition.
func uriInMaster(w *live.Window, form playlistForm, r media.RenditionID) string {
	switch form {
	case classicMasterForm, classicVideoMasterForm:
		return mediaPlaylistName(r, classicName)
	case rewindMasterForm:
		return mediaPlaylistName(r, classicName) + "?" + m3u8.RewindQuery
	}
	rendition, ok := w.Last().Init.Rendition(r)
	if !ok {
		// This is an alternate (a lower quality), which shares the main rendition's
		// part target.
		rendition.ID = r
	}
	return variantURI(w.Last().Init, rendition)
}

// renderLowLatency renders a rendition's low-latency playlist, in full or as a delta playlist.
func (rd *renderer) renderLowLatency(s *live.Stream, w *live.Window, form playlistForm) []byte {
	var buf [1]m3u8.RenditionReport
	m := m3u8.MediaPlaylist{
		Window:           w,
		Reports:          appendRenditionReports(buf[:0], s, w),
		NoParts:          form == noPartsForm || form == noPartsDeltaForm,
		SharedPartTarget: s.Position().PartTarget,
	}
	if !m.NoParts {
		m.SharedPartTarget = max(m.SharedPartTarget, w.PartTarget)
	} else if !w.First().Complete {
		return nil // a playlist without parts has nothing to list until a segment is complete
	}
	// PART-HOLD-BACK, a player's distance from the live edge, must be the same in all renditions. It is
	// therefore computed from the part target (the longest part duration) that they share.
	m.PartHoldBack = rd.cfg.partHoldBack(m.SharedPartTarget)
	if form == deltaForm || form == noPartsDeltaForm {
		text, _ := m3u8.AppendDelta(make([]byte, 0, estimateSize(w, listsParts)), &m)
		return text
	}
	return m3u8.AppendMedia(make([]byte, 0, estimateSize(w, listsParts)), &m)
}

// answerWithToken responds with a playlist that has the viewer's token in every URI. It is built
// for each request and never shared.
func (rd *renderer) answerWithToken(t *target, shared *renderedPlaylist) Answer {
	// The capacity is an estimate: a token in every URI makes the playlist several times longer.
	data := m3u8.AppendToken(make([]byte, 0, len(shared.data)*3), shared.data, t.token)
	if t.gzip {
		data = rd.gzip.Compress(data)
	}
	return Answer{
		Status: http.StatusOK, Fields: privatePlaylistFields.forEncoding(t.gzip), ContentLength: []string{decimal(int64(len(data)))},
		Body: bytesBody(data), kind: t.kind,
	}
}

// Values for the withParts argument of estimateSize.
const listsParts, omitsParts = true, false

// estimateSize estimates a playlist's size in bytes, for use as a buffer capacity.
func estimateSize(w *live.Window, withParts bool) int {
	// Allow 600 bytes for the header, 120 for each segment, and 80 for each part of the last four
	// segments. Older segments are listed without their parts.
	n := 600 + 120*len(w.Segments)
	if withParts {
		last := w.Segments[max(0, len(w.Segments)-4):]
		for _, s := range last {
			n += 80 * len(s.Parts)
		}
	}
	return n
}

// appendRenditionReports appends the rendition reports (EXT-X-RENDITION-REPORT) for the stream's
// other renditions.
func appendRenditionReports(dst []m3u8.RenditionReport, s *live.Stream, w *live.Window) []m3u8.RenditionReport {
	init := w.Last().Init
	if len(init.Alternates) > 0 { // an alternate's init does not list the audio-only rendition
		if main := s.Window(media.Main); main != nil {
			init = main.Last().Init
		}
	}
	for _, v := range s.Variants(init) {
		r := v.Rendition
		if r.ID == w.Rendition {
			continue
		}
		otherWindow := s.Window(r.ID)
		if otherWindow == nil {
			continue // the rendition has no media yet
		}
		// A rendition that is listed without parts has nothing to report until its first segment is
		// complete.
		if partsTooLong(init, r) && !otherWindow.First().Complete {
			continue
		}
		last := otherWindow.Last()
		report := m3u8.RenditionReport{URI: variantURI(init, r), Segment: last.Number, Part: len(last.Parts) - 1}
		if partsTooLong(init, r) {
			// This rendition is listed without parts, so report its last complete segment.
			report.Part = -1
			if !last.Complete {
				report.Segment--
			}
		}
		dst = append(dst, report)
	}
	return dst
}

// noPartsQuery requests a low-latency playlist without its parts. Unlike a new file name, a query
// also works on nodes of the first release, and content steering may send a player to such a node.
const noPartsQuery = "parts=no"

// partsTooLong reports whether a rendition's parts need a longer PART-HOLD-BACK than the parts of
// the main rendition. All variants must share one PART-HOLD-BACK, so such a rendition is listed
// without parts.
func partsTooLong(init *media.Init, r media.Rendition) bool { return r.PartTarget > init.PartTarget }

// variantURI returns a rendition's URI in the low-latency multivariant playlist.
func variantURI(init *media.Init, r media.Rendition) string {
	if partsTooLong(init, r) {
		return mediaPlaylistName(r.ID, lowLatencyName) + "?" + noPartsQuery
	}
	return mediaPlaylistName(r.ID, lowLatencyName)
}

// Values for the classic argument of mediaPlaylistName.
const classicName, lowLatencyName = true, false

// mediaPlaylistName returns the file name of a rendition's playlist.
func mediaPlaylistName(r media.RenditionID, classic bool) string {
	if classic {
		return classicPrefix + string(r) + playlistSuffix
	}
	return string(r) + playlistSuffix
}

// Variants describes a stream's renditions for a multivariant playlist. w is the main rendition's
// window, and uri returns each rendition's URI. Renditions without media yet are included, because
// a player that reads the playlist at the start of a stream never reloads it.
func Variants(s *live.Stream, w *live.Window, uri func(media.RenditionID) string) []m3u8.Variant {
	return describeVariants(s, s.Variants(w.Last().Init), uri)
}

// arrivingVariants returns a stream's renditions without those whose video is withheld (dropped on
// a slow link to this node), because some players never leave a variant that has only gaps. If no
// video arrives, it returns all renditions, so that a player finds the video once that resumes.
func arrivingVariants(s *live.Stream, w *live.Window) []live.Variant {
	all := s.Variants(w.Last().Init)
	arriving := slices.DeleteFunc(slices.Clone(all), func(v live.Variant) bool { return s.Withheld(v.ID) })
	hasNoVideo := len(arriving) == 0 || arriving[0].ID == media.AudioOnly // audio-only is listed last
	if hasNoVideo {
		return all
	}
	return arriving
}

// describeVariants returns the multivariant playlist's entry for each of the given renditions.
func describeVariants(s *live.Stream, all []live.Variant, uri func(media.RenditionID) string) []m3u8.Variant {
	rates := s.Info().Rates
	var variants []m3u8.Variant
	for _, variant := range all {
		r, init := variant.ID, variant.Init
		v := m3u8.Variant{
			URI: uri(r), Codecs: init.Codecs(r),
			ClosedCaptions: s.HasClosedCaptions(), CaptionLanguage: s.CaptionLanguage(),
			Bandwidth: rates[r].Peak, Average: rates[r].Average,
		}
		declaredBitRate := 0
		for i := range init.Tracks {
			t := &init.Tracks[i]
			if !init.Carries(r, t.ID) {
				continue
			}
			declaredBitRate += t.Bitrate
			if t.Kind() == media.Video {
				v.Width, v.Height, v.FrameRate = t.Width, t.Height, t.FrameRate
			}
		}
		if v.Bandwidth == 0 { // nothing measured yet
			v.Bandwidth = declaredBitRate
		}
		variants = append(variants, v)
	}
	return variants
}
