package live

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"shoal/internal/media"
	"shoal/internal/testkit/testenv"
)

// house is some nodes' streams of one live: one is fed, the others take from it or from each other, late and in part.
type house struct {
	t      *testing.T
	random *rand.Rand
	log    string
	nodes  [3]*resident
	owner  int
	feed   *feed
}

// resident is one node's stream.
type resident struct {
	*twin
	seen map[string]string // what each segment was listed as, by rendition and number
	last map[media.RenditionID]uint64
	// truncated holds the segments that were closed early, because the source no longer had their
	// main rendition. It may still have had all of their audio.
	truncated map[uint64]bool
}

func newHouse(t *testing.T, seed uint64) *house {
	h := &house{t: t, random: rand.New(rand.NewPCG(seed, 1))}
	for i := range h.nodes {
		h.nodes[i] = &resident{&twin{t: t, s: newStream("live", DefaultConfig(), media.Position{})}, map[string]string{}, map[media.RenditionID]uint64{}, map[uint64]bool{}}
	}
	h.feed = &feed{t: t, epoch: media.Epoch{N: 1}, seg: 1}
	h.begins(0, media.Position{Segment: 1})
	return h
}

func (h *house) note(format string, args ...any) { h.log += fmt.Sprintf(format, args...) + "\n" }

// begins has a node be fed in the epoch of the feed.
func (h *house) begins(i int, at media.Position) {
	h.owner = i
	n := h.nodes[i]
	if n.r != nil {
		n.r.Close()
		n.r = nil
	}
	// As broadcast does: what others have listed and this stream has not seen leaves nothing of what it lists.
	if now := n.s.Position(); at.Segment > now.Segment && at.DiscontinuitySequence > now.DiscontinuitySequence {
		n.s.Skip(at)
	}
	f := h.feed
	f.s, f.seq, f.seg, f.part = n.s, 0, at.Segment, 0
	f.a = f.v * 48000 / 90000 / 3840 * 3840
	h.note("%d begins epoch %v at %+v", i, f.epoch, at)
	i2 := &media.Init{
		Epoch: f.epoch, PartTarget: 210e6, AudioPartTarget: 1050e6, Segment: at.Segment, Discontinuity: at.Discontinuity, Date: date,
		Start: media.TicksToDuration(f.v, 90000), Data: map[media.RenditionID][]byte{media.Main: []byte("m"), media.AudioOnly: []byte("a")},
		Tracks: []media.Track{{ID: uint32(media.Video), Codec: fakeCodec{media.Video}}, {ID: uint32(media.Audio), Codec: fakeCodec{media.Audio}}},
	}
	if err := n.s.Begin(i2); err != nil {
		h.t.Fatalf("%s%v", h.log, err)
	}
}

// follows has a node take from another.
func (h *house) follows(i, from int) {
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
	h.note("%d follows %d, by a snapshot: %v", i, from, snapshot != nil)
	if snapshot != nil {
		if open, theirs := n.s.main.segment, snapshot.Renditions[0].Segments; open != nil && len(theirs) > 0 && theirs[0].Number > open.Number {
			n.truncated[open.Number] = true
		}
		if err := n.s.Seed(snapshot); err != nil {
			h.note("%v", err) // of an epoch that is past: it is asked again
			n.r.Close()
			n.r = nil
		}
	}
}

// takes brings some of what waits into a node.
func (h *house) takes(i, most int) {
	n := h.nodes[i]
	for range most {
		if n.r == nil {
			return
		}
		e, ok, err := n.r.Next()
		if err != nil || !ok {
			return
		}
		if err := bring(n.s, e); err != nil {
			h.note("%d: %v", i, err)
			n.r.Close()
			n.r = nil
		}
	}
}

