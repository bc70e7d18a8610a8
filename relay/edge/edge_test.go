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
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	concert = "7b1f3a52-9c1d-4e0a-8f5e-000000000001"
	film    = "7b1f3a52-9c1d-4e0a-8f5e-000000000002"
	other   = "7b1f3a52-9c1d-4e0a-8f5e-000000000003"
)

// world is an Edge, and the hosts that it asks: what they have, by address.
type world struct {
	*Edge
	t *testing.T

	mu     sync.Mutex
	videos map[string]Video
	files  map[string][]byte
	wrong  func(r *fetch.Request, got *fetch.Response) error // changes answers; nil for none
	asked  map[string]int
	slow   map[string]time.Duration // by address or host
}

func start(t *testing.T) *world { return startWith(t, nil) }

func startWith(t *testing.T, cache *Cache) *world {
	w := &world{t: t, asked: map[string]int{}, slow: map[string]time.Duration{}, files: map[string][]byte{}, videos: map[string]Video{
		concert: {Playlist: "https://far.example/hls/concert/master.m3u8", Live: true, Since: 1},
		film:    {Playlist: "https://far.example/hls/film/master.m3u8"},
		other:   {Playlist: "https://other.example/hls/master.m3u8", Live: true},
	}}
	var err error
	w.Edge, err = New(Options{Cache: cache, Client: w, Metrics: prometheus.NewRegistry(), Video: func(uuid string) (Video, bool) {
		w.mu.Lock()
		defer w.mu.Unlock()
		v, ok := w.videos[uuid]
		return v, ok
	}})
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range w.videos {
		w.put(v.Playlist, "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1\n0.m3u8\n#EXT-X-STREAM-INF:BANDWIDTH=2\n1.m3u8\n")
	}
	t.Cleanup(w.Close)
	return w
}

func (w *world) put(at, text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.files[at] = []byte(text)
}

// lists has level 0 of a video list files, which are there.
func (w *world) lists(uuid string, names ...string) {
	at := strings.TrimSuffix(w.videos[uuid].Playlist, "master.m3u8")
	for _, name := range names {
		w.put(at+name, strings.Repeat("media of "+name+" ", 100))
	}
	w.put(at+"0.m3u8", "#EXTM3U\n#EXTINF:2,\n"+strings.Join(names, "\n#EXTINF:2,\n")+"\n")
	w.put(at+"1.m3u8", "#EXTM3U\n")
}

// Do is that of Client: a server that knows ranges.
func (w *world) Do(ctx context.Context, r fetch.Request) (*fetch.Response, error) {
	host, _, _ := strings.Cut(strings.TrimPrefix(r.URL, "https://"), "/")
	w.mu.Lock()
	w.asked[r.URL]++
	data, ok := w.files[r.URL]
	pause, wrong := max(w.slow[r.URL], w.slow[host], 10*time.Millisecond), w.wrong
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
	if wrong != nil {
		if err := wrong(&r, got); err != nil {
			return nil, err
		}
	}
	if int64(len(got.Body)) > r.Limit {
		return nil, fetch.ErrTooLarge
	}
	return got, nil
}

// counts gives how often each file was asked for, by its name, since the last time.
func (w *world) counts() map[string]int {
	w.mu.Lock()
	defer w.mu.Unlock()
	all := map[string]int{}
	for at, n := range w.asked {
		all[path.Base(at)] += n
	}
	clear(w.asked)
	return all
}

// get asks for a file as a player does; head is the value of Range, "" for none.
func (w *world) get(uuid, name, head string) *httptest.ResponseRecorder {
	r := httptest.NewRequestWithContext(w.t.Context(), http.MethodGet, Prefix+uuid+"/"+name, nil)
	if head != "" {
		r.Header.Set("Range", head)
	}
	rec := httptest.NewRecorder()
	w.ServeHTTP(rec, r)
	return rec
}

