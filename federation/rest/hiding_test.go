package rest

import (
	"net/http"
	"testing"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

func TestModeratorHidesVideo(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	v := s.createStream("alice", func(n *catalog.NewLive) { n.Privacy = catalog.Public })
	for i, step := range []struct {
		user    string
		privacy catalog.Privacy
		refused bool
	}{
		{"alice", catalog.Private, false},
		{"alice", catalog.Public, false},
		{"mod", catalog.Unlisted, false},
		{"alice", catalog.Public, true},
		{"alice", catalog.Private, false},
		{"alice", catalog.Unlisted, false},
		{"mod", catalog.Private, false},
		{"mod", catalog.Private, false}, // as when a form is saved again
		{"alice", catalog.Private, false},
		{"alice", catalog.Internal, true},
		{"mod", catalog.Unlisted, false},
		{"alice", catalog.Public, false},
		{"root", catalog.Private, false},
	} {
		t.Log("step", i)
		reply := s.do(step.user, "PUT", "/api/v1/videos/"+v.UUID, map[string]any{"privacy": step.privacy})
		if step.refused {
			reply.wantProblem(http.StatusConflict, "hidden_by_moderator")
		} else {
			reply.want(http.StatusNoContent)
		}
	}
	publicReplay := map[string]any{"saveReplay": true, "replaySettings": map[string]any{"privacy": catalog.Public}}
	s.do("alice", "PUT", "/api/v1/videos/live/"+v.UUID, publicReplay).wantProblem(http.StatusConflict, "hidden_by_moderator")
}

func TestBlockedUserHasNothingUpcoming(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	starts := []time.Time{time.Now().Add(time.Hour)}
	s.createStream("alice", func(n *catalog.NewLive) {
		n.Privacy, n.Event = catalog.Public, &catalog.EventChange{Schedules: &starts}
	})
	for _, blocked := range []bool{true, false} {
		_, err := s.catalog.UpdateUser(t.Context(), s.users["alice"].ID, catalog.UserChange{Blocked: &blocked})
		assert.NoError(t, err)
		for path, first := range map[string]string{"shoal/upcoming": "lives.0", "videos?includeScheduledLive=true": "data.0"} {
			if isListed := s.do("", "GET", "/api/v1/"+path, nil).want(200).at(first) != nil; isListed == blocked {
				t.Errorf("%s: blocked: %v, listed: %v", path, blocked, isListed)
			}
		}
	}
}
