package edge

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"go.uber.org/goleak"

	"shoal/internal/network/fetch"
	"shoal/internal/testkit/assert"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	concert   = "7b1f3a52-9c1d-4e0a-8f5e-000000000001"
	recording = "7b1f3a52-9c1d-4e0a-8f5e-000000000002"
	other     = "7b1f3a52-9c1d-4e0a-8f5e-000000000003"
)

// fixture is an Edge with fake origins, whose files are keyed by URL.
type fixture struct {
	*Edge
	t *testing.T

	mu       sync.Mutex
	videos   map[string]Video
	files    map[string][]byte
	mutate   func(r *fetch.Request, got *fetch.Response) error // alters responses; may be nil
	requests map[string]int
	delays   map[string]time.Duration // by URL or host
}

func start(t *testing.T) *fixture { return startWith(t, nil) }

func startWith(t *testing.T, cache *Cache) *fixture {
	w := &fixture{t: t, requests: map[string]int{}, delays: map[string]time.Duration{}, files: map[string][]byte{}, videos: map[string]Video{
		concert:   {Playlist: "https://far.example/hls/concert/master.m3u8", Live: true, Since: 1},
		recording: {Playlist: "https://far.example/hls/film/master.m3u8"},
		other:     {Playlist: "https://other.example/hls/master.m3u8", Live: true},
	}}
	var err error
	w.Edge, err = New(Options{Cache: cache, Client: w, Metrics: prometheus.NewRegistry(), Video: func(uuid string) (Video, bool) {
		w.mu.Lock()
		defer w.mu.Unlock()
		v, ok := w.videos[uuid]
		return v, ok
	}})
	assert.NoError(t, err)
	for _, v := range w.videos {
		w.put(v.Playlist, "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1\n0.m3u8\n#EXT-X-STREAM-INF:BANDWIDTH=2\n1.m3u8\n")
	}
	t.Cleanup(w.Close)
	return w
}

func (w *fixture) put(at, text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.files[at] = []byte(text)
}

// publish creates files and lists them in a video's first media playlist.
func (w *fixture) publish(uuid string, names ...string) {
	at := strings.TrimSuffix(w.videos[uuid].Playlist, "master.m3u8")
	for _, name := range names {
		w.put(at+name, strings.Repeat("media of "+name+" ", 100))
	}
	w.put(at+"0.m3u8", "#EXTM3U\n#EXTINF:2,\n"+strings.Join(names, "\n#EXTINF:2,\n")+"\n")
	w.put(at+"1.m3u8", "#EXTM3U\n")
}

