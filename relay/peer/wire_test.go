package peer

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"log/slog"
	"reflect"
	"testing"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

// source is a stream with a bit of everything, and all frames that tell of it.
func source(t testing.TB) (*live.Stream, map[string][]byte) {
	n := &node{Relay: New(Options{Self: "a", Hub: live.NewHub(live.DefaultConfig()), Log: slog.New(slog.DiscardHandler)})}
	f := n.begin(t, one)
	f.frames(123)
	f.s.Interrupt(one)
	g := n.begin(t, media.Epoch{N: 1, P: 2, Node: "pi-4.local"})
	g.frames(57)
	s := f.s
	_, r := s.Subscribe(nil)
	g.run()
	g.frames(3)
	frames := map[string][]byte{}
	add := func(name string, kind byte, body func([]byte) []byte, data []byte) {
		var b bytes.Buffer
		w := newWriter(&b)
		if err := w.frame(kind, body, data); err != nil {
			t.Fatal(err)
		}
		if err := w.Flush(); err != nil {
			t.Fatal(err)
		}
		frames[name] = b.Bytes()
	}
	add("seed", snapshotFrame, func(b []byte) []byte { return appendSnapshot(b, s.Snapshot()) }, nil)
	for {
		e, ok, _ := r.Next()
		if !ok {
			break
		}
		if e.Init != nil {
			add("init", initFrame, func(b []byte) []byte { return appendInit(b, e.Init) }, nil)
		}
		if e.Chunk != nil {
			add("chunk", chunkFrame, func(b []byte) []byte { return appendChunk(b, e.Chunk) }, e.Chunk.Data)
			bare := *e.Chunk
			bare.Data, bare.Elsewhere = nil, 4711
			add("bare", chunkFrame, func(b []byte) []byte { return appendChunk(b, &bare) }, nil)
		}
	}
	q := streamRequest{id, []string{"c", "d"}, &cursor{Epoch: one, Init: 2, Chunk: 3}}
	add("question", liveFrame, q.append, nil)
	a := partsRequest{id, media.Main, one, 7, []uint32{0, 3}, 1}
	add("parts", partsFrame, a.append, nil)
	add("route", routeFrame, func(b []byte) []byte { return appendTexts(b, []string{"a", "b"}) }, nil)
	add("end", endFrame, func(b []byte) []byte { return appendEpoch(b, one) }, nil)
	return s, frames
}

// understand reads a frame as the one that it says it is.
func understand(kind byte, body []byte) (any, error) {
	switch kind {
	case liveFrame:
		return readStreamRequest(body)
	case partsFrame:
		return readPartsRequest(body)
	case routeFrame:
		return readRoute(body)
	case snapshotFrame:
		return readSnapshot(id, body)
	case initFrame:
		return readInit(id, body)
	case chunkFrame:
		return readChunk(id, one, body)
	case interruptFrame, endFrame:
		return readEpoch(body)
	}
	return nil, errFrame
}

func frameOf(t testing.TB, b []byte) (byte, []byte) {
	t.Helper()
	kind, body, err := readFrame(bufio.NewReader(bytes.NewReader(b)))
	if err != nil {
		t.Fatal(err)
	}
	return kind, body
}

