package gallery

import (
	"bytes"
	"context"
	"image/color"
	"image/jpeg"
	"image/png"
	"log/slog"
	"os/exec"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/catalog"
	"shoal/internal/live"
	"shoal/internal/media/poster"
	"shoal/internal/storage/blob"
	"shoal/internal/sys/sandbox"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

const id = "7b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11"

// fakeCatalog holds one replay and its clip.
type fakeCatalog struct {
	video       catalog.Video
	clip        Clip
	beforeStore func() // called after a thumbnail is generated and before it is stored
}

func (s *fakeCatalog) Cutoff(context.Context, string) (catalog.Cutoff, error) {
	return catalog.Cutoff{}, nil
}

func (s *fakeCatalog) Video(context.Context, string) (catalog.Video, error) {
	v := s.video
	if s.beforeStore != nil {
		s.beforeStore()
	}
	return v, nil
}

func (s *fakeCatalog) UpdateVideo(_ context.Context, _ string, c catalog.VideoChange) (catalog.Video, error) {
	s.video.Poster = *c.Poster
	return s.video, nil
}

func (s *fakeCatalog) Clip(context.Context, string) (init, segment []byte, err error) {
	return s.clip.Init, s.clip.Segment, nil
}

func newGallery(t *testing.T, s *fakeCatalog) *Gallery {
	t.Helper()
	store, err := blob.Open(t.TempDir(), blob.Config{}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	assert.NoError(t, err)
	defaultAccent := func() (color.RGBA, bool) { return color.RGBA{}, false }
	return New(s, store, live.NewHub(live.DefaultConfig()), s, defaultAccent, sandbox.New(slog.New(slog.DiscardHandler)), slog.New(slog.DiscardHandler))
}

// testClip returns one second of a test pattern as an init segment and one media segment.
func testClip(t *testing.T) Clip {
	t.Helper()
	out, err := exec.Command(testenv.Program(t, "ffmpeg"), "-v", "error", "-f", "lavfi", "-i", "testsrc2=size=320x180:rate=5", "-t", "1", "-c:v", "libx264",
		"-pix_fmt", "yuv420p", "-movflags", "frag_keyframe+empty_moov+default_base_moof", "-f", "mp4", "-").Output()
	at := bytes.Index(out, []byte("moof"))
	if err != nil || at < 4 {
		t.Fatalf("encode a test pattern (requires ffmpeg): %v", err)
	}
	return Clip{out[:at-4], out[at-4:]}
}

func size(t *testing.T, g *Gallery, v *catalog.Video, preview bool) (width, height int) {
	t.Helper()
	b, err := g.Get(v, v.Poster, preview)
	assert.NoError(t, err)
	c, err := jpeg.DecodeConfig(bytes.NewReader(b))
	assert.NoError(t, err)
	return c.Width, c.Height
}

func TestReplayThumbnail(t *testing.T) {
	s := &fakeCatalog{video: catalog.Video{UUID: id, Name: "An evening", Recordings: []catalog.Recording{{Session: id}}}, clip: testClip(t)}
	g := newGallery(t, s)
	card, err := g.Get(&s.video, 0, true)
	assert.NoError(t, err)
	assert.NoError(t, g.generate(t.Context(), id))
	if s.video.Poster == 0 {
		t.Fatal("the replay has no thumbnail")
	}
	thumbnail, err := g.Get(&s.video, s.video.Poster, true)
	if err != nil || bytes.Equal(thumbnail, card) {
		t.Errorf("the thumbnail is the placeholder card: %v", err)
	}
	for preview, want := range map[bool][2]int{false: {poster.MiniatureWidth, poster.MiniatureHeight}, true: {poster.PreviewWidth, poster.PreviewHeight}} {
		if w, h := size(t, g, &s.video, preview); w != want[0] || h != want[1] {
			t.Errorf("preview %v: %d x %d, want %v", preview, w, h, want)
		}
	}
	before := s.video.Poster
	if err := g.generate(t.Context(), id); err != nil || s.video.Poster != before {
		t.Errorf("a second thumbnail was generated: %v", err)
	}
}

func TestUploadedThumbnailIsKept(t *testing.T) {
	s := &fakeCatalog{video: catalog.Video{UUID: id, Name: "An evening", Recordings: []catalog.Recording{{Session: id}}}, clip: testClip(t)}
	g := newGallery(t, s)
	set, err := poster.Card("chosen", "")
	assert.NoError(t, err)
	i, err := jpeg.Decode(bytes.NewReader(set.Preview))
	assert.NoError(t, err)
	var sent bytes.Buffer
	assert.NoError(t, png.Encode(&sent, i))
	// The user uploads a thumbnail while one is being generated.
	var chosen int64
	s.beforeStore = func() {
		s.beforeStore = nil
		chosen, err = g.Put(id, &sent)
		assert.NoError(t, err)
		s.video.Poster = chosen
	}
	if err := g.generate(t.Context(), id); err != nil || s.video.Poster != chosen {
		t.Errorf("the uploaded thumbnail %d was replaced by %d: %v", chosen, s.video.Poster, err)
	}
}

func TestDefaultReplacesOnlyAutomaticThumbnail(t *testing.T) {
	card, err := poster.Card("cover", "")
	assert.NoError(t, err)
	for _, automatic := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			s := &fakeCatalog{video: catalog.Video{UUID: id}}
			g := newGallery(t, s)
			put := g.Put
			if automatic {
				put = g.PutFrame
			}
			first, err := put(id, bytes.NewReader(card.Miniature))
			assert.NoError(t, err)
			s.video.Poster = first
			time.Sleep(time.Second) // a version is a time
			err = g.SetDefault(t.Context(), id, bytes.NewReader(card.Miniature))
			if replaced := s.video.Poster != first; err != nil || replaced != automatic {
				t.Errorf("automatic is %t: replaced is %t, error %v", automatic, replaced, err)
			}
		})
	}
}

func TestCardsAreBounded(t *testing.T) {
	g := newGallery(t, &fakeCatalog{})
	for i := range cardCacheSize + 5 {
		g.cardCache[string(rune('a'+i))] = poster.Set{Miniature: []byte{1}}
	}
	if _, err := g.Get(&catalog.Video{UUID: id, Name: "One more"}, 0, false); err != nil || len(g.cardCache) > cardCacheSize {
		t.Errorf("%d cards are kept: %v", len(g.cardCache), err)
	}
}
