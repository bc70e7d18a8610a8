package flows

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"shoal/cluster/state"
	"shoal/federation/activitypub"
	"shoal/federation/actors/actorstest"
	"shoal/federation/follows"
	"shoal/internal/testkit/assert"
)

func checkEqual(t testing.TB, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s:\n got %s\nwant %s", what, got, want)
	}
}

// followers lists the followers of local actors.
func (s *fixture) followers(t testing.TB) string {
	t.Helper()
	return list(t, s.follows.Followers)
}

// TestFollow checks that the followed actor replies to the follower's own inbox.
func TestFollow(t *testing.T) {
	s := start(t)
	follow := func(who, target, id string) *activitypub.Activity { return s.remote.Follow(who, target, id) }
	instance, alice := s.remote.Instance.ID, s.remote.Account.ID
	checkEqual(t, "the instance", s.receive(t, follow(instance, localURL+"/accounts/peertube", "4")),
		"sent to far/accounts/peertube/inbox: us/accounts/peertube Accept far/accounts/peertube/follows/4")
	checkEqual(t, "a channel", s.receive(t, follow(alice, localURL+"/video-channels/venue", "5")),
		"sent to far/accounts/alice/inbox: us/video-channels/venue Accept far/accounts/alice/follows/5")
	checkEqual(t, "followers", s.followers(t), "peertube follows peertube: 1, alice follows venue: 1")
	for _, unknown := range []string{
		localURL + "/accounts/venue", localURL + "/video-channels/peertube", localURL + "/accounts/nobody", localURL + "/accounts/alice/inbox", localURL + "/inbox", localURL,
		s.remote.URL + "/accounts/alice",
	} {
		checkEqual(t, unknown, s.receive(t, follow(instance, unknown, "6")), "")
	}
	checkEqual(t, "undone", s.receive(t, s.remote.Undo(follow(instance, localURL+"/accounts/peertube", "4"))), "")
	checkEqual(t, "remaining followers", s.followers(t), "alice follows venue: 1")

	// Activities can arrive out of order.
	checkEqual(t, "early Undo", s.receive(t, s.remote.Undo(follow(instance, localURL+"/accounts/peertube", "7"))), "")
	checkEqual(t, "late Follow", s.receive(t, follow(instance, localURL+"/accounts/peertube", "7")), "")
	checkEqual(t, "remaining followers", s.followers(t), "alice follows venue: 1")
}

func TestUndoByOtherActor(t *testing.T) {
	s := start(t)
	follow := s.remote.Follow(s.remote.Instance.ID, localURL+"/accounts/peertube", "4")
	s.receive(t, follow)
	undo := s.remote.Undo(follow)
	undo.Actor = s.remote.Account.ID
	checkEqual(t, "undone", s.receive(t, undo)+s.followers(t), "peertube follows peertube: 1")
}

func TestApproval(t *testing.T) {
	s := start(t)
	s.policy.Approve = true
	follow := s.remote.Follow(s.remote.Instance.ID, localURL+"/accounts/peertube", "4")
	checkEqual(t, "asked", s.receive(t, follow)+s.followers(t), "peertube follows peertube: 0")
	all, _, _ := s.follows.Followers(t.Context(), follows.Filter{})
	for _, decision := range []struct {
		do   func(id int64) error
		want string
	}{
		{func(id int64) error { return s.Accept(t.Context(), id) }, "Accept"},
		{func(id int64) error { return s.Reject(t.Context(), id) }, "Reject"},
	} {
		if err := decision.do(all[0].ID); err != nil {
			t.Error(err)
		}
		checkEqual(t, decision.want, s.recorded(), "sent to far/accounts/peertube/inbox: us/accounts/peertube "+decision.want+" far/accounts/peertube/follows/4")
	}
	s.policy.Approve = false
	checkEqual(t, "requested again", s.receive(t, follow), "sent to far/accounts/peertube/inbox: us/accounts/peertube Reject far/accounts/peertube/follows/4")
}

