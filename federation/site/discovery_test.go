package site

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
	"shoal/internal/catalog/comments"
	"shoal/internal/testkit/assert"
)

// TestDiscoveryByHost follows NodeInfo to the instance actor, as happens when a remote admin enters
// our host.
func TestDiscoveryByHost(t *testing.T) {
	t.Parallel()
	s := newFixture(t, base)
	a := s.get("/.well-known/nodeinfo", "")
	links, err := activitypub.DecodeJRD(a.Body.Bytes())
	if err != nil || a.Code != http.StatusOK || a.Header().Get("Content-Type") != "application/jrd+json; charset=utf-8" {
		t.Fatalf("%d, %v: %s", a.Code, err, a.Body)
	}
	at := links.Link("https://www.w3.org/ns/activitystreams#Application")
	if at != base+"/accounts/peertube" {
		t.Fatalf("the actor is at %q", at)
	}
	actor := s.object(strings.TrimPrefix(at, base)).(*activitypub.Actor)
	if actor.Type != "Application" || actor.ID != at || actor.PreferredUsername != "peertube" || actor.PublicKey.Owner != at || actor.PublicKey.ID != at+"#main-key" {
		t.Errorf("%+v", actor)
	}

	_, err = s.comments.Put(t.Context(), comments.NewComment{Video: s.createStream(catalog.Public).UUID, Author: comments.Author{Name: "alice"}, Text: "Hello"})
	assert.NoError(t, err)
	a = s.get(strings.TrimPrefix(links.Link("http://nodeinfo.diaspora.software/ns/schema/2.0"), base), "application/json")
	var info map[string]any
	if err := json.Unmarshal(a.Body.Bytes(), &info); err != nil || a.Code != http.StatusOK ||
		a.Header().Get("Content-Type") != `application/json; profile="http://nodeinfo.diaspora.software/ns/schema/2.0#"` {
		t.Fatalf("%d, %v, %v: %s", a.Code, err, a.Header(), a.Body)
	}
	if keys := slices.Sorted(maps.Keys(info)); !slices.Equal(keys, strings.Fields("metadata openRegistrations protocols services software usage version")) {
		t.Errorf("keys = %v", keys)
	}
	if info["openRegistrations"] != true || info["usage"].(map[string]any)["localComments"] != 1.0 || !strings.Contains(a.Body.String(), "rss2.0") {
		t.Errorf("body = %s", a.Body)
	}
	if s := info["software"].(map[string]any); s["name"] != "shoal" || s["version"] != "1.2.3" {
		t.Errorf("the software is %v", s)
	}
}

// TestWebFinger looks up names with and without a port.
func TestWebFinger(t *testing.T) {
	t.Parallel()
	lookup := func(s *fixture, resource string) response {
		return s.get("/.well-known/webfinger?resource="+url.QueryEscape(resource), "")
	}
	for at, hosts := range map[string][]string{
		base:                         {"shoal.example", "shoal.example:443", "SHOAL.example"},
		"https://shoal.example:8443": {"shoal.example:8443", "shoal.example"},
	} {
		s := newFixture(t, at)
		for _, host := range hosts {
			for name, path := range map[string]string{
				"peertube": "/accounts/peertube", "alice": "/accounts/alice", "alice_channel": "/video-channels/alice_channel",
			} {
				for _, resource := range []string{"acct:" + name + "@" + host, at + path} {
					a := lookup(s, resource)
					j, err := activitypub.DecodeJRD(a.Body.Bytes())
					follows := slices.ContainsFunc(j.Links, func(l activitypub.JRDLink) bool {
						return l.Rel == activitypub.RelSubscribe && l.Template == at+"/remote-interaction?uri={uri}"
					})
					if err != nil || a.Code != http.StatusOK || !follows || j.Link("self") != at+path || j.Subject != "acct:"+name+"@"+strings.TrimPrefix(at, "https://") {
						t.Errorf("%s: %d, %v: %s", resource, a.Code, err, a.Body)
					}
				}
			}
		}
		for resource, status := range map[string]int{
			"": 400, "acct:bob@shoal.example": 404, "acct:alice@tube.example": 404, "acct:alice@shoal.example:99": 404, "alice": 404, "acct:@shoal.example": 404,
			"acct:alice@shoal.example@shoal.example": 404, at + "/accounts/bob": 404, at + "/accounts/alice/outbox": 404, at + "/videos/watch/1": 404, at + "/inbox": 404,
		} {
			if a := lookup(s, resource); a.Code != status || a.Header().Get("Access-Control-Allow-Origin") != "*" || a.Header().Get("Cache-Control") != "no-store" {
				t.Errorf("%q at %s: %d %v: %s", resource, at, a.Code, a.Header(), a.Body)
			}
		}
	}
}

func TestHostMeta(t *testing.T) {
	t.Parallel()
	s := newFixture(t, base)
	if a := s.get("/.well-known/host-meta", ""); a.Code != http.StatusOK || !strings.Contains(a.Body.String(), base+"/.well-known/webfinger?resource={uri}") ||
		a.Header().Get("Content-Type") != "application/xrd+xml; charset=utf-8" {
		t.Errorf("%d %v: %s", a.Code, a.Header(), a.Body)
	}
}
