package app_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/app"
	"shoal/internal/app/apptest"
	"shoal/internal/catalog"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/mastodon"
	"shoal/internal/testkit/node"
)

const (
	fediverseURL     = "https://127.0.0.1:8443"
	fediverseInbox   = fediverseURL + "/inbox"
	fediverseChannel = fediverseURL + "/video-channels/root_channel"
)

// tlsProxy delivers the requests for fediverseURL to a node's HTTP port.
type tlsProxy struct{ address string }

func (p tlsProxy) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.URL.Scheme, r.URL.Host = "http", p.address
	return http.DefaultTransport.RoundTrip(r)
}

// followedSite is a node whose channel has a follower on Mastodon.
type followedSite struct {
	*testing.T
	node     *apptest.Node
	owner    *node.Account
	follower *mastodon.Server
}

func newFollowedSite(t *testing.T) *followedSite {
	address := foreign.FreeAddress(t)
	follower := mastodon.Start(t, &http.Client{Transport: tlsProxy{address}})
	cfg := apptest.Config(t, "--http", address, "--federation.private", "[127.0.0.1/32]")
	cfg.PublicURL, cfg.Federation.Enabled, cfg.Federation.RootCAFile = fediverseURL, true, follower.CertificateFile
	options := app.Options{Now: time.Now, IsClockCorrect: func() bool { return true }}
	s := &followedSite{T: t, node: apptest.StartWithOptions(t, cfg, options), follower: follower}
	var client struct {
		ID     string `json:"client_id"`
		Secret string `json:"client_secret"`
	}
	s.owner = node.NewAccount(s.node.URL, http.DefaultClient)
	s.call("GET", "/oauth-clients/local", nil, &client)
	var token struct {
		Access string `json:"access_token"`
	}
	s.call("POST", "/users/token", map[string]string{
		"client_id": client.ID, "client_secret": client.Secret,
		"grant_type": "password", "username": "root", "password": apptest.RootPassword,
	}, &token)
	s.owner = s.owner.WithToken(token.Access)
	s.call("PUT", "/video-channels/root_channel", map[string]string{"displayName": "Old Mill"}, nil)
	s.follow(fediverseChannel)
	return s
}

func (s *followedSite) call(method, path string, body, reply any) {
	s.Helper()
	assert.NoError(s, s.owner.Call(s.Context(), method, "/api/v1"+path, body, reply))
}

func (s *followedSite) follow(actor string) {
	s.Helper()
	s.follower.Send(fediverseInbox, mastodon.Object{"type": "Follow", "actor": s.follower.User, "object": actor})
	s.await("the follow is accepted", func() bool { return s.follower.Follows(actor) })
}

func (s *followedSite) await(what string, isDone func() bool) {
	s.Helper()
	eventually.NoError(s.T, what, func() error {
		if isDone() {
			return nil
		}
		return fmt.Errorf("the follower has %+v", s.follower.Posts())
	})
}

// awaitTimeline waits until the follower has one post for each text, which the post begins with.
func (s *followedSite) awaitTimeline(texts ...string) []mastodon.Post {
	s.Helper()
	s.await(fmt.Sprintf("the timeline %q", texts), func() bool {
		beginsWith := func(p mastodon.Post, text string) bool { return strings.HasPrefix(p.Text, text) }
		return slices.EqualFunc(s.follower.Timeline(), texts, beginsWith)
	})
	return s.follower.Timeline()
}

// startEncoder sends to a stream until stop is called, which ends the broadcast.
func (s *followedSite) startEncoder(uuid string) (stop func()) {
	var stream struct{ StreamKey string }
	s.call("GET", "/videos/live/"+uuid, nil, &stream)
	clip, err := encoder.Demo()
	assert.NoError(s, err)
	ctx, cancel := context.WithCancel(s.Context())
	p := encoder.Publisher{URL: "rtmp://" + s.node.Addr("rtmp").String() + "/live/" + stream.StreamKey, Source: clip.Loop()}
	var running sync.WaitGroup
	running.Go(func() { _ = p.Run(ctx) }) // the test waits for its effects
	s.Cleanup(running.Wait)
	return func() {
		cancel()
		running.Wait()
	}
}

// requestConsent asks to quote a post or to feature an actor, and returns the authorization's URL.
func (s *followedSite) requestConsent(request mastodon.Object, wantType string) string {
	s.Helper()
	instrument := s.follower.NewID()
	request["instrument"] = instrument
	s.follower.Send(fediverseInbox, request)
	s.await("consent", func() bool { return s.follower.Authorization(instrument) != "" })
	url := s.follower.Authorization(instrument)
	got, err := s.follower.Fetch(url)
	assert.NoError(s, err)
	// These are the tests of verify_quote_service.rb and verify_featured_item_service.rb.
	if got["type"] != wantType || got["interactingObject"] != instrument || got["interactionTarget"] != request["object"] {
		s.Errorf("the authorization is %v", got)
	}
	return url
}

