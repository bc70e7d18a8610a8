package assets

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"shoal/internal/network/fetch"
	"shoal/internal/testkit/assert"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fakeHost serves images by URL and counts requests.
type fakeHost struct {
	mu       sync.Mutex
	requests map[string]int
	has      map[string]string
}

func (h *fakeHost) Do(ctx context.Context, r fetch.Request) (*fetch.Response, error) {
	time.Sleep(time.Second) // virtual time
	h.mu.Lock()
	defer h.mu.Unlock()
	h.requests[r.URL]++
	if body, ok := h.has[r.URL]; ok {
		return &fetch.Response{Body: []byte(body)}, ctx.Err()
	}
	return nil, errors.New("nothing there")
}

const jpeg = "\xFF\xD8\xFF"

func TestImages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &fakeHost{requests: map[string]int{}, has: map[string]string{
			"jpeg": jpeg + "1", "png": "\x89PNG\x0D\x0A\x1A\x0A", "webp": "RIFF\x00\x00\x00\x00WEBPVP", "gif": "GIF89a", "svg": "<svg onload='x'/>", "html": "<html>",
		}}
		p := New(h)
		var all sync.WaitGroup
		for url, want := range map[string]string{"jpeg": "image/jpeg", "png": "image/png", "webp": "image/webp", "gif": "", "svg": "", "html": "", "nothing": "", "": ""} {
			for range 3 {
				all.Go(func() {
					data, kind, err := p.Picture(t.Context(), url)
					if kind != want || (err == nil) != (want != "") || string(data) != h.has[url] && err == nil {
						t.Errorf("%s: %q, %s, %v", url, data, kind, err)
					}
				})
			}
		}
		all.Wait()
		for url, n := range h.requests {
			if n != 1 {
				t.Errorf("%s was requested %d times", url, n)
			}
		}
		// The other callers still get the image if the first one cancels.
		h.has["late"] = jpeg
		ctx, cancel := context.WithCancel(t.Context())
		all.Go(func() { _, _, _ = p.Picture(ctx, "late") })
		synctest.Wait()
		cancel()
		if _, _, err := p.Picture(t.Context(), "late"); err != nil {
			t.Error(err)
		}
		all.Wait()
		time.Sleep(failureTTL)
		h.has["nothing"] = jpeg
		if _, _, err := p.Picture(t.Context(), "nothing"); err != nil {
			t.Errorf("after a while: %v", err)
		}
	})
}

func TestCacheSizeLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &fakeHost{requests: map[string]int{}, has: map[string]string{}}
		p := New(h)
		get := func(n int) {
			url := fmt.Sprint(n)
			h.has[url] = jpeg + strings.Repeat("x", maxFileSize/2)
			_, _, err := p.Picture(t.Context(), url)
			assert.NoError(t, err)
			size := 0
			for _, c := range p.cache.Values() {
				size += entryOverhead + len(c.data)
			}
			if p.cachedBytes > maxBytes || p.cachedBytes != size {
				t.Fatalf("counted %d bytes, cached %d", p.cachedBytes, size)
			}
		}
		for n := range 40 {
			get(n)
			get(0)
		}
		if h.requests["0"] != 1 || p.cache.Len() > 16 {
			t.Errorf("the most used image was fetched %d times; %d are cached", h.requests["0"], p.cache.Len())
		}
	})
}

// slowHost adds a host that times out to a fakeHost.
type slowHost struct{ *fakeHost }

func (s slowHost) Do(ctx context.Context, r fetch.Request) (*fetch.Response, error) {
	if strings.HasPrefix(r.URL, "https://slow.example/") {
		time.Sleep(fetch.DefaultTimeout)
		return nil, errors.New("no answer in time")
	}
	return s.fakeHost.Do(ctx, r)
}

// TestSlowHost checks that many requests to an unresponsive host neither block other hosts nor wait
// forever.
func TestSlowHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New(slowHost{&fakeHost{requests: map[string]int{}, has: map[string]string{"https://fast.example/1": jpeg}}})
		// One random seed in 64 puts both hosts in the same bucket.
		bucket := func(host string) uint64 { return maphash.String(p.seed, host) % uint64(len(p.hostSlots)) }
		for bucket("slow.example") == bucket("fast.example") {
			p.seed = maphash.MakeSeed()
		}
		var all sync.WaitGroup
		begin := time.Now()
		for n := range 100 {
			all.Go(func() {
				if _, _, err := p.Picture(t.Context(), fmt.Sprint("https://slow.example/", n)); !errors.Is(err, ErrNone) {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		if _, _, err := p.Picture(t.Context(), "https://fast.example/1"); err != nil || time.Since(begin) > 2*time.Second {
			t.Errorf("another host's image: %v after %v", err, time.Since(begin))
		}
		all.Wait()
		if took := time.Since(begin); took > 2*fetch.DefaultTimeout {
			t.Errorf("a request waited for %v", took)
		}
	})
}

// TestCaptions checks that captions are sanitized, never served as images, and refetched after a
// while.
func TestCaptions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &fakeHost{requests: map[string]int{}, has: map[string]string{"vtt": "WEBVTT\n\n00:00.000 --> 00:01.000\n<script>Ahoy", "jpeg": jpeg}}
		a := New(h)
		for _, requests := range []int{1, 1, 2} {
			text, err := a.Caption(t.Context(), "vtt")
			if err != nil || !strings.Contains(string(text), "Ahoy") || strings.Contains(string(text), "<script") || h.requests["vtt"] != requests {
				t.Errorf("%q, %v, after %d requests; want %d", text, err, h.requests["vtt"], requests)
			}
			time.Sleep(captionClass.ttl * 2 / 3)
		}
		if _, _, err := a.Picture(t.Context(), "vtt"); !errors.Is(err, ErrNone) {
			t.Errorf("captions as an image: %v", err)
		}
		if _, err := a.Caption(t.Context(), "jpeg"); !errors.Is(err, ErrNone) {
			t.Errorf("an image as captions: %v", err)
		}
	})
}
