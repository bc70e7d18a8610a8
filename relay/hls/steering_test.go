package hls

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/testkit/assert"
)

// Nodes as seen from the first one.
var (
	ownNode    = Pathway{ID: "aaaaaaaa", URL: "https://a.example", Own: true, Near: true, Up: true, Load: 0.3}
	nearNode   = Pathway{ID: "bbbbbbbb", URL: "https://b.example/", Near: true, Up: true, Load: 0.5}
	farNode    = Pathway{ID: "cccccccc", URL: "https://c.example:8443", Up: true, Load: 0.1}
	httpNode   = Pathway{ID: "dddddddd", URL: "http://d.example", Near: true, Up: true}
	hiddenNode = Pathway{ID: "eeeeeeee", Near: true, Up: true} // unreachable for viewers
)

// with returns a modified copy of p.
func with(p Pathway, change func(*Pathway)) Pathway {
	change(&p)
	return p
}

func down(p *Pathway)       { p.Up = false }
func draining(p *Pathway)   { p.Up, p.Leaving = false, true }
func overloaded(p *Pathway) { p.Load = 0.95 }

// newSteeredServer returns a server that steers between the given pathways.
func newSteeredServer(t testing.TB, f *feed, gate Gate, all ...Pathway) *Server {
	t.Helper()
	s, err := New(f.hub, gate, echoArchive{}, DefaultConfig(), prometheus.NewRegistry())
	assert.NoError(t, err)
	t.Cleanup(s.Close)
	s.Steer(func() []Pathway { return all })
	return s
}

// overTLS sends a request as if over HTTPS.
func overTLS(s *Server, target string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodGet, target, nil)
	r.TLS = &tls.ConnectionState{}
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r)
	return w
}

