package vod

import (
	"bytes"
	"net/http"
	"slices"

	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/network/forward"
	"shoal/relay/hls"
)

// Content steering lets a player switch between the nodes that serve a video. Each such node is a
// pathway in the multivariant playlist, and the steering manifest ranks them. A session is the
// recording of one broadcast. cluster.Pass forwards a request to a node that has the given sessions,
// and reports whether that node has answered.

// sessions returns the recorded sessions behind a resource. A video may have several, and a running
// stream has one.
func (s *Server) sessions(res *resource) []string {
	if res.kind == rewindMasterKind || res.kind == rewindSteeringKind {
		if l, ok := s.library.Live(res.uuid); ok {
			return []string{l.Session}
		}
		return nil
	}
	video, _ := s.library.Video(res.uuid)
	return video.Recordings
}

// steeringInfo returns the input of content steering for the sessions' recordings. Its Holds function
// reports whether a pathway's node has them. manifestFile is the name of the steering manifest.
func (s *Server) steeringInfo(ex *exchange, res *resource, manifestFile string, sessions []string) *hls.SteeringInput {
	var holders []string
	var lookedUp, hasLocalCopy bool
	return &hls.SteeringInput{
		ID: media.LiveID(res.uuid), File: manifestFile, Secure: ex.r.TLS != nil, Token: ex.token,
		Holds: func(p *hls.Pathway) bool {
			if !lookedUp { // look up only once, and only if needed
				lookedUp, hasLocalCopy, holders = true, s.hasBestCopy(sessions), s.cluster.Holders(sessions)
			}
			if p.Own {
				return hasLocalCopy
			}
			return slices.Contains(holders, p.Node)
		},
	}
}

// hasBestCopy reports whether this node has the most complete known copy of all the recordings.
func (s *Server) hasBestCopy(sessions []string) bool {
	for _, session := range sessions {
		if _, err := s.open(session); err != nil {
			return false
		}
		if s.cluster.Better(session) { // another node has more of the recording
			return false
		}
	}
	return len(sessions) > 0
}

// serveVariants responds with a multivariant playlist of the variants that the request asks for.
func (s *Server) serveVariants(ex *exchange, steering *hls.SteeringInput, variants []m3u8.Variant) error {
	if m3u8.HasNoAudioOnlyQuery(ex.r.URL.RawQuery) {
		variants = m3u8.WithoutAudioOnly(variants)
	}
	return s.serveSteered(ex, steering, m3u8.AppendMultivariant(nil, variants...))
}

// serveSteered responds with a multivariant playlist, adding the steering pathways. For a forwarded
// request, the forwarding node adds the pathways instead, because the player resolves relative URIs
// against that node.
func (s *Server) serveSteered(ex *exchange, steering *hls.SteeringInput, playlist []byte) error {
	if !forward.IsForwarded(ex.r) {
		playlist = s.steer.Playlist(steering, playlist)
	}
	return s.servePlaylistText(ex, s.cache.newText(playlist))
}

// serveRemoteMaster gets the multivariant playlist from a node that has the recordings, and adds
// this node's pathways. Without steering, it proxies the request and returns errForwarded, which
// tells the caller not to write a response. done is false if no node can answer, and the caller must
// then ignore err.
func (s *Server) serveRemoteMaster(ex *exchange, steering *hls.SteeringInput, sessions []string) (done bool, err error) {
	if forward.IsForwarded(ex.r) || !s.steer.Steers(steering) {
		return s.cluster.Pass(ex.w, ex.r, sessions), errForwarded
	}
	r := ex.r.Clone(ex.r.Context())
	r.Method = http.MethodGet
	// This node edits the playlist, so it needs the whole text, uncompressed and unconditionally.
	dropped := []string{"Accept-Encoding", "If-None-Match", "If-Modified-Since", "If-Match", "If-Unmodified-Since", "If-Range", "Range"}
	for _, name := range dropped {
		r.Header.Del(name)
	}
	var c capturedResponse
	if !s.cluster.Pass(&c, r, sessions) {
		return false, nil
	}
	if c.status != http.StatusOK || c.truncated || c.header.Get("Content-Encoding") != "" {
		return true, holderUnavailable
	}
	playlist := c.body.Bytes()
	if ex.token != "" { // Server.servePlaylistText adds it again
		playlist = bytes.ReplaceAll(playlist, []byte("?"+m3u8.TokenKey+"="+ex.token), nil)
		playlist = bytes.ReplaceAll(playlist, []byte("&"+m3u8.TokenKey+"="+ex.token), nil)
	}
	return true, s.serveSteered(ex, steering, playlist)
}

// holderUnavailable is the error for when the node with a recording does not return its playlist.
var holderUnavailable = cacheableError(http.StatusServiceUnavailable,
	"the server that stores this recording is unavailable: try again in a second")

// serveManifest responds with a recording's steering manifest. Every node can serve it.
func (s *Server) serveManifest(ex *exchange, res *resource) error {
	file := rewindSteeringFile
	if res.kind == steeringKind {
		file = steeringFile(res.uuid)
		if _, ok := s.library.Video(res.uuid); !ok {
			return errNoVideo
		}
	}
	data, ok := s.steer.Manifest(s.steeringInfo(ex, res, file, s.sessions(res)), ex.r.URL.RawQuery)
	if !ok {
		return errNoFile
	}
	h := ex.w.Header()
	h.Set("Content-Type", hls.ManifestType)
	h.Set("Cache-Control", "private, no-store") // specific to this player
	h.Set("Content-Length", decimal(int64(len(data))))
	if ex.r.Method == http.MethodHead {
		return nil
	}
	_, _ = ex.w.Write(data) // fails if the viewer has left
	return nil
}

// maxMasterSize limits a captured multivariant playlist. Shoal's multivariant playlists are a few
// hundred bytes long.
const maxMasterSize = 64 << 10

// capturedResponse is a ResponseWriter that buffers another node's response.
type capturedResponse struct {
	header    http.Header
	status    int
	body      bytes.Buffer
	truncated bool // the body exceeded maxMasterSize
}

// Header implements http.ResponseWriter.
func (c *capturedResponse) Header() http.Header {
	if c.header == nil {
		c.header = http.Header{}
	}
	return c.header
}

// WriteHeader implements http.ResponseWriter.
func (c *capturedResponse) WriteHeader(status int) {
	if c.status == 0 {
		c.status = status
	}
}

// Write implements http.ResponseWriter.
func (c *capturedResponse) Write(p []byte) (int, error) {
	c.WriteHeader(http.StatusOK)
	c.truncated = c.truncated || c.body.Len()+len(p) > maxMasterSize
	if !c.truncated {
		c.body.Write(p)
	}
	return len(p), nil
}
