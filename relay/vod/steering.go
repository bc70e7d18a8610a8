package vod

import (
	"bytes"
	"net/http"
	"slices"

	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/network/passon"
	"shoal/relay/hls"
)

// sessions are those whose recordings are played under an address: a video's, or that of a live on the air.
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

// show is what a player of some sessions' recordings is steered through; file is the name of its manifest.
func (s *Server) show(v *visit, a *address, file string, sessions []string) *hls.Show {
	var others []string
	var looked, here bool
	return &hls.Show{
		ID: media.LiveID(a.uuid), File: file, Secure: v.r.TLS != nil, Token: v.token,
		Holds: func(p *hls.Pathway) bool {
			if !looked { // only where there is a choice
				looked, here, others = true, s.has(sessions), s.away.Holders(sessions)
			}
			if p.Own {
				return here
			}
			return slices.Contains(others, p.Node)
		},
	}
}

// has says whether all that is known of some recordings is on this node's disk.
func (s *Server) has(sessions []string) bool {
	for _, session := range sessions {
		if _, err := s.open(session); err != nil || s.away.Better(session) {
			return false
		}
	}
	return len(sessions) > 0
}

// steered answers with a multivariant playlist, to which it adds the nodes that players may go to. One that another node has
// asked for is that node's to steer: the same words mean another place there.
func (s *Server) steered(v *visit, show *hls.Show, playlist []byte) error {
	if !passon.Passed(v.r) {
		playlist = s.steer.Playlist(show, playlist)
	}
	return s.text(v, s.shelf.newText(playlist))
}

// masterElsewhere has a node answer that has what this one lacks; false if none can. Its multivariant playlist is as from this
// node, which adds the pathways.
func (s *Server) masterElsewhere(v *visit, show *hls.Show, sessions []string) (done bool, err error) {
	if passon.Passed(v.r) || !s.steer.Steers(show) {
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
	if v.token != "" { // which text adds again
		playlist = bytes.ReplaceAll(playlist, []byte("?"+m3u8.TokenKey+"="+v.token), nil)
	}
	return true, s.steered(v, show, playlist)
}

// otherSays is what is answered when the node that has a recording does not give its playlist.
var otherSays = refusal(http.StatusServiceUnavailable, "the server that stores this recording is unavailable: try again in a second")

// manifest answers a player that asks from which node to take a recording. Every node does.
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
	h.Set("Cache-Control", "private, no-store") // it is for who asked
	h.Set("Content-Length", decimal(int64(len(data))))
	if v.r.Method == http.MethodHead {
		return nil
	}
	_, _ = v.w.Write(data) // fails when the viewer is gone, which is no news
	return nil
}

// maxMaster bounds a multivariant playlist: one of this program has some hundred bytes.
const maxMaster = 64 << 10

// capture takes another node's answer.
type capture struct {
	header http.Header
	status int
	body   bytes.Buffer
	cut    bool // there is more than is taken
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
