package rest

import (
	"net/http"
	"testing"

	"shoal/internal/catalog"
	"shoal/internal/media"
)

// fakeMesh lets every viewer join.
type fakeMesh struct{}

func (fakeMesh) Offer(*http.Request, media.LiveID) (string, bool) { return "/mesh", true }
func (fakeMesh) STUN(*http.Request) string                        { return "" }

func TestExemptViewersAreNotAskedToShare(t *testing.T) {
	t.Parallel()
	s := newFixture(t, func(o *Options) { o.Mesh = fakeMesh{} })
	s.api.UseLine(func(*http.Request, *catalog.Video) LineAccess {
		return LineAccess{Full: true, Automatic: true, Filling: true, Ask: true}
	})
	v := s.createStream("alice", func(n *catalog.NewLive) { n.Privacy = catalog.Public })
	s.begin(v)
	path := "/api/v1/shoal/lives/" + v.UUID
	for _, guest := range []string{"", "bob"} {
		s.do(guest, "GET", path, nil).want(200).wantFields("mesh.ask", true)
	}
	for _, exempt := range []string{"alice", "mod", "root"} {
		s.do(exempt, "GET", path, nil).want(200).wantFields("exempt", true, "mesh", nil)
	}
}