// TestMuted checks that a muted host's activities are ignored and its follows rejected.
func TestMuted(t *testing.T) {
	s := start(t)
	s.muted = s.remote.Host()
	checkEqual(t, "follow", s.receive(t, s.remote.Follow(s.remote.Instance.ID, localURL+"/accounts/peertube", "4")),
		"sent to far/accounts/peertube/inbox: us/accounts/peertube Reject far/accounts/peertube/follows/4")
	checkEqual(t, "announce", s.receive(t, s.remote.Announce(s.remote.Instance.ID, "1", "1")), "")
	if _, err := s.FollowHost(t.Context(), s.remote.Host()); !errors.Is(err, ErrHost) {
		t.Error(err)
	}

	s.muted = "alice@" + s.remote.Host()
	flag := s.remote.Report("1", s.remote.Account.ID, localURL+"/accounts/alice", localURL+"/accounts/alice", "Spam", nil, nil, nil)
	checkEqual(t, "a muted account", s.receive(t, flag), "")
	checkEqual(t, "its instance", s.receive(t, s.remote.Announce(s.remote.Instance.ID, "1", "1")), "announced by far/accounts/peertube: far/videos/watch/1")
	s.muted = ""
	checkEqual(t, "unmuted", s.receive(t, flag), "far/accounts/alice reports us/accounts/alice: Spam")
	flag.Content = strings.Repeat("x", 3001)
	checkEqual(t, "too long", s.receive(t, flag), "")
}

func TestFollowBack(t *testing.T) {
	s := start(t)
	s.policy.FollowBack = true
	follow := s.remote.Follow(s.remote.Instance.ID, localURL+"/accounts/peertube", "4")
	accept := "sent to far/accounts/peertube/inbox: us/accounts/peertube Accept far/accounts/peertube/follows/4"
	checkEqual(t, "an instance", s.receive(t, follow), accept+"; sent to far/accounts/peertube/inbox: us/accounts/peertube Follow far/accounts/peertube")
	checkEqual(t, "again", s.receive(t, follow), accept)
	if got := s.receive(t, s.remote.Follow(s.remote.Account.ID, localURL+"/accounts/peertube", "5")); strings.Contains(got, "Follow") {
		t.Errorf("a person: %s", got)
	}
}

func TestFollowBackAfterApproval(t *testing.T) {
	s := start(t)
	s.policy = Policy{Approve: true, FollowBack: true}
	request := s.remote.Follow(s.remote.Instance.ID, localURL+"/accounts/peertube", "4")
	const (
		sent   = "sent to far/accounts/peertube/inbox: us/accounts/peertube "
		follow = " far/accounts/peertube/follows/4"
	)
	checkEqual(t, "pending", s.receive(t, request), "")
	all, _, _ := s.follows.Followers(t.Context(), follows.Filter{})
	assert.NoError(t, s.Reject(t.Context(), all[0].ID))
	checkEqual(t, "rejected", s.recorded(), sent+"Reject"+follow)
	checkEqual(t, "repeated", s.receive(t, request), sent+"Reject"+follow)
	assert.NoError(t, s.Accept(t.Context(), all[0].ID))
	checkEqual(t, "accepted", s.recorded(), sent+"Accept"+follow+"; "+sent+"Follow far/accounts/peertube")
}

func video(s *fixture, id string) *activitypub.Video {
	views := int64(0)
	return &activitypub.Video{
		Type: activitypub.TypeVideo, ID: id, Name: "Concert", UUID: "0065a420-8def-4fa6-9bf0-8c6d4cb6ed73", Duration: "PT0S", Views: &views,
		Published: activitypub.At(now), Updated: activitypub.At(now), URL: []activitypub.Link{}, Likes: id + "/likes", Dislikes: id + "/dislikes",
		To: []string{activitypub.Public}, Icon: []activitypub.Image{{Type: "Image", URL: id + ".jpg", MediaType: activitypub.MediaJPEG, Width: 1, Height: 1}},
		AttributedTo: []activitypub.Attribution{{Type: activitypub.TypePerson, ID: s.remote.Account.ID}, {Type: activitypub.TypeGroup, ID: s.remote.Channel.ID}},
	}
}

