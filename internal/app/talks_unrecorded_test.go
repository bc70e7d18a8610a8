package app_test

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// expectNotOnDisk checks that no file in the data folder has the text.
func (r *talkRoom) expectNotOnDisk(text string) {
	r.Helper()
	_ = filepath.WalkDir(r.cfg.Data, func(path string, _ fs.DirEntry, _ error) error {
		data, _ := os.ReadFile(path) // it may be a directory, or gone by now
		if bytes.Contains(data, []byte(text)) {
			r.Fatalf("%s has %q", path, text)
		}
		return nil
	})
}

// sayUnrecorded sends the frames of an unrecorded talk, and looks for them on the disk twice a second.
func (r *talkRoom) sayUnrecorded(seconds int) {
	r.Helper()
	for range 2 * seconds {
		r.source.send("secret", 600*time.Millisecond, 1)
		r.expectNotOnDisk("<<secret>>")
	}
}

func TestUnrecordedTalkIsNotWritten(t *testing.T) {
	runRadio(t, func(_ *testing.T, node *radio) {
		r := newCaptionedRoom(node)
		r.say("doors", 3)
		r.press("one")
		r.say("doors", 4)
		r.say("one", 9)
		r.press("secret")
		r.post("", "Confidential words.")
		if got := r.transcript(); !strings.Contains(got, "Confidential") {
			r.Errorf("shown live: %s", got)
		}
		r.sayUnrecorded(15) // long enough for the captions' journal to be written
		r.expectNotOnDisk("Confidential")
		r.press("three")
		r.sayUnrecorded(1) // the last words were still in the encoder
		r.say("three", 14)
		r.expectNotOnDisk("<<secret>>")
		r.end()
		r.publishWaiting()
		r.expect("private[doors] Talk one[doors one] Talk three[three]")

		var sessions struct{ Data []struct{ Error *int } }
		r.call("GET", "/api/v1/videos/live/"+r.uuid+"/sessions", "", &sessions)
		for i, s := range sessions.Data {
			if s.Error != nil {
				r.Errorf("session %d has error %d", i, *s.Error)
			}
		}
	})
}

var fillerName = regexp.MustCompile(`-\d+_\d+\.`)

// TestUnrecordedTalkLeavesTheBuffer sends no media after the talk that would push it out.
func TestUnrecordedTalkLeavesTheBuffer(t *testing.T) {
	for name, stop := range map[string]func(*talkRoom){
		"break": func(r *talkRoom) { r.call("PUT", "/api/v1/shoal/lives/"+r.uuid+"/break", `{"message": "Lunch"}`, nil) },
		"end":   (*talkRoom).end,
	} {
		t.Run(name, func(t *testing.T) {
			runRadio(t, func(_ *testing.T, node *radio) {
				r := newTalkRoom(node)
				served := func() bool {
					all := r.fetch(r.uuid, "classic.m3u8?rewind=1") + r.fetch(r.uuid, "classic.m3u8")
					return slices.Contains(titlesIn(all), "secret")
				}
				r.say("doors", 5)
				r.press("secret")
				r.sayUnrecorded(10)
				r.press("")
				stop(r)
				time.Sleep(10 * time.Second)
				if !served() {
					r.Error("live viewers cannot play the end of the talk")
				}
				if list := r.request("GET", "/static/streaming-playlists/hls/"+r.uuid+"/classic-main.m3u8?rewind=1", "", ""); fillerName.Match(list.Body.Bytes()) {
					r.Errorf("a filler follows the talk:\n%s", list.Body)
				}
				time.Sleep(55 * time.Second)
				if served() {
					r.Error("the talk is still served after a minute")
				}
				r.expectNotOnDisk("<<secret>>")
			})
		})
	}
}
