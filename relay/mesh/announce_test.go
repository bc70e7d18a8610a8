package mesh

import (
	"testing"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
	"shoal/relay/mesh/wire"
)

func TestLeavesHearLastOnShortLine(t *testing.T) {
	for _, c := range []struct {
		name       string
		scope      Scope
		position   wire.Position
		isDeferred bool
	}{
		{"root", Asked, wire.Position{}, false},
		{"parent", Asked, wire.Position{Parent: 2, Children: []wire.PeerID{3}}, false},
		{"leaf", Asked, wire.Position{Parent: 2}, true},
		{"leaf on any line", Everybody, wire.Position{Parent: 2}, false},
	} {
		peer := &client{route: wire.Route{c.position}, queue: make(chan []byte, queueLength)}
		sw := &swarm{
			swarmKey: swarmKey{scope: c.scope},
			feed:     feed{seq: 1, window: &live.Window{PartTarget: time.Second}},
			clients:  map[wire.PeerID]*client{1: peer},
		}
		sw.announce(wire.Update{})
		if isDeferred := len(peer.queue) == 0; isDeferred != c.isDeferred {
			t.Errorf("%s: deferred = %t, want %t", c.name, isDeferred, c.isDeferred)
		}
		sw.announceToLeaves()
		sw.announceToLeaves()
		if len(peer.queue) != 1 {
			t.Errorf("%s: got the update %d times, want once", c.name, len(peer.queue))
		}
	}
}

func TestInitsReplacePlaylist(t *testing.T) {
	f := newFixture(t, 0)
	conn, _ := f.dial("s/main?" + wire.NoPlaylist)
	defer conn.Close()
	if u := f.read(conn); u.Welcome.Init == nil || u.Playlist != nil {
		t.Fatalf("first update: %+v, want an init and no playlist", u)
	}
	nextPart := func() wire.Part {
		for {
			u := f.read(conn)
			if u.Playlist != nil {
				t.Errorf("got a playlist: %v", u.Playlist)
			}
			if len(u.Parts) > 0 {
				return u.Parts[0]
			}
		}
	}
	appendPart := func(c media.Chunk) {
		c.Epoch, c.Track, c.Timescale, c.Duration = epoch, 1, 5, 1
		c.EndsPart, c.EndsSegment, c.Data = true, true, []byte("part")
		assert.NoError(t, f.stream.Append(&c))
	}
	appendPart(media.Chunk{Seq: 1, Part: 1})
	if part := nextPart(); part.Init != nil {
		t.Errorf("part %d repeats the init", part.Seq)
	}

	data := map[media.RenditionID][]byte{media.Main: []byte("second")}
	assert.NoError(t, f.stream.Begin(&media.Init{Epoch: epoch, Index: 1, Segment: 1, Discontinuity: true, Data: data}))
	appendPart(media.Chunk{Seq: 2, Segment: 1})
	if part := nextPart(); part.Init == nil || string(part.Init.Data) != "second" {
		t.Errorf("part %d has the init %+v, want the second", part.Seq, part.Init)
	}
}
