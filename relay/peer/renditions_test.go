package peer

import (
	"bytes"
	"errors"
	"reflect"
	"slices"
	"testing"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

const low media.RenditionID = "low"

// addLow starts a run in which video track 3 and the main audio track form another rendition.
func (f *feed) addLow() {
	f.t.Helper()
	init, video := *f.init, f.init.Tracks[0]
	video.ID = 3
	init.Index, init.Tracks = f.inits, append(slices.Clone(init.Tracks), video)
	init.Alternates = []media.Rendition{{ID: low, Tracks: []uint32{3, 2}, PartTarget: init.PartTarget}}
	init.Data = map[media.RenditionID][]byte{media.Main: {1}, low: {2}, media.AudioOnly: {3}}
	f.init, f.inits = &init, f.inits+1
	assert.NoError(f.t, f.s.Begin(f.init))
}

// ladderFrames appends 500 bytes of main video, 30 of audio and 100 of low video per frame.
func (f *feed) ladderFrames(n int) {
	f.t.Helper()
	for range n {
		at := f.frame % 50
		c := media.Chunk{Track: 1, DTS: f.v, Duration: 3600, Timescale: 90000, Independent: at == 0}
		f.chunk(c, 500)
		f.chunk(media.Chunk{Track: 2, DTS: f.a, Duration: 1920, Timescale: 48000, Independent: true}, 30)
		c.Track, c.EndsPart, c.EndsSegment = 3, at%5 == 4, at == 49
		f.chunk(c, 100)
		f.v, f.a, f.frame = f.v+3600, f.a+1920, f.frame+1
	}
}

func TestThreeRenditions(t *testing.T) {
	w := newTestCluster(t)
	defer w.close()
	a, b := w.node("a", ""), w.node("b", "")
	w.own("a")
	f := a.begin(t, one)
	f.addLow()
	f.ladderFrames(73)
	follower := follow1(t, b)
	f.ladderFrames(40)
	same(t, a, b)

	if got, want := follower.Info().Init.Renditions(), f.init.Renditions(); !reflect.DeepEqual(got, want) {
		t.Errorf("the follower has renditions %v, want %v", got, want)
	}
	for r, size := range map[media.RenditionID]int{media.Main: 50 * 530, low: 50 * 130, media.AudioOnly: 50 * 30} {
		playlist := func(s *live.Stream) []byte { return m3u8.AppendMedia(nil, &m3u8.MediaPlaylist{Window: s.Window(r)}) }
		if got, want := playlist(follower), playlist(f.s); !bytes.Equal(got, want) {
			t.Errorf("%s: %s", r, differ(string(got), string(want)))
		}
		data, err := b.Fetch(t.Context(), id, m3u8.Name{Sort: m3u8.SegmentFile, Rendition: r, Epoch: one, Number: 2})
		if err != nil || len(data) != size {
			t.Errorf("%s: segment 2 has %d bytes, %v; want %d", r, len(data), err, size)
		}
	}
	if g := follower.Window(low).Segment(2); len(g.Parts) != 10 || !g.Independent || g.Parts[1].Independent {
		t.Errorf("segment 2 of %s is %+v; want ten parts and a keyframe in the first only", low, g)
	}

	v := follower.Watch(live.ViewerOptions{Rendition: low})
	defer v.Close()
	chunks := map[uint32]int{}
	for item, ok, _ := v.Next(); ok; item, ok, _ = v.Next() {
		chunks[item.Chunk.Track]++
	}
	if want := (map[uint32]int{3: 13, 2: 12}); !reflect.DeepEqual(chunks, want) {
		t.Errorf("a new viewer got %v chunks by track, want %v", chunks, want)
	}

	early := &media.Chunk{Epoch: one, Seq: f.seq, Track: 3, Segment: 4, Data: []byte{0}}
	if err := f.s.Append(early); !errors.Is(err, live.ErrOutOfOrder) {
		t.Errorf("an alternate opened a segment: got %v, want ErrOrder", err)
	}

	f.run() // without the alternate
	f.frames(60)
	same(t, a, b)
	if last := follower.Window(low).Last(); last.Number != 3 || !last.Complete {
		t.Errorf("the dropped rendition ends with %+v, want segment 3, complete", last)
	}
}
