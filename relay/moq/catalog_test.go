package moq

import (
	"encoding/json"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

type testCodec struct {
	media.Codec
	kind media.Kind
}

func (c testCodec) Kind() media.Kind { return c.kind }
func (testCodec) Config() []byte     { return []byte{1} }
func (testCodec) Name() string       { return "test" }
func (testCodec) RFC6381() string    { return "test" }

// alternate adds a rendition whose video has the main one's track ID and configuration.
func (n *testNode) alternate() (name string) {
	init := &media.Init{
		Epoch: n.init.Epoch, Index: 7, Segment: uint64(n.frames / groupFrames), Tracks: slices.Clone(n.init.Tracks),
		Alternates: []media.Rendition{{ID: "low", Tracks: []uint32{1, 2}}},
		Data:       map[media.RenditionID][]byte{"low": {0}},
	}
	assert.NoError(n, n.stream.BeginAlternate(init))
	n.alternateFrame = n.frames / groupFrames * groupFrames
	return trackName(&init.Tracks[0], "low")
}

func TestAlternates(t *testing.T) {
	withNode(t, func(n *testNode) {
		v := n.join("")
		expect := func(names ...string) {
			t.Helper()
			time.Sleep(2 * checkInterval)
			var catalog map[string]catalogSection
			catalogs := v.frames(n, 2)
			assert.NoError(n, json.Unmarshal(catalogs[len(catalogs)-1], &catalog))
			if video := catalog["video"]; video.Main != names[0] || !slices.Equal(slices.Sorted(maps.Keys(video.Renditions)), names) {
				t.Fatalf("got the catalog %s, want the video tracks %q", catalogs[len(catalogs)-1], names)
			}
		}
		main := trackName(&n.init.Tracks[0], media.Main)
		n.publish(groupFrames+1, true)
		expect(main)

		low := n.alternate()
		n.publish(groupFrames+9, true)
		expect(main, low)
		v.subscribe(n, 3, low)
		n.publish(10, true)
		if frames := v.frames(n, 3); len(frames) != 20 || string(frames[0]) != "low 60" {
			t.Errorf("the alternate should start at its latest keyframe; got %q", frames)
		}
		if got := len(v.frames(n, 0)); got != n.frames {
			t.Errorf("the main track has %d of %d frames", got, n.frames)
		}
		n.stream.DropAlternate("low", n.init.Epoch)
		expect(main)
	})
}

func TestAlternateFollowsTimeline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		init := func(epoch, segment uint64, index uint32) *media.Init {
			return &media.Init{Epoch: media.Epoch{N: epoch}, Segment: segment, Index: index, Discontinuity: index > 0}
		}
		line, chunk := newTimeline(init(2, 10, 0)), &media.Chunk{Timescale: 1, Duration: 5}
		line.place(live.Item{Init: init(2, 10, 0), Chunk: chunk})
		if _, ok := line.alternateOffset(t.Context(), init(1, 4, 0)); ok {
			t.Error("an alternate from before the timeline was placed")
		}
		early := make(chan time.Duration)
		go func() {
			offset, _ := line.alternateOffset(t.Context(), init(2, 20, 9))
			early <- offset
		}()
		synctest.Wait()
		if want, got := line.place(live.Item{Init: init(2, 20, 1), Chunk: chunk}), <-early; got != want || got == 0 {
			t.Errorf("an alternate that restarted first has the offset %v, want %v", got, want)
		}
		if offset, ok := line.alternateOffset(t.Context(), init(2, 15, 0)); offset != 0 || !ok {
			t.Errorf("a late alternate has the offset %v, %v", offset, ok)
		}
	})
}