// want asks for a file, and holds the answer against the original.
func (w *world) want(uuid, name string) {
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

func (w *world) refuses(status int, uuid, name string) {
	w.t.Helper()
	if rec := w.get(uuid, name, ""); rec.Code != status {
		w.t.Errorf("%s: status %d, want %d: %.100s", name, rec.Code, status, rec.Body)
	}
}

// bubble runs a test in virtual time.
func bubble(t *testing.T, test func(*testing.T, *world)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(t, start(t)) })
}

// TestCrowd has many watch a live at once: each file is asked for once.
func TestCrowd(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.lists(concert, "0-1.ts", "0-2.ts", "0-3.ts")
		var crowd sync.WaitGroup
		for range 300 {
			crowd.Go(func() {
				if rec := w.get(concert, "master.m3u8", ""); rec.Code != http.StatusOK || !strings.Contains(rec.Body.String(), "0.m3u8") {
					t.Errorf("the playlist: status %d: %s", rec.Code, rec.Body)
				}
				for _, name := range []string{"0.m3u8", "0-1.ts", "0-2.ts", "0-3.ts"} {
					w.want(concert, name)
				}
			})
		}
		crowd.Wait()
		if got, want := w.counts(), (map[string]int{"master.m3u8": 1, "0.m3u8": 1, "0-1.ts": 1, "0-2.ts": 1, "0-3.ts": 1}); !maps.Equal(got, want) {
			t.Errorf("asked for %v; want %v", got, want)
		}
		sent, fetched := testutil.ToFloat64(w.metrics.sent), testutil.ToFloat64(w.metrics.fetched)
		if sent < 290*fetched {
			t.Errorf("%.0f bytes were sent, %.0f fetched", sent, fetched)
		}
	})
}

func TestNamesOfFederatedPlaylists(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.lists(film, "main-7-1.ts")
		if rec := w.get(film, "main-7-1.ts.mp4", ""); rec.Code != http.StatusOK || w.counts()["main-7-1.ts"] != 1 {
			t.Errorf("status %d after requests for %v", rec.Code, w.counts())
		}
		w.lists(concert, "main-7-1.mp4")
		began := time.Now()
		w.refuses(http.StatusNotFound, concert, "main-7-1_1.mp4")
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
	bubble(t, func(t *testing.T, w *world) {
		w.lists(film)
		w.put(dir+"0.m3u8", text.String())
		if got := w.get(film, "0.m3u8", "").Body.String(); got != text.String() {
			t.Errorf("the mirror lists %d segments at the origin", strings.Count(got, dir))
		}
		for _, n := range []int{1, 2001, missing + 1, last} {
			name := fmt.Sprintf("main-7-%d.ts", n)
			w.put(dir+name, "audio of "+name)
			w.want(film, name)
		}
		for _, name := range []string{"main-7-0.ts", "main-7-01.ts", "main-7-1.mp4", "main-7-5000.ts", "main-7-21601.ts"} {
			w.put(dir+name, "not listed")
			w.refuses(http.StatusNotFound, film, name)
		}
	})
}

// TestWaits has players ask for what is not there yet.
func TestWaits(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.lists(concert, "0-1.ts")
		began := time.Now()
		var crowd sync.WaitGroup
		for range 20 {
			crowd.Go(func() { w.want(concert, "0-2.ts") })
		}
		time.Sleep(3 * time.Second)
		w.lists(concert, "0-1.ts", "0-2.ts")
		crowd.Wait()
		if took := time.Since(began); took < 3*time.Second || took > 4100*time.Millisecond {
			t.Errorf("a segment that was listed after 3 s came after %v", took)
		}
		if got := w.counts(); got["0-2.ts"] != 1 || got["0.m3u8"] > 5 {
			t.Errorf("asked for %v", got)
		}
		began = time.Now()
		w.refuses(http.StatusNotFound, concert, "0-9.ts")
		if took := time.Since(began); took != viewerWaitTimeout {
			t.Errorf("what never comes was waited for %v", took)
		}
		w.lists(film, "film.mp4")
		began = time.Now()
		w.refuses(http.StatusNotFound, film, "other.mp4")
		w.refuses(http.StatusNotFound, film, "another.mp4")
		if took := time.Since(began); took > time.Second {
			t.Errorf("a recording's missing file was waited for %v", took)
		}
	})
}