// TestPathwaysListed checks which nodes the multivariant playlists list, and that they are
// unchanged when there is no choice.
func TestPathwaysListed(t *testing.T) {
	f := startedFeed(t)
	singleNode := newServer(t, f)
	local := func(p *Pathway) { p.URL = "http://10.0.0.1:8080" }
	for name, tc := range map[string]struct {
		all  []Pathway
		tls  bool
		want []string // alternating IDs and base URLs; nil for an unsteered playlist
	}{
		"no node":            {nil, true, nil},
		"one":                {[]Pathway{ownNode}, true, nil},
		"only one has a URL": {[]Pathway{ownNode, hiddenNode}, true, nil},
		"two":                {[]Pathway{ownNode, nearNode}, true, []string{"aaaaaaaa", "", "bbbbbbbb", "https://b.example"}},
		"own node first":     {[]Pathway{nearNode, farNode, ownNode}, true, []string{"aaaaaaaa", "", "bbbbbbbb", "https://b.example", "cccccccc", "https://c.example:8443"}},
		"dead nodes last":    {[]Pathway{ownNode, with(nearNode, down), farNode}, true, []string{"aaaaaaaa", "", "cccccccc", "https://c.example:8443", "bbbbbbbb", "https://b.example"}},
		"draining before dead": {
			[]Pathway{ownNode, with(nearNode, down), with(farNode, draining)}, true, []string{"aaaaaaaa", "", "cccccccc", "https://c.example:8443", "bbbbbbbb", "https://b.example"},
		},
		"own node hidden":   {[]Pathway{with(hiddenNode, func(p *Pathway) { p.Own = true }), nearNode, farNode}, true, []string{"eeeeeeee", "", "bbbbbbbb", "https://b.example", "cccccccc", "https://c.example:8443"}},
		"no http for https": {[]Pathway{ownNode, httpNode}, true, nil},
		"http nodes omitted for https": {
			[]Pathway{ownNode, httpNode, nearNode}, true, []string{"aaaaaaaa", "", "bbbbbbbb", "https://b.example"},
		},
		"https behind a proxy": {[]Pathway{ownNode, httpNode, nearNode}, false, []string{"aaaaaaaa", "", "bbbbbbbb", "https://b.example"}},
		"scheme from the instance URL": {
			[]Pathway{with(hiddenNode, func(p *Pathway) { p.Own, p.URL = true, "https://live.example" }), httpNode, nearNode}, false, []string{"eeeeeeee", "", "bbbbbbbb", "https://b.example"},
		},
		"http for http":     {[]Pathway{with(ownNode, local), httpNode, nearNode}, false, []string{"aaaaaaaa", "", "dddddddd", "http://d.example"}},
		"no such scheme":    {[]Pathway{ownNode, with(nearNode, func(p *Pathway) { p.URL = "javascript://b.example" })}, true, nil},
		"a quote":           {[]Pathway{ownNode, with(nearNode, func(p *Pathway) { p.URL = `https://b.example/"` })}, true, nil},
		"invalid host":      {[]Pathway{ownNode, with(nearNode, func(p *Pathway) { p.URL = "https://b example" })}, true, nil},
		"invalid ID":        {[]Pathway{ownNode, with(nearNode, func(p *Pathway) { p.ID = `b"` })}, true, nil},
		"without this node": {[]Pathway{nearNode, farNode}, true, nil},
	} {
		s := newSteeredServer(t, f, nil, tc.all...)
		for _, file := range []string{"master.m3u8", "classic.m3u8"} {
			request := func(s *Server) string {
				if tc.tls {
					return overTLS(s, base+file).Body.String()
				}
				return get(s, base+file).Body.String()
			}
			got, want := request(s), request(singleNode)
			if tc.want != nil {
				head, variants, _ := strings.Cut(want, "#EXT-X-STREAM-INF")
				want = head + `#EXT-X-CONTENT-STEERING:SERVER-URI="steering.json",PATHWAY-ID="` + tc.want[0] + "\"\n"
				for i := 0; i < len(tc.want); i += 2 {
					for line := range strings.Lines("#EXT-X-STREAM-INF" + variants) {
						switch line = strings.TrimSuffix(line, "\n"); {
						case line[0] == '#':
							line += `,PATHWAY-ID="` + tc.want[i] + `"`
						case tc.want[i+1] != "":
							line = tc.want[i+1] + base + line
						}
						want += line + "\n"
					}
				}
			}
			if got != want {
				t.Errorf("%s: %s is\n%s\nwant\n%s", name, file, got, want)
			}
		}
		if tc.want == nil {
			if w := overTLS(s, base+"steering.json"); tc.tls && w.Code != http.StatusTeapot {
				t.Errorf("%s: steering.json: %d; want the archive's response", name, w.Code)
			}
		}
	}
}

// TestPathwaysChange checks that a cached playlist is replaced when the nodes change.
func TestPathwaysChange(t *testing.T) {
	f := startedFeed(t)
	all := []Pathway{ownNode}
	s := newServer(t, f)
	s.Steer(func() []Pathway { return all })
	for _, tc := range []struct {
		now  []Pathway
		tls  bool
		want int // pathways
	}{
		{[]Pathway{ownNode}, true, 0},
		{[]Pathway{ownNode, nearNode}, true, 2},
		{[]Pathway{ownNode, nearNode}, true, 2},
		{[]Pathway{ownNode, nearNode, farNode}, true, 3},
		{[]Pathway{ownNode, nearNode, farNode}, false, 3},
		{[]Pathway{ownNode}, true, 0},
	} {
		all = tc.now
		for _, encoding := range []string{"", "gzip"} {
			body := plainText(t, s, encoding)
			if got := strings.Count(body, "PATHWAY-ID=") - strings.Count(body, "STEERING:"); got != tc.want*2 {
				t.Errorf("%d nodes: %d entries\n%s", len(tc.now), got, body)
			}
		}
	}
}

func plainText(t *testing.T, s *Server, encoding string) string {
	t.Helper()
	return decodedBody(t, get(s, base+"master.m3u8", "Accept-Encoding", encoding))
}

