package vod

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/gzip"

	"shoal/internal/live/m3u8"
	"shoal/internal/network/forward"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/mediacheck"
	"shoal/relay/hls"
)

// pathways returns three nodes as seen from the first.
func pathways() []hls.Pathway {
	return []hls.Pathway{
		{ID: "aaaaaaaa", Node: "node-a", URL: "https://a.example", Own: true, Near: true, Up: true, Load: 0.3},
		{ID: "bbbbbbbb", Node: "node-b", URL: "https://b.example", Near: true, Up: true, Load: 0.2},
		{ID: "cccccccc", Node: "node-c", URL: "https://c.example:8443", Up: true, Load: 0.1},
	}
}

// priority fetches a steering manifest.
func priority(t *testing.T, s http.Handler, target string) (order []string, reload string) {
	t.Helper()
	w := get(s, target)
	var m struct {
		Version  int      `json:"VERSION"`
		TTL      int      `json:"TTL"`
		Reload   string   `json:"RELOAD-URI"`
		Priority []string `json:"PATHWAY-PRIORITY"`
	}
	if err := json.Unmarshal(w.Body.Bytes(), &m); err != nil || w.Code != 200 || m.Version != 1 || m.TTL < 1 {
		t.Fatalf("%s: %d %s (%v)", target, w.Code, w.Body, err)
	}
	if h := w.Header(); h.Get("Content-Type") != hls.ManifestType || h.Get("Cache-Control") != "private, no-store" || h.Get("Access-Control-Allow-Origin") != "*" {
		t.Errorf("%s: %v", target, h)
	}
	return m.Priority, m.Reload
}

// listedPathways returns each pathway of a multivariant playlist, followed by the location of its
// first variant.
func listedPathways(playlist string) (all []string) {
	var last string
	for line := range strings.Lines(playlist) {
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, "#EXT-X-STREAM-INF") {
			_, id, _ := strings.Cut(line, `PATHWAY-ID="`)
			id, _, _ = strings.Cut(id, `"`)
			last = id
		} else if line != "" && line[0] != '#' && (len(all) == 0 || all[len(all)-2] != last) {
			at := strings.LastIndexByte(line, '/') + 1
			all = append(all, last, line[:at])
		}
	}
	return all
}

