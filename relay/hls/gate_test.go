package hls

import (
	"bytes"
	"compress/gzip"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/network/cachecontrol"
	"shoal/internal/network/httpd"
	"shoal/internal/testkit/assert"
)

const (
	validToken = "Z29vZA.1764"
	tokenQuery = "videoFileToken=" + validToken
)

// tokenGate admits requests that have validToken.
type tokenGate struct{ open bool }

func (p tokenGate) Admit(id media.LiveID, query string) Verdict {
	switch {
	case id != liveID:
		return Unknown
	case p.open:
		return Open
	case strings.Contains("&"+query+"&", "&"+tokenQuery+"&"):
		return Token
	}
	return Forbidden
}

// echoArchive is an archive that echoes the request.
type echoArchive struct{}

func (echoArchive) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.WriteHeader(http.StatusTeapot)
	_, _ = io.WriteString(w, "archive "+strings.TrimPrefix(r.URL.Path, base))
}

func newGatedServer(t testing.TB, f *feed, gate Gate, archive http.Handler, reg prometheus.Registerer) *Server {
	t.Helper()
	s, err := New(f.hub, gate, archive, DefaultConfig(), reg)
	assert.NoError(t, err)
	t.Cleanup(s.Close)
	return s
}

func decodedBody(t *testing.T, w *httptest.ResponseRecorder) string {
	t.Helper()
	if w.Header().Get("Content-Encoding") != "gzip" {
		return w.Body.String()
	}
	z, err := gzip.NewReader(w.Body)
	assert.NoError(t, err)
	b, err := io.ReadAll(z)
	assert.NoError(t, err)
	return string(b)
}

var uris = regexp.MustCompile(`(?m)^[^#\n]+|[:,]URI="[^"]*`)

func listedURIs(playlist string) (all []string) {
	for _, u := range uris.FindAllString(playlist, -1) {
		all = append(all, u[strings.LastIndexByte(u, '"')+1:])
	}
	return all
}

// TestEveryURLCarriesToken crawls from the multivariant playlists and checks that each URL works
// with the token and fails without it.
func TestEveryURLCarriesToken(t *testing.T) {
	f := startedFeed(t)
	public := newServer(t, f)
	s := newGatedServer(t, f, tokenGate{}, nil, prometheus.NewRegistry())
	seen := map[string]bool{}
	var walk func(target string)
	walk = func(target string) {
		if seen[target] {
			return
		}
		seen[target] = true
		file, query, _ := strings.Cut(target, "?")
		own, _ := strings.CutSuffix(query, tokenQuery)
		if query != tokenQuery && query != noPartsQuery+"&"+tokenQuery {
			t.Errorf("%s does not end with the token alone", target)
		}
		if file == "main-7-3.3.mp4" || file == "audio-7-3.0.mp4" {
			return // preload hints would block
		}
		for _, bad := range []string{"", "?videoFileToken=", "?videoFileToken=bad", "?token=" + validToken} {
			if w := get(s, base+file+bad); w.Code != http.StatusForbidden {
				t.Errorf("%s%s: %d", file, bad, w.Code)
			}
		}
		w := get(s, base+target, "Accept-Encoding", "gzip")
		cache := w.Header().Get("Cache-Control")
		if w.Code != http.StatusOK || !strings.HasPrefix(cache, "private, ") || w.Header().Get("Access-Control-Allow-Origin") != "*" {
			t.Errorf("%s: %d, %v", target, w.Code, w.Header())
		}
		body := decodedBody(t, w)
		open := get(public, base+file+"?"+own).Body.String()
		if !strings.HasSuffix(file, ".m3u8") {
			if body != open || strings.Contains(cache, "no-store") {
				t.Errorf("%s: %q, differs from the public bytes: %v", target, cache, body != open)
			}
			return
		}
		if cache != "private, no-store" || w.Header().Get("Content-Encoding") != "gzip" {
			t.Errorf("%s: %v", target, w.Header())
		}
		if body != string(m3u8.AppendToken(nil, []byte(open), validToken)) {
			t.Errorf("%s is not the public one with the token:\n%s", target, body)
		}
		for _, u := range listedURIs(body) {
			walk(u)
		}
	}
	walk("master.m3u8?" + tokenQuery)
	walk("classic.m3u8?" + tokenQuery)
	if len(seen) < 40 {
		t.Errorf("only %d URLs: %v", len(seen), seen)
	}
}