// Do implements Client as a server that supports ranges.
func (w *fixture) Do(ctx context.Context, r fetch.Request) (*fetch.Response, error) {
	host, _, _ := strings.Cut(strings.TrimPrefix(r.URL, "https://"), "/")
	w.mu.Lock()
	w.requests[r.URL]++
	data, ok := w.files[r.URL]
	pause, mutate := max(w.delays[r.URL], w.delays[host], 10*time.Millisecond), w.mutate
	w.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	select {
	case <-time.After(pause):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if !ok {
		return nil, &fetch.StatusError{Status: http.StatusNotFound}
	}
	got := &fetch.Response{Status: http.StatusOK, Header: http.Header{}, Body: data}
	if r.Range != "" {
		var from, to int
		if _, err := fmt.Sscanf(r.Range, "bytes=%d-%d", &from, &to); err != nil {
			return nil, err
		}
		to = min(to, len(data)-1)
		got.Status, got.Body = http.StatusPartialContent, data[from:to+1]
		got.Header.Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", from, to, len(data)))
	}
	if mutate != nil {
		if err := mutate(&r, got); err != nil {
			return nil, err
		}
	}
	if int64(len(got.Body)) > r.Limit {
		return nil, fetch.ErrTooLarge
	}
	return got, nil
}

// counts returns the requests per file name since the last call.
func (w *fixture) counts() map[string]int {
	w.mu.Lock()
	defer w.mu.Unlock()
	all := map[string]int{}
	for at, n := range w.requests {
		all[path.Base(at)] += n
	}
	clear(w.requests)
	return all
}

// get requests a file as a player does. head is the Range header, or "".
func (w *fixture) get(uuid, name, head string) *httptest.ResponseRecorder {
	r := httptest.NewRequestWithContext(w.t.Context(), http.MethodGet, Prefix+uuid+"/"+name, nil)
	if head != "" {
		r.Header.Set("Range", head)
	}
	rec := httptest.NewRecorder()
	w.ServeHTTP(rec, r)
	return rec
}

// wantFile requests a file and compares it with the origin's.
func (w *fixture) wantFile(uuid, name string) {
	w.t.Helper()
	original := func() []byte { // the file may appear while the request waits
		w.mu.Lock()
		defer w.mu.Unlock()
		return w.files[strings.TrimSuffix(w.videos[uuid].Playlist, "master.m3u8")+name]
	}
	rec := httptest.NewRecorder()
	rec.Body.Grow(len(original())) // repeated growth is slow under the race detector
	w.ServeHTTP(rec, httptest.NewRequestWithContext(w.t.Context(), http.MethodGet, Prefix+uuid+"/"+name, nil))
	if rec.Code != http.StatusOK || !bytes.Equal(rec.Body.Bytes(), original()) {
		w.t.Errorf("%s: status %d, %d bytes; want %d", name, rec.Code, rec.Body.Len(), len(original()))
	}
}

func (w *fixture) wantStatus(status int, uuid, name string) {
	w.t.Helper()
	if rec := w.get(uuid, name, ""); rec.Code != status {
		w.t.Errorf("%s: status %d, want %d: %.100s", name, rec.Code, status, rec.Body)
	}
}

// withFixture runs a test in virtual time.
func withFixture(t *testing.T, test func(*testing.T, *fixture)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(t, start(t)) })
}

// TestConcurrentViewers checks that each file is fetched only once.
func TestConcurrentViewers(t *testing.T) {
	withFixture(t, func(t *testing.T, w *fixture) {
		w.publish(concert, "0-1.ts", "0-2.ts", "0-3.ts")
		var wg sync.WaitGroup
		for range 300 {
			wg.Go(func() {
				if rec := w.get(concert, "master.m3u8", ""); rec.Code != http.StatusOK || !strings.Contains(rec.Body.String(), "0.m3u8") {
					t.Errorf("the playlist: status %d: %s", rec.Code, rec.Body)
				}
				for _, name := range []string{"0.m3u8", "0-1.ts", "0-2.ts", "0-3.ts"} {
					w.wantFile(concert, name)
				}
			})
		}
		wg.Wait()
		if got, want := w.counts(), (map[string]int{"master.m3u8": 1, "0.m3u8": 1, "0-1.ts": 1, "0-2.ts": 1, "0-3.ts": 1}); !maps.Equal(got, want) {
			t.Errorf("fetched %v; want %v", got, want)
		}
		sent, fetched := testutil.ToFloat64(w.metrics.sent), testutil.ToFloat64(w.metrics.fetched)
		if sent < 290*fetched {
			t.Errorf("%.0f bytes were sent, %.0f fetched", sent, fetched)
		}
	})
}

func TestNamesOfFederatedPlaylists(t *testing.T) {
	withFixture(t, func(t *testing.T, w *fixture) {
		w.publish(recording, "main-7-1.ts")
		if rec := w.get(recording, "main-7-1.ts.mp4", ""); rec.Code != http.StatusOK || w.counts()["main-7-1.ts"] != 1 {
			t.Errorf("status %d after requests for %v", rec.Code, w.counts())
		}
		w.publish(concert, "main-7-1.mp4")
		began := time.Now()
		w.wantStatus(http.StatusNotFound, concert, "main-7-1_1.mp4")
		if took := time.Since(began); took > 0 {
			t.Errorf("a filler was refused after %v", took)
		}
	})
}

