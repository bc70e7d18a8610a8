package live

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// takeoverSim holds several nodes' copies of one stream. One node ingests, and the others replicate
// from it or from each other, with delays and gaps.
type takeoverSim struct {
	t      *testing.T
	random *rand.Rand
	log    string
	nodes  [3]*simNode
	owner  int
	feed   *feed
}

// simNode holds one node's copy.
type simNode struct {
	*replica
	seen map[string]string // how each segment was listed, by rendition and number
	last map[media.RenditionID]uint64
	// truncated holds the segments that were closed early, because the source no longer had their
	// main rendition. It may still have had all of their audio.
	truncated map[uint64]bool
}

func newTakeoverSim(t *testing.T, seed uint64) *takeoverSim {
	h := &takeoverSim{t: t, random: rand.New(rand.NewPCG(seed, 1))}
	for i := range h.nodes {
		h.nodes[i] = &simNode{&replica{t: t, s: newStream("live", DefaultConfig(), media.Position{})}, map[string]string{}, map[media.RenditionID]uint64{}, map[uint64]bool{}}
	}
	h.feed = &feed{t: t, epoch: media.Epoch{N: 1}, seg: 1}
	h.startIngest(0, media.Position{Segment: 1})
	return h
}

func (h *takeoverSim) logf(format string, args ...any) { h.log += fmt.Sprintf(format, args...) + "\n" }

// startIngest makes node i the ingest node for the feed's epoch.
func (h *takeoverSim) startIngest(i int, at media.Position) {
	h.owner = i
	n := h.nodes[i]
	if n.r != nil {
		n.r.Close()
		n.r = nil
	}
	// As in package broadcast, a stream that has missed segments listed by other nodes drops its
	// own list.
	if now := n.s.Position(); at.Segment > now.Segment && at.DiscontinuitySequence > now.DiscontinuitySequence {
		n.s.Skip(at)
	}
	f := h.feed
	f.s, f.seq, f.seg, f.part = n.s, 0, at.Segment, 0
	f.a = f.v * 48000 / 90000 / 3840 * 3840
	h.logf("%d begins epoch %v at %+v", i, f.epoch, at)
	i2 := &media.Init{
		Epoch: f.epoch, PartTarget: 210e6, AudioPartTarget: 1050e6, Segment: at.Segment, Discontinuity: at.Discontinuity, Date: date,
		Start: media.TicksToDuration(f.v, 90000), Data: map[media.RenditionID][]byte{media.Main: []byte("m"), media.AudioOnly: []byte("a")},
		Tracks: []media.Track{{ID: uint32(media.Video), Codec: fakeCodec{media.Video}}, {ID: uint32(media.Audio), Codec: fakeCodec{media.Audio}}},
	}
	if err := n.s.Begin(i2); err != nil {
		h.t.Fatalf("%s%v", h.log, err)
	}
}

// follow makes node i replicate from another node.
func (h *takeoverSim) follow(i, from int) {
	n := h.nodes[i]
	if n.r != nil {
		n.r.Close()
	}
	var at *Cursor
	if c, ok := n.s.Cursor(); ok {
		at = &c
	}
	snapshot, r := h.nodes[from].s.Subscribe(at)
	n.r = r
	h.logf("%d follows %d, by a snapshot: %v", i, from, snapshot != nil)
	if snapshot != nil {
		if open, theirs := n.s.main.segment, snapshot.Renditions[0].Segments; open != nil && len(theirs) > 0 && theirs[0].Number > open.Number {
			n.truncated[open.Number] = true
		}
		if err := n.s.Seed(snapshot); err != nil {
			h.logf("%v", err) // a stale epoch; the node will retry
			n.r.Close()
			n.r = nil
		}
	}
}

// deliver applies some of a node's pending events.
func (h *takeoverSim) deliver(i, limit int) {
	n := h.nodes[i]
	for range limit {
		if n.r == nil {
			return
		}
		e, ok, err := n.r.Next()
		if err != nil || !ok {
			return
		}
		if err := applyEvent(n.s, e); err != nil {
			h.logf("%d: %v", i, err)
			n.r.Close()
			n.r = nil
		}
	}
}

// check verifies the invariants of every node's playlist.
func (h *takeoverSim) check() {
	h.t.Helper()
	for i, n := range h.nodes {
		audioChunks := map[uint64]int{}
		for _, r := range []media.RenditionID{media.Main, media.AudioOnly} {
			w := n.s.Window(r)
			if w == nil {
				continue
			}
			if now := w.Last().Number; now < n.last[r] {
				h.t.Fatalf("%snode %d: %s ends at %d, it was at %d", h.log, i, r, now, n.last[r])
			}
			n.last[r] = w.Last().Number
			for k, g := range w.Segments {
				current := fmt.Sprintf("epoch %v, discontinuity %d", g.Init.Epoch, g.DiscontinuitySequence)
				key := fmt.Sprint(r, g.Number)
				if previous := n.seen[key]; previous != "" && previous != current {
					h.t.Fatalf("%snode %d: %s was %s, is %s", h.log, i, key, previous, current)
				}
				n.seen[key] = current
				if k == 0 {
					continue
				}
				before := w.Segments[k-1]
				step := uint64(0)
				if g.Discontinuity {
					step = 1
				}
				if g.Number != before.Number+1 || g.DiscontinuitySequence != before.DiscontinuitySequence+step || g.Init.Epoch != before.Init.Epoch && step == 0 {
					h.t.Fatalf("%snode %d: after %s\n%s", h.log, i, key, listed(w))
				}
			}
			for _, g := range w.Segments {
				chunks, known := 0, true
				for _, p := range g.Parts {
					known = known && p.Chunks != nil
					for _, c := range p.Chunks {
						if c.Track == uint32(media.Audio) {
							chunks++
						}
					}
				}
				if !g.Complete || !known || n.truncated[g.Number] {
					continue
				}
				if r == media.Main {
					audioChunks[g.Number] = chunks + 1
				} else if n := audioChunks[g.Number]; n > 0 && n-1 != chunks && len(g.Parts) > 0 {
					h.t.Fatalf("%snode %d: segment %d has %d audio chunks, but %d in the audio rendition", h.log, i, g.Number, n-1, chunks)
				}
			}
		}
	}
}