func TestVerdicts(t *testing.T) {
	f := startedFeed(t)
	other := strings.Replace(base, "7b1f", "8b1f", 1)
	for _, tt := range []struct {
		name   string
		gate   Gate
		target string
		status int
		cache  string
	}{
		{"open", tokenGate{open: true}, base + "main.m3u8", 200, cacheNever},
		{"open, by sequence", tokenGate{open: true}, base + "main.m3u8?_HLS_msn=2", 200, cacheShort},
		{"open, token ignored", tokenGate{open: true}, base + "main.m3u8?" + tokenQuery, 200, cacheNever},
		{"open, a part", tokenGate{open: true}, base + "main-7-1.2.mp4", 200, cachecontrol.Media},
		{"open, invalid", tokenGate{open: true}, base + "main.m3u8?_HLS_part=2", 400, cacheBriefly},
		{"closed", tokenGate{}, base + "main.m3u8", 403, cachePrivatePlaylist},
		{"closed, invalid", tokenGate{}, base + "main.m3u8?_HLS_part=2", 403, cachePrivatePlaylist},
		{"closed, no file", tokenGate{}, base + "no", 403, cachePrivatePlaylist},
		{"closed, a part", tokenGate{}, base + "main-7-1.2.mp4", 403, cachePrivatePlaylist},
		{"unknown", tokenGate{}, other + "main.m3u8?" + tokenQuery, 404, cacheBriefly},
		{"token, by sequence", tokenGate{}, base + "main.m3u8?_HLS_msn=2&" + tokenQuery, 200, cachePrivatePlaylist},
		{"token, a delta", tokenGate{}, base + "main.m3u8?" + tokenQuery + "&_HLS_skip=YES", 200, cachePrivatePlaylist},
		{"token, too far", tokenGate{}, base + "main.m3u8?" + tokenQuery + "&_HLS_msn=99", 400, cacheBriefly},
		{"token, a part", tokenGate{}, base + "main-7-1.2.mp4?" + tokenQuery, 200, cachecontrol.PrivateMedia},
		{"token, no part", tokenGate{}, base + "main-7-1.99.mp4?" + tokenQuery, 404, cacheBriefly},
		{"token, no file", tokenGate{}, base + "no?" + tokenQuery, 404, cacheBriefly},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := newGatedServer(t, f, tt.gate, nil, prometheus.NewRegistry())
			w := get(s, tt.target)
			if w.Code != tt.status || w.Header().Get("Cache-Control") != tt.cache || w.Header().Get("Access-Control-Allow-Origin") != "*" {
				t.Errorf("%d, %v", w.Code, w.Header())
			}
			if w.Code == 403 && (w.Header().Get("Content-Type") != "application/problem+json" || !strings.Contains(w.Body.String(), `"detail":"this video is not public: `)) {
				t.Errorf("the reason is %s", w.Body)
			}
			if w.Code == 200 && tt.cache != cachePrivatePlaylist && strings.Contains(w.Body.String(), m3u8.TokenKey) {
				t.Error("the token is in a shared response")
			}
		})
	}
	s := newGatedServer(t, f, tokenGate{}, nil, prometheus.NewRegistry())
	if w := do(s, "OPTIONS", base+"main.m3u8"); w.Code != 204 {
		t.Errorf("a preflight, which has no token: %d", w.Code)
	}
	w := get(s, base+"main-7-1.mp4?"+tokenQuery, "Range", "bytes=10-19")
	if w.Code != 206 || w.Body.Len() != 10 || w.Header().Get("Cache-Control") != cachecontrol.PrivateMedia {
		t.Errorf("a range: %d, %d bytes, %v", w.Code, w.Body.Len(), w.Header())
	}
}

