package rest

import (
	"context"
	"net/http"
	"testing"

	"shoal/federation/activitypub"
	"shoal/federation/follows"
	"shoal/federation/moderation"
	"shoal/internal/catalog"
	"shoal/internal/network/fetch"
	"shoal/internal/testkit/assert"
)

const subscriptionsPath = "/api/v1/users/me/subscriptions"

// subscribe subscribes a user to a channel.
func (s *fixture) subscribe(as, channel string) response {
	s.t.Helper()
	return s.do(as, "POST", subscriptionsPath, map[string]any{"uri": channel})
}

func TestSubscriptions(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	s.begin(s.createStream("alice"))
	s.begin(s.createStream("bob"))
	remote := s.addRemoteVideo("1", func(*catalog.Video) {})
	s.subscribe("", "alice_channel").wantProblem(http.StatusUnauthorized, "")
	for _, channel := range []string{"alice_channel@" + s.host, "http://live.example:8080/c/alice_channel", "@boats@TUBE.example"} {
		s.subscribe("bob", channel).want(204)
		s.state.Advance(1e9)
	}
	s.subscribe("bob", "nobody_channel").wantProblem(http.StatusNotFound, "")
	s.subscribe("bob", "").wantInvalid("uri")
	s.subscribe("alice", "alice_channel").want(204)

	list := s.do("bob", "GET", subscriptionsPath, nil).want(200)
	list.wantFields("total", 2, "data.0.name", "boats", "data.0.host", "tube.example", "data.0.followersCount", 0, "data.0.shoal.state", "pending", "data.0.isLocal", false,
		"data.1.name", "alice_channel", "data.1.followersCount", 2, "data.1.shoal.state", "accepted", "data.1.ownerAccount.name", "alice")
	compareShape(t, "channels", list.object())
	s.do("bob", "GET", subscriptionsPath+"?sort=createdAt&count=1", nil).want(200).wantFields("total", 2, "data.0.name", "alice_channel", "data.1", nil)
	s.do("bob", "GET", subscriptionsPath+"?search=BOAT", nil).want(200).wantFields("total", 1, "data.0.name", "boats")
	s.do("bob", "GET", subscriptionsPath+"/exist?uris=alice_channel@"+s.host+"&uris=bob_channel&uris=boats@tube.example", nil).want(200).
		wantFields("alice_channel@"+s.host, nil, "bob_channel", false) // the key's dots are not path separators
	if has := s.do("bob", "GET", subscriptionsPath+"/exist?uris=alice_channel@"+s.host+"&uris=boats@tube.example", nil).object(); has["alice_channel@"+s.host] != true || has["boats@tube.example"] != true {
		t.Errorf("%v", has)
	}
	videos := s.do("bob", "GET", subscriptionsPath+"/videos", nil).want(200)
	videos.wantFields("total", 2, "data.0.channel.name", "alice_channel", "data.1.uuid", remote.UUID)
	compareShape(t, "videos", videos.object())
	s.do("bob", "GET", subscriptionsPath+"/videos?isLive=true", nil).want(200).wantFields("total", 1)
	s.do("root", "GET", subscriptionsPath+"/videos", nil).want(200).wantFields("total", 0)

	_, err := s.flows.Followed(t.Context(), instanceActor("a.example"), "alice_channel", "https://a.example/1", follows.Accepted)
	assert.NoError(t, err)
	s.do("", "GET", "/api/v1/video-channels/alice_channel", nil).want(200).wantFields("followersCount", 3)
	_, err = s.flows.Follow(t.Context(), instanceActor("tube.example"), activitypub.InstanceName)
	assert.NoError(t, err)
	assert.NoError(t, s.flows.Answered(t.Context(), instanceActor("tube.example").URL, activitypub.InstanceName, follows.Accepted))
	s.do("bob", "GET", subscriptionsPath+"/boats@tube.example", nil).want(200).wantFields("name", "boats", "shoal.state", "accepted")
	_, err = s.catalog.ForgetElsewhere(t.Context(), "tube.example")
	assert.NoError(t, err)
	s.do("bob", "GET", subscriptionsPath+"/boats@tube.example", nil).want(200).wantFields("name", "boats", "displayName", "boats", "url", remote.Channel.URL, "ownerAccount", nil)
	s.do("bob", "DELETE", subscriptionsPath+"/boats@tube.example", nil).want(204)
	s.do("bob", "DELETE", subscriptionsPath+"/boats@tube.example", nil).wantProblem(http.StatusNotFound, "")
	s.do("bob", "GET", subscriptionsPath+"/boats@tube.example", nil).wantProblem(http.StatusNotFound, "")
	s.do("bob", "GET", subscriptionsPath, nil).want(200).wantFields("total", 1)

	const tokens = "/api/v1/users/me/scoped-tokens"
	token := s.do("bob", "GET", tokens, nil).want(200).at("feedToken")
	if again := s.do("bob", "GET", tokens, nil).want(200).at("feedToken"); again != token || token == "" {
		t.Errorf("%v, then %v", token, again)
	}
	if renewed := s.do("bob", "POST", tokens, nil).want(200).at("feedToken"); renewed == token {
		t.Error("the token did not change")
	}
}

// emptyChannelFinder finds a channel without videos and fails for unreachable hosts.
type emptyChannelFinder struct{ *fakeFinder }

func (emptyChannelFinder) FindChannel(_ context.Context, text string) (*activitypub.Actor, error) {
	switch text {
	case "new@tube.example":
		return &activitypub.Actor{Type: activitypub.TypeGroup, ID: "https://tube.example/video-channels/new", PreferredUsername: "new"}, nil
	case "nobody@tube.example":
		return nil, &fetch.StatusError{Status: http.StatusNotFound}
	case "alice@tube.example":
		return &activitypub.Actor{Type: activitypub.TypePerson}, activitypub.ErrRefused
	}
	return nil, context.DeadlineExceeded
}

// TestSubscribeRemote subscribes to a channel that has not been imported yet.
func TestSubscribeRemote(t *testing.T) {
	t.Parallel()
	s := newFixture(t, func(o *Options) { o.Finder = emptyChannelFinder{} })
	s.subscribe("alice", "new@tube.example").want(204)
	s.do("alice", "GET", subscriptionsPath, nil).want(200).wantFields("total", 1, "data.0.name", "new", "data.0.host", "tube.example")
	s.subscribe("alice", "nobody@tube.example").wantProblem(http.StatusNotFound, "")
	s.subscribe("alice", "alice@tube.example").wantProblem(http.StatusNotFound, "")
	if a := s.subscribe("alice", "boats@away.example"); a.Header().Get("Retry-After") == "" {
		t.Error("no Retry-After header")
	} else {
		a.wantProblem(http.StatusServiceUnavailable, "")
	}
	_, err := s.api.Moderator.Moderation.Block(t.Context(), moderation.Block{Host: "tube.example"})
	assert.NoError(t, err)
	s.subscribe("bob", "new@tube.example").wantProblem(http.StatusForbidden, "")
}
