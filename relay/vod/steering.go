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

// sessions returns the sessions played at an address: those of a video, or that of a running
// stream.
func (s *Server) sessions(a *address) []string {
	if a.kind == pastMasterKind || a.kind == pastSteeringKind {
		if l, ok := s.library.Live(a.uuid); ok {
			return []string{l.Session}
		}
		return nil
	}
	video, _ := s.library.Video(a.uuid)
	return video.Recordings
}

// show returns the steering description for the sessions' recordings. file is the name of the
// steering manifest.
func (s *Server) show(v *visit, a *address, file string, sessions []string) *hls.Show {
	var others []string
	var looked, here bool
	return &hls.Show{
		ID: media.LiveID(a.uuid), File: file, Secure: v.r.TLS != nil, Token: v.token,
		Holds: func(p *hls.Pathway) bool {
			if !looked { // look up only once, and only if needed
				looked, here, others = true, s.has(sessions), s.away.Holders(sessions)
			}
			if p.Own {
				return here
			}
			return slices.Contains(others, p.Node)
		},
	}
}

// has reports whether this node has the most complete known copy of all the recordings.
func (s *Server) has(sessions []string) bool {
	for _, session := range sessions {
		if _, err := s.open(session); err != nil || s.away.Better(session) {
			return false
		}
	}
	return len(sessions) > 0
}

// steered responds with a multivariant playlist, adding the steering pathways. For a forwarded
// request it leaves that to the forwarding node, because the player resolves relative URIs against
// that node.
func (s *Server) steered(v *visit, show *hls.Show, playlist []byte) error {
	if !forward.IsForwarded(v.r) {
		playlist = s.steer.Playlist(show, playlist)
	}
	return s.text(v, s.shelf.newText(playlist))
}

// masterElsewhere gets the multivariant playlist from a node that has the recordings, and adds this
// node's pathways. It returns false if no node can answer.
func (s *Server) masterElsewhere(v *visit, show *hls.Show, sessions []string) (done bool, err error) {
	if forward.IsForwarded(v.r) || !s.steer.Steers(show) {
		return s.away.Pass(v.w, v.r, sessions), errPassed
	}
	r := v.r.Clone(v.r.Context())
	r.Method = http.MethodGet
	for _, name := range []string{"Accept-Encoding", "If-None-Match", "If-Modified-Since", "If-Match", "If-Unmodified-Since", "If-Range", "Range"} {
		r.Header.Del(name)
	}
	var c capture
	if !s.away.Pass(&c, r, sessions) {
		return false, nil
	}
	if c.status != http.StatusOK || c.cut || c.header.Get("Content-Encoding") != "" {
		return true, otherSays
	}
	playlist := c.body.Bytes()
	if v.token != "" { // Server.text adds it again
		playlist = bytes.ReplaceAll(playlist, []byte("?"+m3u8.TokenKey+"="+v.token), nil)
	}
	return true, s.steered(v, show, playlist)
}

// otherSays is the error for when the node with a recording does not return its playlist.
var otherSays = refusal(http.StatusServiceUnavailable, "the server that stores this recording is unavailable: try again in a second")

// manifest responds with a recording's steering manifest. Every node can serve it.
func (s *Server) manifest(v *visit, a *address) error {
	file := pastSteeringFile
	if a.kind == steeringKind {
		file = steeringFile(a.uuid)
		if _, ok := s.library.Video(a.uuid); !ok {
			return noVideo
		}
	}
	data, ok := s.steer.Manifest(s.show(v, a, file, s.sessions(a)), v.r.URL.RawQuery)
	if !ok {
		return noAddress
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

// maxMaster limits a captured multivariant playlist. Shoal's are a few hundred bytes.
const maxMaster = 64 << 10

// capture is a ResponseWriter that buffers another node's response.
type capture struct {
	header http.Header
	status int
	body   bytes.Buffer
	cut    bool // the body exceeded maxMaster
}

// Header implements http.ResponseWriter.
func (c *capture) Header() http.Header {
	if c.header == nil {
		c.header = http.Header{}
	}
	return c.header
}

// WriteHeader implements http.ResponseWriter.
func (c *capture) WriteHeader(status int) {
	if c.status == 0 {
		c.status = status
	}
}

// Write implements http.ResponseWriter.
func (c *capture) Write(p []byte) (int, error) {
	c.WriteHeader(http.StatusOK)
	if c.cut = c.cut || c.body.Len()+len(p) > maxMaster; !c.cut {
		c.body.Write(p)
	}
	return len(p), nil
}
