package vod

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

func randomBytes(n int) []byte {
	r := rand.New(rand.NewPCG(1, uint64(n)))
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(r.Uint32())
	}
	return b
}

func newTestCache() (*playlistCache, *int) {
	n := 0
	return newPlaylistCache(func(time.Time) { n++ }), &n
}

func TestPlaylistCache(t *testing.T) {
	s, renders := newTestCache()
	want := randomBytes(1000)
	text := func(of contentVersion) string {
		t.Helper()
		got, err := s.getOrRender(cacheKey{uuid: "a"}, of, func() ([]byte, error) { return want, nil })
		assert.NoError(t, err)
		var sent bytes.Buffer
		err = got.send(&sent, "", false)
		if plain := sent.Bytes(); err != nil || !bytes.Equal(plain, want) {
			t.Errorf("wrong text: %v", err)
		}
		return got.etag
	}
	first := text(contentVersion{sessions: "x", segments: 1})
	if text(contentVersion{sessions: "x", segments: 1}) != first || *renders != 1 {
		t.Errorf("rendered %d times", *renders)
	}
	if text(contentVersion{sessions: "x", segments: 2}) != first || *renders != 2 {
		t.Errorf("new version: rendered %d times", *renders)
	}
	refused := errors.New("refused")
	if _, err := s.getOrRender(cacheKey{uuid: "b"}, contentVersion{}, func() ([]byte, error) { return nil, refused }); !errors.Is(err, refused) {
		t.Errorf("got %v", err)
	}
	if _, err := s.getOrRender(cacheKey{uuid: "b"}, contentVersion{}, func() ([]byte, error) { return want, nil }); err != nil {
		t.Errorf("a failure was cached: %v", err)
	}
}

func TestPlaylistCacheIsBounded(t *testing.T) {
	s, renders := newTestCache()
	put := func(uuid string, n int) {
		t.Helper()
		_, err := s.getOrRender(cacheKey{uuid: uuid}, contentVersion{}, func() ([]byte, error) { return randomBytes(n), nil })
		assert.NoError(t, err)
		if s.bytes() > maxCacheBytes && s.entries.Len() > 1 || s.entries.Len() > maxPlaylists {
			t.Fatalf("%d playlists, %d bytes", s.entries.Len(), s.bytes())
		}
	}
	put("kept", 1000)
	for i := range 3 * maxPlaylists {
		put(decimal(int64(i)), 100)
		put("kept", 1000) // keep it recently used
	}
	if *renders != 3*maxPlaylists+1 {
		t.Errorf("rendered %d times", *renders)
	}
	for i := range 5 {
		put(decimal(int64(-i)), maxCacheBytes/4)
	}
	put("huge", maxCacheBytes+1)
	if s.entries.Len() != 1 || s.bytes() < maxCacheBytes {
		t.Errorf("%d playlists, %d bytes", s.entries.Len(), s.bytes())
	}
	put("small", 100)
	if s.bytes() > 1000 || !s.entries.Contains(cacheKey{uuid: "small"}) {
		t.Errorf("%d playlists, %d bytes", s.entries.Len(), s.bytes())
	}
}

// TestPlaylistCacheRendersOnce sends many requests at once, as at the end of a stream.
func TestPlaylistCacheRendersOnce(t *testing.T) {
	s, _ := newTestCache()
	var renders atomic.Int64
	var all sync.WaitGroup
	for range 50 {
		all.Go(func() {
			_, err := s.getOrRender(cacheKey{uuid: "a"}, contentVersion{}, func() ([]byte, error) { renders.Add(1); return randomBytes(10_000), nil })
			if err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if renders.Load() != 1 {
		t.Errorf("rendered %d times", renders.Load())
	}
}
