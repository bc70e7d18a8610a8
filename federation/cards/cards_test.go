package cards

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
	"golang.org/x/net/html"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/avatars"
	"shoal/internal/catalog/playlists"
	"shoal/internal/catalog/shortlinks"
	"shoal/internal/testkit/assert"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const base = "https://shoal.example"

// injection tries to escape from the surrounding markup.
const injection = `Tea & "Biscuits" </title></script><script>alert(1)</script><!-- '`

// fixture has Cards over a real catalog, with the account alice and her channel.
type fixture struct {
	*testing.T
	state   *fsmtest.State
	catalog *catalog.Catalog
	channel catalog.Channel
	cards   *Cards
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	s := &fixture{T: t, state: fsmtest.New(t, func(reg *state.Registry) {
		catalog.Register(reg)
		avatars.Register(reg)
		playlists.Register(reg)
		shortlinks.Register(reg)
	})}
	s.catalog = catalog.New(s.state, s.state)
	s.cards = New(s.catalog, avatars.New(s.state, s.state), func(r *http.Request) (string, error) {
		if r.Host == "bad" {
			return "", errors.New("no host")
		}
		return base, nil
	})
	_, err := s.catalog.CreateUser(t.Context(), catalog.NewUser{
		Name: "alice", Role: catalog.RegularUser, PasswordHash: "hash", Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited,
	})
	assert.NoError(t, err)
	text := injection
	ch, err := s.catalog.UpdateChannel(t.Context(), "alice_channel", catalog.ChannelChange{Description: &text})
	assert.NoError(t, err)
	s.channel = ch
	return s
}

// startStream creates a stream and starts a broadcast.
func (s *fixture) startStream(name string, privacy catalog.Privacy) catalog.Video {
	s.Helper()
	s.state.Advance(time.Minute)
	n := catalog.NewLive{ChannelID: s.channel.ID, Name: name, Description: name + "\n\nmore", Privacy: privacy}
	if privacy == catalog.PasswordProtected {
		n.PasswordHashes = []string{"hash"}
	}
	v, err := s.catalog.CreateLive(s.Context(), n)
	assert.NoError(s, err)
	_, err = s.catalog.BeginSession(s.Context(), catalog.NewSession{Video: v.UUID, At: s.state.Now(), MaxLives: catalog.Unlimited, MaxUser: catalog.Unlimited})
	assert.NoError(s, err)
	return v
}

// parseHead parses an HTML head and returns its metadata by name. Links are keyed by rel and type,
// and the title by "title".
func parseHead(t *testing.T, head string) map[string]string {
	t.Helper()
	doc, err := html.Parse(strings.NewReader("<!doctype html><html><head>" + head + "</head><body><p>end</p></body></html>"))
	assert.NoError(t, err)
	tags := map[string]string{}
	for n := range doc.Descendants() {
		if n.Type == html.CommentNode || n.Type == html.ElementNode && !strings.Contains(" html head body p title meta link script ", " "+n.Data+" ") {
			t.Errorf("injected element: %q", n.Data)
		}
		at := map[string]string{}
		for _, a := range n.Attr {
			at[a.Key] = a.Val
		}
		switch n.Data {
		case "title":
			tags["title"] = n.FirstChild.Data
		case "meta":
			tags[at["name"]+at["property"]] = at["content"]
		case "link":
			tags[strings.TrimSpace(at["rel"]+" "+at["type"])] += at["href"]
		case "script":
			if at["type"] != "application/ld+json" || tags["data"] != "" {
				t.Errorf("a script: %v", n.Attr)
			}
			tags["data"] = n.FirstChild.Data
		}
	}
	return tags
}

func checkTags(t *testing.T, got, want map[string]string) {
	t.Helper()
	for name, text := range want {
		if got[name] != text {
			t.Errorf("%s is %q; want %q", name, got[name], text)
		}
	}
}

func TestVideo(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	v := s.startStream(injection, catalog.Public)
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	head := s.cards.Video(r, v.UUID)
	if !strings.HasPrefix(head, "<title>") {
		t.Errorf("the title does not come first: %s", head)
	}
	tags := parseHead(t, head)
	page := base + "/w/" + catalog.ShortUUID(v.UUID)
	checkTags(t, tags, map[string]string{
		"title": injection + " · Shoal", "description": injection + " more", "og:title": injection, "og:site_name": "Shoal", "og:type": "video.other",
		"og:url": page, "canonical": page, "twitter:card": "player", "twitter:player": base + "/videos/embed/" + v.UUID, "robots": "",
		"alternate application/json+oembed": base + "/services/oembed?format=json&url=" + url.QueryEscape(page),
		"alternate application/rss+xml":     base + "/feeds/videos.xml?videoChannelName=alice_channel",
	})
	var data videoObject
	assert.NoError(t, json.Unmarshal([]byte(tags["data"]), &data))
	if data.Type != "VideoObject" || data.Name != injection || data.Publication == nil || !data.Publication.Live || data.Publication.Start == "" || data.Publication.End != "" {
		t.Errorf("%s", tags["data"])
	}
	if again := s.cards.Video(r, v.UUID); again != head {
		t.Error("an unchanged page rendered differently")
	}
	checkTags(t, parseHead(t, s.cards.Video(r, s.startStream("By link", catalog.Unlisted).UUID)), map[string]string{"og:title": "By link", "robots": "noindex"})
}

