package vod

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/mediacheck"
)

// TestCaptionPlaylists reads the captions of a replay with a discontinuity with third-party parsers.
func TestCaptionPlaylists(t *testing.T) {
	f := replayOf(t)
	s := newServer(t, f.replay(), f.hub, nil)
	s.ListCaptions(func(context.Context, string) ([]Caption, error) {
		return []Caption{{"en", "English", "/en.vtt"}, {"fr", "French", "/fr.vtt"}}, nil
	})
	const file = liveID + "-captions.m3u8?language="
	master := get(s, base+MasterFile(liveID)).Body.String()
	if !strings.Contains(master, `LANGUAGE="fr",DEFAULT=NO,AUTOSELECT=NO,URI="`+file+`fr"`) || strings.Count(master, `,SUBTITLES="subtitles"`) != 2 {
		t.Errorf("the captions are not offered with each variant:\n%s", master)
	}
	if plain := get(s, base+MasterFile(liveID)+"?captions=no").Body.String(); strings.Contains(plain, "SUBTITLES") {
		t.Errorf("with captions=no:\n%s", plain)
	}
	french := get(s, base+file+"fr").Body.String()
	if !strings.Contains(french, "\n/fr.vtt?segment=0-9000-0\n") || !strings.Contains(french, "\n/fr.vtt?segment=9000-14000-") {
		t.Errorf("want one segment for each run:\n%s", french)
	}
	if w := get(s, base+file+"de"); w.Code != http.StatusNotFound {
		t.Errorf("missing language: status %d", w.Code)
	}
	v, err := mediacheck.Parse(t.Context(), []mediacheck.Playlist{{Name: "master", Text: master}, {Name: "fr", Text: french}}, nil)
	assert.NoError(t, err)
	for _, read := range [][]mediacheck.PlaylistResult{v.HLSParser, v.M3U8Parser} {
		if len(read[0].Errors)+len(read[1].Errors) > 0 || read[1].Segments != 2 || read[1].Discontinuities != 1 || !read[1].Ended {
			t.Errorf("read %+v", read)
		}
	}
}