// TestTakeoverWithoutHistory lets a node without a copy of the stream take over. Existing followers
// must keep everything that they list.
func TestTakeoverWithoutHistory(t *testing.T) {
	for name, open := range map[string]func(*feed){
		"mid-part":         func(f *feed) { f.parts(3, true); f.append(f.chunk(media.Video, false)) },
		"before any audio": func(f *feed) { f.append(f.chunk(media.Video, true)) },
	} {
		t.Run(name, func(t *testing.T) { testTakeoverWithoutHistory(t, open) })
	}
}

func testTakeoverWithoutHistory(t *testing.T, open func(*feed)) {
	f := newFeed(t, DefaultConfig(), media.Video, media.Audio)
	f.segments(4)
	open(f)
	parts := len(f.s.main.segment.Parts) + 1
	w := newReplica(t, f.s)
	g := &feed{t: t, s: newStream("live", DefaultConfig(), w.s.Position()), epoch: second, seg: w.s.Position().Segment, v: f.v, a: f.a}
	assert.NoError(t, g.begin(media.Video, media.Audio))
	n, r := g.s.Subscribe(nil)
	assert.NoError(t, w.s.Seed(n))
	w.r = r
	g.segments(2)
	g.parts(2, true)
	w.catchUp()
	for _, r := range []media.RenditionID{media.Main, media.AudioOnly} {
		current := w.s.Window(r)
		at := func(n uint64) *media.Segment {
			if n < current.First().Number || n > current.Last().Number {
				t.Fatalf("no segment %d is listed:\n%s", n, listed(current))
			}
			return current.Segments[n-current.First().Number]
		}
		if g := at(3); g.Init.Epoch != first {
			t.Errorf("%s", listed(current))
		}
		if g := at(5); !g.Discontinuity || g.DiscontinuitySequence != 1 || g.Init.Epoch != second {
			t.Errorf("%s", listed(current))
		}
		if g := at(4); !g.Complete || r == media.Main && len(g.Parts) != parts {
			t.Errorf("the segment that was open has %d parts", len(g.Parts))
		}
	}
}

// TestTakeovers moves the encoder between nodes at random moments, and checks every node's
// playlist.
func TestTakeovers(t *testing.T) {
	first := testenv.Seed(t, 0)
	for i := range testenv.Scale[uint64](100, 5000) {
		runTakeovers(t, first+i)
	}
}

// TestRareTakeovers repeats sequences that about one seed in 10,000 produces.
func TestRareTakeovers(t *testing.T) {
	for name, seed := range map[string]uint64{
		"a snapshot has audio segments that were dropped": 12618333661824581995,
		"audio was dropped before it was ever listed":     1005035,
		"the new epoch has reused an unlisted segment":    12618333661824587088,
		"the new epoch will reuse an unlisted segment":    12618333661824590301,
		"the only segment is unlisted":                    12618333661824616129,
	} {
		t.Run(name, func(t *testing.T) { runTakeovers(t, seed) })
	}
}

func runTakeovers(t *testing.T, seed uint64) {
	h := newTakeoverSim(t, seed)
	h.logf("seed %d", seed)
	for range 60 {
		switch h.random.IntN(8) {
		case 0, 1, 2, 3:
			n := 1 + h.random.IntN(7)
			h.logf("%d parts", n)
			for range n {
				key := h.feed.part == 0
				if h.feed.part >= 10 {
					h.feed.seg, h.feed.part, key = h.feed.seg+1, 0, true
				}
				h.feed.parts(1, key)
			}
		case 4:
			i := h.random.IntN(3)
			from := h.owner
			if h.random.IntN(4) == 0 {
				from = h.random.IntN(3)
			}
			if i != h.owner && i != from {
				h.follow(i, from)
			}
		case 5, 6:
			i := h.random.IntN(3)
			h.deliver(i, []int{3, 20, 1000}[h.random.IntN(3)])
		case 7:
			if h.random.IntN(2) == 0 {
				continue
			}
			next := h.random.IntN(3)
			at := h.nodes[next].s.Position()
			for _, n := range h.nodes { // reachable nodes report the stream's position
				if p := n.s.Position(); h.random.IntN(3) > 0 && p.Segment > at.Segment {
					at.Segment, at.DiscontinuitySequence = p.Segment, max(at.DiscontinuitySequence, p.DiscontinuitySequence)
					at.Discontinuity = at.Discontinuity || p.Discontinuity
				}
			}
			h.feed.epoch.N++
			h.startIngest(next, at)
		}
		h.check()
	}
}
