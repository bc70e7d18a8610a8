package search

import (
	"bytes"
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/federation/search/sepia"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/searchtest"
)

const (
	originA = "https://a.example"
	originB = "https://b.example"
)

// fixture is a cluster of two nodes, n1 and n2, and two instances to crawl. Its clock is synctest's.
type fixture struct {
	*testing.T
	a, b    *searchtest.Origin
	network searchtest.Network
	config  *siteconfig.Store
	dir     string
	log     bytes.Buffer
	logger  *slog.Logger

	mu       sync.Mutex
	members  []Node
	running  map[string]*Service
	blocked  []string
	diskFull bool
	stop     map[string]func()
}

func withFixture(t *testing.T, test func(*fixture)) {
	synctest.Test(t, func(t *testing.T) {
		db := fsmtest.New(t, siteconfig.Register)
		f := &fixture{
			T: t, config: siteconfig.New(db, db), dir: t.TempDir(),
			a:       &searchtest.Origin{Videos: []searchtest.Object{searchtest.Video(originA, 2, "Red boat", "tags", []string{"sailing"})}},
			b:       &searchtest.Origin{Videos: []searchtest.Object{searchtest.Video(originB, 1, "Blue boat")}},
			members: []Node{{ID: "n1"}, {ID: "n2"}}, running: map[string]*Service{}, stop: map[string]func(){},
		}
		f.logger = slog.New(slog.NewTextHandler(&f.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
		f.network = searchtest.Network{"a.example": f.a, "b.example": f.b}
		f.start("n1")
		f.start("n2")
		test(f)
	})
}

func locked[T any](f *fixture, get func() T) T {
	f.mu.Lock()
	defer f.mu.Unlock()
	return get()
}

func (f *fixture) edit(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

func (f *fixture) node(id string) *Service {
	return locked(f, func() *Service { return f.running[id] })
}

func (f *fixture) start(id string) {
	s := New(Options{
		Dir: filepath.Join(f.dir, id), Settings: f.config, Client: f.network, Self: id, Log: f.logger,
		HasRoom: func() bool { return locked(f, func() bool { return !f.diskFull }) },
		Nodes:   func(context.Context) ([]Node, error) { return locked(f, func() []Node { return f.members }), nil },
		Blocks: func(context.Context) ([]string, []string, error) {
			return nil, locked(f, func() []string { return f.blocked }), nil
		},
		Open: func(_ context.Context, node, _ string) (net.Conn, error) {
			peer := f.node(node)
			if peer == nil {
				return nil, errors.New("down")
			}
			client, server := net.Pipe()
			go peer.ServePeer(id, server)
			return client, nil
		},
	})
	f.edit(func() { f.running[id] = s })
	ctx, cancel := context.WithCancel(f.Context())
	var done sync.WaitGroup
	done.Go(func() { _ = s.Run(ctx) })
	f.stop[id] = func() {
		cancel()
		done.Wait()
		f.edit(func() { delete(f.running, id) })
	}
	f.Cleanup(f.stop[id])
}

func (f *fixture) save(s Settings) {
	f.Helper()
	s.IntervalHours = 1
	s, err := f.node("n1").Prepare(f.Context(), s, nil)
	if err == nil {
		err = f.config.Set(f.Context(), SettingName, s)
	}
	assert.NoError(f, err)
}

func (f *fixture) crawl(instances string) {
	f.Helper()
	f.save(Settings{Mode: ModeIndex, Instances: instances})
	f.advance(time.Minute)
}

func (f *fixture) advance(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (f *fixture) handler(node string) http.Handler {
	return f.node(node).Handler(func(*http.Request) (Site, error) {
		return Site{"Boats & <friends> of the sea", "https://index.example"}, nil
	})
}

// request goes to n2, which forwards it.
func (f *fixture) request(method, path, body string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	f.handler("n2").ServeHTTP(w, httptest.NewRequest(method, Prefix+path, strings.NewReader(body)))
	return w
}

func (f *fixture) names(w *httptest.ResponseRecorder) string {
	f.Helper()
	var page struct{ Data []struct{ Name string } }
	if err := json.Unmarshal(w.Body.Bytes(), &page); err != nil || w.Code != http.StatusOK {
		f.Fatalf("status %d: %s", w.Code, w.Body)
	}
	var names []string
	for _, v := range page.Data {
		names = append(names, v.Name)
	}
	return strings.Join(names, "|")
}

func (f *fixture) expectResults(words, want string) {
	f.Helper()
	if got := f.names(f.request("GET", "/api/v1/search/videos?search="+words, "")); got != want {
		f.Errorf("%s found %q, want %q", words, got, want)
	}
}

func (f *fixture) status() Status {
	f.Helper()
	status, err := f.node("n2").Status(f.Context())
	assert.NoError(f, err)
	return status
}

func (f *fixture) hasFiles(node string) bool {
	_, err := os.Stat(filepath.Join(f.dir, node))
	return err == nil
}

func requests(o *searchtest.Origin) (all []searchtest.Request) {
	o.Edit(func() { all = slices.Clone(o.Requests) })
	return all
}

func TestOffCostsNothing(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.save(Settings{Mode: ModeOff, Instances: "a.example"})
		f.advance(time.Hour)
		if w := f.request("GET", "/api/v1/search/videos", ""); w.Code != http.StatusNotFound || f.hasFiles("n1") || len(requests(f.a)) > 0 {
			f.Errorf("status %d, files %v, requests %v", w.Code, f.hasFiles("n1"), requests(f.a))
		}
		f.crawl("a.example")
		f.expectResults("boat", "Red boat")
		f.save(Settings{Mode: ModeOff})
		if f.advance(time.Minute); f.hasFiles("n1") {
			f.Error("the index was not deleted")
		}
	})
}

func TestIndexAPI(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.a.Videos = append(f.a.Videos, searchtest.Video(originB, 7, "Forged boat"), searchtest.Video(originA, 999_999, "Future boat"), searchtest.Object{"uuid": "x"})
		f.a.Channels = []searchtest.Object{searchtest.Channel(originA, "boats"), searchtest.Channel("https://c.example", "remote")}
		f.a.Playlists = []searchtest.Object{searchtest.Playlist(originA, 1, "Best boats")}
		f.crawl("a.example b.example")
		f.expectResults("boat", "Red boat|Blue boat")
		f.expectResults("sailing", "Red boat")
		// PeerTube posts its parsed query string, in which numbers may still be strings.
		body := `{"search":"boat","start":0,"count":"10","sort":"-match","nsfw":"both","isLive":false,"durationMin":"60",
			"searchTarget":"search-index","nsfwFlagsExcluded":1,"blockedHosts":["a.example"],"blockedAccounts":[]}`
		if got := f.names(f.request("POST", "/api/v1/search/videos", body)); got != "Blue boat" {
			f.Errorf("POST found %q", got)
		}
		for path, want := range map[string]string{
			"/api/v1/search/videos?tagsOneOf[]=sailing&host=": `"thumbnailUrl":"https://a.example/lazy-static/thumbnails/`,
			"/api/v1/search/video-channels":                   `{"total":1,`,
			"/api/v1/search/video-playlists?search=boat":      `"embedUrl":"https://a.example/video-playlists/embed/`,
			"/api/v1/instances/hosts":                         `{"host":"a.example","videos":1,"channels":1,"playlists":1,`,
			"/api/v1/config":                                  `"indexedHostsCount":2`,
			"/api/v1/search/videos?count=501":                 "count must be",
			"/api/v1/search/videos?sort=secret":               "sort must be",
		} {
			if got := f.request("GET", path, "").Body.String(); !strings.Contains(got, want) {
				f.Errorf("%s returned %s, want %s", path, got, want)
			}
		}
		for body, want := range map[string]int{"[": 400, "null": 200, `{"nsfw":false}`: 200, `{"search":"` + strings.Repeat("x", maxBodyBytes): 413} {
			if got := f.request("POST", "/api/v1/search/videos", body).Code; got != want {
				f.Errorf("%.20s: status %d, want %d", body, got, want)
			}
		}
		var description struct {
			ShortName string
			URL       struct {
				Template string `xml:"template,attr"`
			} `xml:"Url"`
		}
		err := xml.Unmarshal(f.request("GET", "/opensearch.xml", "").Body.Bytes(), &description)
		if err != nil || description.ShortName != "Boats & <friends" || !strings.HasSuffix(description.URL.Template, "&search={searchTerms}") {
			f.Errorf("OpenSearch description: %+v, %v", description, err)
		}
	})
}