// TestLongMP3Replay mirrors twelve hours in which each segment is a file, and one is missing.
func TestLongMP3Replay(t *testing.T) {
	const dir, last, missing = "https://far.example/hls/film/", 12 * 1800, 5000
	var text strings.Builder
	text.WriteString("#EXTM3U\n")
	for n := 1; n <= last; n++ {
		if n != missing {
			fmt.Fprintf(&text, "#EXT-X-PROGRAM-DATE-TIME:2026-01-01T00:00:00.000Z\n#EXTINF:2.016000,\nmain-7-%d.ts\n", n)
		}
	}
	withFixture(t, func(t *testing.T, w *fixture) {
		w.publish(recording)
		w.put(dir+"0.m3u8", text.String())
		if got := w.get(recording, "0.m3u8", "").Body.String(); got != text.String() {
			t.Errorf("the mirror lists %d segments at the origin", strings.Count(got, dir))
		}
		for _, n := range []int{1, 2001, missing + 1, last} {
			name := fmt.Sprintf("main-7-%d.ts", n)
			w.put(dir+name, "audio of "+name)
			w.wantFile(recording, name)
		}
		for _, name := range []string{"main-7-0.ts", "main-7-01.ts", "main-7-1.mp4", "main-7-5000.ts", "main-7-21601.ts"} {
			w.put(dir+name, "not listed")
			w.wantStatus(http.StatusNotFound, recording, name)
		}
	})
}

func TestWaitsForFutureFiles(t *testing.T) {
	withFixture(t, func(t *testing.T, w *fixture) {
		w.publish(concert, "0-1.ts")
		began := time.Now()
		var wg sync.WaitGroup
		for range 20 {
			wg.Go(func() { w.wantFile(concert, "0-2.ts") })
		}
		time.Sleep(3 * time.Second)
		w.publish(concert, "0-1.ts", "0-2.ts")
		wg.Wait()
		if took := time.Since(began); took < 3*time.Second || took > 4100*time.Millisecond {
			t.Errorf("a segment that was listed after 3 s came after %v", took)
		}
		if got := w.counts(); got["0-2.ts"] != 1 || got["0.m3u8"] > 5 {
			t.Errorf("fetched %v", got)
		}
		began = time.Now()
		w.wantStatus(http.StatusNotFound, concert, "0-9.ts")
		if took := time.Since(began); took != viewerWaitTimeout {
			t.Errorf("waited %v for a file that never appears", took)
		}
		w.publish(recording, "film.mp4")
		began = time.Now()
		w.wantStatus(http.StatusNotFound, recording, "other.mp4")
		w.wantStatus(http.StatusNotFound, recording, "another.mp4")
		if took := time.Since(began); took > time.Second {
			t.Errorf("waited %v for a recording's missing file", took)
		}
	})
}

// TestPlaylistFreshness checks that a live playlist is never more than a second old.
func TestPlaylistFreshness(t *testing.T) {
	withFixture(t, func(t *testing.T, w *fixture) {
		for n := range 20 {
			w.publish(concert, fmt.Sprintf("0-%d.ts", n))
			time.Sleep(livePlaylistTTL)
			w.wantFile(concert, "0.m3u8")
			w.wantFile(concert, "0.m3u8")
		}
		if got := w.counts(); got["0.m3u8"] != 20 || got["master.m3u8"] != 1 {
			t.Errorf("fetched %v", got)
		}
		w.delays["far.example"] = time.Minute
		time.Sleep(livePlaylistTTL)
		w.wantStatus(http.StatusServiceUnavailable, concert, "0.m3u8") // instead of a stale playlist
	})
}

