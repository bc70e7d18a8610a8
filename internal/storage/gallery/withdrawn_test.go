package gallery

import (
	"bytes"
	"image/jpeg"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/catalog/catalogtest"
	"shoal/internal/media/poster"
	"shoal/internal/storage/origin"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
)

func testImages(t testing.TB) poster.Set {
	t.Helper()
	set, err := poster.Card("a speaker", "")
	assert.NoError(t, err)
	return set
}

// show makes a set of images the video's thumbnail.
func (s *site) show(set poster.Set) {
	s.t.Helper()
	version, err := s.put(id, set)
	assert.NoError(s.t, err)
	s.exec(`UPDATE video SET poster = %d`, version)
}

// wantServed checks whether the thumbnail and the cover are served, instead of a title card.
func (s *site) wantServed(want bool) {
	s.t.Helper()
	v := s.video()
	for _, preview := range []bool{false, true} {
		card, err := s.Get(v, 0, preview)
		assert.NoError(s.t, err)
		image, err := s.Get(v, v.Poster, preview)
		assert.NoError(s.t, err)
		if served := !bytes.Equal(image, card); served != want {
			s.t.Errorf("preview %t: served is %t, want %t", preview, served, want)
		}
		if bytes.Contains(image, []byte(originPrefix)) {
			s.t.Errorf("preview %t: viewers get the origin", preview)
		}
		_, err = jpeg.Decode(bytes.NewReader(image))
		assert.NoError(s.t, err)
	}
	if _, err := s.Cover(v, true); (err == nil) != want {
		s.t.Errorf("the cover returns %v, but served should be %t", err, want)
	}
}

func (s *site) trim() {
	s.visible = recording.Section{From: recording.Position{Number: 5}}
	s.exec(`UPDATE video SET duration = 50`)
}

func TestTrimWithdrawsFrameUnlessKept(t *testing.T) {
	for _, keep := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t)
			version, err := s.PutFrame(id, bytes.NewReader(testImages(t).Preview))
			assert.NoError(t, err)
			s.exec(`UPDATE video SET poster = %d`, version)
			s.wantServed(true)
			time.Sleep(time.Second) // a version is a time
			if keep {
				assert.NoError(t, s.Keep(t.Context(), s.video()))
			}
			s.trim()
			s.wantServed(keep)
			assert.NoError(t, s.generate(t.Context(), id))
			if isListed := s.video().Poster != 0; isListed != keep {
				t.Errorf("keep is %t, but listed is %t", keep, isListed)
			}
		})
	}
}

func TestTrimDuringCapture(t *testing.T) {
	s := newSite(t)
	s.clip, s.onCapture = testClip(t), s.trim
	assert.NoError(t, s.generate(t.Context(), id))
	if s.video().Poster != 0 {
		t.Fatal("a frame from before the trim was stored")
	}
	assert.NoError(t, s.generate(t.Context(), <-s.queue))
	s.wantServed(true)
}

// TestThumbnailsOfEarlierReleases deletes the replay of a stream whose thumbnail has no origin.
func TestThumbnailsOfEarlierReleases(t *testing.T) {
	set := testImages(t)
	uploaded := set
	uploaded.Miniature = append(bytes.Clone(set.Miniature[:len(set.Miniature)-2]), "\xff\xfe\x00\x0auploaded\xff\xd9"...)
	for name, tt := range map[string]struct {
		images     poster.Set
		startsIn   time.Duration // the broadcast
		wantServed bool
	}{
		"captured":             {images: set, startsIn: -time.Minute},
		"uploaded":             {images: uploaded, startsIn: -time.Minute, wantServed: true},
		"stored while off air": {images: set, startsIn: time.Hour, wantServed: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			start := time.Now().Add(tt.startsIn).UnixMilli()
			s.exec("%s", catalogtest.Video(2, "replay", 1).SQL)
			s.exec(`UPDATE video SET is_live = id = 1; UPDATE recording SET video_id = 2;
				INSERT INTO session VALUES (1, 's', 1, %d, %[1]d + 600000, 1, 0, 'replay', '')`, start)
			s.show(tt.images)
			s.wantServed(true)
			s.exec(`DELETE FROM video WHERE id = 2`)
			s.wantServed(tt.wantServed)
			assert.NoError(t, s.reviewStream(t.Context(), id))
			if isListed := s.video().Poster != 0; isListed != tt.wantServed {
				t.Errorf("listed is %t, want %t", isListed, tt.wantServed)
			}
		})
	}
}

func FuzzMark(f *testing.F) {
	f.Add(markUploaded(poster.Set{}).Miniature, "s")
	f.Add([]byte("\xff\xd8\xff\xfe\x00"), "\xff\xfe")
	f.Fuzz(func(t *testing.T, file []byte, session string) {
		parseMark(file)
		o := origin.Origin{Kind: origin.Recording, Session: session[:min(len(session), 100)]}
		m := parseMark(markFrame(poster.Set{Miniature: file}, o).Miniature)
		if !m.isFrame || m.isUploaded || m.origin.Kind != o.Kind {
			t.Errorf("got %+v, want a frame from %+v", m, o)
		}
	})
}