func TestRemovalIsImmediate(t *testing.T) {
	withFixture(t, func(f *fixture) {
		const both = "a.example b.example"
		f.crawl(both)
		f.save(Settings{Mode: ModeIndex, Instances: "a.example"})
		f.expectResults("boat", "Red boat")
		f.advance(time.Minute)
		if totals, err := f.node("n1").local.Load().index.Totals(f.Context()); err != nil || totals[2][sepia.Videos] != 0 {
			f.Errorf("totals after removal: %v, %v", totals, err)
		}
		f.crawl(both)
		f.save(Settings{Mode: ModeIndex, Instances: both, Excluded: "a.example"})
		f.expectResults("boat", "Blue boat")
		f.edit(func() { f.blocked = []string{"b.example"} })
		f.expectResults("boat", "")
	})
}

func TestCrawlFollowsChanges(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.crawl("a.example b.example")
		before := len(requests(f.a))
		f.b.Edit(func() { f.b.Videos = []searchtest.Object{searchtest.Video(originB, 5, "Green boat")} })
		f.advance(time.Hour)
		f.expectResults("boat", "Green boat|Red boat")
		f.expectResults("sailing", "Red boat")
		if got := requests(f.a)[before:]; len(got) != 4 {
			f.Errorf("an unchanged instance got %v, want robots.txt and three lists", got)
		}
		f.a.Edit(func() { f.a.Robots = "User-agent: ShoalSearch\nDisallow: /" })
		assert.NoError(f, f.node("n2").Refresh(f.Context()))
		f.advance(time.Minute)
		f.expectResults("boat", "Green boat")
		if got := f.status().Instances[0].State; got != "disallowed" {
			f.Errorf("state %s", got)
		}
	})
}

