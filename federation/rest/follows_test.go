package rest

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/cluster/state"
	"shoal/federation/activitypub"
	"shoal/federation/follows"
	"shoal/internal/testkit/assert"
)

// fakeFlows changes follows without sending activities. Only hosts that contain ".example" exist.
type fakeFlows struct {
	*follows.Follows
	calls   []string
	inboxes []Inbox
}

// instanceActor is the actor of an instance.
func instanceActor(host string) follows.Actor {
	u := "https://" + host + "/accounts/peertube"
	return follows.Actor{URL: u, Type: activitypub.TypeApplication, Name: "peertube", Host: host, Inbox: u + "/inbox", SharedInbox: "https://" + host + "/inbox"}
}

func (f *fakeFlows) FollowHost(ctx context.Context, host string) (follows.Follow, error) {
	if !strings.Contains(host, ".example") {
		return follows.Follow{}, &state.Refusal{Code: "no_instance", Text: host + " does not answer."}
	}
	return f.Follow(ctx, instanceActor(host), activitypub.InstanceName)
}

func (f *fakeFlows) FollowActor(ctx context.Context, handle string) (follows.Follow, error) {
	name, host, ok := activitypub.ParseHandle(handle)
	if !ok {
		return follows.Follow{}, &state.Refusal{Code: "no_instance", Text: handle + " is nobody."}
	}
	return f.Follow(ctx, channelActor(name, host), activitypub.InstanceName)
}

// channelActor is a channel of another instance.
func channelActor(name, host string) follows.Actor {
	u := "https://" + host + "/video-channels/" + name
	return follows.Actor{URL: u, Type: activitypub.TypeGroup, Name: name, Host: host, Inbox: u + "/inbox", SharedInbox: "https://" + host + "/inbox"}
}

func (f *fakeFlows) Unfollow(ctx context.Context, id int64) error {
	follow, err := f.Follows.Unfollow(ctx, id)
	f.calls = append(f.calls, "Undo "+follow.Remote.Host)
	return err
}

func (f *fakeFlows) Accept(ctx context.Context, id int64) error {
	follow, err := f.Judge(ctx, id, follows.Accepted)
	f.calls = append(f.calls, "Accept "+follow.Remote.Handle())
	return err
}

func (f *fakeFlows) Reject(ctx context.Context, id int64) error {
	follow, err := f.Judge(ctx, id, follows.Rejected)
	f.calls = append(f.calls, "Reject "+follow.Remote.Handle())
	return err
}

func (f *fakeFlows) Health(context.Context) ([]Inbox, error) { return f.inboxes, nil }

func TestFollowing(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	const at = "/api/v1/server/following"
	s.do("root", "POST", at, map[string]any{"hosts": []string{"a.example", "b.example:8443"}}).want(204)
	p := s.do("root", "POST", at, map[string]any{"hosts": []string{"a.invalid", "c.example", "b.invalid"}}).wantProblem(http.StatusBadRequest, "no_instance")
	if p["detail"] != "a.invalid does not answer. b.invalid does not answer." {
		t.Errorf("%v", p["detail"])
	}
	s.do("root", "POST", at, map[string]any{"handles": []string{"venue"}}).wantProblem(http.StatusBadRequest, "no_instance")
	s.do("root", "POST", at, map[string]any{"hosts": []string{}}).wantInvalid("hosts")
	list := s.do("root", "GET", at+"?sort=createdAt", nil).want(200)
	list.wantFields("total", 3, "data.0.following.host", "a.example", "data.0.following.name", "peertube", "data.0.following.url", "https://a.example/accounts/peertube",
		"data.0.follower.host", s.host, "data.0.follower.name", "peertube", "data.0.state", "pending", "data.1.following.host", "b.example:8443", "data.2.following.host", "c.example")
	compareShape(t, "follows", list.object())
	s.do("", "GET", at, nil).want(200).wantFields("total", 0) // no follow is accepted yet
	assert.NoError(t, s.flows.Answered(t.Context(), instanceActor("a.example").URL, activitypub.InstanceName, follows.Accepted))
	s.do("", "GET", at, nil).want(200).wantFields("total", 1, "data.0.following.host", "a.example", "data.0.state", "accepted")
	s.do("", "GET", at+"?state=pending", nil).want(200).wantFields("total", 0)
	s.do("root", "GET", at+"?state=pending&search=C.EX&actorType=Application", nil).want(200).wantFields("total", 1, "data.0.following.host", "c.example")
	s.do("root", "DELETE", at+"/a.example", nil).want(204)
	s.do("root", "DELETE", at+"/a.example", nil).wantProblem(http.StatusNotFound, "")
	s.do("root", "DELETE", at+"/peertube@b.example:8443", nil).want(204)
	s.do("root", "GET", at, nil).want(200).wantFields("total", 1)
	// Single channels, and follows that exist only for subscribers.
	s.do("root", "POST", at, map[string]any{"handles": []string{"venue@d.example"}}).want(204)
	_, err := s.flows.FollowQuietly(t.Context(), channelActor("boats", "d.example"), activitypub.InstanceName)
	assert.NoError(t, err)
	s.do("root", "GET", at, nil).want(200).wantFields("total", 2, "data.0.following.name", "venue", "data.0.following.host", "d.example")
	s.do("root", "DELETE", at+"/boats@d.example", nil).wantProblem(http.StatusNotFound, "")
	if want := []string{"Undo a.example", "Undo b.example:8443"}; !slices.Equal(s.flows.calls, want) {
		t.Errorf("calls: %q; want %q", s.flows.calls, want)
	}
}