// TestRestrictedVideos checks that a video has no card unless anyone with the link may watch it.
func TestRestrictedVideos(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	for _, p := range []catalog.Privacy{catalog.Private, catalog.Internal, catalog.PasswordProtected} {
		v := s.startStream("Secret", p)
		if head := s.cards.Video(httptest.NewRequest(http.MethodGet, "/", nil), v.UUID); head != "" {
			t.Errorf("privacy %d: %s", p, head)
		}
		if w := s.embed("url=" + base + "/w/" + v.UUID); w.Code != http.StatusUnauthorized || strings.Contains(w.Body.String(), "Secret") {
			t.Errorf("privacy %d: %d %s", p, w.Code, w.Body)
		}
	}
}

func TestOwners(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	checkTags(t, parseHead(t, s.cards.Channel(r, "alice_channel")), map[string]string{
		"title": s.channel.DisplayName + " · Shoal", "description": injection, "canonical": base + "/c/alice_channel", "og:type": "profile",
		"alternate application/rss+xml": base + "/feeds/videos.xml?videoChannelName=alice_channel" + base + "/feeds/podcast/videos.xml?videoChannelId=1",
	})
	checkTags(t, parseHead(t, s.cards.Account(r, "alice")), map[string]string{"title": "alice · Shoal", "description": "alice · Shoal", "canonical": base + "/a/alice"})
	if s.cards.Channel(r, "nobody")+s.cards.Account(r, "nobody")+s.cards.Video(r, "nothing") != "" {
		t.Error("a nonexistent owner has a card")
	}
	r.Host = "bad"
	if head := s.cards.Account(r, "alice"); head != "" {
		t.Errorf("without a base URL: %s", head)
	}
}

// embed sends an oEmbed request.
func (s *fixture) embed(query string) *httptest.ResponseRecorder {
	s.Helper()
	w := httptest.NewRecorder()
	s.cards.ServeHTTP(w, httptest.NewRequest(http.MethodGet, OEmbed+"?"+query, nil))
	return w
}

func TestOEmbed(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	v := s.startStream(injection, catalog.Public)
	for query, size := range map[string][3]int{
		"url=" + url.QueryEscape(base+"/w/"+catalog.ShortUUID(v.UUID)):                 {560, 315, 850},
		"format=json&url=" + base + "/videos/watch/" + v.UUID + "/&maxwidth=1000":      {560, 315, 850},
		"url=" + base + "/videos/embed/" + v.UUID + "&maxwidth=280&maxheight=500":      {280, 157, 0},
		"url=" + base + "/videos/embed/" + v.UUID + "&maxwidth=400&maxheight=400":      {400, 225, 0},
		"url=" + url.QueryEscape("HTTPS://shoal.example/w/"+v.UUID) + "&maxheight=100": {177, 100, 0},
		"url=" + url.QueryEscape(base+"/w/"+v.UUID+"?stop=5s") + "&maxwidth=1&format=": {1, 1, 0},
	} {
		w := s.embed(query)
		var e oEmbed
		if err := json.Unmarshal(w.Body.Bytes(), &e); err != nil || w.Code != http.StatusOK {
			t.Fatalf("%s: %d %s", query, w.Code, w.Body)
		}
		if got := [3]int{e.Width, e.Height, e.ThumbnailWidth}; got != size || e.Type != "video" || e.Version != "1.0" || e.Title != injection {
			t.Errorf("%s: %+v", query, e)
		}
		frame, err := html.ParseFragment(strings.NewReader(e.HTML), nil)
		assert.NoError(t, err)
		found := 0
		for n := range frame[0].Descendants() {
			if n.Type == html.ElementNode && n.Data == "iframe" {
				found++
				for _, a := range n.Attr {
					if a.Key == "src" && a.Val != base+"/videos/embed/"+v.UUID || a.Key == "title" && a.Val != injection {
						t.Errorf("%s is %s", a.Key, a.Val)
					}
				}
			} else if n.Type == html.ElementNode && n.Data == "script" {
				t.Errorf("a script: %s", e.HTML)
			}
		}
		if found != 1 {
			t.Errorf("%d frames: %s", found, e.HTML)
		}
	}
	for query, status := range map[string]int{
		"": 400, "url=https://elsewhere.example/w/" + v.UUID: 400, "url=" + base + "/c/alice": 400, "url=%00": 400,
		"url=" + base + "/w/nothing": 404, "url=" + base + "/w/x&format=xml": 501, "url=" + base + "/w/x&maxwidth=-1": 400,
	} {
		if w := s.embed(query); w.Code != status {
			t.Errorf("%s: %d %s; want %d", query, w.Code, w.Body, status)
		}
	}
}

