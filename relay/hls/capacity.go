package hls

import (
	"net/http"
	"strconv"

	"shoal/relay"
)

// serverFull is the response to a new viewer when the node is at capacity.
var serverFull = bodyRefusal(relay.ErrFull.Status, relay.ErrFull.Problem(), []string{
	"Content-Type", "application/problem+json", "Cache-Control", cachePrivatePlaylist,
	"Retry-After", strconv.Itoa(int(relay.ErrFull.RetryAfter.Seconds())),
})

// Limit makes the server refuse new viewers when the node is at capacity. It must be called before
// the server is used.
func (s *Server) Limit(c relay.Capacity) { s.capacity = c }

// refusesNewViewer reports whether the answer is a multivariant playlist that must be withheld
// because the node is full. Players request that playlist only when they start, so existing viewers
// are never refused.
func (s *Server) refusesNewViewer(req *Request, a *Answer) bool {
	if a.kind != masterKind || a.Status != http.StatusOK || req.Method != http.MethodGet {
		return false
	}
	id, _, _ := splitPath(req.Path)
	stream, ok := s.hub.Stream(id)
	if !ok {
		return false
	}
	viewer := relay.Newcomer{Video: id, BitRate: relay.BitRate(stream), From: req.From, Sender: req.Sender}
	return s.capacity.AdmitNewcomer(req.Query, viewer) != nil
}
