package feeds

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/subscriptions"
	"shoal/internal/testkit/assert"
)

func TestRSS(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	s.populate()
	for _, path := range []string{"/feeds/videos.xml", "/feeds/videos.rss", "/feeds/videos.rss2?accountName=alice", "/feeds/videos.xml?sort=-publishedAt&videoChannelName=alice_channel"} {
		w := s.get(path)
		if w.Code != http.StatusOK {
			t.Fatalf("%s: %d %s", path, w.Code, w.Body)
		}
		channel := validator{t}.rss(parse(t, w.Body.Bytes()))
		items := channel.all("item")
		if got := titles(items); got != "Now on|"+injection {
			t.Errorf("%s: %s", path, got)
		}
		if got := items[1].all("enclosure"); len(got) != 1 || got[0].attr("type") != typeMP4 || got[0].attr("length") != fmt.Sprint(1<<30) {
			t.Errorf("%s: %v", path, got)
		}
		if want := "<p>First line<br>second &lt;b&gt;line&lt;/b&gt;</p><p>https://shoal.example</p>"; items[1].text("description") != want {
			t.Errorf("%s: %s", path, items[1].text("description"))
		}
		if got := channel.all("atom:link")[0].attr("href"); got != base+path {
			t.Errorf("%s has the self link %s", path, got)
		}
	}
}

// Callers that predate Sizes, Podcast and FaceFile set only Size.
func TestOptionsWithOnlySize(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	s.populate()
	o := s.feeds.Options
	o.Sizes, o.Podcast, o.FaceFile = nil, nil, nil
	o.Size = func(*catalog.Video) int64 { return 4711 }
	s.feeds = New(o)
	w := s.get(fmt.Sprintf("/feeds/podcast/videos.xml?videoChannelId=%d", s.channel.ID))
	if !strings.Contains(w.Body.String(), `length="4711"`) {
		t.Errorf("no enclosure of that size: %d %s", w.Code, w.Body)
	}
}

func TestAtom(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	validator{t}.atom(parse(t, s.get("/feeds/videos.atom?accountId=1").Body.Bytes())) // still empty
	s.populate()
	root := parse(t, s.get("/feeds/videos.atom").Body.Bytes())
	validator{t}.atom(root)
	if got := len(root.all("atom:entry")); got != 2 {
		t.Errorf("%d entries", got)
	}
}

func TestJSON(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	s.populate()
	var f jsonFeed
	w := s.get("/feeds/videos.json")
	assert.NoError(t, json.Unmarshal(w.Body.Bytes(), &f))
	if f.Version != "https://jsonfeed.org/version/1.1" || f.Title == "" || f.Self != base+"/feeds/videos.json" || len(f.Items) != 2 {
		t.Errorf("%s", w.Body)
	}
	for _, i := range f.Items {
		if i.ID == "" || i.Title == "" || len(i.Attachments) != 1 || i.Attachments[0].Type == "" {
			t.Errorf("%+v", i)
		}
		validator{t}.link("item", i.URL)
		validator{t}.time(time.RFC3339, i.Published)
	}
	if f.Items[1].Title != injection || f.Items[1].Attachments[0].Duration != 3600 {
		t.Errorf("%+v", f.Items[1])
	}
}

func TestPodcast(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	s.populate()
	w := s.get(fmt.Sprintf("/feeds/podcast/videos.xml?videoChannelId=%d", s.channel.ID))
	channel := validator{t}.rss(parse(t, w.Body.Bytes()))
	validator{t}.podcast(channel)
	if got := titles(channel.all("item")); got != injection {
		t.Error(got)
	}
	states := map[string]string{}
	for _, i := range channel.all("podcast:liveItem") {
		states[i.text("title")] = i.attr("status")
	}
	if want := map[string]string{"Later": "pending", "Now on": "live", "Gone by": "ended"}; fmt.Sprint(states) != fmt.Sprint(want) {
		t.Errorf("%v; want %v", states, want)
	}
}