func TestOEmbedSharedLinks(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	store := shortlinks.New(s.state, s.state)
	s.cards.UseShortLinks(store)
	v := s.startStream("Concert", catalog.Public)
	assert.NoError(t, store.Add(t.Context(), &v, shortlinks.Link{Name: "chosen"}))
	assert.NoError(t, store.Add(t.Context(), &v, shortlinks.Link{Name: "random", AnyPrivacy: true}))
	for _, tt := range []struct {
		privacy catalog.Privacy
		path    string
		status  int
		query   string // of the embed's URL
	}{
		{catalog.Public, "/s/chosen", 200, ""},
		{catalog.Public, "/s/Chosen/?start=1m15s&api=1", 200, "?start=1m15s"},
		{catalog.Public, "/w/" + v.UUID + "?start=75", 200, "?start=75"},
		{catalog.Public, "/s/chosen?start=%22%3E%26api=1", 200, "?start=%22%3E%26api%3D1"},
		{catalog.Public, "/s/unknown", 404, ""},
		{catalog.Unlisted, "/s/random", 200, ""},
		{catalog.Unlisted, "/s/chosen", 404, ""},
		{catalog.Private, "/s/random", 401, ""},
		{catalog.Private, "/s/chosen", 404, ""},
	} {
		_, err := s.catalog.UpdateVideo(t.Context(), v.UUID, catalog.VideoChange{Privacy: &tt.privacy})
		assert.NoError(t, err)
		w := s.embed("url=" + url.QueryEscape(base+tt.path))
		body := w.Body.String()
		hasPlayer := strings.Contains(body, base+"/videos/embed/"+v.UUID+tt.query+`\"`)
		isRevealed := strings.Contains(body, v.UUID) || strings.Contains(body, v.Name)
		isOK := tt.status == http.StatusOK
		if w.Code != tt.status || hasPlayer != isOK || isRevealed != isOK {
			t.Errorf("%s with privacy %v: got %d %s, want %d", tt.path, tt.privacy, w.Code, body, tt.status)
		}
	}
}

func TestSummarize(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("é", 300)
	for text, want := range map[string]string{
		"": "", " \n ": "", "a\n\n b": "a b", long: strings.Repeat("é", maxDescriptionLength-1) + "…", "a " + long: "a …",
	} {
		if got := summarize(text); got != want {
			t.Errorf("%q gives %q", text, got)
		}
	}
}

// FuzzHead checks that text cannot inject markup.
func FuzzHead(f *testing.F) {
	f.Add(injection)
	f.Add("\u2028</SCRIPT\n><b")
	f.Fuzz(func(t *testing.T, text string) {
		h := &head{origin: base, description: text}
		h.title("x" + text)
		h.meta("name", "description", text)
		h.link("alternate", "application/rss+xml", text, text)
		v := catalog.Video{Name: text, Tags: []string{text}}
		h.jsonLD(newVideoObject(&v, h, text, text, text))
		parseHead(t, h.String())
	})
}

// TestGuessedIDs checks that guessing numeric IDs reveals neither unlisted videos nor videos that
// are still processing.
func TestGuessedIDs(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	hidden := s.startStream("A secret", catalog.Unlisted)
	upload, err := s.catalog.CreateUpload(t.Context(), catalog.NewUpload{ChannelID: s.channel.ID, Name: "A secret", Node: "n1"})
	assert.NoError(t, err)
	for ref, described := range map[string]bool{
		strconv.FormatInt(hidden.ID, 10): false, hidden.UUID: true, catalog.ShortUUID(hidden.UUID): true, strconv.FormatInt(upload.ID, 10): false, upload.UUID: false,
	} {
		r := httptest.NewRequest(http.MethodGet, "/w/"+ref, http.NoBody)
		if head := s.cards.Video(r, ref); (head != "") != described {
			t.Errorf("%s: %.200s", ref, head)
		}
		if w := s.embed("url=" + url.QueryEscape(base+"/w/"+ref)); (w.Code == http.StatusOK) != described || strings.Contains(w.Body.String(), "secret") != described {
			t.Errorf("%s: %d %s", ref, w.Code, w.Body)
		}
	}
}