// TestMastodonFollowsStream takes a one-time stream from its plan to its withdrawal.
func TestMastodonFollowsStream(t *testing.T) {
	t.Parallel()
	s := newFollowedSite(t)
	var created struct{ Video struct{ UUID string } }
	s.call("POST", "/videos/live", map[string]any{
		"name": "Vec<T>", "description": "By the <b>team</b>.\n\nSlides: https://example.org/slides.", "channelId": 1, "privacy": 1,
		"saveReplay": true, "replaySettings": map[string]int{"privacy": 1},
	}, &created)
	uuid := created.Video.UUID
	const about = " By the <b>team</b>. Slides: https://example.org/slides"
	s.awaitTimeline("Vec<T>" + about)
	s.call("PUT", "/videos/live/"+uuid, map[string]any{"schedules": []map[string]string{{"startAt": "2099-01-17T09:00:00Z"}}}, nil)
	s.awaitTimeline("Vec<T> Live stream planned for 2099-01-17 09:00 UTC")
	s.call("PUT", "/shoal/lives/"+uuid+"/calendar/zone", map[string]string{"timeZone": "Europe/Paris"}, nil)
	planned := s.awaitTimeline("Vec<T> Live stream planned for 2099-01-17 10:00 (Europe/Paris, UTC+01:00)")[0]
	if !slices.Equal(planned.Links, []string{"https://example.org/slides"}) {
		t.Errorf("the planned stream is shown as %+v", planned)
	}

	stop := s.startEncoder(uuid)
	const channel = "Old Mill"
	s.awaitTimeline("Vec<T>"+about, channel+" is live: Vec<T>")
	s.call("PUT", "/videos/"+uuid, map[string]string{"name": "Lists"}, nil)
	s.awaitTimeline("Lists", channel+" is live: Lists")
	stop()
	s.awaitTimeline("Lists", channel+" was live: Lists", "The replay is ready: Lists")
	s.call("PUT", "/videos/"+uuid, map[string]string{"name": "Slices"}, nil)
	timeline := s.awaitTimeline("Slices", channel+" was live: Slices", "The replay is ready: Slices")
	if slices.Equal(timeline[1].Links, timeline[2].Links) {
		t.Errorf("two posts share the preview card of %s", timeline[1].Links)
	}

	var authorizations []string
	for _, p := range timeline {
		if !p.Quotable {
			t.Errorf("%s cannot be quoted", p.ID)
		}
		request := mastodon.Object{"type": "QuoteRequest", "actor": s.follower.User, "object": p.ID}
		authorizations = append(authorizations, s.requestConsent(request, "QuoteAuthorization"))
	}
	if _, err := s.follower.Fetch(authorizations[0] + "A"); err == nil {
		t.Error("a forged authorization was served")
	}
	s.checkDiscussion(uuid, timeline[0].ID)

	s.call("DELETE", "/videos/"+uuid, nil, nil)
	s.await("all posts and comments are deleted", func() bool { return len(s.follower.Posts()) == 0 })
	for _, url := range authorizations {
		if _, err := s.follower.Fetch(url); err == nil {
			t.Errorf("%s is still served", url)
		}
	}
}

// checkDiscussion has the follower reply to a video, and the owner answer and report that reply.
func (s *followedSite) checkDiscussion(uuid, videoID string) {
	user, replyID := s.follower.User, s.follower.NewID()
	public := []string{"https://www.w3.org/ns/activitystreams#Public"}
	s.follower.Send(fediverseInbox, mastodon.Object{"type": "Create", "actor": user, "to": public, "object": mastodon.Object{
		"type": "Note", "id": replyID, "attributedTo": user, "inReplyTo": videoID, "to": public,
		"content": "<p>Where are the slides?</p>", "published": "2030-05-17T10:00:00Z", "url": replyID,
	}})
	var threads struct{ Data []struct{ ID int } }
	s.call("GET", "/videos/"+uuid+"/comment-threads", nil, &threads)
	if len(threads.Data) != 1 {
		s.Fatalf("the threads are %+v", threads)
	}
	const answer = "At https://example.org/slides and in Vec<T>"
	s.call("POST", fmt.Sprintf("/videos/%s/comments/%d", uuid, threads.Data[0].ID), map[string]string{"text": answer}, nil)
	s.await("the answer", func() bool {
		return slices.ContainsFunc(s.follower.Posts(), func(p mastodon.Post) bool { return p.Text == answer && len(p.Links) == 1 })
	})

	// Mastodon fetches the other replies from this collection (activity/create.rb).
	video, err := s.follower.Fetch(videoID)
	assert.NoError(s, err)
	replies, err := s.follower.Fetch(video.Text("replies"))
	assert.NoError(s, err)
	if replies["totalItems"] != 2.0 {
		s.Errorf("the replies are %v", replies)
	}

	var report struct{ Abuse struct{ ID int } }
	s.call("POST", "/abuses", map[string]any{"reason": "Spam", "comment": map[string]int{"id": threads.Data[0].ID}}, &report)
	s.call("POST", fmt.Sprintf("/shoal/abuses/%d/pass", report.Abuse.ID), nil, nil)
	s.await("the report", func() bool { return slices.Equal(s.follower.Reports(), []string{replyID}) })
}

