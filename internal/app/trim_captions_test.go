package app_test

import (
	"net/http"
	"strings"
	"testing"
)

func TestCorrectCaptionsOfTrimmedVideo(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newTalkRoom(node)
		r.save(1)
		r.press("one")
		r.say("one", 20)
		r.end()
		video := r.timeline().Parts[1].Video
		upload := func(vtt string) {
			if w := r.request("PUT", "/api/v1/videos/"+video+"/captions/en", "text/vtt", vtt); w.Code != http.StatusNoContent {
				t.Fatalf("upload: %d %s", w.Code, w.Body)
			}
		}
		download := func() string {
			var list struct {
				Data []struct{ CaptionPath string }
			}
			r.call("GET", "/api/v1/videos/"+video+"/captions", "", &list)
			return r.request("GET", list.Data[0].CaptionPath, "", "").Body.String()
		}
		upload("WEBVTT\n\n00:01.000 --> 00:02.000\nbefore\n\n00:08.000 --> 00:09.000\nmisteak\n\n00:16.000 --> 00:17.000\nafter\n")
		r.call("PUT", "/api/v1/shoal/videos/"+video+"/trim", `{"start": 4000, "end": 13000}`, nil)
		upload(strings.Replace(download(), "misteak", "mistake", 1))
		if got := download(); strings.Count(got, "-->") != 1 {
			t.Errorf("the trimmed video has the captions %q, want one cue", got)
		}
		r.call("PUT", "/api/v1/shoal/videos/"+video+"/trim", `{"start": 0, "end": 0}`, nil)
		got := download()
		if strings.Count(got, "-->") != 3 || !strings.Contains(got, "mistake") {
			t.Errorf("the whole video has the captions %q, want all three with the correction", got)
		}
	})
}