// TestSteeredReplay checks a replay's pathways, and that nodes with the recording come first.
func TestSteeredReplay(t *testing.T) {
	f := replayOf(t)
	l := f.replay()
	s := newServer(t, l, f.hub, nil)
	other := &otherNode{}
	s.EnableForwarding(other)
	plain := get(s, base+MasterFile(liveID)).Body.String()
	if w := get(s, base+steeringFile(liveID)); w.Code != 404 || strings.Contains(plain, "STEERING") {
		t.Errorf("single node: %d\n%s", w.Code, plain)
	}
	all := pathways()
	s.Steer(func() []hls.Pathway { return all })
	a, b, c := "", "https://b.example"+base, "https://c.example:8443"+base
	for name, tc := range map[string]struct {
		holders []string
		better  bool // another node has a longer copy
		change  func()
		list    []string
		order   []string
		reload  string
	}{
		"here":                   {nil, false, func() {}, []string{a, b, c}, []string{"a", "b", "c"}, ""},
		"also on a distant node": {[]string{"node-c"}, false, func() {}, []string{a, c, b}, []string{"a", "c", "b"}, ""},
		"also on a nearby node":  {[]string{"node-b"}, false, func() {}, []string{a, b, c}, []string{"b", "a", "c"}, ""},
		"longer remote copy":     {[]string{"node-c"}, true, func() {}, []string{a, c, b}, []string{"c", "b", "a"}, ""},
		"a dead node":            {nil, false, func() { all[1].Up = false }, []string{a, c, b}, []string{"a", "c"}, ""},
		"one node draining":      {[]string{"node-b", "node-c"}, false, func() { all[1].Up, all[1].Leaving = false, true }, []string{a, c, b}, []string{"a", "c", "b"}, ""},
		"own node draining":      {[]string{"node-b"}, false, func() { all[0].Up, all[0].Leaving = false, true }, []string{a, b, c}, []string{"b", "c", "a"}, b + steeringFile(liveID)},
		"all nodes draining": {nil, false, func() {
			for i := range all {
				all[i].Up, all[i].Leaving = false, true
			}
		}, []string{a, b, c}, []string{"a", "b", "c"}, ""},
	} {
		all = pathways()
		tc.change()
		other.holders, other.better = tc.holders, nil
		other.respond = func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, plain) }
		if tc.better {
			other.better = []string{session}
		}
		w := get(s, base+MasterFile(liveID))
		got := listedPathways(w.Body.String())
		var bases, ids []string
		for i := 0; i < len(got); i += 2 {
			ids, bases = append(ids, got[i]), append(bases, got[i+1])
		}
		if w.Code != 200 || !slices.Equal(bases, tc.list) || len(ids) != 3 || ids[0] != "aaaaaaaa" || !strings.Contains(w.Body.String(), `SERVER-URI="`+steeringFile(liveID)+`",PATHWAY-ID="aaaaaaaa"`) {
			t.Errorf("%s: %d, %q at %q; want %q\n%s", name, w.Code, ids, bases, tc.list, w.Body)
		}
		order, reload := priority(t, s, base+steeringFile(liveID))
		for i := range tc.order {
			tc.order[i] = strings.Repeat(tc.order[i], 8)
		}
		if tc.reload == "" {
			tc.reload = steeringFile(liveID)
		}
		if !slices.Equal(order, tc.order) || reload != tc.reload {
			t.Errorf("%s: %q, reload at %s; want %q at %s", name, order, reload, tc.order, tc.reload)
		}
	}
	// A player stays on its node, unless that node would have to fetch every segment.
	all = pathways()
	other.better = nil
	other.holders = []string{"node-b"}
	for at, want := range map[string]string{"aaaaaaaa": "aaaaaaaa", "bbbbbbbb": "bbbbbbbb", "cccccccc": "bbbbbbbb"} {
		if order, _ := priority(t, s, base+steeringFile(liveID)+"?_HLS_pathway="+at); order[0] != want {
			t.Errorf("from %s it is sent to %s", at, order[0])
		}
	}
	if w := do(s, http.MethodHead, base+steeringFile(liveID)); w.Code != 200 || w.Body.Len() != 0 || w.Header().Get("Content-Length") == "" {
		t.Errorf("HEAD: %d, %d bytes, %v", w.Code, w.Body.Len(), w.Header())
	}
	if w := get(s, hls.Prefix+secondSession+"/"+steeringFile(secondSession)); w.Code != 404 {
		t.Errorf("unknown video: %d", w.Code)
	}
}

// TestSteeredOverTLS checks that an HTTPS page is not steered to HTTP nodes.
func TestSteeredOverTLS(t *testing.T) {
	f := replayOf(t)
	s := newServer(t, f.replay(), f.hub, nil)
	all := pathways()
	all[0].URL, all[1].URL = "http://a.example", "http://b.example"
	s.Steer(func() []hls.Pathway { return all })
	for secure, want := range map[bool][]string{false: {"aaaaaaaa", "", "bbbbbbbb", "http://b.example" + base}, true: {"aaaaaaaa", "", "cccccccc", "https://c.example:8443" + base}} {
		r := httptest.NewRequest(http.MethodGet, base+MasterFile(liveID), nil)
		if secure {
			r.TLS = &tls.ConnectionState{}
		}
		w := httptest.NewRecorder()
		s.ServeHTTP(w, r)
		if got := listedPathways(w.Body.String()); !slices.Equal(got, want) {
			t.Errorf("https %v: %q; want %q", secure, got, want)
		}
	}
}