func TestCrawlIsPoliteAndResumes(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.a.Videos, f.a.Robots = nil, "User-agent: *\nCrawl-delay: 5\nDisallow: /api/v1/videos/"
		for n := 250; n > 0; n-- {
			f.a.Videos = append(f.a.Videos, searchtest.Video(originA, n, "Boat"))
		}
		limited := false
		f.a.Intercept = func(w http.ResponseWriter, r *http.Request) bool {
			if r.FormValue("start") != "100" || limited {
				return false
			}
			limited, f.a.Videos = true, f.a.Videos[30:] // moves 30 unread videos to the first page
			w.Header().Set("Retry-After", "600")
			w.WriteHeader(http.StatusTooManyRequests)
			return true
		}
		f.crawl("a.example")
		if in := f.status().Instances[0]; in.State != "failing" || !strings.Contains(in.Error, "429") || in.Videos != 100 {
			f.Errorf("status %+v", in)
		}
		f.stop["n1"]()
		f.start("n1")
		f.advance(20 * time.Minute)
		if in := f.status().Instances[0]; in.State != "indexed" || in.Videos != 250 {
			f.Errorf("status %+v", in)
		}
		all := requests(f.a)
		if wait := all[3].At.Sub(all[2].At); wait < 10*time.Minute || !strings.Contains(all[4].URI, "start=100") {
			f.Errorf("resumed after %v with %s", wait, all[4].URI)
		}
		for i := 1; i < len(all); i++ {
			if wait := all[i].At.Sub(all[i-1].At); wait < 5*time.Second || strings.HasPrefix(all[i].URI, "/api/v1/videos/") {
				f.Errorf("%s after %v", all[i].URI, wait)
			}
		}
		if f.advance(time.Hour); f.status().Instances[0].Videos != 220 {
			f.Errorf("status after the next pass: %+v", f.status())
		}
	})
}

func TestBrokenInstance(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.crawl("a.example")
		f.a.Edit(func() {
			f.a.Intercept = func(w http.ResponseWriter, r *http.Request) bool {
				serveText(`{"error": "maintenance"}`)(w, r)
				return true
			}
		})
		f.crawl("a.example b.example dead.example")
		f.advance(2 * time.Hour)
		f.expectResults("boat", "Red boat|Blue boat")
		if in := f.status().Instances; !strings.Contains(in[0].Error, "PeerTube list") || !strings.Contains(in[2].Error, "no such host") {
			f.Errorf("status %+v", in)
		}
		f.save(Settings{Mode: ModeIndex, Instances: "a.example"})
		f.stop["n1"]() // skips a week of idle checks
		f.stop["n2"]()
		f.advance(7 * 24 * time.Hour)
		f.start("n1")
		f.start("n2")
		f.advance(time.Minute)
		f.expectResults("boat", "")
	})
}

