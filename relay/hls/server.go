package hls

import (
	"context"
	"net/http"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/relay"
)

// A request is "held" while it waits, for example for a part that does not exist yet or for bytes
// from another node. Each held request takes one of a limited number of slots. A window is the list
// of a rendition's recent segments in memory. An Answer with tryArchive set is an error that the
// HTTP handler sends only if the archive (see New) cannot serve the request.

// Hub is an alias for [relay.Lives].
type Hub = relay.Lives

// Follower is an alias for [relay.Follower].
type Follower = relay.Follower

// Fetcher is implemented by a Hub that can get parts whose bytes are only on other nodes (see
// media.Part.Absent).
type Fetcher interface {
	// Fetch returns the bytes of a part or segment that the stream's window lists, waiting for them
	// if necessary.
	Fetch(context.Context, media.LiveID, m3u8.Name) ([]byte, error)
}

var _ Fetcher = relay.Fetcher(nil)

// Server serves the streams of a hub over HLS. It is safe for concurrent use.
type Server struct {
	cfg     Config
	hub     Hub
	gate    Gate         // nil if every stream is public
	archive http.Handler // nil if there is none
	metrics *metrics

	capacity relay.Capacity
	players  PlayerCounter // may be nil

	deriver      *Deriver
	renderer     renderer
	streams      streamStates
	heldRequests atomic.Int64 // number of held requests

	stopping context.Context // canceled by Close
	stop     context.CancelFunc
}

// New returns a Server. cfg must be valid. If gate is nil, every stream is public. New registers
// metrics on reg, and fails if they are already registered.
//
// The archive is a fallback handler (see relay/vod), and may be nil. It handles requests under
// Prefix that cannot be served from memory: recordings, evicted segments and init segments, and
// streams that are not in the hub. The archive must check access itself.
func New(hub Hub, gate Gate, archive http.Handler, cfg Config, reg prometheus.Registerer) (*Server, error) {
	s := &Server{cfg: cfg, hub: hub, gate: gate, archive: archive, deriver: NewDeriver()}
	s.stopping, s.stop = context.WithCancel(context.Background())
	s.streams.all = map[media.LiveID]*streamState{}
	var err error
	if s.metrics, err = newMetrics(reg, s.heldRequests.Load); err != nil {
		return nil, err
	}
	s.renderer.cfg, s.renderer.metrics = cfg, s.metrics
	return s, nil
}

// Close makes all current and future held requests fail, so that the HTTP server can shut down
// gracefully. Requests that can be answered at once are still served.
func (s *Server) Close() { s.stop() }

// Answer responds to a request from memory. It may block for up to HoldFor (longer at the start of
// a broadcast), or until ctx ends, which is taken to mean that the client has left.
func (s *Server) Answer(ctx context.Context, req *Request) Answer {
	a := s.answer(ctx, req)
	if s.refusesNewViewer(req, &a) {
		a = serverFull.answer(masterKind)
	}
	a.tryArchive = a.tryArchive && s.archive != nil
	// An answer that is passed on to the archive is not the final response, so it is not counted
	// here.
	if !a.tryArchive {
		s.metrics.count(&a)
	}
	return a
}

func (s *Server) answer(ctx context.Context, req *Request) Answer {
	if req.Method == http.MethodOptions {
		return preflightAnswer
	}
	t, refused := parseRequest(req)
	// Check access first, even if parsing has refused the request.
	if s.gate != nil && t.live != "" {
		var denied *refusal
		if t.token, denied = s.admit(t.live, req.Query); denied != nil {
			return denied.answer(t.kind)
		}
	}
	if refused != nil {
		a := refused.answer(t.kind)
		a.tryArchive = refused == noFile && t.live != ""
		return a
	}
	if t.kind == steeringKind {
		return s.answerSteering(&t)
	}
	// If the request has waited for the broadcast to start, access may have changed meanwhile, so
	// check again. Otherwise, start to relay the stream if it is on another node.
	if waited := s.awaitStart(ctx, &t); waited {
		refused = s.checkAfterWait(&t, req.Query)
	} else {
		s.follow(ctx, t.live)
	}
	if refused != nil {
		return refused.answer(t.kind)
	}
	switch {
	case t.kind == hashesKind && t.rewind && s.archive != nil:
		// A rewinding player also needs the hashes of recorded segments, which the archive has.
		return archiveFallback(noFile, &t)
	case t.kind == hashesKind:
		return s.answerHashes(ctx, &t)
	case !t.derived.IsOriginal():
		return s.derivedFile(ctx, &t)
	}
	a, state, changed := s.resolve(&t)
	if changed == nil { // there is nothing to wait for
		return s.fetchIfAbsent(ctx, &t, a, state)
	}
	return s.awaitAnswer(ctx, &t, req.Query, state, changed)
}

