package replica

import (
	"bytes"
	"errors"
	"os"
	"reflect"
	"testing"
	"time"

	"shoal/internal/storage/blob"
	"shoal/internal/testkit/assert"
)

// TestMediaInfo requests a download's size and a clip from every node, wherever the recording is.
func TestMediaInfo(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	b := c.begin()
	c.record(c.nodes["a"], b.session, 7, 0, length)
	info := map[string]*MediaInfo{}
	for id, n := range c.nodes {
		info[id] = NewMediaInfo(n.Manager)
	}
	// The broadcast has just ended. No replica is registered yet, but a clip is found.
	init, segment, err := info["a"].Clip(t.Context(), b.session)
	if err != nil || len(init) == 0 || len(segment) == 0 {
		t.Fatalf("%d and %d bytes, %v", len(init), len(segment), err)
	}
	for _, id := range []string{"b", "c"} {
		i, s, err := info[id].Clip(t.Context(), b.session)
		if err != nil || !bytes.Equal(i, init) || !bytes.Equal(s, segment) {
			t.Errorf("%s: %d and %d bytes, %v", id, len(i), len(s), err)
		}
	}
	want := info["a"].Size(b.session)
	if want == 0 || !reflect.DeepEqual(info["b"].Sizes(b.session), info["a"].Sizes(b.session)) {
		t.Errorf("size = %d, but %d on another node before the replica is registered", want, info["b"].Size(b.session))
	}
	c.end(b, 2*length*time.Second)
	c.rounds(5)
	holders := map[string]bool{}
	for id, n := range c.nodes {
		_, err := n.store.Open(b.session)
		holders[id] = err == nil
		if got := info[id].Size(b.session); got != want {
			t.Errorf("%s (has the recording: %v) reports %d bytes; want %d", id, err == nil, got, want)
		}
	}
	// An isolated node without the recording uses its cached size.
	for id := range c.nodes {
		if holders[id] {
			c.setUnreachable(id, true)
			continue
		}
		defer func() {
			if got := info[id].Size(b.session); got != want {
				t.Errorf("%s reports %d bytes while the others are unreachable; want %d", id, got, want)
			}
			if _, _, err := info[id].Clip(t.Context(), b.session); !errors.Is(err, blob.ErrNotFound) {
				t.Errorf("clip of an unreachable recording: %v", err)
			}
			if got := NewMediaInfo(c.nodes[id].Manager).Size(b.session); got != 0 {
				t.Errorf("size of an unreachable recording = %d", got)
			}
		}()
	}
}

func TestJoinClip(t *testing.T) {
	b, err := joinClip([]byte("init"), []byte("segment"))
	assert.NoError(t, err)
	if init, segment, err := splitClip(b); err != nil || string(init) != "init" || string(segment) != "segment" {
		t.Errorf("%q, %q, %v", init, segment, err)
	}
	if b, err := joinClip(nil, nil); len(b) != 0 || err != nil {
		t.Errorf("empty clip: %q, %v", b, err)
	}
	if init, segment, err := splitClip(nil); init != nil || segment != nil || err != nil {
		t.Errorf("empty clip: %q, %q, %v", init, segment, err)
	}
	if _, err := joinClip(nil, make([]byte, maxClip)); err == nil {
		t.Error("an oversized clip was accepted")
	}
	for _, bad := range []string{"\x00", "\x00\x00\x00\x00x", "\x00\x00\x00\x01x", "\xff\xff\xff\xffxx"} {
		if _, _, err := splitClip([]byte(bad)); !errors.Is(err, errBadResponse) {
			t.Errorf("%q: %v", bad, err)
		}
	}
}

func FuzzSplitClip(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x04initsegment"))
	f.Add([]byte("\xff\xff\xff\xff"))
	f.Fuzz(func(t *testing.T, b []byte) {
		init, segment, err := splitClip(b)
		if err != nil || segment == nil {
			return
		}
		if again, err := joinClip(init, segment); err != nil || !bytes.Equal(again, b) {
			t.Errorf("%q has become %q, %v", b, again, err)
		}
	})
}

// TestThumbnailsAreReplicated checks that a second node stores a thumbnail at once, since it cannot
// be regenerated.
func TestThumbnailsAreReplicated(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	const video = "7b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11"
	jpeg := append([]byte("\xff\xd8\xff\xe0"), make([]byte, 100_000)...)
	have := func(version int64) (all string) {
		for _, id := range []string{"a", "b", "c"} {
			path, err := c.nodes[id].store.Poster(video, version, blob.Preview)
			if err != nil {
				continue
			}
			if b, err := os.ReadFile(path); err != nil || !bytes.Equal(b, jpeg) {
				t.Errorf("%s has %d bytes, %v", id, len(b), err)
			}
			all += id
		}
		return all
	}
	for i, where := range []string{"a", "b", "c"} {
		version := int64(i + 1)
		assert.NoError(t, c.nodes[where].PutPoster(video, version, blob.Preview, jpeg))
		if all := have(version); len(all) != 2 {
			t.Errorf("stored through %s, the holders are %q", where, all)
		}
	}
	// A draining node is skipped, and an isolated node does not wait.
	c.change("b", func(n *Node) { n.Draining = true })
	if err := c.nodes["a"].PutPoster(video, 4, blob.Preview, jpeg); err != nil || have(4) != "ac" {
		t.Errorf("holders = %q, %v", have(4), err)
	}
	c.setUnreachable("c", true)
	if err := c.nodes["a"].PutPoster(video, 5, blob.Preview, jpeg); err != nil || have(5) != "a" {
		t.Errorf("holders = %q, %v", have(5), err)
	}
}
