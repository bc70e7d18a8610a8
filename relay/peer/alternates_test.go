package peer

import (
	"bytes"
	"net/http"
	"strings"
	"testing"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

// beginAlternate starts a 360p rendition at the feed's first segment, and returns a function that
// appends parts to it.
func (f *feed) beginAlternate() (parts func(n int)) { return f.beginAlternateOf(100) }

func (f *feed) beginAlternateOf(partSize int) (parts func(n int)) {
	f.t.Helper()
	init := *f.init
	init.Tracks = tracks(f.t)
	init.Tracks[0].Width, init.Tracks[0].Height = 640, 360
	init.Alternates = []media.Rendition{{ID: "360p", Tracks: []uint32{1, 2}, PartTarget: init.PartTarget}}
	init.Data = map[media.RenditionID][]byte{media.Main: {9}, "360p": {9}}
	assert.NoError(f.t, f.s.BeginAlternate(&init))
	next := int64(0)
	return func(n int) {
		for range n {
			err := f.s.AppendAlternate("360p", &media.Chunk{
				Live: id, Epoch: f.epoch, Track: 1, DTS: next * 18000, Duration: 18000, Timescale: 90000, Independent: next%10 == 0,
				Segment: init.Segment + uint64(next/10), Part: uint32(next % 10), EndsPart: true, EndsSegment: next%10 == 9,
				Data: bytes.Repeat([]byte{byte(next)}, partSize), Unrecorded: f.unrecorded,
			})
			assert.NoError(f.t, err)
			next++
		}
	}
}

func TestAlternateIsRelayed(t *testing.T) {
	w := newTestCluster(t)
	defer w.close()
	a, b, c := w.node("a", ""), w.node("b", ""), w.node("c", "b")
	w.own("a")
	f := a.begin(t, one)
	f.frames(65)
	parts := f.beginAlternate()
	parts(11)

	playlist := func(s *live.Stream) string {
		if w := s.Window("360p"); w != nil && !w.Dropped {
			return string(m3u8.AppendMedia(nil, &m3u8.MediaPlaylist{Window: w}))
		}
		return ""
	}
	direct := follow1(t, b)
	if len(direct.Alternates()) != 1 {
		t.Error("the follower does not expect the alternate when its first viewer is served")
	}
	indirect := follow1(t, c)
	f.frames(50)
	parts(10)
	eventually.True(t, "the alternate arrives", func() bool { return playlist(indirect) == playlist(f.s) })
	same(t, a, c)
	for file, want := range map[string]string{
		"master.m3u8":  "BANDWIDTH=4000,AVERAGE-BANDWIDTH=4000,CODECS=\"" + f.init.Codecs(media.Main) + "\",RESOLUTION=640x360",
		"classic.m3u8": "classic-360p.m3u8", "classic-360p.m3u8": "360p-1-2.mp4",
		"main.m3u8": `REPORT:URI="360p.m3u8",LAST-MSN=3,LAST-PART=0`, "360p.m3u8": `REPORT:URI="main.m3u8",LAST-MSN=3,LAST-PART=2`,
		"360p-1-1.3.mp4": strings.Repeat("\x03", 100), "segments-sha256.json": "360p-1-1.mp4",
	} {
		if got := c.get(t.Context(), file).Body.String(); !strings.Contains(got, want) {
			t.Errorf("%s lacks %q:\n%s", file, want, got)
		}
	}

	held := make(chan int)
	go func() { held <- c.get(t.Context(), "360p.m3u8?_HLS_msn=3&_HLS_part=5").Code }()
	f.s.DropAlternate("360p", one)
	if code := <-held; code != http.StatusNotFound {
		t.Errorf("a viewer of the dropped rendition got status %d, want 404", code)
	}
	f.frames(5)
	same(t, a, c)
	if master := c.get(t.Context(), "master.m3u8").Body.String(); strings.Contains(master, "360p") {
		t.Errorf("the dropped rendition is still listed:\n%s", master)
	}
}