// fetchIfAbsent fetches the answer's bytes if they are on another node, and otherwise returns the
// answer unchanged. The fetch counts as a held request, because the link may be slow.
func (s *Server) fetchIfAbsent(ctx context.Context, t *target, a Answer, state *streamState) Answer {
	if !a.onOtherNode {
		return a
	}
	if !s.acquireSlot(state) {
		return tooManyBlocked.answer(t.kind)
	}
	defer s.releaseSlot(state)
	return s.fetchFromNode(ctx, t, a)
}

// fetchFromNode fetches a file from another node if a.onOtherNode is set, and responds with its
// bytes. If the flag is not set or the fetch fails, it returns the given answer unchanged.
func (s *Server) fetchFromNode(ctx context.Context, t *target, a Answer) Answer {
	f, ok := s.hub.(Fetcher)
	if !a.onOtherNode || !ok {
		return a
	}
	ctx, cancel := context.WithTimeout(ctx, HoldFor)
	defer cancel()
	defer context.AfterFunc(s.stopping, cancel)()
	if t.name.Sort == m3u8.MergedFile {
		return s.fetchMerged(ctx, f, t, a)
	}
	data, err := f.Fetch(ctx, t.live, t.name)
	if err != nil {
		return a
	}
	fields := &videoFields
	if a.audioOnly {
		fields = &audioFields
	}
	return mediaAnswer(t, fields, bytesBody(data))
}

// follow starts relaying a stream from another node, if this node does not have it.
func (s *Server) follow(ctx context.Context, id media.LiveID) {
	f, ok := s.hub.(Follower)
	if !ok {
		return
	}
	if _, local := s.hub.Stream(id); local {
		return
	}
	// Follow blocks, so it counts as a held (waiting) request. It is skipped if there are too many.
	defer s.heldRequests.Add(-1)
	if s.heldRequests.Add(1) <= int64(s.cfg.MaxHeld) {
		_, _ = f.Follow(ctx, id) // after a failure, the caller finds no stream in the hub
	}
}

// resolve returns a response or, if the request must wait, the stream's state and a channel that is
// closed on the next change.
func (s *Server) resolve(t *target) (a Answer, state *streamState, changed <-chan struct{}) {
	stream, ok := s.hub.Stream(t.live)
	if !ok {
		return archiveFallback(noStream, t), nil, nil
	}
	w := AdmittedWindow(s.gate, stream, t.rendition)
	if w == nil {
		a = noMediaYet.answer(t.kind)
		// The archive may still have the file if another node or an earlier process produced it.
		a.tryArchive = t.kind == initKind || t.kind == segmentKind
		return a, nil, nil
	}
	state = s.streams.get(stream)
	wait := false
	switch t.name.Sort {
	case m3u8.InitFile:
		a = s.initFile(t, w)
	case m3u8.SegmentFile:
		a, wait = s.segment(t, w)
	case m3u8.MergedFile:
		a = mergedFile(t, w)
	case m3u8.PartFile:
		a, wait = s.part(t, w)
	default:
		a, wait = s.playlist(t, state, stream, w)
	}
	if wait {
		return a, state, w.Changed()
	}
	return a, state, nil
}

// archiveFallback returns an error that lets the archive try the request. Parts are excluded,
// because they exist only in memory.
func archiveFallback(r *refusal, t *target) Answer {
	a := r.answer(t.kind)
	a.tryArchive = t.kind != partKind
	return a
}