func TestVideos(t *testing.T) {
	s := start(t)
	id := s.remote.At.Video("1")
	instance, alice, venue := s.remote.Instance.ID, s.remote.Account.ID, s.remote.Channel.ID
	update, err := s.remote.Update(alice, video(s, id), now)
	assert.NoError(t, err)
	create, _ := s.remote.Create(alice, video(s, id))
	self := *s.remote.Channel
	self.Name = "Ships"
	renamed, _ := s.remote.Update(venue, &self, now)
	stolen, _ := s.remote.Update(alice, &self, now)
	for _, tc := range []struct {
		what string
		a    *activitypub.Activity
		want string
	}{
		{"announced by the instance", s.remote.Announce(instance, "1", "1"), "announced by far/accounts/peertube: far/videos/watch/1"},
		{"announced by the channel", s.remote.Announce(venue, "1", "3"), "announced by far/video-channels/venue: far/videos/watch/1"},
		{"shared by a person", s.remote.Announce(alice, "1", "2"), ""},
		{"created", create, "announced by far/accounts/alice: far/videos/watch/1"},
		{"changed", update, "updated by far/accounts/alice: far/videos/watch/1"},
		{"renamed", renamed, "far/video-channels/venue is called Ships"},
		{"renamed by somebody else", stolen, ""},
		{"deleted", s.remote.Delete(alice, id), "deleted by far/accounts/alice: far/videos/watch/1"},
		{"watched", s.remote.ViewCounter(id, "1", "2", 42, now.Add(time.Minute)), "far/accounts/peertube reports viewers of far/videos/watch/1, by far/accounts/peertube"},
		{"liked", s.remote.Like(alice, id, alice, "1"), ""},
		{"unknown type", &activitypub.Activity{Type: "Dance", ID: id + "/dance", Actor: alice, Object: activitypub.URL(id)}, ""},
	} {
		checkEqual(t, tc.what, s.receive(t, tc.a), tc.want)
	}
}

// TestOtherHost checks that an actor cannot change another host's objects, regardless of the
// sender.
func TestOtherHost(t *testing.T) {
	s := start(t)
	id, evil := s.remote.At.Video("1"), "https://evil.example/accounts/eve"
	update, _ := s.remote.Update(s.remote.Account.ID, video(s, id), now)
	for _, a := range []*activitypub.Activity{
		update, s.remote.Delete(s.remote.Account.ID, id), s.remote.Delete(s.remote.Account.ID, s.remote.Account.ID),
	} {
		if err := s.Take(t.Context(), evil, a); err != nil {
			t.Error(err) // forwarded
		}
		a.Actor, a.ID = evil, evil+"/1"
		checkEqual(t, a.Type, s.receive(t, a), "")
	}
}

// TestActorDeletion deletes an actor that both follows and is followed.
func TestActorDeletion(t *testing.T) {
	s := start(t)
	s.receive(t, s.remote.Follow(s.remote.Account.ID, localURL+"/video-channels/venue", "4"))
	s.remote.Status("/accounts/alice", http.StatusGone)
	checkEqual(t, "gone", s.receive(t, s.remote.Delete(s.remote.Account.ID, s.remote.Account.ID))+s.followers(t), "deleted by far/accounts/alice: far/accounts/alice")
}

// TestRetryableErrors checks which errors make the sender retry.
func TestRetryableErrors(t *testing.T) {
	s := start(t)
	a := s.remote.Announce(s.remote.Instance.ID, "1", "1")
	for err, retryable := range map[error]bool{
		state.ErrUnavailable: true, state.ErrUnknownOutcome: true, errors.New("the disk is ill"): true,
		follows.ErrFull: false, fmt.Errorf("read it: %w", activitypub.ErrRefused): false,
	} {
		s.err = err
		if got := s.Take(t.Context(), a.Actor, a); (got != nil) != retryable {
			t.Errorf("%v gives %v", err, got)
		}
	}
}

