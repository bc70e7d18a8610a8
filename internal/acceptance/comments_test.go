//go:build linux

package acceptance

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

// commentThread is a comment and its replies in PeerTube's format.
type commentThread struct {
	Comment struct {
		ID      int64  `json:"id"`
		Text    string `json:"text"`
		Deleted bool   `json:"isDeleted"`
		Account *struct {
			Name string `json:"name"`
			Host string `json:"host"`
		} `json:"account"`
	} `json:"comment"`
	Children []commentThread `json:"children"`
}

func (r commentThread) String() string {
	author := "nobody"
	if a := r.Comment.Account; a != nil {
		author = a.Name + "@" + a.Host
	}
	text := author + ": " + r.Comment.Text
	for _, c := range r.Children {
		text += " [" + c.String() + "]"
	}
	return text
}

// longContext bounds a wait for federation. On a busy machine a delivery may time out, and is then
// retried after 30 s.
func longContext(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*waitTimeout)
	t.Cleanup(cancel)
	return ctx
}

// awaitComments waits until a video's comments match want.
func (i *instance) awaitComments(uuid, what, want string, other *instance) (threads []commentThread) {
	i.Helper()
	var got string
	if err := assert.Await(longContext(i.T), what, func() error {
		var list struct {
			Data []struct {
				ID int64 `json:"id"`
			} `json:"data"`
		}
		threads = nil
		at := "/api/v1/videos/" + uuid + "/comment-threads"
		if err := i.Call(i.Context(), http.MethodGet, at, nil, &list); err != nil {
			return err
		}
		var all []string
		for _, c := range list.Data {
			var r commentThread
			if err := i.Call(i.Context(), http.MethodGet, fmt.Sprintf("%s/%d", at, c.ID), nil, &r); err != nil {
				return err
			}
			threads, all = append(threads, r), append(all, r.String())
		}
		if got = strings.Join(all, "; "); got != want {
			return errors.New("not yet")
		}
		return nil
	}); err != nil {
		var diagnostics json.RawMessage
		_ = other.Call(waitContext(i.T), http.MethodGet, "/api/v1/shoal/federation", nil, &diagnostics) // only for the failure message
		i.Fatalf("%v:\n got %s\nwant %s\n%s\n%s\n%s", err, got, want, i.node.Log(), other.node.Log(), diagnostics)
	}
	return threads
}

// unreadNotifications lists the user's unread notifications, newest first, by PeerTube type and
// commenter.
func (i *instance) unreadNotifications() string {
	i.Helper()
	var list struct {
		Data []struct {
			Type    int `json:"type"`
			Comment struct {
				Account struct {
					Host string `json:"host"`
				} `json:"account"`
			} `json:"comment"`
		} `json:"data"`
	}
	i.mustCall(http.MethodGet, "/api/v1/users/me/notifications?unread=true&typeOneOf=2&typeOneOf=11", nil, &list)
	var all []string
	for _, n := range list.Data {
		all = append(all, fmt.Sprint(n.Type, " ", n.Comment.Account.Host))
	}
	return strings.Join(all, ", ")
}

// TestFederatedComments comments on a remote video, receives a reply, likes the video, and undoes
// it all.
func TestFederatedComments(t *testing.T) {
	parallel(t, 10*time.Second)
	a, b := newInstancePair(t)
	b.mustCall(http.MethodPost, "/api/v1/server/following", map[string]any{"hosts": []string{a.host}}, nil)
	v, _ := a.createLive("Spoken of", nil)
	b.awaitRemoteVideo(v.UUID, "the video is known", func(v video) bool { return v.Name == "Spoken of" })
	at := "/api/v1/videos/" + v.UUID

	b.mustCall(http.MethodPost, at+"/comment-threads", map[string]any{"text": "When does it begin?"}, nil)
	question := "root@" + b.host + ": When does it begin?"
	asked := a.awaitComments(v.UUID, "the comment has arrived", question, b)
	if got := a.unreadNotifications(); got != "2 "+b.host {
		t.Errorf("the owner's notifications = %q", got)
	}
	a.mustCall(http.MethodPost, "/api/v1/users/me/notifications/read-all", nil, nil)
	a.mustCall(http.MethodPost, fmt.Sprintf("%s/comments/%d", at, asked[0].Comment.ID), map[string]any{"text": "At <b>nine</b>"}, nil)
	var reports struct {
		Data []struct {
			Comment struct{ Text string } `json:"comment"`
		} `json:"data"`
	}
	a.mustCall(http.MethodPost, "/api/v1/abuses", map[string]any{"reason": "It says so above", "comment": map[string]any{"id": asked[0].Comment.ID}}, nil)
	if a.mustCall(http.MethodGet, "/api/v1/abuses", nil, &reports); len(reports.Data) != 1 || reports.Data[0].Comment.Text != "When does it begin?" {
		t.Errorf("the report: %+v", reports)
	}
	answer := " [root@" + a.host + ": At <b>nine</b>]"
	there := b.awaitComments(v.UUID, "the reply has arrived", question+answer, a)
	if here, there := a.unreadNotifications(), b.unreadNotifications(); here != "" || there != "11 "+a.host {
		t.Errorf("notifications after reading and replying = %q and %q", here, there)
	}

	awaitLikes := func(n int) {
		t.Helper()
		if err := assert.Await(longContext(t), fmt.Sprintf("the video has %d likes", n), func() error {
			var of struct{ Likes int }
			if a.mustCall(http.MethodGet, at, nil, &of); of.Likes != n {
				return fmt.Errorf("got %d", of.Likes)
			}
			return nil
		}); err != nil {
			t.Errorf("%v\n%s", err, a.node.Log())
		}
	}
	b.mustCall(http.MethodPut, at+"/rate", map[string]any{"rating": "like"}, nil)
	awaitLikes(1)
	b.mustCall(http.MethodPut, at+"/rate", map[string]any{"rating": "none"}, nil)
	awaitLikes(0)

	b.mustCall(http.MethodDelete, fmt.Sprintf("%s/comments/%d", at, there[0].Comment.ID), nil, nil)
	a.awaitComments(v.UUID, "the comment is gone", "nobody: "+answer, b)
	a.mustCall(http.MethodDelete, fmt.Sprintf("%s/comments/%d", at, asked[0].Comment.ID+1), nil, nil)
	b.awaitComments(v.UUID, "the reply is gone", "", a)
}