// TestMastodonFollowsPermanentStream checks that a broadcast adds only its post and its replay.
func TestMastodonFollowsPermanentStream(t *testing.T) {
	t.Parallel()
	s := newFollowedSite(t)
	var created struct{ Video struct{ UUID string } }
	s.call("POST", "/videos/live", map[string]any{
		"name": "Service", "channelId": 1, "privacy": 1, "permanentLive": true,
		"saveReplay": true, "replaySettings": map[string]int{"privacy": 1},
	}, &created)
	uuid := created.Video.UUID
	s.awaitTimeline("Service")
	stop := s.startEncoder(uuid)
	s.awaitTimeline("Service", "Old Mill is live")
	stop()
	s.awaitTimeline("Service", "Old Mill was live: Service", "Service - ")
	s.call("PUT", "/videos/"+uuid, map[string]string{"name": "Concert"}, nil)
	s.awaitTimeline("Concert", "Old Mill was live https://", "Service - ")
	s.call("PUT", "/videos/"+uuid, map[string]int{"privacy": 3}, nil)
	s.awaitTimeline("Service - ")
}

// TestMastodonFollowsEarlyProgram broadcasts a room's only talk ahead of its plan.
func TestMastodonFollowsEarlyProgram(t *testing.T) {
	t.Parallel()
	s := newFollowedSite(t)
	const start = "2099-01-17T09:00:00Z"
	var created struct{ Video struct{ UUID string } }
	s.call("POST", "/videos/live", map[string]any{
		"name": "Hall", "channelId": 1, "privacy": 1, "permanentLive": true, "schedules": []map[string]string{{"startAt": start}},
	}, &created)
	talks := "/shoal/lives/" + created.Video.UUID + "/talks"
	talk := map[string]string{"id": "tides", "title": "Tides", "start": start, "end": "2099-01-17T10:00:00Z"}
	s.call("PUT", talks, map[string]any{"revision": 0, "talks": []any{talk}}, nil)
	s.awaitTimeline("Hall Live stream planned")
	stop := s.startEncoder(created.Video.UUID)
	s.awaitTimeline("Hall", "Old Mill is live")
	s.call("PUT", talks+"/now", map[string]string{"talk": "tides"}, nil)
	stop()
	if room := s.awaitTimeline("Hall", "Old Mill was live")[0]; room.Text != "Hall" {
		t.Errorf("the ended room is shown as %q", room.Text)
	}
}

// TestMastodonMissesPrivateBroadcast makes a stream public after a broadcast, which must get no post.
func TestMastodonMissesPrivateBroadcast(t *testing.T) {
	t.Parallel()
	s := newFollowedSite(t)
	var created struct{ Video struct{ UUID string } }
	s.call("POST", "/videos/live", map[string]any{"name": "Trial", "channelId": 1, "privacy": 3, "permanentLive": true}, &created)
	video := "/videos/" + created.Video.UUID
	awaitState := func(want catalog.VideoState) {
		s.await(fmt.Sprint("the state ", want), func() bool {
			var v struct {
				State struct{ ID catalog.VideoState }
			}
			s.call("GET", video, nil, &v)
			return v.State.ID == want
		})
	}
	stop := s.startEncoder(created.Video.UUID)
	awaitState(catalog.Published)
	stop()
	awaitState(catalog.WaitingForLive)
	s.call("PUT", video, map[string]int{"privacy": 1}, nil)
	s.awaitTimeline("Trial")
	for _, name := range []string{"Service", "Concert"} { // the second shows that the first is complete
		s.call("PUT", video, map[string]string{"name": name}, nil)
		s.awaitTimeline(name)
	}
}

func TestMastodonShowsProfile(t *testing.T) {
	t.Parallel()
	s := newFollowedSite(t)
	const description = "Talks on <canvas>, see https://example.org"
	s.call("PUT", "/video-channels/root_channel", map[string]string{"description": description}, nil)
	channel, err := s.follower.Fetch(fediverseChannel)
	assert.NoError(t, err)
	if text, links := mastodon.Render(channel.Text("summary")); text != description || len(links) != 1 {
		t.Errorf("the profile is shown as %q with the links %q", text, links)
	}
	s.requestConsent(mastodon.Object{"type": "FeatureRequest", "object": fediverseChannel}, "FeatureAuthorization")

	var forPeerTube struct{ Summary string }
	peerTube := node.NewAccount(s.node.URL, http.DefaultClient).WithHeader("User-Agent", "PeerTube/8.2.1")
	peerTube = peerTube.WithHeader("Accept", "application/activity+json")
	assert.NoError(t, peerTube.Call(t.Context(), "GET", "/video-channels/root_channel", nil, &forPeerTube))
	if forPeerTube.Summary != description {
		t.Errorf("PeerTube gets %q", forPeerTube.Summary)
	}
}
