// Package searchtest simulates the video, channel and playlist listings of a PeerTube instance for
// tests of the search index.
package searchtest

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"shoal/internal/network/fetch"
)

// Object is an item as PeerTube's API returns it.
type Object = map[string]any

// UUID returns the UUID of item n.
func UUID(n int) string { return fmt.Sprintf("00000000-0000-4000-8000-%012d", n) }

// Published returns when item n was published: n hours after the start of 1990. The date is in the
// past even under testing/synctest, whose clock starts in 2000.
func Published(n int) time.Time { return time.Date(1990, 1, 1, n, 0, 0, 0, time.UTC) }

func actor(origin, path, name string) Object {
	_, host, _ := strings.Cut(origin, "://")
	return Object{"name": name, "displayName": name, "host": host, "url": origin + path + name, "avatars": []any{}}
}

// Video returns a public video of the account alice on origin (scheme://host). The remaining
// arguments are pairs of a field name and a value, which override the defaults.
func Video(origin string, n int, name string, fields ...any) Object {
	v := Object{
		"uuid": UUID(n), "name": name, "url": origin + "/videos/watch/" + UUID(n), "privacy": Object{"id": 1, "label": "Public"},
		"createdAt": Published(n), "updatedAt": Published(n), "publishedAt": Published(n), "duration": 90,
		"thumbnailPath": "/lazy-static/thumbnails/" + UUID(n) + ".jpg",
		"account":       actor(origin, "/accounts/", "alice"), "channel": actor(origin, "/video-channels/", "main"),
	}
	for pair := range slices.Chunk(fields, 2) {
		v[pair[0].(string)] = pair[1]
	}
	return v
}

// Channel returns a channel of alice.
func Channel(origin, name string) Object {
	c := actor(origin, "/video-channels/", name)
	c["createdAt"], c["ownerAccount"] = Published(0), actor(origin, "/accounts/", "alice")
	return c
}

// Playlist returns a public playlist of alice.
func Playlist(origin string, n int, name string) Object {
	return Object{
		"uuid": UUID(n), "displayName": name, "url": origin + "/video-playlists/" + UUID(n), "createdAt": Published(n),
		"privacy": Object{"id": 1, "label": "Public"}, "videosLength": 2, "ownerAccount": actor(origin, "/accounts/", "alice"),
	}
}

// Request is a request that an Origin received.
type Request struct {
	URI string
	At  time.Time
}

// Origin is a simulated PeerTube instance. As in PeerTube, a page has at most 100 items, and lists
// omit tags. While it serves requests, its fields may be used only through Edit.
type Origin struct {
	Videos, Channels, Playlists []Object // in list order
	Robots                      string   // robots.txt is missing if empty
	Requests                    []Request
	// Intercept, if set, may answer a request or change the fields first.
	Intercept func(http.ResponseWriter, *http.Request) (answered bool)

	mu sync.Mutex
}

// Edit calls f while no request is served.
func (o *Origin) Edit(f func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f()
}

func (o *Origin) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.Requests = append(o.Requests, Request{r.URL.RequestURI(), time.Now()})
	if o.Intercept != nil && o.Intercept(w, r) {
		return
	}
	lists := map[string][]Object{"/api/v1/videos": o.Videos, "/api/v1/video-channels": o.Channels, "/api/v1/video-playlists": o.Playlists}
	video := slices.IndexFunc(o.Videos, func(v Object) bool { return r.URL.Path == "/api/v1/videos/"+v["uuid"].(string) })
	switch list, ok := lists[r.URL.Path]; {
	case ok:
		servePage(w, r, list)
	case video >= 0:
		_ = json.NewEncoder(w).Encode(o.Videos[video])
	case r.URL.Path == "/robots.txt" && o.Robots != "":
		_, _ = w.Write([]byte(o.Robots))
	default:
		http.NotFound(w, r)
	}
}

func servePage(w http.ResponseWriter, r *http.Request, list []Object) {
	start, _ := strconv.Atoi(r.FormValue("start"))
	count, err := strconv.Atoi(r.FormValue("count"))
	if err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	if start < 0 || count < 0 || count > 100 {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	data := []Object{}
	for _, item := range list[min(start, len(list)):min(start+count, len(list))] {
		item = maps.Clone(item)
		delete(item, "tags")
		data = append(data, item)
	}
	_ = json.NewEncoder(w).Encode(Object{"total": len(list), "data": data})
}

// Network sends requests to handlers by host, without sockets, so that it works under synctest.
type Network map[string]http.Handler

// Do is like fetch.Client.Do.
func (n Network) Do(ctx context.Context, r fetch.Request) (*fetch.Response, error) {
	req := httptest.NewRequestWithContext(ctx, r.Method, r.URL, strings.NewReader(string(r.Body)))
	if n[req.Host] == nil {
		return nil, fmt.Errorf("no such host: %s", req.Host)
	}
	w := httptest.NewRecorder()
	n[req.Host].ServeHTTP(w, req)
	if w.Code != http.StatusOK {
		seconds, _ := strconv.Atoi(w.Header().Get("Retry-After"))
		return nil, &fetch.StatusError{Status: w.Code, RetryAfter: time.Duration(seconds) * time.Second}
	}
	return &fetch.Response{URL: req.URL, Status: w.Code, Header: w.Header(), Body: w.Body.Bytes()}, nil
}
