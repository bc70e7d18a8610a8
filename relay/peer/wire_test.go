package peer

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"log/slog"
	"reflect"
	"testing"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

// sampleStream returns a stream that uses every feature, and its encoded frames.
func sampleStream(t testing.TB) (*live.Stream, map[string][]byte) {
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
		assert.NoError(t, w.frame(kind, body, data))
		assert.NoError(t, w.Flush())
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
			stripped := *e.Chunk
			stripped.Data, stripped.RemoteSize = nil, 4711
			add("bare", chunkFrame, func(b []byte) []byte { return appendChunk(b, &stripped) }, nil)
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

func decodeFrame(kind byte, body []byte) (any, error) {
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
	assert.NoError(t, err)
	return kind, body
}

func TestFrameRoundTrip(t *testing.T) {
	s, frames := sampleStream(t)
	for name, want := range map[string]any{
		"question": &streamRequest{id, []string{"c", "d"}, &cursor{Epoch: one, Init: 2, Chunk: 3}},
		"parts":    &partsRequest{id, media.Main, one, 7, []uint32{0, 3}, 1},
		"route":    []string{"a", "b"},
		"end":      one,
	} {
		kind, body := frameOf(t, frames[name])
		if got, err := decodeFrame(kind, body); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
	_, body := frameOf(t, frames["seed"])
	got, err := readSnapshot(id, body)
	assert.NoError(t, err)
	if again := appendSnapshot(nil, got); !bytes.Equal(again, body) {
		t.Error("the snapshot changed in a round trip")
	}
	original := s.Info().Init
	if i := got.Init; !i.Date.Equal(original.Date) || i.Codecs(media.Main) != original.Codecs(media.Main) || !bytes.Equal(i.Data[media.Main], original.Data[media.Main]) ||
		i.Tracks[0].FrameRate != 29.97 || i.Tracks[1].Language != "deu" || i.Epoch != original.Epoch || i.Discontinuity != original.Discontinuity {
		t.Errorf("got %+v, want %+v", i, original)
	}
	if !bytes.Equal(got.Init.Tracks[0].Codec.Config(), original.Tracks[0].Codec.Config()) {
		t.Error("the codec changed")
	}
	t.Logf("a snapshot of %d bytes", len(body))
}

// TestDamagedFramesAreRefused shortens and lengthens every frame.
func TestDamagedFramesAreRefused(t *testing.T) {
	_, frames := sampleStream(t)
	for name, b := range frames {
		kind, body := frameOf(t, b)
		for n := range body {
			if name == "chunk" && n > 40 {
				break // the payload has no length field
			}
			if _, err := decodeFrame(kind, body[:n]); name != "chunk" && !errors.Is(err, errFrame) {
				t.Fatalf("%s of %d bytes: %v", name, n, err)
			}
		}
		if _, err := decodeFrame(kind, append(bytes.Clone(body), 0)); name != "chunk" && !errors.Is(err, errFrame) {
			t.Errorf("%s with an extra byte: %v", name, err)
		}
		if name == "question" || name == "parts" {
			other := bytes.Clone(body)
			other[0]++
			if _, err := decodeFrame(kind, other); !errors.Is(err, errFrame) {
				t.Errorf("%s of another version: %v", name, err)
			}
		}
	}
	for what, head := range map[string][]byte{
		"nothing":       {0, 0, 0, 0, chunkFrame},
		"a large chunk": {0xff, 0xff, 0xff, 0xff, chunkFrame},
		"a large init":  {0, 0x20, 0, 0, initFrame},
	} {
		if _, _, err := readFrame(bufio.NewReader(bytes.NewReader(head))); !errors.Is(err, errFrame) {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func TestInvalidSnapshotsAreRefused(t *testing.T) {
	s, _ := sampleStream(t)
	for what, corrupt := range map[string]func(*live.Snapshot){
		"numbers that skip": func(n *live.Snapshot) { n.Renditions[0].Segments[1].Number++ },
		"an open segment amid others": func(n *live.Snapshot) {
			g := *n.Renditions[0].Segments[0]
			g.Complete = false
			n.Renditions[0].Segments[0] = &g
		},
		"no main rendition": func(n *live.Snapshot) { n.Renditions[0].ID = "other" },
		"an invalid epoch":  func(n *live.Snapshot) { n.Epoch = media.Epoch{N: 1, P: 1, Node: "a/b"} },
		"an empty init":     func(n *live.Snapshot) { i := *n.Init; i.Tracks = nil; n.Init = &i },
		"an overlong chunk": func(n *live.Snapshot) {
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
		corrupt(n)
		if _, err := readSnapshot(id, appendSnapshot(nil, n)); !errors.Is(err, errFrame) {
			t.Errorf("%s: %v", what, err)
		}
	}
}

// FuzzFrames applies arbitrary peer frames to a stream.
func FuzzFrames(f *testing.F) {
	_, frames := sampleStream(f)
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
			got, err := decodeFrame(kind, body)
			if q, ok := got.(*streamRequest); ok && err == nil && !bytes.Equal(q.append(nil), body) {
				t.Error("a request has two encodings")
			}
			if feed.applyFrame(feed.ensureStream(), kind, body) != nil {
				return
			}
			n := &node{Relay: r}
			_ = n.lists()
		}
	})
}
