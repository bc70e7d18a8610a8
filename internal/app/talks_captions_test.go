package app_test

import (
	"context"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

// captionedRoom is a talkRoom with a caption link.
type captionedRoom struct{ *talkRoom }

func newCaptionedRoom(node *radio) captionedRoom {
	r := newTalkRoom(node)
	link := map[string]string{"language": "en", "key": r.uuid + "_key"}
	assert.NoError(r, r.node.RecordingParts().Settings.Set(r.Context(), media.LiveID(r.uuid), "captions", link, true))
	return captionedRoom{r}
}

func (r captionedRoom) post(query, text string) {
	r.Helper()
	r.call("POST", "/closedcaption?cid="+r.uuid+"_key"+query, text, nil)
}

// transcript returns the events that a new reader gets.
func (r captionedRoom) transcript() string {
	ctx, cancel := context.WithTimeout(r.Context(), 100*time.Millisecond)
	defer cancel()
	w := httptest.NewRecorder()
	r.node.Handler().ServeHTTP(w, httptest.NewRequestWithContext(ctx, "GET", "/captions/"+r.uuid+"/events", nil))
	return w.Body.String()
}

// track returns a replay's captions, or the body of the error.
func (r captionedRoom) track(v talkReplay, language string) string {
	return r.request("GET", "/lazy-static/video-captions/"+v.UUID+"-"+language+".vtt", "", "").Body.String()
}

func (r captionedRoom) lastTrack(language string) string {
	replays := r.replays()
	return r.track(replays[len(replays)-1], language)
}

// TestLateCaptionsOfUnrecordedTalk posts the last words of an unrecorded talk during the next one.
//
//shoal:test norace
func TestLateCaptionsOfUnrecordedTalk(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newCaptionedRoom(node)
		r.say("doors", 3)
		for _, tt := range []struct {
			talk  string
			pause time.Duration // seconds between the talks
			kept  bool
		}{{"one", 0, false}, {"two", 7, false}, {"three", 45, true}} {
			r.press("secret")
			r.say("secret", 6)
			if tt.pause > 0 {
				r.press("")
				r.say("pause", tt.pause)
			}
			r.press(tt.talk)
			r.say(tt.talk, 9)
			r.post("", "Early words.")
			if got := r.transcript(); !strings.Contains(got, "Early") {
				t.Errorf("%s: shown live: %s", tt.talk, got)
			}
			r.say(tt.talk, 17)
			r.post("", "Later words.")
			history := r.transcript()
			r.press("")
			r.say("pause", 22)
			if got := r.lastTrack("en"); strings.Contains(got, "Early") != tt.kept || !strings.Contains(got, "Later") {
				t.Errorf("%+v: got %s", tt, got)
			}
			// The talk is next to the unrecorded one, so guests cannot go back in its text either.
			if strings.Contains(history, "Early") || !strings.Contains(history, "Later") {
				t.Errorf("%+v: guests read %s", tt, history)
			}
		}
	})
}

// TestCaptionBacklog has captioning software lose its network during one talk, miss an unrecorded one,
// and send the backlog a minute into the third.
func TestCaptionBacklog(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newCaptionedRoom(node)
		stamp := func(text string) string {
			return time.Now().AddDate(12, 0, 0).Format("2006-01-02T15:04:05.000") + "\n" + text
		}
		r.say("doors", 3)
		r.press("one")
		r.say("one", 6)
		r.post("&seq=1", stamp("Hello."))
		r.post("&seq=2", "")
		r.say("one", 6)
		conclusion := stamp("Conclusion.")
		r.say("one", 6)
		r.press("secret")
		r.say("secret", 3)
		confidential := stamp("Confidential.")
		r.press("three")
		r.say("three", 60)
		r.post("&seq=3", conclusion)
		r.post("&seq=4", confidential)
		r.post("&seq=5", stamp("Public."))
		r.say("three", 17)
		history := r.transcript()
		r.end()
		time.Sleep(20 * time.Second)
		if got := r.track(r.replays()[1], "en"); !strings.HasSuffix(got, "\nConclusion.\n") {
			t.Errorf("first talk: %s", got)
		}
		for _, got := range []string{history, r.lastTrack("en")} {
			if strings.Contains(got, "Confidential") || strings.Contains(got, "Conclusion") {
				t.Errorf("got %s", got)
			}
		}
		if got := r.lastTrack("en"); !strings.Contains(got, "Public") {
			t.Errorf("third talk: %s", got)
		}
	})
}

// TestCaptionsOfTalkMarkedAfterwards marks a talk once its last words are in the next talk's replay.
//
//shoal:test norace
func TestCaptionsOfTalkMarkedAfterwards(t *testing.T) {
	for name, moved := range map[string]bool{"adjacent": false, "moved cut": true} {
		t.Run(name, func(t *testing.T) {
			runRadio(t, func(t *testing.T, node *radio) {
				r := newCaptionedRoom(node)
				r.say("doors", 3)
				r.press("one")
				r.say("one", 6)
				if moved {
					r.press("")
				} else {
					r.press("two")
				}
				r.say("two", 12)
				r.post("", "Early words.")
				r.say("two", 18)
				r.press("two")
				r.say("two", 6)
				r.post("", "Later words.")
				r.say("two", 3)
				r.end()
				time.Sleep(20 * time.Second)
				if replays := r.replays(); moved {
					r.moveCut(replays[len(replays)-1], -24)
				}
				if got := r.lastTrack("en"); !strings.Contains(got, "Early") {
					t.Fatalf("before the talk was marked: %s", got)
				}
				r.save(1, "one")
				for range 3 { // the journal must not bring the text back
					time.Sleep(20 * time.Second)
					if got := r.lastTrack("en"); strings.Contains(got, "Early") || !strings.Contains(got, "Later") {
						t.Fatalf("after the talk was marked: %s", got)
					}
				}
			})
		})
	}
}

// TestCaptionsWaitForQuota ends a talk while its account has no room for captions.
//
//shoal:test norace
func TestCaptionsWaitForQuota(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newCaptionedRoom(node)
		videos := r.node.RecordingParts().Catalog
		for i := range 8 {
			assert.NoError(r, videos.PutCaption(t.Context(), r.uuid, fmt.Sprint("x-", i), make([]byte, catalog.MaxCaptionBytes)))
		}
		r.say("doors", 3)
		r.press("one")
		r.say("one", 6)
		r.post("", "Hello.")
		r.post("&lang=fr", "Bonjour.")
		r.say("one", 3)
		r.end()
		time.Sleep(20 * time.Second)
		if got := r.lastTrack("en"); !strings.Contains(got, "not found") {
			t.Fatalf("over the quota: %s", got)
		}
		assert.NoError(r, videos.DropCaption(t.Context(), r.uuid, "x-0"))
		time.Sleep(time.Hour + time.Minute)
		if en, fr := r.lastTrack("en"), r.lastTrack("fr"); !strings.Contains(en, "Hello") || !strings.Contains(fr, "Bonjour") {
			t.Errorf("an hour after making room: %s and %s", en, fr)
		}
	})
}