// TestRecording fetches a recording in ranges, as players do.
func TestRecording(t *testing.T) {
	withFixture(t, func(t *testing.T, w *fixture) {
		w.publish(recording, "film.mp4")
		data := make([]byte, 3*blockSize+1000)
		for i := range data {
			data[i] = byte(i / 1000)
		}
		w.put("https://far.example/hls/film/film.mp4", string(data))
		for _, r := range [][2]int{{0, 999}, {blockSize - 10, blockSize + 9}, {3*blockSize - 1, len(data) - 1}, {0, len(data) - 1}} {
			rec := w.get(recording, "film.mp4", fmt.Sprintf("bytes=%d-%d", r[0], r[1]))
			if rec.Code != http.StatusPartialContent || !bytes.Equal(rec.Body.Bytes(), data[r[0]:r[1]+1]) {
				t.Errorf("%v: status %d, %d bytes", r, rec.Code, rec.Body.Len())
			}
		}
		w.wantFile(recording, "film.mp4")
		if got := w.counts(); got["film.mp4"] != 4 {
			t.Errorf("four blocks took %d requests", got["film.mp4"])
		}
		if rec := w.get(recording, "film.mp4", "bytes=9999999-"); rec.Code != http.StatusRequestedRangeNotSatisfiable {
			t.Errorf("beyond the end: status %d", rec.Code)
		}
		time.Sleep(2 * idleTTL)
		w.put("https://far.example/hls/film/film.mp4", string(data[:2*blockSize]))
		w.wantFile(recording, "film.mp4")
	})
}

// TestUnlistedFiles requests files that are not mirrored.
func TestUnlistedFiles(t *testing.T) {
	withFixture(t, func(t *testing.T, w *fixture) {
		w.publish(concert, "0-1.ts")
		w.put("https://far.example/hls/concert/secret.ts", "not listed")
		w.wantStatus(http.StatusNotFound, "7b1f3a52-9c1d-4e0a-8f5e-000000000009", "master.m3u8")
		for _, name := range []string{"", "notes.txt", "../film/0.m3u8", "..%2ffilm%2f0.m3u8", "2.m3u8", "segments-sha256.json", "https://far.example/0-1.ts", "secret.ts"} {
			w.wantStatus(http.StatusNotFound, concert, name)
		}
		if got := w.counts(); got["secret.ts"]+got["2.m3u8"]+got["notes.txt"] > 0 || got["master.m3u8"] > 3 {
			t.Errorf("fetched %v", got)
		}
		w.wantFile(concert, "0-1.ts")
		// The next broadcast has files of the same names.
		w.mu.Lock()
		next := w.videos[concert]
		next.Since++
		w.videos[concert] = next
		w.mu.Unlock()
		w.put("https://far.example/hls/concert/0-1.ts", "another one")
		w.wantFile(concert, "0-1.ts")
		w.mu.Lock()
		delete(w.videos, concert)
		w.mu.Unlock()
		w.wantStatus(http.StatusNotFound, concert, "0-1.ts")
	})
}

