package app_test

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/live/broadcast"
)

// TestEarlierPart makes a private one-time stream public while it runs.
//
//shoal:test norace
func TestEarlierPart(t *testing.T) {
	for name, tt := range map[string]struct {
		saveReplay, open bool
		interrupt        func(*talkRoom) // before the change
		rewind           []string
		replays          string
	}{
		"closed":      {saveReplay: true, rewind: []string{"show"}, replays: "3[check show] 1[show]"},
		"opened":      {saveReplay: true, open: true, rewind: []string{"check", "show"}, replays: "1[check show]"},
		"only rewind": {rewind: []string{"show"}},
		"without an encoder": {
			saveReplay: true, rewind: []string{"show"}, replays: "3[check] 1[show]",
			interrupt: func(r *talkRoom) { r.source.Close(broadcast.Lost) },
		},
		"after a power cut": {
			saveReplay: true, rewind: []string{"show"}, replays: "3[check] 1[show]",
			interrupt: func(r *talkRoom) { r.powerCut(time.Second) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			runRadio(t, func(t *testing.T, node *radio) {
				node.start()
				node.login()
				r := &talkRoom{radio: node}
				r.uuid, r.key = r.newStream("Concert", false)
				video := "/api/v1/videos/" + r.uuid
				r.call("PUT", "/api/v1/videos/live/"+r.uuid, fmt.Sprintf(`{"saveReplay": %v}`, tt.saveReplay), nil)
				r.call("PUT", video, `{"privacy": 3}`, nil)
				r.source = r.connect(r.key, true)
				r.say("check", 21)
				early := playlistEntry.FindString(r.call("GET", r.ownerURL("dvr-main.m3u8"), "", nil))
				early, _, _ = strings.Cut(early, "?")
				makePublic := func() { r.call("PUT", video, fmt.Sprintf(`{"privacy": 1, "openEarlierPart": %v}`, tt.open), nil) }
				if tt.interrupt == nil {
					r.whileSaying("show", makePublic)
				} else {
					tt.interrupt(r)
					makePublic()
					r.expectRewind()
					r.source = r.connect(r.key, true)
				}
				r.say("show", 10)
				r.expectRewind(tt.rewind...)
				r.powerCut(time.Second)
				r.source = r.connect(r.key, true)
				r.say("show", 10)
				if got := titlesIn(r.fetch(r.uuid, early)); slices.Contains(got, "check") != tt.open {
					t.Errorf("after a restart, %s has %v", early, got)
				}
				r.end()
				if got := r.describeVideos(); got != tt.replays {
					t.Errorf("replays: %s, want %s", got, tt.replays)
				}
			})
		})
	}
}

// ownerURL returns the path of one of the stream's files, with the owner's token.
func (r *talkRoom) ownerURL(name string) string {
	var token struct{ Files struct{ Token string } }
	r.call("POST", "/api/v1/videos/"+r.uuid+"/token", "{}", &token)
	return "/static/streaming-playlists/hls/" + r.uuid + "/" + name + "?videoFileToken=" + url.QueryEscape(token.Files.Token)
}

// whileSaying calls f while media keeps arriving.
func (r *talkRoom) whileSaying(what string, f func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		r.source.send(what, 6*time.Second, 1)
	}()
	defer func() { <-done }()
	f()
}

// describeVideos returns the privacy and the content of each of the user's replays, oldest first.
func (r *talkRoom) describeVideos() string {
	var videos struct {
		Data []struct {
			UUID    string
			Privacy struct{ ID int }
		}
	}
	r.call("GET", "/api/v1/users/me/videos?isLive=false&sort=publishedAt", "", &videos)
	var all []string
	for _, v := range videos.Data {
		all = append(all, fmt.Sprint(v.Privacy.ID, "", titlesIn(r.original(talkReplay{UUID: v.UUID}))))
	}
	return strings.Join(all, " ")
}

// TestEarlierPartCannotBeMovedOut checks the cut after time between talks, which is otherwise free to
// move into a public replay.
func TestEarlierPartCannotBeMovedOut(t *testing.T) {
	runRadio(t, func(_ *testing.T, node *radio) {
		r := newTalkRoom(node)
		r.call("PUT", "/api/v1/videos/"+r.uuid, `{"privacy": 3}`, nil)
		r.say("check", 11)
		r.whileSaying("one", func() {
			r.call("PUT", "/api/v1/videos/"+r.uuid, `{"privacy": 1}`, nil)
		})
		r.say("one", 10)
		r.end()
		r.call("PUT", "/api/v1/videos/"+r.expect("private[check one] private[one]")[1].UUID, `{"privacy": 1}`, nil)
		path, body := r.cutRequest(r.replays()[1], -4)
		r.refuses("POST", path, body, "more people can watch")
	})
}
