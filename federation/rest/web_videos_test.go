package rest

import (
	"testing"

	"shoal/internal/catalog"
)

func TestHasWebVideoFiles(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	replay := s.createStream("alice", func(n *catalog.NewLive) { n.Name = "Replay" })
	s.endWithReplay(replay, s.begin(replay))
	s.begin(s.createStream("alice", func(n *catalog.NewLive) { n.Name = "Stream" }))

	s.do("", "GET", "/api/v1/videos", nil).want(200).wantFields("total", 2)
	s.do("", "GET", "/api/v1/videos?hasWebVideoFiles=true", nil).want(200).wantFields("total", 1, "data.0.name", "Replay")
	s.do("", "GET", "/api/v1/videos?hasWebVideoFiles=false", nil).want(200).wantFields("total", 1, "data.0.name", "Stream")
	s.do("", "GET", "/api/v1/videos?hasWebVideoFiles=false&isLive=false", nil).want(200).wantFields("total", 0)
}