func TestInvalidOriginResponses(t *testing.T) {
	for what, mutate := range map[string]func(r *fetch.Request, got *fetch.Response) error{
		"nothing": func(_ *fetch.Request, got *fetch.Response) error { got.Body = nil; return nil },
		"oversized": func(_ *fetch.Request, got *fetch.Response) error {
			got.Body = make([]byte, liveBlockSize+1)
			return nil
		},
		"redirect":         func(*fetch.Request, *fetch.Response) error { return fetch.ErrRedirect },
		"internal address": func(*fetch.Request, *fetch.Response) error { return fetch.ErrForbidden },
		"wrong range": func(_ *fetch.Request, got *fetch.Response) error {
			got.Header.Set("Content-Range", "bytes 7-8/9")
			return nil
		},
		"unbounded size": func(_ *fetch.Request, got *fetch.Response) error {
			got.Header.Set("Content-Range", fmt.Sprintf("bytes 0-%d/99999999999999999999", len(got.Body)-1))
			return nil
		},
		"truncated": func(_ *fetch.Request, got *fetch.Response) error {
			got.Header.Set("Content-Range", fmt.Sprintf("bytes 0-%d/999999", len(got.Body)-1))
			return nil
		},
	} {
		t.Run(what, func(t *testing.T) {
			withFixture(t, func(t *testing.T, w *fixture) {
				w.publish(concert, "0-1.ts")
				w.wantFile(concert, "0.m3u8")
				if w.Path(concert) == "" {
					t.Error("viewers are not directed to the mirror")
				}
				w.counts()
				before := w.CachedBytes()
				w.mutate = mutate
				w.wantStatus(http.StatusServiceUnavailable, concert, "0-1.ts")
				if got := w.counts(); got["0-1.ts"] < 2 || got["0-1.ts"] > 8 {
					t.Errorf("fetched %d times", got["0-1.ts"])
				}
				if n := w.CachedBytes() - before; n > entryOverhead {
					t.Errorf("%d bytes are cached", n)
				}
				w.mutate = nil
				w.wantFile(concert, "0-1.ts")
			})
		})
	}
	t.Run("a page", func(t *testing.T) {
		withFixture(t, func(t *testing.T, w *fixture) {
			w.publish(concert, "0-1.ts")
			w.put("https://far.example/hls/concert/0-1.ts", "<script>alert(1)</script>")
			h := w.get(concert, "0-1.ts", "").Header()
			if h.Get("Content-Type") != "video/mp2t" || h.Get("X-Content-Type-Options") != "nosniff" || !strings.Contains(h.Get("Content-Security-Policy"), "sandbox") {
				t.Errorf("served with %v", h)
			}
			w.put("https://far.example/hls/concert/master.m3u8", "<html>")
			time.Sleep(playlistTTL)
			w.wantStatus(http.StatusServiceUnavailable, concert, "master.m3u8")
		})
	})
}

// TestSlowOrigin checks that viewers of a slow origin get an error quickly and that other origins
// are unaffected.
func TestSlowOrigin(t *testing.T) {
	withFixture(t, func(t *testing.T, w *fixture) {
		var names []string
		for i := range 50 {
			names = append(names, fmt.Sprintf("0-%d.ts", i))
		}
		w.publish(concert, names...)
		w.publish(other, "0-1.ts")
		w.wantFile(concert, "0.m3u8")
		w.delays["far.example"] = time.Minute
		began := time.Now()
		var wg sync.WaitGroup
		for _, name := range names {
			wg.Go(func() { w.wantStatus(http.StatusServiceUnavailable, concert, name) })
		}
		synctest.Wait()
		w.wantFile(other, "0-1.ts")
		if took := time.Since(began); took > 100*time.Millisecond {
			t.Errorf("another host's stream waited for %v", took)
		}
		wg.Wait()
		if took := time.Since(began); took > viewerWaitTimeout {
			t.Errorf("viewers waited for %v", took)
		}
		time.Sleep(fetchTimeout)
		if w.Path(concert) != "" || w.Path(other) != Prefix+other+"/master.m3u8" {
			t.Errorf("viewers of this instance are sent to %q and %q", w.Path(concert), w.Path(other))
		}
		time.Sleep(redirectPeriod)
		if w.Path(concert) == "" {
			t.Error("viewers are never directed to the mirror again")
		}
	})
}

func TestMemoryLimit(t *testing.T) {
	withFixture(t, func(t *testing.T, w *fixture) {
		var names []string
		for i := range 20 {
			names = append(names, fmt.Sprintf("0-%d.ts", i))
		}
		w.publish(concert, names...)
		segment := bytes.Repeat([]byte("x"), liveBlockSize)
		for _, name := range names {
			w.files["https://far.example/hls/concert/"+name] = segment // shared, because put would copy it
		}
		const capacity = (maxHostBytes - 1) / liveBlockSize // leave room for the playlists
		var held []*download
		for _, name := range names[:capacity] {
			held = append(held, w.download(concert, name))
		}
		for _, name := range names[capacity:] {
			w.wantStatus(http.StatusServiceUnavailable, concert, name)
		}
		w.publish(other, "0-1.ts")
		w.wantFile(other, "0-1.ts")
		for _, d := range held {
			if n, aborted := d.finish(); aborted || n != liveBlockSize {
				t.Errorf("%d bytes, aborted: %v", n, aborted)
			}
		}
		for _, name := range names {
			w.wantFile(concert, name)
			if n := w.CachedBytes(); n > maxHostBytes+liveBlockSize {
				t.Fatalf("%d bytes are cached", n)
			}
		}
		time.Sleep(2 * idleTTL)
		w.wantEmpty()
	})
}

