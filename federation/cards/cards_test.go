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
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const base = "https://shoal.example"

// nasty is what somebody might write to get out of where texts stand.
const nasty = `Tea & "Biscuits" </title></script><script>alert(1)</script><!-- '`

// stand is cards over a real catalog, with the account alice and her channel.
type stand struct {
	*testing.T
	state   *fsmtest.State
	catalog *catalog.Catalog
	channel catalog.Channel
	cards   *Cards
}

func newStand(t *testing.T) *stand {
	t.Helper()
	s := &stand{T: t, state: fsmtest.New(t, func(reg *state.Registry) { catalog.Register(reg); avatars.Register(reg); playlists.Register(reg) })}
	s.catalog = catalog.New(s.state, s.state)
	s.cards = New(s.catalog, avatars.New(s.state, s.state), func(r *http.Request) (string, error) {
		if r.Host == "bad" {
			return "", errors.New("no host")
		}
		return base, nil
	})
	if _, err := s.catalog.CreateUser(t.Context(), catalog.NewUser{
		Name: "alice", Role: catalog.RegularUser, PasswordHash: "hash", Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited,
	}); err != nil {
		t.Fatal(err)
	}
	text := nasty
	ch, err := s.catalog.UpdateChannel(t.Context(), "alice_channel", catalog.ChannelChange{Description: &text})
	if err != nil {
		t.Fatal(err)
	}
	s.channel = ch
	return s
}

// live makes a live that is on the air.
func (s *stand) live(name string, privacy catalog.Privacy) catalog.Video {
	s.Helper()
	s.state.Advance(time.Minute)
	n := catalog.NewLive{ChannelID: s.channel.ID, Name: name, Description: name + "\n\nmore", Privacy: privacy}
	if privacy == catalog.PasswordProtected {
		n.PasswordHashes = []string{"hash"}
	}
	v, err := s.catalog.CreateLive(s.Context(), n)
	if err != nil {
		s.Fatal(err)
	}
	if _, err := s.catalog.BeginSession(s.Context(), catalog.NewSession{Video: v.UUID, At: s.state.Now(), MaxLives: catalog.Unlimited, MaxUser: catalog.Unlimited}); err != nil {
		s.Fatal(err)
	}
	return v
}

// read parses a head as browsers do, and gives its facts by name; links by their rel and type, the title as "title".
func read(t *testing.T, head string) map[string]string {
	t.Helper()
	doc, err := html.Parse(strings.NewReader("<!doctype html><html><head>" + head + "</head><body><p>end</p></body></html>"))
	if err != nil {
		t.Fatal(err)
	}
	facts := map[string]string{}
	for n := range doc.Descendants() {
		if n.Type == html.CommentNode || n.Type == html.ElementNode && !strings.Contains(" html head body p title meta link script ", " "+n.Data+" ") {
			t.Errorf("somebody wrote an element of the page: %q", n.Data)
		}
		at := map[string]string{}
		for _, a := range n.Attr {
			at[a.Key] = a.Val
		}
		switch n.Data {
		case "title":
			facts["title"] = n.FirstChild.Data
		case "meta":
			facts[at["name"]+at["property"]] = at["content"]
		case "link":
			facts[strings.TrimSpace(at["rel"]+" "+at["type"])] += at["href"]
		case "script":
			if at["type"] != "application/ld+json" || facts["data"] != "" {
				t.Errorf("a script: %v", n.Attr)
			}
			facts["data"] = n.FirstChild.Data
		}
	}
	return facts
}

// want holds facts against those wanted.
func want(t *testing.T, got, want map[string]string) {
	t.Helper()
	for name, text := range want {
		if got[name] != text {
			t.Errorf("%s is %q; want %q", name, got[name], text)
		}
	}
}

func TestVideo(t *testing.T) {
	t.Parallel()
	s := newStand(t)
	v := s.live(nasty, catalog.Public)
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	head := s.cards.Video(r, v.UUID)
	if !strings.HasPrefix(head, "<title>") {
		t.Errorf("the title is not the first: %s", head)
	}
	facts := read(t, head)
	page := base + "/w/" + catalog.ShortUUID(v.UUID)
	want(t, facts, map[string]string{
		"title": nasty + " · Shoal", "description": nasty + " more", "og:title": nasty, "og:site_name": "Shoal", "og:type": "video.other",
		"og:url": page, "canonical": page, "twitter:card": "player", "twitter:player": base + "/videos/embed/" + v.UUID, "robots": "",
		"alternate application/json+oembed": base + "/services/oembed?format=json&url=" + url.QueryEscape(page),
		"alternate application/rss+xml":     base + "/feeds/videos.xml?videoChannelName=alice_channel",
	})
	var data videoObject
	if err := json.Unmarshal([]byte(facts["data"]), &data); err != nil {
		t.Fatal(err)
	}
	if data.Type != "VideoObject" || data.Name != nasty || data.Publication == nil || !data.Publication.Live || data.Publication.Start == "" || data.Publication.End != "" {
		t.Errorf("%s", facts["data"])
	}
	if again := s.cards.Video(r, v.UUID); again != head {
		t.Error("a page that nobody changed is another one each time")
	}
	want(t, read(t, s.cards.Video(r, s.live("By link", catalog.Unlisted).UUID)), map[string]string{"og:title": "By link", "robots": "noindex"})
}

