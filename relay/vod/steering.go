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

// sessions returns the recorded sessions behind a resource. A video may have several, and a running
// stream has one.
func (s *Server) sessions(a *resource) []string {
	if a.kind == rewindMasterKind || a.kind == rewindSteeringKind {
		if l, ok := s.library.Live(a.uuid); ok {
			return []string{l.Session}
		}
		return nil
	}
	video, _ := s.library.Video(a.uuid)
	return video.Recordings
}

// steeringInfo returns the input of content steering (an hls.Show) for the sessions' recordings.
// manifestFile is the name of the steering manifest.
func (s *Server) steeringInfo(v *exchange, a *resource, file string, sessions []string) *hls.Show {
	var holders []string
	var lookedUp, local bool
	return &hls.Show{
		ID: media.LiveID(a.uuid), File: file, Secure: v.r.TLS != nil, Token: v.token,
		Holds: func(p *hls.Pathway) bool {
			if !lookedUp { // look up only once, and only if needed
				lookedUp, local, holders = true, s.hasBestCopy(sessions), s.cluster.Holders(sessions)
			}
			if p.Own {
				return local
			}
			return slices.Contains(holders, p.Node)
		},
	}
}

// hasBestCopy reports whether this node has the most complete known copy of all the recordings.
func (s *Server) hasBestCopy(sessions []string) bool {
	for _, session := range sessions {
		if _, err := s.open(session); err != nil || s.cluster.Better(session) { // another node has more
			return false
		}
	}
	return len(sessions) > 0
}

// serveSteered responds with a multivariant playlist, adding the steering pathways. For a forwarded
// request, the forwarding node adds the pathways instead, because the player resolves relative URIs
// against that node.
func (s *Server) serveSteered(v *exchange, steering *hls.Show, playlist []byte) error {
	if !forward.IsForwarded(v.r) {
		playlist = s.steer.Playlist(steering, playlist)
	}
	return s.servePlaylistText(v, s.cache.newText(playlist))
}

// serveRemoteMaster gets the multivariant playlist from a node that has the recordings, and adds
// this node's pathways. Without steering, it proxies the request and returns errForwarded, which
// tells the caller not to write a response. The boolean result is false if no node can answer.
func (s *Server) serveRemoteMaster(v *exchange, steering *hls.Show, sessions []string) (done bool, err error) {
	if forward.IsForwarded(v.r) || !s.steer.Steers(steering) {
		return s.cluster.Pass(v.w, v.r, sessions), errForwarded
	}
	r := v.r.Clone(v.r.Context())
	r.Method = http.MethodGet
	for _, name := range []string{"Accept-Encoding", "If-None-Match", "If-Modified-Since", "If-Match", "If-Unmodified-Since", "If-Range", "Range"} {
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
	if v.token != "" { // Server.servePlaylistText adds it again
		playlist = bytes.ReplaceAll(playlist, []byte("?"+m3u8.TokenKey+"="+v.token), nil)
	}
	return true, s.serveSteered(v, steering, playlist)
}

// holderUnavailable is the error for when the node with a recording does not return its playlist.
var holderUnavailable = refusal(http.StatusServiceUnavailable, "the server that stores this recording is unavailable: try again in a second")

// serveManifest responds with a recording's steering manifest. Every node can serve it.
func (s *Server) serveManifest(v *exchange, a *resource) error {
	file := rewindSteeringFile
	if a.kind == steeringKind {
		file = steeringFile(a.uuid)
		if _, ok := s.library.Video(a.uuid); !ok {
			return noVideo
		}
	}
	data, ok := s.steer.Manifest(s.steeringInfo(v, a, file, s.sessions(a)), v.r.URL.RawQuery)
	if !ok {
		return noFile
	}
	h := v.w.Header()
	h.Set("Content-Type", hls.ManifestType)
	h.Set("Cache-Control", "private, no-store") // specific to this player
	h.Set("Content-Length", decimal(int64(len(data))))
	if v.r.Method == http.MethodHead {
		return nil
	}
	_, _ = v.w.Write(data) // fails if the viewer has left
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
	if c.truncated = c.truncated || c.body.Len()+len(p) > maxMasterSize; !c.truncated {
		c.body.Write(p)
	}
	return len(p), nil
}
