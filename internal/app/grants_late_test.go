package app_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"shoal/internal/app/apptest"
	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
	"shoal/internal/testkit/assert"
)

// heldBody is a request body that waits until it is released.
type heldBody struct {
	io.Reader
	notify   func() // called when the server asks for the body
	released chan struct{}
}

func (b heldBody) Read(p []byte) (int, error) {
	b.notify()
	<-b.released
	return b.Reader.Read(p)
}

// begin sends a request without its body, and returns once the node has checked the caller's access.
// The finish function sends the body, and returns the status.
func (c adminClient) begin(method, path, body string) (finish func() int) {
	asked, status := make(chan struct{}), make(chan int, 1)
	held := heldBody{Reader: strings.NewReader(body), notify: sync.OnceFunc(func() { close(asked) }), released: make(chan struct{})}
	request, _ := http.NewRequestWithContext(c.Context(), method, c.url+shoalAPI, held)
	request.URL = request.URL.JoinPath(path)
	request.ContentLength = int64(len(body))
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Origin", c.url)
	request.Header.Set("Expect", "100-continue")
	client := http.Client{Jar: c.client.Jar, Transport: &http.Transport{ExpectContinueTimeout: 1<<63 - 1, DisableKeepAlives: true}}
	go func() {
		response, err := client.Do(request)
		if err != nil {
			status <- 0
			return
		}
		response.Body.Close()
		status <- response.StatusCode
	}()
	select {
	case <-asked:
	case early := <-status:
		c.Fatalf("%s %s: status %d before the body was sent", method, path, early)
	}
	return func() int {
		close(held.released)
		return <-status
	}
}

// TestLateWritesAreRefused lets a user lose access while requests that create grants are under way.
func TestLateWritesAreRefused(t *testing.T) {
	t.Parallel()
	s := &grantSite{restoredSite: &restoredSite{adminClient: adminClient{T: t}}}
	s.start(apptest.Config(t))
	s.liftStreamLimits()
	other := s.field("id", "POST", "/../video-channels", `{"name":"other","displayName":"Other"}`)
	hook := s.newReceiver(replyOK).URL
	for i, tt := range []struct {
		name  string
		role  catalog.Role
		leave func(u grantUser, membership, stream string)
	}{
		{"blocked", catalog.Admin, func(u grantUser, _, _ string) { s.must("POST", u.path+"/block", `{}`, nil) }},
		{"demoted", catalog.Admin, func(u grantUser, _, _ string) { s.must("PUT", u.path, `{"role":1}`, nil) }},
		{"deleted", catalog.Admin, func(u grantUser, _, _ string) { s.must("DELETE", u.path, "", nil) }},
		{"left the crew", catalog.RegularUser, func(_ grantUser, membership, _ string) { s.must("DELETE", membership, "", nil) }},
		{"stream moved", catalog.RegularUser, func(_ grantUser, _, stream string) {
			s.must("PUT", "/../videos/"+stream, `{"channelId":`+other+`}`, nil)
		}},
		{"theft before the first signing key", catalog.Admin, func(grantUser, string, string) { s.reportTheft() }},
		{"theft", catalog.Admin, func(grantUser, string, string) { s.reportTheft() }},
	} {
		u := s.addUser(fmt.Sprint("user", i), tt.role)
		stream, _ := s.newPermanentStream(catalog.Public)
		membership := s.addToCrew("root_channel", u)
		requests := [][3]string{
			{"PUT", "/lives/" + stream + "/control", `{}`},
			{"POST", "/lives/" + stream + "/presenters", `{"name":"Morning show"}`},
			{"PUT", "/../videos/" + stream, `{"privacy":5,"videoPasswords":["open sesame"]}`},
		}
		if tt.role == catalog.Admin {
			requests = append(requests, [][3]string{
				{"PUT", "/settings/heartbeat", fmt.Sprintf(`{"url":%q}`, hook)},
				{"POST", "/webhooks", fmt.Sprintf(`{"name":"Chat","url":%q,"events":["stream.started"]}`, hook)},
				{"POST", "/../users", fmt.Sprintf(`{"username":"late%d","password":"a long password","role":0}`, i)},
			}...)
		}
		var finishes []func() int
		for _, r := range requests {
			finishes = append(finishes, u.begin(r[0], r[1], r[2]))
		}
		tt.leave(u, membership, stream)
		before := s.grantIDs()
		for i, finish := range finishes {
			if status := finish(); status != http.StatusForbidden {
				t.Errorf("%s: %s %s returned %d, want 403", tt.name, requests[i][0], requests[i][1], status)
			}
		}
		if after := s.grantIDs(); !slices.Equal(before, after) {
			t.Errorf("%s: the late requests have changed the grants", tt.name)
		}
	}
}

func (s *grantSite) grantIDs() (ids []string) {
	all, err := s.node.Grants().List(s.Context())
	assert.NoError(s, err)
	for _, g := range all {
		ids = append(ids, g.ID)
	}
	return ids
}

// TestRevokeSparesReplacement replaces a grant after Revoke has found it.
func TestRevokeSparesReplacement(t *testing.T) {
	t.Parallel()
	s := &grantSite{restoredSite: &restoredSite{adminClient: adminClient{T: t}}}
	s.start(apptest.Config(t))
	stream, _ := s.newPermanentStream(catalog.Public)
	remote := s.newReceiver(replyOK).URL
	for _, tt := range []struct{ kind, method, path, body string }{
		{"heartbeat", "PUT", "/settings/heartbeat", `{"url":"` + remote + `/VERSION"}`},
		{"source", "PUT", "/lives/" + stream + "/pull", `{"url":"` + remote + `/VERSION.m3u8"}`},
		{"video password", "PUT", "/../videos/" + stream, `{"privacy":5,"videoPasswords":["password VERSION"]}`},
		{"stream key", "POST", "/studio/" + stream + "/key", ""},
	} {
		var replaced []string
		save := func(version string) {
			s.must(tt.method, tt.path, strings.ReplaceAll(tt.body, "VERSION", version), nil)
			replaced = s.grantIDs()
		}
		save("first")
		registry := *s.node.Grants()
		kind := *registry.Kinds[slices.IndexFunc(registry.Kinds, func(k *grants.Kind) bool { return k.Name == tt.kind })]
		revoke := kind.Revoke
		kind.Revoke = func(ctx context.Context, r grants.Revocation) error {
			save("second")
			return revoke(ctx, r)
		}
		registry.Kinds = []*grants.Kind{&kind}
		found, err := registry.List(t.Context())
		if len(found) != 1 {
			t.Fatalf("%s: listed %d grants: %v", tt.kind, len(found), err)
		}
		if _, err := registry.Revoke(t.Context(), found[0].ID); !errors.Is(err, catalog.ErrNotFound) {
			t.Errorf("%s: got %v, want ErrNotFound", tt.kind, err)
		}
		if !slices.Equal(s.grantIDs(), replaced) {
			t.Errorf("%s: the replacement was revoked", tt.kind)
		}
	}
}