// TestHidden holds that nothing is told of what not everybody with the link may see.
func TestHidden(t *testing.T) {
	t.Parallel()
	s := newStand(t)
	for _, p := range []catalog.Privacy{catalog.Private, catalog.Internal, catalog.PasswordProtected} {
		v := s.live("Secret", p)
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
	s := newStand(t)
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	want(t, read(t, s.cards.Channel(r, "alice_channel")), map[string]string{
		"title": s.channel.DisplayName + " · Shoal", "description": nasty, "canonical": base + "/c/alice_channel", "og:type": "profile",
		"alternate application/rss+xml": base + "/feeds/videos.xml?videoChannelName=alice_channel" + base + "/feeds/podcast/videos.xml?videoChannelId=1",
	})
	want(t, read(t, s.cards.Account(r, "alice")), map[string]string{"title": "alice · Shoal", "description": "alice · Shoal", "canonical": base + "/a/alice"})
	if s.cards.Channel(r, "nobody")+s.cards.Account(r, "nobody")+s.cards.Video(r, "nothing") != "" {
		t.Error("something is told of nobody")
	}
	r.Host = "bad"
	if head := s.cards.Account(r, "alice"); head != "" {
		t.Errorf("without an address: %s", head)
	}
}

// embed asks for a video as oEmbed.
func (s *stand) embed(query string) *httptest.ResponseRecorder {
	s.Helper()
	w := httptest.NewRecorder()
	s.cards.ServeHTTP(w, httptest.NewRequest(http.MethodGet, OEmbed+"?"+query, nil))
	return w
}

func TestOEmbed(t *testing.T) {
	t.Parallel()
	s := newStand(t)
	v := s.live(nasty, catalog.Public)
	for query, size := range map[string][3]int{
		"url=" + url.QueryEscape(base+"/w/"+catalog.ShortUUID(v.UUID)):                  {560, 315, 850},
		"format=json&url=" + base + "/videos/watch/" + v.UUID + "/&maxwidth=1000":       {560, 315, 850},
		"url=" + base + "/videos/embed/" + v.UUID + "&maxwidth=280&maxheight=500":       {280, 157, 0},
		"url=" + base + "/videos/embed/" + v.UUID + "&maxwidth=400&maxheight=400":       {400, 225, 0},
		"url=" + url.QueryEscape("HTTPS://shoal.example/w/"+v.UUID) + "&maxheight=100":  {177, 100, 0},
		"url=" + url.QueryEscape(base+"/w/"+v.UUID+"?start=5s") + "&maxwidth=1&format=": {1, 1, 0},
	} {
		w := s.embed(query)
		var e oEmbed
		if err := json.Unmarshal(w.Body.Bytes(), &e); err != nil || w.Code != http.StatusOK {
			t.Fatalf("%s: %d %s", query, w.Code, w.Body)
		}
		if got := [3]int{e.Width, e.Height, e.ThumbnailWidth}; got != size || e.Type != "video" || e.Version != "1.0" || e.Title != nasty {
			t.Errorf("%s: %+v", query, e)
		}
		frame, err := html.ParseFragment(strings.NewReader(e.HTML), nil)
		if err != nil {
			t.Fatal(err)
		}
		found := 0
		for n := range frame[0].Descendants() {
			if n.Type == html.ElementNode && n.Data == "iframe" {
				found++
				for _, a := range n.Attr {
					if a.Key == "src" && a.Val != base+"/videos/embed/"+v.UUID || a.Key == "title" && a.Val != nasty {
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

func TestShort(t *testing.T) {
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

// FuzzHead holds that no text gets out of where it stands.
func FuzzHead(f *testing.F) {
	f.Add(nasty)
	f.Add("\u2028</SCRIPT\n><b")
	f.Fuzz(func(t *testing.T, text string) {
		h := &head{origin: base, description: text}
		h.title("x" + text)
		h.meta("name", "description", text)
		h.link("alternate", "application/rss+xml", text, text)
		v := catalog.Video{Name: text, Tags: []string{text}}
		h.jsonLD(newVideoObject(&v, h, text, text, text))
		read(t, h.String())
	})
}

// TestGuessed tells nothing of a video that is not in lists to who counts through the numbers, nor of one that is in the making.
func TestGuessed(t *testing.T) {
	t.Parallel()
	s := newStand(t)
	hidden := s.live("A secret", catalog.Unlisted)
	film, err := s.catalog.CreateUpload(t.Context(), catalog.NewUpload{ChannelID: s.channel.ID, Name: "A secret", Node: "n1"})
	if err != nil {
		t.Fatal(err)
	}
	for ref, told := range map[string]bool{
		strconv.FormatInt(hidden.ID, 10): false, hidden.UUID: true, catalog.ShortUUID(hidden.UUID): true, strconv.FormatInt(film.ID, 10): false, film.UUID: false,
	} {
		r := httptest.NewRequest(http.MethodGet, "/w/"+ref, http.NoBody)
		if head := s.cards.Video(r, ref); (head != "") != told {
			t.Errorf("%s: %.200s", ref, head)
		}
		if w := s.embed("url=" + url.QueryEscape(base+"/w/"+ref)); (w.Code == http.StatusOK) != told || strings.Contains(w.Body.String(), "secret") != told {
			t.Errorf("%s: %d %s", ref, w.Code, w.Body)
		}
	}
}