func (w *fixture) wantEmpty() {
	w.t.Helper()
	synctest.Wait()
	w.Edge.mu.Lock()
	defer w.Edge.mu.Unlock()
	if w.size != 0 || len(w.bytesByHost) > 0 || len(w.Edge.videos) > 0 || w.sweeper != nil {
		w.t.Errorf("the idle cache holds %d bytes of %d videos, timer %v", w.size, len(w.Edge.videos), w.sweeper)
	}
}

// download is a viewer who receives a block only when the test allows it.
type download struct {
	*httptest.ResponseRecorder
	next    chan struct{}
	bytes   int
	aborted chan bool
}

func (d *download) Write(b []byte) (int, error) {
	<-d.next
	d.bytes += len(b)
	return len(b), nil
}

// download returns once the viewer has been offered the file's first block.
func (w *fixture) download(uuid, name string) *download {
	d := &download{ResponseRecorder: httptest.NewRecorder(), next: make(chan struct{}), aborted: make(chan bool, 1)}
	go func() {
		defer func() { d.aborted <- recover() != nil }()
		w.ServeHTTP(d, httptest.NewRequest(http.MethodGet, Prefix+uuid+"/"+name, nil))
	}()
	time.Sleep(100 * time.Millisecond)
	return d
}

func (d *download) finish() (bytes int, aborted bool) {
	close(d.next)
	aborted = <-d.aborted
	return d.bytes, aborted
}

func (w *fixture) downloadRecording(blocks int) *download {
	w.publish(recording, "film.mp4")
	w.put("https://far.example/hls/film/film.mp4", strings.Repeat("x", blocks*blockSize))
	return w.download(recording, "film.mp4")
}

// A response never mixes two versions of a file.
func TestFileReplacedAtOrigin(t *testing.T) {
	for what, length := range map[string]int{"shorter": blockSize + 100, "longer": 3 * blockSize} {
		t.Run(what, func(t *testing.T) {
			withFixture(t, func(t *testing.T, w *fixture) {
				d := w.downloadRecording(2)
				w.put("https://far.example/hls/film/film.mp4", strings.Repeat("y", length))
				if rec := w.get(recording, "film.mp4", fmt.Sprintf("bytes=%d-", blockSize)); rec.Code != http.StatusServiceUnavailable {
					t.Errorf("a later block of the new file: status %d", rec.Code)
				}
				w.wantFile(recording, "film.mp4")
				if n, aborted := d.finish(); n != blockSize || !aborted {
					t.Errorf("%d bytes, aborted: %v", n, aborted)
				}
			})
		})
	}
}

// A viewer may take minutes for each block of a recording, until the video is replaced.
func TestSlowDownload(t *testing.T) {
	withFixture(t, func(t *testing.T, w *fixture) {
		d := w.downloadRecording(5)
		for range 3 {
			time.Sleep(2 * idleTTL)
			d.next <- struct{}{}
		}
		time.Sleep(time.Second)
		w.mu.Lock()
		w.videos[recording] = Video{Playlist: w.videos[recording].Playlist, Since: 1}
		w.mu.Unlock()
		w.wantFile(recording, "0.m3u8")
		if n, aborted := d.finish(); n != 4*blockSize || !aborted {
			t.Errorf("%d bytes, aborted: %v", n, aborted)
		}
		time.Sleep(2 * idleTTL)
		w.wantEmpty()
	})
}

