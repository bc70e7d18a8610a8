package app_test

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/live/broadcast"
	"shoal/internal/media/captions"
	"shoal/internal/media/poster"
	"shoal/internal/testkit/assert"
)

// talkRoom is a stream with a program. Each frame carries the name of what is being said.
type talkRoom struct {
	*radio
	uuid, key, api string
	source         *radioSource
}

type talkReplay struct {
	UUID, Name string
	Private    bool
	Duration   float64
}

func newTalkRoom(r *radio) *talkRoom {
	r.start()
	r.login()
	room := &talkRoom{radio: r}
	room.uuid, room.key = r.newStream("Main hall", false)
	room.api = "/api/v1/shoal/lives/" + room.uuid + "/talks"
	room.save(0, "secret")
	room.source = r.connect(room.key, true)
	return room
}

func (r *talkRoom) save(revision int, unrecorded ...string) {
	var talks []string
	for i, id := range []string{"one", "two", "secret", "three"} {
		talks = append(talks, fmt.Sprintf(`{"id": %q, "title": "Talk %[1]s", "start": "2030-05-17T1%d:00:00Z", "end": "2030-05-17T1%[2]d:45:00Z", "doNotRecord": %v}`,
			id, i, slices.Contains(unrecorded, id)))
	}
	r.call("PUT", r.api, fmt.Sprintf(`{"revision": %d, "talks": [%s]}`, revision, strings.Join(talks, ",")), nil)
}

func (r *talkRoom) press(talk string) {
	r.Helper()
	r.call("PUT", r.api+"/now", `{"talk": "`+talk+`"}`, nil)
}

func (r *talkRoom) say(what string, seconds time.Duration) {
	r.source.send(what, seconds*time.Second, 1)
	synctest.Wait()
}

func (r *talkRoom) end() {
	r.call("POST", "/api/v1/shoal/studio/"+r.uuid+"/end", "", nil)
	time.Sleep(time.Second)
}

func (r *talkRoom) replays() []talkReplay {
	var reply struct{ Replays []talkReplay }
	r.call("GET", r.api, "", &reply)
	return reply.Replays
}

func (r *talkRoom) original(v talkReplay) string {
	return r.call("GET", "/api/v1/shoal/videos/"+v.UUID+"/trim/original.mp4", "", nil)
}

var playlistEntry = regexp.MustCompile(`(?m)^[^#\n].*$`)

// fetch returns a playlist's media, as far as a guest can load it.
func (r *talkRoom) fetch(video, name string) (content string) {
	defer func(token string) { r.token = token }(r.token)
	r.token = ""
	w := r.request("GET", "/static/streaming-playlists/hls/"+video+"/"+name, "", "")
	if w.Code != http.StatusOK {
		return ""
	} else if !strings.Contains(name, ".m3u8") {
		return w.Body.String()
	}
	for _, entry := range slices.Compact(playlistEntry.FindAllString(w.Body.String(), -1)) {
		content += r.fetch(video, entry)
	}
	return content
}

// expect checks the name and the content of every replay.
func (r *talkRoom) expect(want string) []talkReplay {
	r.Helper()
	var got []string
	replays := r.replays()
	for _, v := range replays {
		content := titlesIn(r.original(v))
		if public := titlesIn(r.fetch(v.UUID, v.UUID+"-master.m3u8")); v.Private && public != nil || !v.Private && !slices.Equal(public, content) {
			r.Errorf("%+v has %v, and guests get %v", v, content, public)
		}
		if v.Private {
			v.Name = "private"
		}
		got = append(got, fmt.Sprint(v.Name, content))
	}
	if strings.Join(got, " ") != want {
		r.Fatalf("replays: %v\nwant:    [%s]", got, want)
	}
	return replays
}

func (r *talkRoom) expectRewind(want ...string) {
	r.Helper()
	if got := titlesIn(r.fetch(r.uuid, "dvr.m3u8")); !slices.Equal(got, want) {
		r.Errorf("rewind has %v, want %v", got, want)
	}
}

// cutRequest returns the path and the body that move the cut at the start of v.
func (r *talkRoom) cutRequest(v talkReplay, seconds int) (path, body string) {
	var cut struct{ Version string }
	path = "/api/v1/shoal/videos/" + v.UUID + "/cut"
	r.call("GET", path, "", &cut)
	return path, fmt.Sprintf(`{"offset": %d, "version": %q}`, 1000*seconds, cut.Version)
}