func TestFollowers(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	const at = "/api/v1/server/followers"
	eve := follows.Actor{URL: "https://m.example/users/eve", Type: activitypub.TypePerson, Name: "eve", Inbox: "https://m.example/users/eve/inbox"}
	for _, f := range []struct {
		by    follows.Actor
		local string
		state follows.State
	}{
		{instanceActor("a.example"), activitypub.InstanceName, follows.Pending},
		{eve, "alice_channel", follows.Accepted},
		{eve, "bob_channel", follows.Pending},
		{instanceActor("b.example"), activitypub.InstanceName, follows.Accepted},
	} {
		_, err := s.flows.Followed(t.Context(), f.by, f.local, "https://"+f.by.Host+"/follows/"+f.local, f.state)
		assert.NoError(t, err)
	}
	s.do("root", "GET", at, nil).want(200).wantFields("total", 4, "data.0.follower.host", "b.example", "data.1.follower.name", "eve", "data.1.following.name", "bob_channel")
	s.do("alice", "GET", at, nil).want(200).wantFields("total", 1, "data.0.follower.host", "b.example")
	s.do("root", "POST", at+"/peertube@a.example/accept", nil).want(204)
	s.do("root", "POST", at+"/eve@m.example/reject", nil).want(204)
	s.do("root", "POST", at+"/m.example/accept", nil).wantProblem(http.StatusNotFound, "")
	s.do("root", "GET", at+"?state=rejected", nil).want(200).wantFields("total", 2)
	s.do("root", "DELETE", at+"/eve@m.example", nil).want(204)
	s.do("root", "DELETE", at+"/peertube@b.example", nil).want(204)
	s.do("root", "GET", at, nil).want(200).wantFields("total", 1, "data.0.follower.host", "a.example", "data.0.state", "accepted")
	if want := []string{"Accept peertube@a.example", "Reject eve@m.example", "Reject eve@m.example", "Reject peertube@b.example"}; !slices.Equal(s.flows.calls, want) {
		t.Errorf("calls: %q; want %q", s.flows.calls, want)
	}
}

func TestFederation(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	since := time.Unix(1_790_000_000, 0).UTC()
	s.flows.inboxes = []Inbox{
		{Host: "b.example", Failures: 3, Since: since, Next: since.Add(time.Hour), Error: "connection refused"}, {Host: "well.example"}, {Host: "a.example", Failures: 1},
	}
	s.do("root", "GET", "/api/v1/shoal/federation", nil).want(200).wantFields("on", true, "host", s.host, "inboxes.0.host", "a.example", "inboxes.0.since", nil,
		"inboxes.1.host", "b.example", "inboxes.1.failures", 3, "inboxes.1.since", since.Format(time.RFC3339), "inboxes.1.next", since.Add(time.Hour).Format(time.RFC3339),
		"inboxes.1.error", "connection refused", "inboxes.2", nil)
}

// TestNotFederated covers an instance with federation off.
func TestNotFederated(t *testing.T) {
	t.Parallel()
	s := newFixture(t, func(o *Options) { o.Follows, o.Flows, o.Deliveries = nil, nil, nil })
	s.do("root", "GET", "/api/v1/shoal/federation", nil).want(200).wantFields("on", false, "host", "", "inboxes.0", nil)
	s.do("root", "POST", "/api/v1/shoal/federation/retry", nil).wantProblem(http.StatusConflict, "federation_disabled")
	for _, list := range []string{"following", "followers"} {
		s.do("", "GET", "/api/v1/server/"+list, nil).want(200).wantFields("total", 0, "data.0", nil)
		s.do("root", "DELETE", "/api/v1/server/"+list+"/peertube@a.example", nil).wantProblem(http.StatusConflict, "federation_disabled")
	}
	s.do("root", "POST", "/api/v1/server/following", map[string]any{"hosts": []string{"a.example"}}).wantProblem(http.StatusConflict, "federation_disabled")
	s.do("root", "POST", "/api/v1/server/followers/peertube@a.example/accept", nil).wantProblem(http.StatusConflict, "federation_disabled")
	s.do("root", "POST", "/api/v1/server/followers/peertube@a.example/reject", nil).wantProblem(http.StatusConflict, "federation_disabled")
}
