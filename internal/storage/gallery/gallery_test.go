package gallery

import (
	"bytes"
	"context"
	"fmt"
	"image/color"
	"image/jpeg"
	"image/png"
	"log/slog"
	"os/exec"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/live"
	"shoal/internal/media/poster"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/origin"
	"shoal/internal/storage/recording"
	"shoal/internal/sys/sandbox"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

const id = "7b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11"

// site is a gallery with one video, which starts as an upload with the recording "s".
type site struct {
	*Gallery
	t         *testing.T
	db        *fsmtest.State
	clip      Clip
	visible   recording.Section // of every recording
	onCapture func()
}

func newSite(t *testing.T) *site {
	t.Helper()
	log := slog.New(slog.DiscardHandler)
	store, err := blob.Open(t.TempDir(), blob.Config{}, log, prometheus.NewRegistry())
	assert.NoError(t, err)
	s := &site{t: t, db: fsmtest.New(t, func(reg *state.Registry) {
		catalog.Register(reg)
		reg.Add(catalogtest.SQLCommand{})
	})}
	c := catalog.New(s.db, s.db)
	s.Gallery = New(Options{
		State: s.db, Catalog: c, Origins: origin.NewChecker(s.db, c, s), Store: store, Streams: live.NewHub(live.DefaultConfig()),
		Clips: s, Accent: func() (color.RGBA, bool) { return color.RGBA{}, false }, Sandbox: sandbox.New(log), Log: log,
	})
	s.exec("%s", catalogtest.User(1, "alice").SQL)
	s.exec("%s", catalogtest.Video(1, id, 1).SQL)
	s.exec(`UPDATE video SET is_live = 0, name = 'An evening'; INSERT INTO recording VALUES ('s', 1, 1, 0, 0, 100, 0, 0, 0, 0, 1, 1)`)
	return s
}

func (s *site) exec(format string, args ...any) {
	s.t.Helper()
	_, err := s.db.Propose(s.t.Context(), catalogtest.SQLCommand{SQL: fmt.Sprintf(format, args...)})
	assert.NoError(s.t, err)
}

func (s *site) video() *catalog.Video {
	s.t.Helper()
	v, err := s.catalog.Video(s.t.Context(), id)
	assert.NoError(s.t, err)
	return &v
}

func (s *site) Section(string) (recording.Section, error) { return s.visible, nil }

func (s *site) Clip(context.Context, string) (init, segment []byte, err error) {
	if s.onCapture != nil {
		s.onCapture()
	}
	return s.clip.Init, s.clip.Segment, nil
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
	return Clip{Init: out[:at-4], Segment: out[at-4:]}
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
	s := newSite(t)
	s.clip = testClip(t)
	g := s.Gallery
	card, err := g.Get(s.video(), 0, true)
	assert.NoError(t, err)
	assert.NoError(t, g.generate(t.Context(), id))
	if s.video().Poster == 0 {
		t.Fatal("the replay has no thumbnail")
	}
	thumbnail, err := g.Get(s.video(), s.video().Poster, true)
	if err != nil || bytes.Equal(thumbnail, card) {
		t.Errorf("the thumbnail is the placeholder card: %v", err)
	}
	for preview, want := range map[bool][2]int{false: {poster.MiniatureWidth, poster.MiniatureHeight}, true: {poster.PreviewWidth, poster.PreviewHeight}} {
		if w, h := size(t, g, s.video(), preview); w != want[0] || h != want[1] {
			t.Errorf("preview %v: %d x %d, want %v", preview, w, h, want)
		}
	}
	before := s.video().Poster
	if err := g.generate(t.Context(), id); err != nil || s.video().Poster != before {
		t.Errorf("a second thumbnail was generated: %v", err)
	}
}

func TestUploadedThumbnailIsKept(t *testing.T) {
	s := newSite(t)
	s.clip = testClip(t)
	g := s.Gallery
	set, err := poster.Card("chosen", "")
	assert.NoError(t, err)
	i, err := jpeg.Decode(bytes.NewReader(set.Preview))
	assert.NoError(t, err)
	var sent bytes.Buffer
	assert.NoError(t, png.Encode(&sent, i))
	// The user uploads a thumbnail while one is being generated.
	var chosen int64
	s.onCapture = func() {
		chosen, err = g.Put(id, &sent)
		assert.NoError(t, err)
		s.exec(`UPDATE video SET poster = %d`, chosen)
	}
	if err := g.generate(t.Context(), id); err != nil || s.video().Poster != chosen {
		t.Errorf("the uploaded thumbnail %d was replaced by %d: %v", chosen, s.video().Poster, err)
	}
}

func TestDefaultReplacesOnlyAutomaticThumbnail(t *testing.T) {
	card, err := poster.Card("cover", "")
	assert.NoError(t, err)
	for _, automatic := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t)
			g := s.Gallery
			put := g.Put
			if automatic {
				put = g.PutFrame
			}
			first, err := put(id, bytes.NewReader(card.Miniature))
			assert.NoError(t, err)
			s.exec(`UPDATE video SET poster = %d`, first)
			time.Sleep(time.Second) // a version is a time
			err = g.SetDefault(t.Context(), id, bytes.NewReader(card.Miniature))
			if replaced := s.video().Poster != first; err != nil || replaced != automatic {
				t.Errorf("automatic is %t: replaced is %t, error %v", automatic, replaced, err)
			}
		})
	}
}

func TestCardsAreBounded(t *testing.T) {
	g := newSite(t).Gallery
	for i := range cardCacheSize + 5 {
		g.cardCache[string(rune('a'+i))] = poster.Set{Miniature: []byte{1}}
	}
	if _, err := g.Get(&catalog.Video{UUID: id, Name: "One more"}, 0, false); err != nil || len(g.cardCache) > cardCacheSize {
		t.Errorf("%d cards are kept: %v", len(g.cardCache), err)
	}
}