func (r *talkRoom) moveCut(v talkReplay, seconds int) {
	r.Helper()
	path, body := r.cutRequest(v, seconds)
	var cut struct{ State string }
	for r.call("POST", path, body, &cut); cut.State == "moving"; r.call("GET", path, "", &cut) {
		time.Sleep(time.Second)
	}
	if cut.State != "idle" {
		r.Fatalf("move by %d s: %s", seconds, cut.State)
	}
	r.refuses("POST", path, body, "has changed")
}

func TestTalks(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newTalkRoom(node)
		r.say("doors", 7)
		r.press("one")
		r.say("doors", 4)
		r.say("one", 10)
		r.say("two", 6) // the crew is late
		r.press("two")
		r.press("two")
		r.say("two", 12)
		r.expectRewind("doors", "one", "two")
		r.press("secret")
		r.expectRewind()
		r.say("secret", 9)
		r.expectRewind()
		r.press("three")
		r.say("three", 14)
		r.expectRewind("three")
		r.end()
		r.expect("private[doors] Talk one[doors one two] private[two] private[three]")
		r.publishWaiting()
		all := r.expect("private[doors] Talk one[doors one two] Talk two[two] Talk three[three]")
		one, two := all[1], all[2]
		frames := func() int { return strings.Count(r.original(all[0])+r.original(one)+r.original(two), "<<") }
		before := frames()

		parts := r.node.RecordingParts()
		cue := func(seconds float64, text string) string {
			return fmt.Sprintf("\n00:00:%06.3f --> 00:00:%06.3f\n%s\n", seconds, seconds+1, text)
		}
		for v, cues := range map[talkReplay]string{one: cue(5, "stays") + cue(one.Duration-3, "moves"), two: cue(1, "follows")} {
			packed, err := captions.Compress([]byte("WEBVTT\n" + cues))
			assert.NoError(r, err)
			assert.NoError(r, parts.Catalog.PutCaption(t.Context(), v.UUID, "en", packed))
		}
		r.moveCut(two, -10)
		all = r.expect("private[doors] Talk one[doors one] Talk two[one two] Talk three[three]")
		gained := all[2].Duration - two.Duration
		for v, want := range map[talkReplay][]float64{one: {5}, two: {gained - 3, gained + 1}} {
			packed, err := parts.Catalog.Caption(t.Context(), v.UUID, "en")
			assert.NoError(r, err)
			text, _ := captions.Decompress(packed)
			if !slices.EqualFunc(regexp.MustCompile(`([\d.]+) -->`).FindAllSubmatch(text, -1), want, func(m [][]byte, want float64) bool {
				got, _ := time.ParseDuration(string(m[1]) + "s")
				return (got - time.Duration(want*1e9)).Abs() < 5*time.Millisecond
			}) {
				t.Errorf("captions of %s:\n%s\nwant cues at %v", v.Name, text, want)
			}
		}
		r.moveCut(one, -2) // from the private time before the talk
		trimRevision := func() string {
			return r.request("GET", "/api/v1/shoal/videos/"+two.UUID+"/trim", "", "").Header().Get("ETag")
		}
		seen := trimRevision()
		r.moveCut(two, 6)
		if now := trimRevision(); now == "" || now == seen {
			t.Errorf("the trim's revision is %s after its cut has moved, and was %s", now, seen)
		}
		r.powerCut(time.Minute)
		time.Sleep(70 * time.Second) // recovery has looked at the disk
		r.expect("private[doors] Talk one[doors one two] Talk two[two] Talk three[three]")
		if after := frames(); after != before {
			t.Errorf("%d frames after moving cuts, want %d", after, before)
		}
		if stored, err := r.node.RecordingParts().Store.Sessions(); len(stored) != len(all) {
			t.Errorf("%d recordings on disk (%v), want %d", len(stored), err, len(all))
		}

		r.refuses("GET", "/api/v1/shoal/videos/"+all[3].UUID+"/cut", "", "does not directly follow")
		path, body := r.cutRequest(two, -600)
		r.refuses("POST", path, body, "offset")
		r.call("PUT", "/api/v1/videos/"+one.UUID, `{"privacy": 2}`, nil)
		path, body = r.cutRequest(two, -4)
		r.refuses("POST", path, body, "more people")
		r.save(1, "secret", "three")
		r.publishWaiting() // talk two is next to talk three on the timeline
		r.expect("private[doors] Talk one[doors one two] Talk two[two] private[three]")
		r.call("PUT", "/api/v1/shoal/videos/"+one.UUID+"/trim", `{"end": 6000}`, nil)
		r.refuses("GET", path, "", "Undo that trim")

		for range 10 {
			r.refuses("POST", r.api+"/import", "x", "neither iCalendar")
		}
		r.refuses("POST", r.api+"/import", "x", "Too many")
		time.Sleep(4 * time.Second)
		r.refuses("POST", r.api+"/import", strings.Repeat("x", 8<<20+1), "too large")
		r.token = ""
		if listed := r.replays(); len(listed) != 1 || listed[0].UUID != two.UUID {
			t.Errorf("guests see %v, want only the public replay", listed)
		}
		r.refuses("PUT", r.api+"/now", `{"talk": "one"}`, "")
	})
}