func TestListURL(t *testing.T) {
	withFixture(t, func(f *fixture) {
		list := &searchtest.Origin{Robots: "a.example\nb.example"} // any text file will do
		f.network["list.example"] = list
		f.edit(func() { f.diskFull = true })
		f.save(Settings{Mode: ModeIndex, ListURL: "list.example/robots.txt"})
		if f.advance(time.Minute); !f.status().DiskFull || len(requests(f.a)) > 0 {
			f.Error("the crawl started on a full disk")
		}
		f.edit(func() { f.diskFull = false })
		f.advance(time.Minute)
		f.expectResults("boat", "Red boat|Blue boat")

		list.Edit(func() { list.Robots = "" })
		f.stop["n1"]()
		f.start("n1")
		f.advance(listInterval)
		f.expectResults("boat", "Red boat|Blue boat")
		if got := f.status().ListError; !strings.Contains(got, "404") {
			f.Errorf("list error %q", got)
		}
		list.Edit(func() { list.Robots = "b.example" })
		f.advance(listRetryInterval + time.Minute)
		f.expectResults("boat", "Blue boat")
	})
}

func TestIndexMovesWhenItsNodeLeaves(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.crawl("a.example")
		f.stop["n1"]()
		f.advance(time.Minute)
		if w := f.request("GET", "/api/v1/search/videos?search=embarrassing", ""); w.Code != http.StatusServiceUnavailable || f.hasFiles("n2") {
			f.Errorf("status %d during an outage; n2 has files: %v", w.Code, f.hasFiles("n2"))
		}
		f.edit(func() { f.members = f.members[1:] })
		f.advance(time.Minute)
		f.expectResults("boat", "Red boat")
	})
}

func TestDamagedIndexIsRebuilt(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.crawl("a.example")
		f.stop["n1"]()
		path := filepath.Join(f.dir, "n1", "index.db")
		data, err := os.ReadFile(path)
		assert.NoError(f, err)
		clear(data[len(data)/2:]) // the file still opens
		assert.NoError(f, os.WriteFile(path, data, 0o600))
		f.start("n1")
		f.advance(time.Second)
		if w := f.request("GET", "/api/v1/search/videos?search=boat", ""); w.Code != http.StatusServiceUnavailable {
			f.Errorf("status %d from a damaged index", w.Code)
		}
		f.advance(4 * checkInterval)
		if f.expectResults("boat", "Red boat"); f.status().Error != "" {
			f.Errorf("status %+v", f.status())
		}
	})
}

func TestFailedRemoteSearchIsReportedWithoutItsQuery(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.network["index.example"] = serveText("<html>")
		f.save(Settings{Mode: ModeRemote, IndexURL: "index.example"})
		f.advance(time.Second)
		_, err := f.node("n2").Search(f.Context(), sepia.Videos, &sepia.Query{Search: "embarrassing"})
		if log := f.log.String(); err == nil || f.status().Error != err.Error() || log == "" || strings.Contains(log, "embarrassing") {
			f.Errorf("error %v, status %+v, log %q", err, f.status(), log)
		}
	})
}

func TestRemoteFailureLastsUntilTheIndexChanges(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.network["index.example"] = serveText("<html>")
		f.advance(time.Second)
		f.save(Settings{Mode: ModeRemote, IndexURL: "index.example"})
		// Run has not noticed the new settings yet.
		_, err := f.node("n2").Search(f.Context(), sepia.Videos, &sepia.Query{Search: "boat"})
		if f.advance(time.Second); err == nil || f.status().Error != err.Error() {
			f.Errorf("error %v, status %+v", err, f.status())
		}
		f.save(Settings{Mode: ModeRemote, IndexURL: "other.example"})
		if f.advance(time.Second); f.status().Error != "" {
			f.Errorf("status with another index: %+v", f.status())
		}
	})
}