func TestSharedCache(t *testing.T) {
	runCluster(t, func(t *testing.T, c *testCluster) {
		const limit = 3*blockSize + blockSize/2
		p := c.nodes[0]
		p.limit = limit
		c.stopped = map[string]bool{"1": true, "2": true}
		fillProxy := func() {
			for i := range 4 {
				name := fmt.Sprintf("a/%d.ts", i)
				c.put(name, make([]byte, blockSize-blockSize/4))
				if rec := c.request(0, edgeBase+name); rec.Code != http.StatusOK {
					t.Errorf("%s: status %d", name, rec.Code)
				}
			}
		}
		w := startWith(t, p.Cache)
		fillProxy()
		w.downloadRecording(3).finish()
		synctest.Wait()
		if n := w.CachedBytes(); n < 3*blockSize || p.size > limit {
			t.Errorf("the mirror holds %d of %d bytes", n, p.size)
		}
		fillProxy()
		synctest.Wait()
		if n := w.CachedBytes(); n > blockSize || p.size > limit {
			t.Errorf("after edge mode was used, the mirror holds %d of %d bytes", n, p.size)
		}
	})
}

// TestVideoLimit requests more videos than are tracked at once, each with a long playlist.
func TestVideoLimit(t *testing.T) {
	withFixture(t, func(t *testing.T, w *fixture) {
		long := "#EXTM3U\n" + strings.Repeat("#EXTINF:2,\na-long-name.ts\n", maxPlaylistSize/30)
		for i := range 2 * maxVideos {
			id, at := fmt.Sprint("many-", i), fmt.Sprintf("https://far.example/hls/%d/master.m3u8", i)
			w.mu.Lock()
			w.videos[id] = Video{Playlist: at}
			w.mu.Unlock()
			w.put(at, "#EXTM3U\n")
			if i <= 2*maxHostBytes/maxPlaylistSize {
				w.put(at, long)
			}
			if rec := w.get(id, "master.m3u8", ""); rec.Code != http.StatusOK && i < maxHostBytes/maxPlaylistSize {
				t.Errorf("video %d: status %d", i, rec.Code)
			}
			if n := w.CachedBytes(); n > maxHostBytes || len(w.Edge.videos) > maxVideos {
				t.Fatalf("%d bytes are cached for %d videos", n, len(w.Edge.videos))
			}
		}
	})
}

// TestClose closes the Edge while a request is waiting.
func TestClose(t *testing.T) {
	withFixture(t, func(t *testing.T, w *fixture) {
		w.delays["far.example"] = time.Minute
		var wg sync.WaitGroup
		wg.Go(func() { w.wantStatus(http.StatusServiceUnavailable, concert, "0-1.ts") })
		wg.Go(func() { w.wantStatus(http.StatusServiceUnavailable, recording, "master.m3u8") })
		synctest.Wait()
		began := time.Now()
		w.Close()
		wg.Wait()
		w.wantStatus(http.StatusServiceUnavailable, concert, "0-2.ts")
		if took := time.Since(began); took > 0 {
			t.Errorf("took %v, want no delay", took)
		}
	})
}

// TestMethods covers the preflight requests of other instances' pages.
func TestMethods(t *testing.T) {
	withFixture(t, func(t *testing.T, w *fixture) {
		w.publish(concert, "0-1.ts")
		for method, want := range map[string]int{http.MethodOptions: http.StatusNoContent, http.MethodHead: http.StatusOK, http.MethodPost: http.StatusMethodNotAllowed} {
			rec := httptest.NewRecorder()
			w.ServeHTTP(rec, httptest.NewRequestWithContext(t.Context(), method, Prefix+concert+"/0-1.ts", nil))
			if rec.Code != want || rec.Header().Get("Access-Control-Allow-Origin") != "*" {
				t.Errorf("%s: status %d, %v", method, rec.Code, rec.Header())
			}
		}
	})
}