// TestFresh has players follow a live's playlist, which is never older than a second.
func TestFresh(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		for n := range 20 {
			w.lists(concert, fmt.Sprintf("0-%d.ts", n))
			time.Sleep(livePlaylistTTL)
			w.want(concert, "0.m3u8")
			w.want(concert, "0.m3u8")
		}
		if got := w.counts(); got["0.m3u8"] != 20 || got["master.m3u8"] != 1 {
			t.Errorf("asked for %v", got)
		}
		w.slow["far.example"] = time.Minute
		time.Sleep(livePlaylistTTL)
		w.refuses(http.StatusServiceUnavailable, concert, "0.m3u8") // rather than an old one
	})
}

// TestRecording has players take a recording in ranges, as they do.
func TestRecording(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.lists(film, "film.mp4")
		data := make([]byte, 3*blockSize+1000)
		for i := range data {
			data[i] = byte(i / 1000)
		}
		w.put("https://far.example/hls/film/film.mp4", string(data))
		for _, r := range [][2]int{{0, 999}, {blockSize - 10, blockSize + 9}, {3*blockSize - 1, len(data) - 1}, {0, len(data) - 1}} {
			rec := w.get(film, "film.mp4", fmt.Sprintf("bytes=%d-%d", r[0], r[1]))
			if rec.Code != http.StatusPartialContent || !bytes.Equal(rec.Body.Bytes(), data[r[0]:r[1]+1]) {
				t.Errorf("%v: status %d, %d bytes", r, rec.Code, rec.Body.Len())
			}
		}
		w.want(film, "film.mp4")
		if got := w.counts(); got["film.mp4"] != 4 {
			t.Errorf("four pieces were asked for %d times", got["film.mp4"])
		}
		if rec := w.get(film, "film.mp4", "bytes=9999999-"); rec.Code != http.StatusRequestedRangeNotSatisfiable {
			t.Errorf("beyond the end: status %d", rec.Code)
		}
		time.Sleep(2 * idleTTL)
		w.put("https://far.example/hls/film/film.mp4", string(data[:2*blockSize]))
		w.want(film, "film.mp4")
	})
}

// TestStrangers asks for what is not carried.
func TestStrangers(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.lists(concert, "0-1.ts")
		w.put("https://far.example/hls/concert/secret.ts", "not listed")
		w.refuses(http.StatusNotFound, "7b1f3a52-9c1d-4e0a-8f5e-000000000009", "master.m3u8")
		for _, name := range []string{"", "notes.txt", "../film/0.m3u8", "..%2ffilm%2f0.m3u8", "2.m3u8", "segments-sha256.json", "https://far.example/0-1.ts", "secret.ts"} {
			w.refuses(http.StatusNotFound, concert, name)
		}
		if got := w.counts(); got["secret.ts"]+got["2.m3u8"]+got["notes.txt"] > 0 || got["master.m3u8"] > 3 {
			t.Errorf("asked for %v", got)
		}
		w.want(concert, "0-1.ts")
		// The next broadcast has files of the same names.
		w.mu.Lock()
		next := w.videos[concert]
		next.Since++
		w.videos[concert] = next
		w.mu.Unlock()
		w.put("https://far.example/hls/concert/0-1.ts", "another one")
		w.want(concert, "0-1.ts")
		w.mu.Lock()
		delete(w.videos, concert)
		w.mu.Unlock()
		w.refuses(http.StatusNotFound, concert, "0-1.ts")
	})
}