// holds looks at what each node lists.
func (h *house) holds() {
	h.t.Helper()
	for i, n := range h.nodes {
		sound := map[uint64]int{}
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
				is := fmt.Sprintf("epoch %v, discontinuity %d", g.Init.Epoch, g.DiscontinuitySequence)
				key := fmt.Sprint(r, g.Number)
				if was := n.seen[key]; was != "" && was != is {
					h.t.Fatalf("%snode %d: %s was %s, is %s", h.log, i, key, was, is)
				}
				n.seen[key] = is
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
					sound[g.Number] = chunks + 1
				} else if n := sound[g.Number]; n > 0 && n-1 != chunks && len(g.Parts) > 0 {
					h.t.Fatalf("%snode %d: segment %d has %d chunks of sound, alone %d", h.log, i, g.Number, n-1, chunks)
				}
			}
		}
	}
}

// TestWhoTakesOverKnewNothing has a node take over that had no stream of the live: who has followed it from before goes on with
// all that it lists.
func TestWhoTakesOverKnewNothing(t *testing.T) {
	for name, open := range map[string]func(*feed){
		"amid a part":             func(f *feed) { f.parts(3, true); f.append(f.chunk(media.Video, false)) },
		"before there is a sound": func(f *feed) { f.append(f.chunk(media.Video, true)) },
	} {
		t.Run(name, func(t *testing.T) { takesOverKnowingNothing(t, open) })
	}
}

func takesOverKnowingNothing(t *testing.T, open func(*feed)) {
	f := newFeed(t, DefaultConfig(), media.Video, media.Audio)
	f.segments(4)
	open(f)
	parts := len(f.s.main.segment.Parts) + 1
	w := join(t, f.s)
	g := &feed{t: t, s: newStream("live", DefaultConfig(), w.s.Position()), epoch: second, seg: w.s.Position().Segment, v: f.v, a: f.a}
	if err := g.begin(media.Video, media.Audio); err != nil {
		t.Fatal(err)
	}
	n, r := g.s.Subscribe(nil)
	if err := w.s.Seed(n); err != nil {
		t.Fatal(err)
	}
	w.r = r
	g.segments(2)
	g.parts(2, true)
	w.take()
	for _, r := range []media.RenditionID{media.Main, media.AudioOnly} {
		is := w.s.Window(r)
		at := func(n uint64) *media.Segment {
			if n < is.First().Number || n > is.Last().Number {
				t.Fatalf("no segment %d is listed:\n%s", n, listed(is))
			}
			return is.Segments[n-is.First().Number]
		}
		if g := at(3); g.Init.Epoch != first {
			t.Errorf("%s", listed(is))
		}
		if g := at(5); !g.Discontinuity || g.DiscontinuitySequence != 1 || g.Init.Epoch != second {
			t.Errorf("%s", listed(is))
		}
		if g := at(4); !g.Complete || r == media.Main && len(g.Parts) != parts {
			t.Errorf("the segment that was open has %d parts", len(g.Parts))
		}
	}
}

// TestTakeovers has nodes lose their encoder to each other at any moment, in any state of knowledge: lists hold on every node.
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
	h := newHouse(t, seed)
	h.note("seed %d", seed)
	for range 60 {
		switch h.random.IntN(8) {
		case 0, 1, 2, 3:
			n := 1 + h.random.IntN(7)
			h.note("%d parts", n)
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
				h.follows(i, from)
			}
		case 5, 6:
			i := h.random.IntN(3)
			h.takes(i, []int{3, 20, 1000}[h.random.IntN(3)])
		case 7:
			if h.random.IntN(2) == 0 {
				continue
			}
			next := h.random.IntN(3)
			at := h.nodes[next].s.Position()
			for _, n := range h.nodes { // whoever answers says where the live is
				if p := n.s.Position(); h.random.IntN(3) > 0 && p.Segment > at.Segment {
					at.Segment, at.DiscontinuitySequence = p.Segment, max(at.DiscontinuitySequence, p.DiscontinuitySequence)
					at.Discontinuity = at.Discontinuity || p.Discontinuity
				}
			}
			h.feed.epoch.N++
			h.begins(next, at)
		}
		h.holds()
	}
}