// anyTokenGate accepts any token.
type anyTokenGate struct{}

func (anyTokenGate) Admit(media.LiveID, string) Verdict { return Token }

// TestUnsafeToken checks that a token cannot break a playlist's syntax, even if the gate accepts
// it.
func TestUnsafeToken(t *testing.T) {
	s := newGatedServer(t, startedFeed(t), anyTokenGate{}, nil, prometheus.NewRegistry())
	for _, query := range []string{"", "videoFileToken", "videoFileToken=", "videoFileToken=a\"b", "videoFileToken=a,b", "a=b", "videofiletoken=a", "videoFileToken=" + strings.Repeat("a", 600)} {
		q := Request{Method: "GET", Path: base + "main.m3u8", Query: query}
		if a := s.Answer(t.Context(), &q); a.Status != 403 {
			t.Errorf("%q: %d", query, a.Status)
		}
	}
	q := Request{Method: "GET", Path: base + "main.m3u8", Query: "a&videoFileToken=x%2By&videoFileToken=z"}
	if a := s.Answer(t.Context(), &q); a.Status != 200 || !bytes.Contains(bytes.Join(a.Body.Append(nil), nil), []byte("main-7-0.mp4?videoFileToken=x%2By\n")) {
		t.Errorf("an escaped token: %d", a.Status)
	}
}

func TestHeldWithToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startedFeed(t)
		s := newGatedServer(t, f, tokenGate{}, nil, prometheus.NewRegistry())
		got := make(chan *httptest.ResponseRecorder, 2)
		go func() { got <- get(s, base+"main.m3u8?"+tokenQuery+"&_HLS_msn=3&_HLS_part=3") }()
		go func() { got <- get(s, base+"main-7-3.3.mp4?"+tokenQuery) }()
		synctest.Wait()
		if n := s.heldRequests.Load(); n != 2 {
			t.Fatalf("%d requests are held", n)
		}
		time.Sleep(200 * time.Millisecond)
		f.parts(1)
		for range 2 {
			if w := <-got; w.Code != 200 || !strings.HasPrefix(w.Header().Get("Cache-Control"), "private, ") {
				t.Errorf("%d, %v", w.Code, w.Header())
			}
		}
	})
}

// revocableGate is a tokenGate whose token can be revoked.
type revocableGate struct{ revoked atomic.Bool }

func (g *revocableGate) Admit(id media.LiveID, query string) Verdict {
	if g.revoked.Load() {
		return Forbidden
	}
	return tokenGate{}.Admit(id, query)
}

func TestRevokedWhileHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, gate := startedFeed(t), &revocableGate{}
		s := newGatedServer(t, f, gate, nil, prometheus.NewRegistry())
		got := make(chan *httptest.ResponseRecorder)
		go func() { got <- get(s, base+"main-7-3.3.mp4?"+tokenQuery) }()
		synctest.Wait()
		gate.revoked.Store(true)
		f.parts(1)
		if w := <-got; w.Code != http.StatusForbidden {
			t.Errorf("status %d", w.Code)
		}
	})
}