// TestHostile has the other instance answer with what makes no sense.
func TestHostile(t *testing.T) {
	for what, wrong := range map[string]func(r *fetch.Request, got *fetch.Response) error{
		"nothing": func(_ *fetch.Request, got *fetch.Response) error { got.Body = nil; return nil },
		"too much": func(_ *fetch.Request, got *fetch.Response) error {
			got.Body = make([]byte, liveBlockSize+1)
			return nil
		},
		"it leads away":    func(*fetch.Request, *fetch.Response) error { return fetch.ErrRedirect },
		"an inner address": func(*fetch.Request, *fetch.Response) error { return fetch.ErrForbidden },
		"another part": func(_ *fetch.Request, got *fetch.Response) error {
			got.Header.Set("Content-Range", "bytes 7-8/9")
			return nil
		},
		"no end": func(_ *fetch.Request, got *fetch.Response) error {
			got.Header.Set("Content-Range", fmt.Sprintf("bytes 0-%d/99999999999999999999", len(got.Body)-1))
			return nil
		},
		"less than there is": func(_ *fetch.Request, got *fetch.Response) error {
			got.Header.Set("Content-Range", fmt.Sprintf("bytes 0-%d/999999", len(got.Body)-1))
			return nil
		},
	} {
		t.Run(what, func(t *testing.T) {
			bubble(t, func(t *testing.T, w *world) {
				w.lists(concert, "0-1.ts")
				w.want(concert, "0.m3u8")
				if w.Path(concert) == "" {
					t.Error("viewers are not sent here")
				}
				w.counts()
				before := w.CachedBytes()
				w.wrong = wrong
				w.refuses(http.StatusServiceUnavailable, concert, "0-1.ts")
				if got := w.counts(); got["0-1.ts"] < 2 || got["0-1.ts"] > 8 {
					t.Errorf("it was asked for %d times", got["0-1.ts"])
				}
				if n := w.CachedBytes() - before; n > entryOverhead {
					t.Errorf("%d bytes are kept of it", n)
				}
				w.wrong = nil
				w.want(concert, "0-1.ts")
			})
		})
	}
	t.Run("a page", func(t *testing.T) {
		bubble(t, func(t *testing.T, w *world) {
			w.lists(concert, "0-1.ts")
			w.put("https://far.example/hls/concert/0-1.ts", "<script>alert(1)</script>")
			h := w.get(concert, "0-1.ts", "").Header()
			if h.Get("Content-Type") != "video/mp2t" || h.Get("X-Content-Type-Options") != "nosniff" || !strings.Contains(h.Get("Content-Security-Policy"), "sandbox") {
				t.Errorf("it is given out as %v", h)
			}
			w.put("https://far.example/hls/concert/master.m3u8", "<html>")
			time.Sleep(playlistTTL)
			w.refuses(http.StatusServiceUnavailable, concert, "master.m3u8")
		})
	})
}

// TestSlow has a host that answers after a minute: viewers are told soon, others do not notice.
func TestSlow(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		var names []string
		for i := range 50 {
			names = append(names, fmt.Sprintf("0-%d.ts", i))
		}
		w.lists(concert, names...)
		w.lists(other, "0-1.ts")
		w.want(concert, "0.m3u8")
		w.slow["far.example"] = time.Minute
		began := time.Now()
		var crowd sync.WaitGroup
		for _, name := range names {
			crowd.Go(func() { w.refuses(http.StatusServiceUnavailable, concert, name) })
		}
		synctest.Wait()
		w.want(other, "0-1.ts")
		if took := time.Since(began); took > 100*time.Millisecond {
			t.Errorf("another host's live waited for %v", took)
		}
		crowd.Wait()
		if took := time.Since(began); took > viewerWaitTimeout {
			t.Errorf("viewers waited for %v", took)
		}
		time.Sleep(fetchTimeout)
		if w.Path(concert) != "" || w.Path(other) != Prefix+other+"/master.m3u8" {
			t.Errorf("viewers of this instance are sent to %q and %q", w.Path(concert), w.Path(other))
		}
		time.Sleep(redirectPeriod)
		if w.Path(concert) == "" {
			t.Error("viewers are never sent here again")
		}
	})
}