func TestRemoteVideos(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	at := "https://other.example"
	v := catalog.Video{
		UUID: "0a0a0a0a-0000-4000-9000-000000000001", Name: "Harbour", Comments: 1, State: catalog.Published, Duration: time.Minute,
		Published: s.state.Now(), Updated: s.state.Now(),
		Channel: catalog.Channel{
			Name: "boats@other.example", DisplayName: "Boats", URL: at + "/video-channels/boats",
			Account: catalog.Account{Name: "bob@other.example", DisplayName: "Bob", URL: at + "/accounts/bob"},
		},
		Remote: &catalog.Remote{URL: at + "/videos/watch/1", Host: "other.example", Page: at + "/w/1", Playlist: at + "/1.m3u8", Fetched: s.state.Now()},
	}
	if left, err := s.catalog.PutElsewhere(t.Context(), []catalog.Video{v}); err != nil || len(left) > 0 {
		t.Fatal(left, err)
	}
	for path, want := range map[string]string{
		"/feeds/videos.xml": "Harbour", "/feeds/videos.xml?isLocal=true": "", "/feeds/videos.xml?videoChannelName=boats@other.example": "Harbour",
	} {
		if got := titles(parse(t, s.get(path).Body.Bytes()).Kids[0].all("item")); got != want {
			t.Errorf("%s: %q; want %q", path, got, want)
		}
	}
	if w := s.get("/feeds/podcast/videos.xml?videoChannelName=boats@other.example"); w.Code != http.StatusBadRequest {
		t.Errorf("podcast of a remote channel: %d", w.Code)
	}
}

// TestSubscriptions checks that a user's feed token gives access to the public videos of their
// subscriptions.
func TestSubscriptions(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	s.populate()
	ctx := t.Context()
	bob, err := s.catalog.CreateUser(ctx, catalog.NewUser{Name: "bob", Role: catalog.RegularUser, PasswordHash: "hash", Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited})
	assert.NoError(t, err)
	token, err := s.subscriptions.FeedToken(ctx, bob.ID)
	assert.NoError(t, err)
	path := fmt.Sprintf("/feeds/subscriptions.xml?accountId=%d&token=%s", bob.Account.ID, token)
	expect := func(what, want string) {
		t.Helper()
		w := s.get(path)
		if w.Code != http.StatusOK {
			t.Fatalf("%s: %d %s", what, w.Code, w.Body)
		}
		if got := titles(validator{t}.rss(parse(t, w.Body.Bytes())).all("item")); got != want {
			t.Errorf("%s: %q; want %q", what, got, want)
		}
		if got := w.Header().Get("Cache-Control"); !strings.HasPrefix(got, "private") {
			t.Errorf("%s: Cache-Control is %q", what, got)
		}
	}
	expect("bob follows nobody", "")
	assert.NoError(t, s.subscriptions.Subscribe(ctx, bob.ID, subscriptions.Channel{Name: s.channel.Name}))
	expect("bob follows alice's channel", "Now on|"+injection)
	validator{t}.atom(parse(t, s.get(strings.Replace(path, ".xml", ".atom", 1)).Body.Bytes()))
	if w := s.get(fmt.Sprintf("/feeds/subscriptions.xml?accountId=%d&token=%s", s.channel.Account.ID, token)); w.Code != http.StatusForbidden {
		t.Errorf("bob's token opens alice's feed: %d", w.Code)
	}
	s.muted.Accounts = []string{"alice"}
	s.state.Advance(time.Second)
	_, err = s.subscriptions.RenewFeed(ctx, s.channel.Account.UserID) // the state has changed
	assert.NoError(t, err)
	expect("bob mutes alice", "")
	_, err = s.subscriptions.RenewFeed(ctx, bob.ID)
	assert.NoError(t, err)
	if w := s.get(path); w.Code != http.StatusForbidden {
		t.Errorf("the old token: %d", w.Code)
	}
}

