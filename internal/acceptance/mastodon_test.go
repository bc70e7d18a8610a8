//go:build linux

package acceptance

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/gotosocial"
	"shoal/internal/testkit/testenv"
)

// post is a status in Mastodon's API.
type post struct {
	ID      string `json:"id"`
	Content string `json:"content"`
	Summary string `json:"spoiler_text"`
	Reblog  *post  `json:"reblog"`
	Account struct {
		Acct string `json:"acct"`
	} `json:"account"`
}

// TestMastodon has a GoToSocial user follow a channel through a stream's plan, broadcast, replay
// and deletion. The user likes the live announcement, replies, and deletes the reply.
func TestMastodon(t *testing.T) {
	testenv.SoakOnly(t)
	parallelHeavy(t, time.Minute) // GoToSocial compiles WebAssembly when it starts
	clip(t, "25")
	cert, key, client := certificate(t)
	a := newInstance(t, cert, key, client)
	remote := gotosocial.Start(t, gotosocial.Options{Certificate: cert, Key: key, Client: client})
	fan := remote.NewUser("fan")
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("%v\n%s", err, a.node.Log())
		}
	}

	first, _ := a.createLive("Made before anybody followed", nil)
	var found struct {
		Accounts []struct {
			ID   string `json:"id"`
			Acct string `json:"acct"`
			Bot  bool   `json:"bot"`
		} `json:"accounts"`
	}
	channel := first.Channel.Name + "@" + a.host
	fan.MustCall(http.MethodGet, "/api/v2/search?resolve=true&type=accounts&q="+url.QueryEscape("@"+channel), nil, &found)
	if len(found.Accounts) != 1 || found.Accounts[0].Acct != channel {
		t.Fatalf("search for %s returned %+v\n%s", channel, found, a.node.Log())
	}
	accountPath := "/api/v1/accounts/" + found.Accounts[0].ID
	fan.MustCall(http.MethodPost, accountPath+"/follow", nil, nil)
	must(assert.Await(longContext(t), "the follow is accepted", func() error {
		var match []struct {
			Following bool `json:"following"`
		}
		if err := fan.Call(http.MethodGet, "/api/v1/accounts/relationships?id="+found.Accounts[0].ID, nil, &match); err != nil {
			return err
		}
		if len(match) != 1 || !match[0].Following {
			return errors.New("not yet")
		}
		return nil
	}))

	v, in := a.createLive("A live for everybody", map[string]any{
		"description":    "Slides: https://example.org/slides",
		"saveReplay":     true,
		"replaySettings": map[string]int{"privacy": 1},
		"schedules":      []map[string]string{{"startAt": "2099-01-17T09:00:00Z"}},
	})
	var timeline []post
	awaitTimeline := func(what string, match func() bool) {
		t.Helper()
		if err := assert.Await(longContext(t), what, func() error {
			if err := fan.Call(http.MethodGet, "/api/v1/timelines/home", nil, &timeline); err != nil {
				return err
			}
			if !match() {
				return errors.New("not yet")
			}
			return nil
		}); err != nil {
			t.Fatalf("%v: %+v\n%s", err, timeline, a.node.Log())
		}
	}
	awaitPost := func(text string) (found post) {
		t.Helper()
		awaitTimeline("a post with "+text, func() bool {
			i := slices.IndexFunc(timeline, func(p post) bool { return strings.Contains(p.Content, text) })
			if i >= 0 {
				found = timeline[i]
			}
			return i >= 0
		})
		return found
	}
	awaitTimeline("the planned stream", func() bool {
		return slices.ContainsFunc(timeline, func(p post) bool {
			return p.Reblog != nil && strings.Contains(p.Reblog.Content+p.Reblog.Summary, "2099-01-17 09:00 UTC")
		})
	})
	p := a.startEncoder(v, in, "25", 20) // a stream is announced once it has four segments
	live := awaitPost("is live: " + v.Name)
	if live.Account.Acct != channel || !strings.Contains(live.Content, "https://"+a.host+"/w/") {
		t.Errorf("the post does not link to the stream: %+v", live)
	}

	status := "/api/v1/statuses/" + live.ID
	fan.MustCall(http.MethodPost, status+"/favourite", nil, nil)
	must(assert.Await(longContext(t), "the like is counted", func() error {
		var of struct{ Likes int }
		if a.mustCall(http.MethodGet, "/api/v1/videos/"+v.UUID, nil, &of); of.Likes != 1 {
			return fmt.Errorf("%d likes", of.Likes)
		}
		return nil
	}))
	var reply post // clients start a reply with a mention
	fan.MustCall(http.MethodPost, "/api/v1/statuses", map[string]any{"status": "@" + channel + " Good evening!", "in_reply_to_id": live.ID, "visibility": "public"}, &reply)
	from := "fan@" + remote.Host
	threads := a.awaitComments(v.UUID, "the reply is a comment", from+": Good evening!", a)
	a.mustCall(http.MethodPost, fmt.Sprintf("/api/v1/videos/%s/comments/%d", v.UUID, threads[0].Comment.ID), map[string]any{"text": "Welcome"}, nil)
	must(assert.Await(longContext(t), "the user is notified of the answer", func() error {
		var notifications []struct {
			Type   string `json:"type"`
			Status post   `json:"status"`
		}
		if err := fan.Call(http.MethodGet, "/api/v1/notifications", nil, &notifications); err != nil {
			return err
		}
		if len(notifications) != 1 || notifications[0].Type != "mention" || !strings.Contains(notifications[0].Status.Content, "Welcome") {
			return fmt.Errorf("notifications: %+v", notifications)
		}
		return nil
	}))
	fan.MustCall(http.MethodDelete, "/api/v1/statuses/"+reply.ID, nil, nil)
	a.awaitComments(v.UUID, "the reply is deleted", "nobody:  [root@"+a.host+": Welcome]", a)

	a.awaitEncoderExit(p)
	if ended := awaitPost("was live: " + v.Name); ended.ID != live.ID {
		t.Errorf("the end is a new post: %+v", ended)
	}
	awaitPost("The replay is ready: " + v.Name)
	if len(timeline) != 3 {
		t.Errorf("want the stream, its broadcast and its replay once each, got %+v", timeline)
	}
	awaitListed := func(what string, want bool) {
		t.Helper()
		must(assert.Await(longContext(t), what, func() error {
			var posts []post
			if err := fan.Call(http.MethodGet, accountPath+"/statuses", nil, &posts); err != nil {
				return err
			}
			if slices.ContainsFunc(posts, func(p post) bool { return p.ID == live.ID }) != want {
				return fmt.Errorf("the channel's posts are %+v", posts)
			}
			return nil
		}))
	}
	awaitListed("the channel's profile lists the post", true)
	a.mustCall(http.MethodDelete, "/api/v1/videos/"+v.UUID, nil, nil)
	// GoToSocial 0.18 removes a post from its timeline cache before it deletes the database row
	// (wipeStatus). A timeline request between the two steps caches the post again, and it stays
	// there. The profile is listed from the database, so wait for it before reading the timeline.
	awaitListed("the post is deleted from the channel's profile", false)
	awaitTimeline("the deleted stream leaves the timeline", func() bool { return len(timeline) == 0 })
	fan.MustCall(http.MethodPost, accountPath+"/unfollow", nil, nil)
	must(assert.Await(longContext(t), "no follower remains", func() error {
		if all := a.follows("followers"); len(all) > 0 {
			return fmt.Errorf("the followers are %+v", all)
		}
		return nil
	}))
}