// manifest is a content steering manifest.
type manifest struct {
	Version  int      `json:"VERSION"`
	TTL      int      `json:"TTL"`
	Reload   string   `json:"RELOAD-URI"`
	Priority []string `json:"PATHWAY-PRIORITY"`
}

func readManifest(t *testing.T, w *httptest.ResponseRecorder) (m manifest) {
	t.Helper()
	d := json.NewDecoder(w.Body)
	d.DisallowUnknownFields()
	if err := d.Decode(&m); err != nil || w.Code != http.StatusOK {
		t.Fatalf("%d, %v", w.Code, err)
	}
	return m
}

func TestManifest(t *testing.T) {
	f := newFeed(t) // steering works before there is any media
	a, b, c := ownNode.ID, nearNode.ID, farNode.ID
	for name, tc := range map[string]struct {
		all    []Pathway
		query  string
		want   []string
		reload string
	}{
		"site, then load":              {[]Pathway{farNode, nearNode, ownNode}, "", []string{a, b, c}, ""},
		"less load":                    {[]Pathway{with(ownNode, overloaded), nearNode, farNode}, "", []string{b, a, c}, ""},
		"a draining node":              {[]Pathway{ownNode, with(nearNode, draining), farNode}, "", []string{a, c, b}, ""},
		"player on a draining node":    {[]Pathway{ownNode, with(nearNode, draining), farNode}, "_HLS_pathway=" + b, []string{a, c, b}, ""},
		"own node draining":            {[]Pathway{with(ownNode, draining), nearNode, farNode}, "_HLS_pathway=" + a, []string{b, c, a}, "https://b.example" + base + "steering.json"},
		"all running nodes draining":   {[]Pathway{with(ownNode, draining), with(nearNode, down), with(farNode, draining)}, "", []string{a, c}, ""},
		"dead nodes omitted":           {[]Pathway{ownNode, with(nearNode, down), farNode}, "", []string{a, c}, ""},
		"a player stays":               {[]Pathway{ownNode, nearNode, farNode}, "_HLS_pathway=" + b + "&_HLS_throughput=1", []string{b, a, c}, ""},
		"a quoted name":                {[]Pathway{ownNode, nearNode, farNode}, "_HLS_pathway=%22" + b + "%22", []string{b, a, c}, ""},
		"player leaves a distant node": {[]Pathway{ownNode, nearNode, farNode}, "_HLS_pathway=" + c, []string{a, b, c}, ""},
		"player leaves a dead node":    {[]Pathway{ownNode, with(nearNode, down), farNode}, "_HLS_pathway=" + b, []string{a, c}, ""},
		"all nodes distant":            {[]Pathway{with(ownNode, down), with(nearNode, down), farNode}, "", []string{c}, "https://c.example:8443" + base + "steering.json"},
		"own node down":                {[]Pathway{with(ownNode, down), nearNode, farNode}, "_HLS_pathway=" + a, []string{b, c}, "https://b.example" + base + "steering.json"},
		"all nodes down":               {[]Pathway{with(ownNode, down), with(nearNode, down)}, "", []string{a}, ""},
		"unknown pathway":              {[]Pathway{ownNode, nearNode}, "_HLS_pathway=zzzzzzzz", []string{a, b}, ""},
		"invalid pathway":              {[]Pathway{ownNode, nearNode}, "_HLS_pathway=%zz", []string{a, b}, ""},
		"http-only pathway":            {[]Pathway{ownNode, httpNode, nearNode}, "", []string{a, b}, ""},
	} {
		s := newSteeredServer(t, f, nil, tc.all...)
		w := get(s, base+"steering.json?"+tc.query)
		if h := w.Header(); h.Get("Content-Type") != "application/vnd.apple.steering-list" || h.Get("Access-Control-Allow-Origin") != "*" || h.Get("Cache-Control") != cachePrivatePlaylist {
			t.Errorf("%s: %v", name, h)
		}
		want := manifest{1, 10, tc.reload, tc.want}
		if want.Reload == "" {
			want.Reload = "steering.json"
		}
		if got := readManifest(t, w); got.Version != 1 || got.TTL != 10 || got.Reload != want.Reload || !slices.Equal(got.Priority, want.Priority) {
			t.Errorf("%s: %+v; want %+v", name, got, want)
		}
	}
}

