package rest

import (
	"net/http"
	"testing"
	"time"

	"shoal/federation/follows"
	"shoal/federation/mirrors"
	"shoal/internal/testkit/assert"
)

// TestMirrors sets the mirror policy and checks that a video lists its mirror.
func TestMirrors(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	const at = "/api/v1/shoal/federation/mirrors"
	s.do("root", "GET", at, nil).want(200).wantFields("accept", "nobody", "hosts.0", nil)
	s.do("alice", "PUT", at, map[string]any{"accept": "anybody", "hosts": []string{}}).wantProblem(http.StatusForbidden, "")
	s.do("root", "PUT", at, map[string]any{"accept": "friends", "hosts": []string{}}).wantInvalid("accept")
	s.do("root", "PUT", at, map[string]any{"accept": "chosen", "hosts": []string{"no host"}}).wantProblem(http.StatusBadRequest, "mirror_rules")
	s.do("root", "PUT", at, map[string]any{"accept": "chosen", "hosts": []string{"Far.example"}}).want(204)
	s.do("root", "GET", at, nil).want(200).wantFields("accept", "chosen", "hosts.0", "far.example")

	v := s.createStream("alice")
	s.begin(v)
	err := s.api.Mirrors.Put(t.Context(), mirrors.Mirror{
		URL: "https://far.example/1", Video: v.UUID, Actor: "https://far.example/accounts/peertube", Name: "peertube@far.example", Base: "https://far.example/copies/1",
		Expires: s.state.Now().Add(time.Hour),
	}, nil)
	assert.NoError(t, err)
	s.do("", "GET", "/api/v1/videos/"+v.UUID, nil).want(200).wantFields("streamingPlaylists.0.redundancies.0.baseUrl", "https://far.example/copies/1", "streamingPlaylists.0.redundancies.1", nil,
		"streamingPlaylists.0.segmentsSha256Url", "http://live.example:8080/static/streaming-playlists/hls/"+v.UUID+"/segments-sha256.json", "trackerUrls.0", nil)

	const list = "/api/v1/server/redundancy/videos?count=100&sort=name&target=" // the path that peertube-cli uses
	s.do("root", "GET", list+"my-videos", nil).want(200).wantFields("total", 1, "data.0.uuid", v.UUID, "data.0.name", v.Name,
		"data.0.redundancies.streamingPlaylists.0.fileUrl", "https://far.example/copies/1")
	s.do("root", "GET", list+"my-videos&start=5", nil).want(200).wantFields("total", 1, "data.0", nil)
	s.do("root", "GET", list+"remote-videos", nil).want(200).wantFields("total", 0)
	s.do("root", "GET", list+"all", nil).wantInvalid("target")
	s.do("alice", "GET", list+"my-videos", nil).wantProblem(http.StatusForbidden, "")
}

func TestMirrorFollowedInstance(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	const at = "/api/v1/server/redundancy/a.example"
	on := map[string]any{"redundancyAllowed": true}
	s.do("root", "PUT", at, on).wantProblem(http.StatusNotFound, "")
	follow, err := s.flows.Follows.Follow(t.Context(), follows.Actor{
		URL: "https://a.example/accounts/peertube", Type: "Application", Name: "peertube", Inbox: "https://a.example/inbox",
	}, "peertube")
	s.do("root", "PUT", at, on).wantProblem(http.StatusBadRequest, "host_not_followed") // the follow is not accepted yet
	if err == nil {
		err = s.flows.Follows.Answered(t.Context(), follow.Remote.URL, "peertube", follows.Accepted)
	}
	assert.NoError(t, err)
	s.do("alice", "PUT", at, on).wantProblem(http.StatusForbidden, "")
	s.do("root", "PUT", at, map[string]any{}).wantInvalid("redundancyAllowed")
	s.do("root", "PUT", at, on).want(204)
	s.do("", "GET", "/api/v1/server/following", nil).want(200).wantFields("data.0.following.hostRedundancyAllowed", true, "data.0.follower.hostRedundancyAllowed", false)
	s.do("root", "PUT", at, map[string]any{"redundancyAllowed": false}).want(204)
	s.do("", "GET", "/api/v1/server/following", nil).want(200).wantFields("data.0.following.hostRedundancyAllowed", false)
}
