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
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// host has pictures by URL, and counts who asks.
type host struct {
	mu    sync.Mutex
	asked map[string]int
	has   map[string]string
}

func (h *host) Do(ctx context.Context, r fetch.Request) (*fetch.Response, error) {
	time.Sleep(time.Second) // of the bubble
	h.mu.Lock()
	defer h.mu.Unlock()
	h.asked[r.URL]++
	if body, ok := h.has[r.URL]; ok {
		return &fetch.Response{Body: []byte(body)}, ctx.Err()
	}
	return nil, errors.New("nothing there")
}

const jpeg = "\xFF\xD8\xFF"

func TestPictures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &host{asked: map[string]int{}, has: map[string]string{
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
		for url, n := range h.asked {
			if n != 1 {
				t.Errorf("%s was asked for %d times", url, n)
			}
		}
		// Who asked first has gone: the others get it all the same.
		h.has["late"] = jpeg
		ctx, leave := context.WithCancel(t.Context())
		all.Go(func() { _, _, _ = p.Picture(ctx, "late") })
		synctest.Wait()
		leave()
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

func TestBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &host{asked: map[string]int{}, has: map[string]string{}}
		p := New(h)
		get := func(n int) {
			url := fmt.Sprint(n)
			h.has[url] = jpeg + strings.Repeat("x", maxFileSize/2)
			if _, _, err := p.Picture(t.Context(), url); err != nil {
				t.Fatal(err)
			}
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
		if h.asked["0"] != 1 || p.cache.Len() > 16 {
			t.Errorf("the one that is always asked for was fetched %d times; %d are kept", h.asked["0"], p.cache.Len())
		}
	})
}

// slow is a host that lets everybody wait, beside one that does not.
type slow struct{ *host }

func (s slow) Do(ctx context.Context, r fetch.Request) (*fetch.Response, error) {
	if strings.HasPrefix(r.URL, "https://slow.example/") {
		time.Sleep(fetch.DefaultTimeout)
		return nil, errors.New("no answer in time")
	}
	return s.host.Do(ctx, r)
}

// TestSlowHost has a page full of pictures of a host that does not answer: those of others come, and nobody waits for ever.
func TestSlowHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New(slow{&host{asked: map[string]int{}, has: map[string]string{"https://fast.example/1": jpeg}}})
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
			t.Errorf("another host's picture: %v after %v", err, time.Since(begin))
		}
		all.Wait()
		if took := time.Since(begin); took > 2*fetch.DefaultTimeout {
			t.Errorf("somebody has waited for %v", took)
		}
	})
}

// TestCaptions are cleaned, never taken for pictures, and asked for anew after a while.
func TestCaptions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &host{asked: map[string]int{}, has: map[string]string{"vtt": "WEBVTT\n\n00:00.000 --> 00:01.000\n<script>Ahoy", "jpeg": jpeg}}
		a := New(h)
		for _, asked := range []int{1, 1, 2} {
			text, err := a.Caption(t.Context(), "vtt")
			if err != nil || !strings.Contains(string(text), "Ahoy") || strings.Contains(string(text), "<script") || h.asked["vtt"] != asked {
				t.Errorf("%q, %v, after %d requests; want %d", text, err, h.asked["vtt"], asked)
			}
			time.Sleep(captionClass.ttl * 2 / 3)
		}
		if _, _, err := a.Picture(t.Context(), "vtt"); !errors.Is(err, ErrNone) {
			t.Errorf("captions as a picture: %v", err)
		}
		if _, err := a.Caption(t.Context(), "jpeg"); !errors.Is(err, ErrNone) {
			t.Errorf("a picture as captions: %v", err)
		}
	})
}