// stubDeps has no state or network, which would make fuzz coverage nondeterministic.
type stubDeps struct {
	Follows
	actor *activitypub.Actor
}

func (p stubDeps) Get(context.Context, string, bool) (*activitypub.Actor, error) { return p.actor, nil }

func (p stubDeps) Finger(context.Context, string) (*activitypub.Actor, error) { return p.actor, nil }

func (p stubDeps) Instance(context.Context, string) (*activitypub.Actor, error)  { return p.actor, nil }
func (p stubDeps) Changed(string)                                                {}
func (p stubDeps) Told(*activitypub.Actor) error                                 { return nil }
func (p stubDeps) Unfollowed(context.Context, string, string, string) error      { return nil }
func (p stubDeps) Answered(context.Context, string, string, follows.State) error { return nil }
func (p stubDeps) Forget(context.Context, string) error                          { return nil }
func (p stubDeps) Follow(context.Context, follows.Actor, string) (f follows.Follow, _ error) {
	return f, nil
}

func (p stubDeps) Following(context.Context, follows.Filter) ([]follows.Follow, int, error) {
	return nil, 1, nil
}

func (p stubDeps) Followed(_ context.Context, remote follows.Actor, local, activity string, s follows.State) (follows.Follow, error) {
	return follows.Follow{ID: 1, Remote: remote, Local: local, Activity: activity, State: s}, nil
}

func FuzzTake(f *testing.F) {
	const remote = "https://far.example"
	at, _ := activitypub.NewAddresses(localURL)
	remoteAddrs, _ := activitypub.NewAddresses(remote)
	actor := func(kind, id string) *activitypub.Actor {
		return &activitypub.Actor{Type: kind, ID: id, PreferredUsername: activitypub.InstanceName, Inbox: id + "/inbox"}
	}
	s := &fixture{remote: &actorstest.Instance{
		Builder: activitypub.Builder{At: remoteAddrs}, Server: &httptest.Server{URL: remote}, Instance: actor(activitypub.TypeApplication, remoteAddrs.Instance()),
		Account: actor(activitypub.TypePerson, remoteAddrs.Account("alice")), Channel: actor(activitypub.TypeGroup, remoteAddrs.Channel("venue")),
	}}
	stubs := stubDeps{actor: s.remote.Instance}
	s.Flows = New(Options{
		At: at, Actors: stubs, Follows: stubs, Letters: s, Videos: fakeVideos{s}, Names: s, Now: func() time.Time { return now },
		Policy: func(context.Context) (Policy, error) { return Policy{FollowBack: true}, nil }, Log: slog.New(slog.DiscardHandler),
	})
	update, _ := s.remote.Update(s.remote.Account.ID, video(s, s.remote.At.Video("1")), now)
	follow := s.remote.Follow(s.remote.Instance.ID, localURL+"/accounts/peertube", "4")
	for _, a := range []*activitypub.Activity{
		update, follow, s.remote.Undo(follow), s.remote.Accept(follow, "1"), s.remote.Announce(s.remote.Instance.ID, "1", "1"), s.remote.Delete(s.remote.Account.ID, s.remote.Account.ID),
		s.remote.ViewCounter(s.remote.At.Video("1"), "1", "2", 3, now.Add(time.Minute)),
	} {
		text, err := activitypub.Encode(a)
		assert.NoError(f, err)
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		a, err := activitypub.DecodeActivity(text)
		if err != nil {
			return
		}
		if err := s.Take(t.Context(), a.Actor, a); err != nil {
			t.Errorf("%s: %v", text, err)
		}
		if events := s.recorded(); strings.Contains(events, foreign) {
			t.Errorf("%s: %s", text, events)
		}
	})
}