func TestInvalidRequests(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	for path, want := range map[string]int{
		"/feeds/videos.pdf": 404, "/feeds/other.xml": 404, "/feeds/videos": 404, "/feeds/": 404, "/feeds/videos.xml/": 404,
		"/feeds/videos.xml?accountName=nobody": 404, "/feeds/videos.xml?videoChannelId=99": 404, "/feeds/videos.xml?videoChannelId=x": 400,
		"/feeds/videos.xml?accountId=-1": 400, "/feeds/videos.xml?sort=colour": 400, "/feeds/podcast/videos.xml": 400,
		"/feeds/subscriptions.xml": 400, "/feeds/subscriptions.json?accountId=1": 400, "/feeds/subscriptions.atom?accountId=1&token=x": 403,
		"/feeds/subscriptions.xml?accountId=99&token=x": 404, "/feeds/subscriptions.pdf": 404,
		"/feeds/videos.xml?accountName=" + strings.Repeat("a", 301): 400,
	} {
		if w := s.get(path); w.Code != want || w.Header().Get("Content-Type") != "application/problem+json" {
			t.Errorf("%s: %d %s; want %d", path, w.Code, w.Body, want)
		}
	}
	w := httptest.NewRecorder()
	s.feeds.ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/feeds/videos.xml", nil))
	if w.Code != http.StatusMethodNotAllowed {
		t.Errorf("POST: %d", w.Code)
	}
}

// TestCaching checks that a feed is rendered once per state, supports conditional requests and is
// never stale.
func TestCaching(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	s.populate()
	first := s.get("/feeds/videos.xml?nothing=1")
	if a, ok := s.feeds.cache.get(s.catalog.Index(), base+"/feeds/videos.xml"); !ok || first.Body.String() != string(a.body) {
		t.Error("the feed is not cached, or its cache key includes arbitrary parameters")
	}
	if again := s.get("/feeds/videos.xml", "If-None-Match", first.Header().Get("Etag")); again.Code != http.StatusNotModified {
		t.Errorf("conditional request: %d", again.Code)
	}
	s.begin(s.createStream("Breaking news", catalog.Public, false))
	if !strings.Contains(s.get("/feeds/videos.xml").Body.String(), "Breaking news") {
		t.Error("the feed is stale")
	}
}

// TestSizeLimits checks the limits on cache size and feed length.
func TestSizeLimits(t *testing.T) {
	t.Parallel()
	var s feedCache
	for i := range 100 {
		s.put(7, fmt.Sprint(i), newResponse(make([]byte, maxCacheBytes/10), ""))
	}
	if s.size > maxCacheBytes || len(s.byURL) > 10 {
		t.Errorf("%d bytes cached in %d responses", s.size, len(s.byURL))
	}
	st := newFixture(t)
	for i := range maxVideos + 5 {
		st.begin(st.createStream(fmt.Sprint("Number ", i), catalog.Public, false))
	}
	if got := len(parse(t, st.get("/feeds/videos.xml").Body.Bytes()).Kids[0].all("item")); got != maxVideos {
		t.Errorf("%d items; want %d", got, maxVideos)
	}
}

func FuzzQuery(f *testing.F) {
	f.Add("accountName=a&videoChannelId=1", int(podcastFeed))
	f.Add("sort=-views&nsfw=true&isLocal=x", int(videosFeed))
	f.Add("accountId=1&token=x&videoChannelName=y", int(subscriptionsFeed))
	f.Fuzz(func(t *testing.T, raw string, of int) {
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		r.URL.RawQuery = raw
		q, err := parseQuery(r.URL.Query(), feedKind(of))
		if err != nil {
			return
		}
		r.URL.RawQuery = strings.TrimPrefix(q.String(), "?")
		if again, err := parseQuery(r.URL.Query(), feedKind(of)); err != nil || again != q {
			t.Errorf("%q is %+v, then %+v, %v", raw, q, again, err)
		}
	})
}