// serveForwarded serves a request as if another node had forwarded it.
func serveForwarded(t *testing.T, h http.Handler, target string, header http.Header) *httptest.ResponseRecorder {
	t.Helper()
	client, serverConn := net.Pipe()
	s := forward.NewServer(h, slog.New(slog.DiscardHandler))
	s.Handle("node-a", serverConn)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- s.Serve(ctx) }()
	defer func() {
		_ = client.Close()
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}()
	w := httptest.NewRecorder()
	r := httptest.NewRequest(http.MethodGet, target, nil)
	r.Header = header
	go func() { _ = r.Write(client) }()
	res, err := http.ReadResponse(bufio.NewReader(client), r)
	assert.NoError(t, err)
	defer res.Body.Close()
	w.Code = res.StatusCode
	_, err = io.Copy(w.Body, res.Body)
	assert.NoError(t, err)
	return w
}

// plainText returns the decompressed body.
func plainText(t *testing.T, w *httptest.ResponseRecorder) string {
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

// TestSteeredForwarding checks that a playlist from the recording's node lists the requested node's
// pathways, with the token once in each URL.
func TestSteeredForwarding(t *testing.T) {
	f := replayOf(t)
	l := f.replay()
	holder := newServer(t, l, f.hub, tokenGate{})
	holder.Steer(func() []hls.Pathway {
		all := pathways()
		all[0].Own, all[2].Own = false, true
		return all
	})
	lost := f.replay()
	v := lost.videos[liveID]
	v.Recordings = []string{secondSession} // not stored locally
	lost.videos[liveID] = v
	s := newServer(t, lost, f.hub, tokenGate{})
	s.Steer(pathways)
	other := &otherNode{holders: []string{"node-c"}}
	other.respond = func(w http.ResponseWriter, r *http.Request) {
		from := serveForwarded(t, holder, r.URL.RequestURI(), r.Header)
		w.WriteHeader(from.Code)
		_, _ = w.Write(from.Body.Bytes())
	}
	s.EnableForwarding(other)
	for _, encoding := range []string{"", "gzip"} {
		w := get(s, base+MasterFile(liveID)+"?"+tokenQuery, "Accept-Encoding", encoding)
		text := plainText(t, w)
		want := []string{"aaaaaaaa", "", "cccccccc", "https://c.example:8443" + base, "bbbbbbbb", "https://b.example" + base}
		if got := listedPathways(text); w.Code != 200 || !slices.Equal(got, want) || strings.Count(text, m3u8.TokenKey) != 2*3+1 || strings.Contains(text, "&"+m3u8.TokenKey) {
			t.Errorf("%q: %d, %q; want %q\n%s", encoding, w.Code, got, want, text)
		}
	}
	// An invalid response is not served as a playlist.
	for name, respond := range map[string]func(http.ResponseWriter, *http.Request){
		"a refusal": func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(404) },
		"too long":  func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(make([]byte, maxMasterSize+1)) },
	} {
		other.respond = respond
		if w := get(s, base+MasterFile(liveID)+"?"+tokenQuery); w.Code != 503 {
			t.Errorf("%s: %d %s", name, w.Code, w.Body)
		}
	}
	// A playlist that an older node has already steered is left unchanged.
	other.respond = func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "#EXTM3U\n#EXT-X-CONTENT-STEERING:x\n")
	}
	if w := get(s, base+MasterFile(liveID)+"?"+tokenQuery); w.Code != 200 || !strings.HasPrefix(w.Body.String(), "#EXTM3U\n#EXT-X-CONTENT-STEERING:x\n") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	other.dead = true
	if w := get(s, base+MasterFile(liveID)+"?"+tokenQuery); w.Code != 404 {
		t.Errorf("no node has the recording: %d", w.Code)
	}
}