// TestUnrecordedTalkSurvivesFaults interrupts the broadcast before and after each of the talk's cuts.
func TestUnrecordedTalkSurvivesFaults(t *testing.T) {
	runRadio(t, func(_ *testing.T, node *radio) {
		r := newTalkRoom(node)
		crash := func() {
			r.powerCut(time.Second)
			r.source = r.connect(r.key, true)
		}
		r.say("doors", 3)
		r.press("one")
		r.say("doors", 4)
		r.say("one", 10)
		r.press("secret")
		r.source.send("secret", 400*time.Millisecond, 1)
		time.Sleep(2 * time.Second) // on disk, but not cut off
		crash()
		r.say("secret", 8)
		r.expectRewind()
		crash()
		r.say("secret", 5)
		r.source.Close(broadcast.CleanStop)
		time.Sleep(time.Second)
		r.expectRewind()
		r.source = r.connect(r.key, true)
		r.say("secret", 5)
		r.press("three")
		crash()
		r.say("three", 15)
		r.expectRewind("three")
		r.press("secret")
		r.source.send("secret", 400*time.Millisecond, 1)
		r.end()
		r.press("")
		r.expectRewind()
		r.publishWaiting()
		// The first segment after a restart cannot start a recording, so it is kept privately.
		last := r.expect("private[doors] Talk one[doors one] private[three] Talk three[three]")[3]
		r.call("PUT", "/api/v1/shoal/videos/"+last.UUID+"/trim", `{"start": 2000}`, nil)
		r.call("DELETE", "/api/v1/videos/"+r.uuid, "", nil)
		if got := titlesIn(r.fetch(last.UUID, last.UUID+"-master.m3u8")); !slices.Equal(got, []string{"three"}) {
			r.Errorf("after a trim and the stream's deletion, the replay has %v", got)
		}
	})
}

// TestTalkStartsWithoutEncoder starts talks while the stream waits for its encoder after a restart.
func TestTalkStartsWithoutEncoder(t *testing.T) {
	runRadio(t, func(_ *testing.T, node *radio) {
		r := newTalkRoom(node)
		r.say("doors", 3)
		r.press("one")
		r.say("doors", 4)
		r.say("one", 6)
		r.powerCut(time.Second)
		r.press("secret")
		frame, err := poster.Card("secret", "")
		assert.NoError(r, err)
		w := r.request("PUT", "/api/v1/shoal/videos/"+r.uuid+"/poster?auto=true", "image/jpeg", string(frame.Preview))
		if !strings.Contains(w.Body.String(), r.uuid+"-0.jpg") {
			r.Errorf("a captured frame was not ignored: %s", w.Body)
		}
		r.powerCut(time.Second)
		r.source = r.connect(r.key, true)
		r.say("secret", 7)
		r.expectRewind()
		r.powerCut(time.Second)
		r.press("three")
		r.source = r.connect(r.key, true)
		r.say("three", 14)
		r.expectRewind("three")
		r.end()
		r.publishWaiting()
		r.expect("private[doors] Talk one[doors one] private[three] Talk three[three]")
	})
}

// TestShortTalkAfterUnrecorded ends the broadcast before the rollover that follows an unrecorded talk.
func TestShortTalkAfterUnrecorded(t *testing.T) {
	runRadio(t, func(_ *testing.T, node *radio) {
		r := newTalkRoom(node)
		r.say("doors", 5)
		r.press("secret")
		r.say("secret", 8)
		r.press("three")
		r.say("three", 3)
		r.end()
		r.expect("private[doors] private[doors three]") // the cut was before the segment in progress
	})
}
