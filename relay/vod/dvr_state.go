package vod

import (
	"errors"
	"io/fs"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"
	"weak"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/network/httpd"
	"shoal/relay"
	"shoal/relay/hls"
)

// rewindState is the state of a live stream as of its latest rewind (DVR) request.
type rewindState struct {
	// stream is a weak pointer, so that it does not keep the stream's media in memory.
	stream weak.Pointer[live.Stream]
	Live
	epoch  media.Epoch // identifies the encoder's connection; a later one may be another broadcast
	logged bool        // a read error has been logged
}

// rewindStates remembers every stream that has had a rewind request. The library forgets a stream
// when its broadcast ends, but players still need the final playlist.
type rewindStates struct {
	mu  sync.Mutex
	all map[media.LiveID]rewindState
}

// get returns the rewind settings of a stream's broadcast, and whether it can be rewound. Live.Back
// is how far, and is 0 if rewind is off.
func (r *rewindStates) get(s *live.Stream, epoch media.Epoch, library Library) (Live, bool) {
	current, running := library.Live(string(s.ID()))
	r.mu.Lock()
	defer r.mu.Unlock()
	if running {
		old, ok := r.all[s.ID()]
		hasChanged := !ok || old.Live != current || old.epoch != epoch || old.stream.Value() != s
		if hasChanged {
			// Use the occasion to remove the entries of streams that have been garbage collected.
			maps.DeleteFunc(r.all, func(_ media.LiveID, old rewindState) bool { return old.stream.Value() == nil })
			r.all[s.ID()] = rewindState{stream: weak.Make(s), Live: current, epoch: epoch}
		}
		return current, current.Back > 0
	}
	// The broadcast has ended. Use the remembered settings if they belong to the same broadcast.
	old, ok := r.all[s.ID()]
	isSameBroadcast := ok && old.stream.Value() == s && old.epoch == epoch
	return old.Live, isSameBroadcast && old.Back > 0
}

// shouldLog reports whether to log that a stream's recording is unreadable. It returns true once
// per broadcast, not for every segment.
func (r *rewindStates) shouldLog(uuid string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	state := r.all[media.LiveID(uuid)]
	if state.logged {
		return false
	}
	state.logged = true
	r.all[media.LiveID(uuid)] = state
	return true
}

var noMediaYet = &httpd.Error{
	Status:  http.StatusNotFound,
	Message: "the stream has no media yet: try again in a second",
	MaxAge:  time.Second,
}

// rewindableStream returns the requested stream, the window of the given rendition, and the
// stream's rewind settings. It fails if the stream is no longer in memory (see retainingHub). By
// then, the recording belongs to a separate replay video, which may have different access rules.
func (s *Server) rewindableStream(res *resource, r media.RenditionID) (*live.Stream, *live.Window, Live, error) {
	stream, ok := s.hub.Stream(media.LiveID(res.uuid))
	if !ok {
		return nil, nil, Live{}, errNoRewind
	}
	w := hls.AdmittedWindow(s.gate, stream, r)
	var epoch media.Epoch
	if w != nil {
		epoch = w.Last().Init.Epoch
	}
	rewind, ok := s.rewinds.get(stream, epoch, s.library)
	if !ok {
		return nil, nil, Live{}, errNoRewind
	}
	if w == nil {
		return nil, nil, Live{}, noMediaYet
	}
	return stream, w, rewind, nil
}

// remoteRewindSession returns the session (the ID of the recording) of a rewindable stream if that
// recording is not on this node, and otherwise "". It also returns "" for a stream with a safety
// delay, because a node that delays a stream must not serve the playlists of other nodes.
func (s *Server) remoteRewindSession(res *resource) (session string) {
	rewind, ok := s.library.Live(res.uuid)
	if !ok || rewind.Back <= 0 || rewind.Delayed {
		return ""
	}
	if _, err := s.open(rewind.Session); !errors.Is(err, fs.ErrNotExist) {
		return ""
	}
	return rewind.Session
}

// serveRewindMaster responds with the multivariant playlist for rewind. It is short, so it is
// rendered for each request.
func (s *Server) serveRewindMaster(ex *exchange, res *resource) error {
	steering := s.steeringInfo(ex, res, rewindSteeringFile, s.sessions(res))
	stream, w, rewind, err := s.rewindableStream(res, media.Main)
	if err != nil {
		if session := s.remoteRewindSession(res); session != "" {
			if done, err := s.serveRemoteMaster(ex, steering, []string{session}); done {
				return err
			}
		}
		return err
	}
	return s.serveVariants(ex, steering, s.rewindVariants(stream, w, rewind))
}

// firstKept returns the number of the first segment that may be offered for rewinding, or 0 for no
// limit. In a conference, a talk can be marked as not to be recorded. The end of such a talk is
// still in memory for live viewers, so rewinding must start after it.
func (s *Server) firstKept(id media.LiveID) uint64 {
	if g, ok := s.gate.(relay.RewindGate); ok {
		return g.FirstKept(id)
	}
	return 0
}

// serveRewind responds with a rendition's rewind playlist: the recorded segments, followed by those
// in memory.
func (s *Server) serveRewind(ex *exchange, res *resource) error {
	if session := s.remoteRewindSession(res); session != "" && s.cluster.Pass(ex.w, ex.r, []string{session}) {
		return errForwarded
	}
	stream, w, rewind, err := s.rewindableStream(res, res.rendition)
	if err != nil {
		return err
	}
	merged := w.Merged() // the segments in memory, joined from keyframe to keyframe
	kept := s.firstKept(stream.ID())
	if len(merged) == 0 || w.Dropped || merged[len(merged)-1].First < kept {
		return noMediaYet
	}
	version := contentVersion{sessions: rewind.Session, segments: merged[len(merged)-1].End(), ended: w.Ended}
	// The gate can withhold a broadcast's start. The first allowed segments, in memory and in the
	// recording, are therefore part of the version.
	version.first[0], version.first[1] = relay.FirstSegment(s.gate, stream.ID())
	text, err := s.cache.getOrRender(cacheKey{res.kind, res.uuid, string(res.rendition)}, version, func() ([]byte, error) {
		p := s.rewindPlaylist(stream, w, rewind)
		p.Segments = slices.DeleteFunc(p.Segments, func(m live.MergedSegment) bool { return m.First < kept })
		// Shoal's player switches between this playlist and the low-latency playlists, which
		// use MP4.
		p.MP4Only = true
		return m3u8.AppendPartless(make([]byte, 0, 512+len(p.Segments)*120), p), nil
	})
	if err != nil {
		return err
	}
	return s.servePlaylistText(ex, text)
}