// TestSteeredRewind checks that rewinding viewers are steered to the recording nodes.
func TestSteeredRewind(t *testing.T) {
	f := newFeed(t)
	f.begin().seconds(30)
	l := f.onAir(time.Hour)
	s := newServer(t, l, f.hub, nil)
	other := &otherNode{holders: []string{"node-c"}}
	s.EnableForwarding(other)
	s.Steer(pathways)
	text := get(s, base+PastFile).Body.String()
	want := []string{"aaaaaaaa", "", "cccccccc", "https://c.example:8443" + base, "bbbbbbbb", "https://b.example" + base}
	if got := listedPathways(text); !slices.Equal(got, want) || !strings.Contains(text, `SERVER-URI="dvr-steering.json"`) || !strings.Contains(text, "\ndvr-main.m3u8\n") {
		t.Errorf("%q; want %q\n%s", got, want, text)
	}
	if order, reload := priority(t, s, base+rewindSteeringFile); !slices.Equal(order, []string{"aaaaaaaa", "cccccccc", "bbbbbbbb"}) || reload != rewindSteeringFile {
		t.Errorf("%q, reload at %s", order, reload)
	}
	// Without a local recording or local viewers, the playlist comes from the recording node.
	idle := newFeed(t)
	remoteLibrary := idle.onAir(time.Hour)
	remoteLibrary.lives[liveID] = Live{Session: secondSession, Back: time.Hour}
	s = newServer(t, remoteLibrary, idle.hub, nil)
	other.respond = func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write(m3u8.AppendMultivariant(nil, m3u8.Variant{URI: "dvr-main.m3u8", Bandwidth: 1}))
	}
	s.EnableForwarding(other)
	s.Steer(pathways)
	if got := listedPathways(get(s, base+PastFile).Body.String()); !slices.Equal(got, want) {
		t.Errorf("forwarded: %q; want %q", got, want)
	}
	if order, _ := priority(t, s, base+rewindSteeringFile); order[0] != "cccccccc" {
		t.Errorf("%q", order)
	}
	// Remaining viewers are still steered after the stream ends.
	delete(remoteLibrary.lives, liveID)
	if order, _ := priority(t, s, base+rewindSteeringFile); len(order) != 3 {
		t.Errorf("%q", order)
	}
}

// TestPlayersWithoutSteering checks that parsers and players without steering support can read
// steered playlists while one node is down.
func TestPlayersWithoutSteering(t *testing.T) {
	f := replayOf(t)
	s := newServer(t, f.replay(), f.hub, nil)
	a, b, dead := httptest.NewServer(s), httptest.NewServer(s), httptest.NewServer(s)
	defer a.Close()
	defer b.Close()
	dead.Close()
	all := []hls.Pathway{
		{ID: "aaaaaaaa", URL: a.URL, Own: true, Near: true, Up: true},
		{ID: "bbbbbbbb", URL: b.URL, Near: true, Up: true},
		{ID: "dddddddd", URL: dead.URL},
	}
	s.Steer(func() []hls.Pathway { return all })
	running := newFeed(t)
	running.begin().seconds(10)
	dvr := newServer(t, running.onAir(time.Hour), running.hub, nil)
	dvr.Steer(func() []hls.Pathway { return all })
	lists := []mediacheck.Playlist{
		{Name: "the replay", Text: get(s, base+MasterFile(liveID)).Body.String()},
		{Name: "the rewind", Text: get(dvr, base+PastFile).Body.String()},
	}
	v, err := mediacheck.Parse(t.Context(), lists, nil)
	assert.NoError(t, err)
	for parser, results := range map[string][]mediacheck.PlaylistResult{"hls-parser": v.HLSParser, "m3u8-parser": v.M3U8Parser} {
		for i, r := range results {
			if len(r.Errors) > 0 || r.Variants != 2*len(all) {
				t.Errorf("%s on %s playlist: %+v\n%s", parser, lists[i].Name, r, lists[i].Text)
			}
		}
	}
	url := a.URL + base + MasterFile(liveID)
	streams, _, err := mediacheck.FFProbe(t.Context(), url) // ffprobe warns about the dead node
	if err != nil || len(streams) < 2 || streams[0].Codec != "h264" || streams[1].Codec != "aac" {
		t.Errorf("ffprobe: %+v, %v", streams, err)
	}
	d, _, err := mediacheck.Decode(t.Context(), url, 60)
	if err != nil || d.Video < f.totalFrames-1 || d.Audio < 14*46 {
		t.Errorf("ffmpeg decoded %+v, want %d frames (%v)", d, f.totalFrames-1, err)
	}
}