func TestFramesSayWhatWasMeant(t *testing.T) {
	s, frames := source(t)
	for name, want := range map[string]any{
		"question": &streamRequest{id, []string{"c", "d"}, &cursor{Epoch: one, Init: 2, Chunk: 3}},
		"parts":    &partsRequest{id, media.Main, one, 7, []uint32{0, 3}, 1},
		"route":    []string{"a", "b"},
		"end":      one,
	} {
		kind, body := frameOf(t, frames[name])
		if got, err := understand(kind, body); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
	_, body := frameOf(t, frames["seed"])
	got, err := readSnapshot(id, body)
	if err != nil {
		t.Fatal(err)
	}
	if again := appendSnapshot(nil, got); !bytes.Equal(again, body) {
		t.Error("a snapshot is another one after its way")
	}
	was := s.Info().Init
	if i := got.Init; !i.Date.Equal(was.Date) || i.Codecs(media.Main) != was.Codecs(media.Main) || !bytes.Equal(i.Data[media.Main], was.Data[media.Main]) ||
		i.Tracks[0].FrameRate != 29.97 || i.Tracks[1].Language != "deu" || i.Epoch != was.Epoch || i.Discontinuity != was.Discontinuity {
		t.Errorf("got %+v, want %+v", i, was)
	}
	if !bytes.Equal(got.Init.Tracks[0].Codec.Config(), was.Tracks[0].Codec.Config()) {
		t.Error("another codec")
	}
	t.Logf("a snapshot of %d bytes", len(body))
}

// TestDamagedFramesAreRefused shortens and lengthens every frame.
func TestDamagedFramesAreRefused(t *testing.T) {
	_, frames := source(t)
	for name, b := range frames {
		kind, body := frameOf(t, b)
		for n := range body {
			if name == "chunk" && n > 40 {
				break // its bytes have no length of their own
			}
			if _, err := understand(kind, body[:n]); name != "chunk" && !errors.Is(err, errFrame) {
				t.Fatalf("%s of %d bytes: %v", name, n, err)
			}
		}
		if _, err := understand(kind, append(bytes.Clone(body), 0)); name != "chunk" && !errors.Is(err, errFrame) {
			t.Errorf("%s and a byte: %v", name, err)
		}
		if name == "question" || name == "parts" {
			other := bytes.Clone(body)
			other[0]++
			if _, err := understand(kind, other); !errors.Is(err, errFrame) {
				t.Errorf("%s of another version: %v", name, err)
			}
		}
	}
	for what, head := range map[string][]byte{
		"nothing":        {0, 0, 0, 0, chunkFrame},
		"a large chunk":  {0xff, 0xff, 0xff, 0xff, chunkFrame},
		"a large answer": {0, 0x20, 0, 0, initFrame},
	} {
		if _, _, err := readFrame(bufio.NewReader(bytes.NewReader(head))); !errors.Is(err, errFrame) {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func TestWhatNoCutterMakesIsRefused(t *testing.T) {
	s, _ := source(t)
	for what, spoil := range map[string]func(*live.Snapshot){
		"numbers that skip": func(n *live.Snapshot) { n.Renditions[0].Segments[1].Number++ },
		"an open segment amid others": func(n *live.Snapshot) {
			g := *n.Renditions[0].Segments[0]
			g.Complete = false
			n.Renditions[0].Segments[0] = &g
		},
		"no main rendition":  func(n *live.Snapshot) { n.Renditions[0].ID = "other" },
		"an epoch's name":    func(n *live.Snapshot) { n.Epoch = media.Epoch{N: 1, P: 1, Node: "a/b"} },
		"an init of nothing": func(n *live.Snapshot) { i := *n.Init; i.Tracks = nil; n.Init = &i },
		"a chunk that lasts": func(n *live.Snapshot) {
			c := *n.Renditions[0].Pending[0]
			c.Duration = int64(c.Timescale) * 3600
			n.Renditions[0].Pending[0] = &c
		},
		"an empty part": func(n *live.Snapshot) {
			g := *n.Renditions[0].Segments[0]
			p := *g.Parts[0]
			p.Size = 0
			g.Parts = append([]*media.Part{&p}, g.Parts[1:]...)
			n.Renditions[0].Segments[0] = &g
		},
	} {
		n := s.Snapshot()
		for i := range n.Renditions {
			all := n.Renditions[i].Segments
			for k := range all {
				g := *all[k]
				all[k] = &g
			}
		}
		spoil(n)
		if _, err := readSnapshot(id, appendSnapshot(nil, n)); !errors.Is(err, errFrame) {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func TestFlow(t *testing.T) {
	f, at := newFlowControl(), time.Now()
	if !f.canSend(at) {
		t.Error("closed before anything was sent")
	}
	f.recordSent(minWindowBytes, at)
	f.recordSent(3*minWindowBytes, at.Add(20*time.Millisecond))
	if !f.canSend(at.Add(maxUnackedTime)) {
		t.Error("closed too early")
	}
	if f.canSend(at.Add(maxUnackedTime + 30*time.Millisecond)) {
		t.Error("open, though nothing has come")
	}
	f.ack(minWindowBytes)
	if f.canSend(at.Add(maxUnackedTime + 30*time.Millisecond)) {
		t.Error("open, though most has not come")
	}
	f.ack(2 * minWindowBytes)
	if !f.canSend(at.Add(time.Hour)) {
		t.Error("closed, though little is on its way")
	}
	f.ack(4 * minWindowBytes)
	if !f.canSend(at.Add(time.Hour)) || len(f.unacked) > 0 {
		t.Error("closed, though all has come")
	}
}

// FuzzFrames brings into a stream what a peer may send: nothing of it may harm.
func FuzzFrames(f *testing.F) {
	_, frames := source(f)
	for _, b := range frames {
		f.Add(b)
	}
	f.Add(bytes.Join([][]byte{frames["seed"], frames["init"], frames["chunk"], frames["bare"], frames["end"]}, nil))
	f.Add(binary.BigEndian.AppendUint32(nil, 1<<20))
	f.Fuzz(func(t *testing.T, in []byte) {
		r := New(Options{Self: "a", Hub: live.NewHub(live.DefaultConfig()), Log: slog.New(slog.DiscardHandler)})
		feed := feeder{followedStream: newFollowedStream(r, id)}
		rd := bufio.NewReader(bytes.NewReader(in))
		for {
			kind, body, err := readFrame(rd)
			if err != nil {
				return
			}
			got, err := understand(kind, body)
			if q, ok := got.(*streamRequest); ok && err == nil && !bytes.Equal(q.append(nil), body) {
				t.Error("a question has two spellings")
			}
			if feed.applyFrame(feed.ensureStream(), kind, body) != nil {
				return
			}
			n := &node{Relay: r}
			_ = n.lists()
		}
	})
}