// TestArchive checks which requests go to the archive, and that the fast path declines exactly
// those.
func TestArchive(t *testing.T) {
	f := startedFeed(t)
	reg := prometheus.NewRegistry()
	s := newGatedServer(t, f, tokenGate{}, echoArchive{}, reg)
	unknown := strings.Replace(base, "7b1f", "8b1f", 1)
	for _, tt := range []struct {
		method, target string
		status         int // http.StatusTeapot means the archive
	}{
		{"GET", base + "main.m3u8", 200},
		{"GET", base + "main-7-1.mp4", 200},
		{"GET", base + "main-7-3.2.mp4", 200},
		{"GET", base + "dvr.m3u8", 418},
		{"HEAD", base + "dvr-main.m3u8", 418},
		{"GET", base + liveID + "-master.m3u8", 418},
		{"GET", base + liveID + "-main.m3u8", 418},
		{"GET", base + liveID + "-main-7-0-fragmented.mp4", 418},
		{"GET", base + liveID + "-360-fragmented.mp4", 418},
		{"GET", base + "main-6-1.mp4", 418},
		{"GET", base + "main-7-99.mp4", 418},
		{"GET", base + "main-7-init7.mp4", 418},
		{"GET", base + "audio-5-init0.mp4", 418},
		{"GET", base + "v720-7-1.mp4", 418},
		{"GET", base + "v720-7-1.1.mp4", 404},
		{"GET", base + "main-7-2.99.mp4", 404},
		{"GET", base + "main-6-1.1.mp4", 404},
		{"GET", base + "v720.m3u8", 404},
		{"GET", base + "main.m3u8?_HLS_msn=9", 400},
		{"POST", base + "dvr.m3u8", 405},
		{"GET", Prefix + "dvr.m3u8", 404},
		{"GET", unknown + "main.m3u8", 404},
	} {
		target := tt.target + "?" + tokenQuery
		if path, query, ok := strings.Cut(tt.target, "?"); ok {
			target = path + "?" + tokenQuery + "&" + query
		}
		if w := do(s, tt.method, target); w.Code != tt.status {
			t.Errorf("%s %s: %d, want %d", tt.method, tt.target, w.Code, tt.status)
		}
		if tt.method == "POST" {
			continue // never reaches the fast path
		}
		path, query, _ := strings.Cut(target, "?")
		var raw httpd.RawResponse
		if handled := s.AnswerDirect(context.Background(), &httpd.Head{Method: tt.method, Path: path, Query: query}, &raw); handled != (tt.status != 418) {
			t.Errorf("%s %s: handled by the fast path: %v", tt.method, tt.target, handled)
		}
		if w := do(s, tt.method, tt.target); tt.status == 418 && w.Code != 403 {
			t.Errorf("%s %s: %d without a token", tt.method, tt.target, w.Code)
		}
	}
	if n := testutil.CollectAndCount(reg, "shoal_hls_requests_total"); n == 0 {
		t.Error("nothing is counted")
	}

	// Without a stream in memory, everything but parts goes to the archive.
	f.hub.Remove(liveID)
	for file, status := range map[string]int{"main.m3u8": 418, "master.m3u8": 418, "main-7-1.mp4": 418, "main-7-init0.mp4": 418, "main-7-1.1.mp4": 404} {
		if w := get(s, base+file+"?"+tokenQuery); w.Code != status {
			t.Errorf("%s without a stream: %d", file, w.Code)
		}
	}
	// Without an archive, anything not in memory is a 404.
	noArchive := newGatedServer(t, f, nil, nil, prometheus.NewRegistry())
	for _, file := range []string{"dvr.m3u8", "main-7-1.mp4", "main.m3u8"} {
		if w := get(noArchive, base+file); w.Code != 404 {
			t.Errorf("%s without an archive: %d", file, w.Code)
		}
	}
}

func BenchmarkToken(b *testing.B) {
	s := newGatedServer(b, benchmarkFeed(b), tokenGate{}, nil, prometheus.NewRegistry())
	for _, encoding := range []string{"", "gzip"} {
		b.Run("playlist "+encoding, func(b *testing.B) {
			q := Request{Method: "GET", Path: base + "main.m3u8", Query: tokenQuery, AcceptEncoding: encoding}
			b.ReportAllocs()
			for b.Loop() {
				a := s.Answer(b.Context(), &q)
				b.SetBytes(a.Body.Len())
			}
		})
	}
}