// playlist responds with a playlist, or returns wait == true if the playlist does not yet list the
// requested segment or part.
func (s *Server) playlist(t *target, state *streamState, stream *live.Stream, w *live.Window) (_ Answer, wait bool) {
	if w.Dropped {
		return renditionDropped.answer(t.kind), false
	}
	fields := &currentPlaylistFields // the response's header fields, which decide how long it is cached
	if t.hasMSN {                    // _HLS_msn asks for a playlist that lists t.segment and t.part
		fields = &versionedPlaylistFields
		switch hasPart := w.Has(t.segment, t.part); {
		case w.Ended:
			// Directives are ignored once the stream has ended (draft-pantos-hls-rfc8216bis,
			// section 6.2.5.2). The requested segment may still appear if the stream resumes, so
			// the response must not be cached for long.
			if !hasPart {
				fields = &briefPlaylistFields
			}
		case t.segment > w.Last().Number+2: // the limit that section 6.2.5.2 sets
			return tooFarAhead.answer(t.kind), false
		case !hasPart:
			// Wait for any part number, however high. A number past a segment's last part refers to
			// the first part of the next segment, and the last part is known only when the segment
			// ends.
			return Answer{}, true
		}
	}
	cache := state.cacheFor(w)
	for cache == nil { // another request has already served a newer window
		w = AdmittedWindow(s.gate, stream, t.rendition)
		if w == nil {
			return renditionDropped.answer(t.kind), false
		}
		cache = state.cacheFor(w)
	}
	// answerWithToken needs the plain text, and compresses it after it has inserted the token.
	wantsGzipped := t.gzip && t.token == ""
	text := s.renderer.playlist(cache, stream, w, t.form, wantsGzipped, t.secure)
	if len(text.data) == 0 {
		// A playlist without parts waits for its first segment.
		return noMediaYet.answer(t.kind), !w.Ended
	}
	if t.rewind && s.archive != nil {
		// The archive adds the segments that are no longer in memory.
		return archiveFallback(noFile, t), false
	}
	if t.token != "" {
		return s.renderer.answerWithToken(t, text), false
	}
	return Answer{
		Status:        http.StatusOK,
		Fields:        fields.forEncoding(t.gzip),
		ContentLength: text.contentLength,
		Body:          bytesBody(text.data),
		kind:          t.kind,
	}, false
}

// part responds with a part, or returns wait == true if the request is for the part in the
// playlist's preload hint. If a different part arrives instead, the request fails at once
// (draft-pantos-hls-rfc8216bis, section 6.2.6).
func (s *Server) part(t *target, w *live.Window) (_ Answer, wait bool) {
	n := &t.name
	if seg := w.Segment(n.Number); seg != nil && seg.Init.Epoch == n.Epoch && int64(n.Part) < int64(len(seg.Parts)) {
		parts := seg.Parts[n.Part : n.Part+1]
		if parts[0].Absent() {
			return notLocal(t, seg, w), false
		}
		return mediaAnswer(t, fieldsFor(seg.Init, w.Rendition), partsBody(parts)), false
	}
	// Wait only for the part that the preload hint announces, and only while the rendition
	// continues.
	isHinted := n.Number == w.HintSegment && n.Part == w.HintPart
	if !w.Ended && !w.Dropped && isHinted && n.Epoch == w.Last().Init.Epoch {
		return Answer{}, true
	}
	return notOnNode.answer(t.kind), false
}

// segment responds with a whole segment, or returns wait == true if the segment is incomplete. No
// playlist lists an incomplete segment, but a client can predict its name.
func (s *Server) segment(t *target, w *live.Window) (_ Answer, wait bool) {
	seg := w.Segment(t.name.Number)
	if seg == nil || seg.Init.Epoch != t.name.Epoch || len(seg.Parts) == 0 {
		return archiveFallback(notOnNode, t), false
	}
	if !seg.Complete {
		return Answer{}, true
	}
	if seg.Absent() {
		return notLocal(t, seg, w), false
	}
	return mediaAnswer(t, fieldsFor(seg.Init, w.Rendition), partsBody(seg.Parts)), false
}

// notLocal returns the error for listed media whose bytes must come from another node or the
// archive.
func notLocal(t *target, seg *media.Segment, w *live.Window) Answer {
	a := archiveFallback(holderUnreachable, t)
	// A dropped segment did not fit through the link between the nodes. Do not try the archive for it,
	// because the archive would forward the request over that same link.
	a.tryArchive = a.tryArchive && !seg.Dropped()
	a.onOtherNode = true
	a.audioOnly = fieldsFor(seg.Init, w.Rendition) == &audioFields
	return a
}

// initFile responds with an init segment that one of the window's segments uses.
func (s *Server) initFile(t *target, w *live.Window) Answer {
	for seg := w.Last(); seg != nil; seg = w.Segment(seg.Number - 1) {
		i := seg.Init
		// The request may use the init segment's own name, or the name that the playlist gives it.
		named := func(e media.Epoch, index uint32) bool { return e == t.name.Epoch && uint64(index) == t.name.Number }
		if (named(i.Epoch, i.Index) || named(w.InitName(seg))) && i.Data[w.Rendition] != nil {
			return mediaAnswer(t, fieldsFor(i, w.Rendition), bytesBody(i.Data[w.Rendition]))
		}
	}
	return archiveFallback(notOnNode, t)
}

// fieldsFor returns the header fields for a rendition's media: audio/mp4 or video/mp4.
func fieldsFor(i *media.Init, r media.RenditionID) *mediaFields {
	if i.TrackOf(r, media.Video) == nil {
		return &audioFields
	}
	return &videoFields
}