// TestBusyNode checks that players move from a busy node to an idle one a few at a time.
func TestBusyNode(t *testing.T) {
	f := newFeed(t)
	countLeaving := func(s *Server) (n int) {
		for range 100 {
			if readManifest(t, get(s, base+"steering.json?_HLS_pathway="+ownNode.ID)).Priority[0] != ownNode.ID {
				n++
			}
		}
		return n
	}
	if n := countLeaving(newSteeredServer(t, f, nil, with(ownNode, overloaded), nearNode)); n != 100/steerAwayRatio {
		t.Errorf("%d of 100 leave", n)
	}
	if n := countLeaving(newSteeredServer(t, f, nil, with(ownNode, overloaded), with(nearNode, func(p *Pathway) { p.Load = 0.92 }), farNode)); n != 0 {
		t.Errorf("%d of 100 leave for a node as busy, or for another site", n)
	}
}

// TestPrivatePathways checks that every pathway carries the viewer's token, and that steering
// requires it.
func TestPrivatePathways(t *testing.T) {
	f := startedFeed(t)
	s := newSteeredServer(t, f, tokenGate{}, ownNode, nearNode)
	for _, file := range []string{"master.m3u8", "classic.m3u8"} {
		body := overTLS(s, base+file+"?"+tokenQuery).Body.String()
		if !strings.Contains(body, `SERVER-URI="steering.json?`+tokenQuery+`"`) || !strings.Contains(body, "https://b.example"+base) {
			t.Errorf("%s:\n%s", file, body)
		}
		for _, u := range listedURIs(body) {
			if !strings.HasSuffix(u, "?"+tokenQuery) && !strings.HasSuffix(u, noPartsQuery+"&"+tokenQuery) {
				t.Errorf("%s: %s has no token", file, u)
			}
		}
	}
	if m := readManifest(t, get(s, base+"steering.json?_HLS_pathway=aaaaaaaa&"+tokenQuery)); m.Reload != "steering.json?"+tokenQuery {
		t.Errorf("reload URI = %s", m.Reload)
	}
	for _, bad := range []string{"", "?videoFileToken=bad"} {
		if w := get(s, base+"steering.json"+bad); w.Code != http.StatusForbidden {
			t.Errorf("%q: %d", bad, w.Code)
		}
	}
	offline := newSteeredServer(t, f, tokenGate{}, with(ownNode, down), nearNode)
	if m := readManifest(t, get(offline, base+"steering.json?"+tokenQuery)); m.Reload != "https://b.example"+base+"steering.json?"+tokenQuery {
		t.Errorf("reload URI of a node being left = %s", m.Reload)
	}
}

func FuzzPathwayOf(f *testing.F) {
	for _, q := range []string{"_HLS_pathway=a", "_HLS_pathway=%22b%22&x", "x&_HLS_pathway=", "_HLS_pathway=%", "_HLS_pathway=a/b"} {
		f.Add(q)
	}
	fd := newFeed(f)
	s := newSteeredServer(f, fd, nil, ownNode, nearNode)
	f.Fuzz(func(t *testing.T, query string) {
		a := s.Answer(context.Background(), &Request{Method: http.MethodGet, Path: base + "steering.json", Query: query})
		var m manifest
		if err := json.Unmarshal(a.Body.data, &m); err != nil || len(m.Priority) != 2 {
			t.Errorf("%q: %s: %v", query, a.Body.data, err)
		}
	})
}