// TestMemory has more watched than there is room for.
func TestMemory(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		var names []string
		for i := range 20 {
			names = append(names, fmt.Sprintf("0-%d.ts", i))
		}
		w.lists(concert, names...)
		segment := bytes.Repeat([]byte("x"), liveBlockSize)
		for _, name := range names {
			w.files["https://far.example/hls/concert/"+name] = segment // shared, because put would copy it
		}
		const most = (maxHostBytes - 1) / liveBlockSize // beside the playlists
		var held []*download
		for _, name := range names[:most] {
			held = append(held, w.download(concert, name))
		}
		for _, name := range names[most:] {
			w.refuses(http.StatusServiceUnavailable, concert, name)
		}
		w.lists(other, "0-1.ts")
		w.want(other, "0-1.ts")
		for _, d := range held {
			if n, aborted := d.finish(); aborted || n != liveBlockSize {
				t.Errorf("%d bytes, aborted: %v", n, aborted)
			}
		}
		for _, name := range names {
			w.want(concert, name)
			if n := w.CachedBytes(); n > maxHostBytes+liveBlockSize {
				t.Fatalf("%d bytes are kept", n)
			}
		}
		time.Sleep(2 * idleTTL)
		w.wantEmpty()
	})
}

func (w *world) wantEmpty() {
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
func (w *world) download(uuid, name string) *download {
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

func (w *world) downloadFilm(blocks int) *download {
	w.lists(film, "film.mp4")
	w.put("https://far.example/hls/film/film.mp4", strings.Repeat("x", blocks*blockSize))
	return w.download(film, "film.mp4")
}

// A response never mixes two versions of a file.
func TestChanged(t *testing.T) {
	for what, length := range map[string]int{"shorter": blockSize + 100, "longer": 3 * blockSize} {
		t.Run(what, func(t *testing.T) {
			bubble(t, func(t *testing.T, w *world) {
				d := w.downloadFilm(2)
				w.put("https://far.example/hls/film/film.mp4", strings.Repeat("y", length))
				if rec := w.get(film, "film.mp4", fmt.Sprintf("bytes=%d-", blockSize)); rec.Code != http.StatusServiceUnavailable {
					t.Errorf("a later block of the new file: status %d", rec.Code)
				}
				w.want(film, "film.mp4")
				if n, aborted := d.finish(); n != blockSize || !aborted {
					t.Errorf("%d bytes, aborted: %v", n, aborted)
				}
			})
		})
	}
}

// A viewer may take minutes for each block of a recording, until the video is replaced.
func TestPatience(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		d := w.downloadFilm(5)
		for range 3 {
			time.Sleep(2 * idleTTL)
			d.next <- struct{}{}
		}
		time.Sleep(time.Second)
		w.mu.Lock()
		w.videos[film] = Video{Playlist: w.videos[film].Playlist, Since: 1}
		w.mu.Unlock()
		w.want(film, "0.m3u8")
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
		w.downloadFilm(3).finish()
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

// TestMany has more videos asked for than are known at once, with playlists that are long.
func TestMany(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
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
				t.Fatalf("%d bytes are kept of %d videos", n, len(w.Edge.videos))
			}
		}
	})
}

// TestClose stops while somebody waits.
func TestClose(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.slow["far.example"] = time.Minute
		var crowd sync.WaitGroup
		crowd.Go(func() { w.refuses(http.StatusServiceUnavailable, concert, "0-1.ts") })
		crowd.Go(func() { w.refuses(http.StatusServiceUnavailable, film, "master.m3u8") })
		synctest.Wait()
		began := time.Now()
		w.Close()
		crowd.Wait()
		w.refuses(http.StatusServiceUnavailable, concert, "0-2.ts")
		if took := time.Since(began); took > 0 {
			t.Errorf("it took %v", took)
		}
	})
}

// TestMethods is what other instances' pages ask first.
func TestMethods(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.lists(concert, "0-1.ts")
		for method, want := range map[string]int{http.MethodOptions: http.StatusNoContent, http.MethodHead: http.StatusOK, http.MethodPost: http.StatusMethodNotAllowed} {
			rec := httptest.NewRecorder()
			w.ServeHTTP(rec, httptest.NewRequestWithContext(t.Context(), method, Prefix+concert+"/0-1.ts", nil))
			if rec.Code != want || rec.Header().Get("Access-Control-Allow-Origin") != "*" {
				t.Errorf("%s: status %d, %v", method, rec.Code, rec.Header())
			}
		}
	})
}
