package app_test

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/event/talks"
	"shoal/internal/live/broadcast"
	"shoal/internal/storage/timeline"
	"shoal/internal/testkit/assert"
)

func encodeJSON(tb testing.TB, v any) string {
	text, err := json.Marshal(v)
	assert.NoError(tb, err)
	return string(text)
}

func (r *talkRoom) timeline() (t timeline.Timeline) {
	r.Helper()
	r.call("GET", "/api/v1/shoal/lives/"+r.uuid+"/timeline", "", &t)
	return t
}

// startEdit sends an edit of the current timeline, and returns its path.
func (r *talkRoom) startEdit(parts ...timeline.WantedPart) (path string) {
	r.Helper()
	path = "/api/v1/shoal/lives/" + r.uuid + "/timeline/edit"
	r.call("POST", path, encodeJSON(r, timeline.Edit{Version: r.timeline().Version, Parts: parts}), nil)
	return path
}

func (r *talkRoom) edit(parts ...timeline.WantedPart) []timeline.Part {
	r.Helper()
	path := r.startEdit(parts...)
	var progress timeline.Progress
	for r.call("GET", path, "", &progress); progress.State == timeline.StateRunning; r.call("GET", path, "", &progress) {
		time.Sleep(time.Second)
	}
	if progress.State != timeline.StateIdle {
		r.Fatalf("the edit has ended with %+v", progress)
	}
	return r.timeline().Parts
}

// wantedAgain returns the edit that leads back to some parts.
func wantedAgain(parts []timeline.Part) (all []timeline.WantedPart) {
	for _, p := range parts {
		all = append(all, timeline.WantedPart{Start: p.Start, End: p.End, Talk: p.Talk})
	}
	return all
}

// TestTimeline repairs a day on which nobody pressed Next talk, while the next one is on the air.
func TestTimeline(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newTalkRoom(node)
		var program []talks.Talk
		for i, id := range []string{"one", "two", "secret", "three"} {
			start := r.now().Add(time.Duration(i) * 20 * time.Second)
			end := start.Add(20 * time.Second)
			program = append(program, talks.Talk{ID: id, Title: "Talk " + id, Start: start, End: end, DoNotRecord: id == "secret"})
		}
		r.call("PUT", r.api, encodeJSON(t, map[string]any{"revision": 1, "talks": program}), nil)
		for _, talk := range program {
			r.say("pause", 3)
			r.say(talk.ID, 14)
			r.say("pause", 3)
		}
		r.end()
		frames := func() (n int) {
			for _, v := range r.replays() {
				n += strings.Count(r.original(v), "<<")
			}
			return n
		}
		before := frames()
		r.source.Close(broadcast.CleanStop)
		r.skipTo(r.now().Add(time.Hour))
		r.call("POST", "/api/v1/shoal/studio/"+r.uuid+"/release", "", nil)
		r.source = r.connect(r.key, true)
		r.say("evening", 6)

		day := r.timeline()
		if len(day.Parts) != 2 || day.Parts[1].Locked != "recording" || len(day.Gaps) != 1 || day.Proposal == nil {
			t.Fatalf("got %+v", day)
		}
		if !slices.Equal(day.Proposal.Unrecorded, []string{"secret"}) {
			t.Errorf("the proposal is %+v, want it to name the unrecorded talk", day.Proposal)
		}
		parts := r.edit(day.Proposal.Parts...)
		r.expect("private[pause one pause] private[pause two pause] private[pause secret pause] private[pause three pause]")
		for _, p := range parts {
			if p.Publishable {
				r.call("PUT", "/api/v1/videos/"+p.Video, `{"privacy": 1}`, nil)
			}
		}
		r.expect("Talk one[pause one pause] private[pause two pause] private[pause secret pause] private[pause three pause]")
		r.publishWaiting()
		all := r.expect("Talk one[pause one pause] Talk two[pause two pause] private[pause secret pause] Talk three[pause three pause]")
		r.expectRewind("evening")

		// Move cut works on the new parts, except out of the unrecorded talk.
		r.moveCut(all[1], 6)
		r.expect("Talk one[pause one pause two] Talk two[two pause] private[pause secret pause] Talk three[pause three pause]")
		path, body := r.cutRequest(all[3], -4)
		r.refuses("POST", path, body, "must not be recorded")

		// A video that is joined to another leaves its link and its comments there.
		r.call("POST", "/api/v1/videos/"+all[1].UUID+"/comment-threads", `{"text": "Well said"}`, nil)
		r.call("POST", "/api/v1/shoal/videos/"+all[1].UUID+"/links", `{"name": "talk-two"}`, nil)
		beforeJoin := r.timeline().Parts
		r.startEdit(timeline.WantedPart{Start: parts[0].Start, End: parts[1].End, Talk: "one"})
		r.powerCut(time.Minute)
		time.Sleep(70 * time.Second) // recovery has looked at the disk
		r.login()
		if got := r.call("GET", "/api/v1/videos/"+all[0].UUID+"/comment-threads", "", nil); !strings.Contains(got, "Well said") {
			t.Errorf("the joined video has the comments %s", got)
		}
		start := fmt.Sprint("?start=", math.Ceil(beforeJoin[1].Start.Sub(beforeJoin[0].Start).Seconds()))
		oldPage := "/w/" + catalog.ShortUUID(all[1].UUID)
		if got := r.request("GET", oldPage, "", "").Header().Get("Location"); got != "/w/"+catalog.ShortUUID(all[0].UUID)+start {
			t.Errorf("the old link leads to %q, want the joined video with %s", got, start)
		}
		if got := r.request("GET", "/s/talk-two", "", "").Header().Get("Location"); got != "/w/"+all[0].UUID+start {
			t.Errorf("the short link leads to %q, want the joined video with %s", got, start)
		}
		r.call("PUT", "/api/v1/videos/"+all[0].UUID, `{"privacy": 2}`, nil)
		if got := r.request("GET", oldPage, "", "").Code; got != http.StatusNotFound {
			t.Errorf("the old link to a video that is now unlisted gives status %d", got)
		}
		r.edit(wantedAgain(beforeJoin[:2])...)
		if got := r.call("GET", "/api/v1/videos/"+all[1].UUID+"/comment-threads", "", nil); !strings.Contains(got, "Well said") {
			t.Errorf("after the join is undone, its video has the comments %s", got)
		}
		evening := r.replays()[4] // the power cut has ended it
		if after := frames() - strings.Count(r.original(evening), "<<"); after != before {
			t.Errorf("%d frames after the edits, want %d", after, before)
		}
		r.token = ""
		r.refuses("GET", "/api/v1/shoal/lives/"+r.uuid+"/timeline", "", "")
	})
}

// timelineOf returns a stream's timeline, or nothing if the node cannot give it yet.
func (s *checkSite) timelineOf(stream string) (t timeline.Timeline) {
	_ = s.call("GET", "/lives/"+stream+"/timeline", "", &t)
	return t
}

// recordPart broadcasts until a stream has a replay with a few keyframes.
func (s *checkSite) recordPart(stream, key string) timeline.Part {
	stop := s.broadcastOn(stream, key)
	eventually.True(s, "seven seconds are recorded", func() bool {
		var studio struct{ Recording struct{ Seconds float64 } }
		return s.call("GET", "/studio/"+stream, "", &studio) == nil && studio.Recording.Seconds >= 7
	})
	stop() // first, or it would connect again
	// The encoder may have ended the stream by saying goodbye.
	_ = s.call("POST", "/studio/"+stream+"/end", "", nil)
	var parts []timeline.Part
	eventually.True(s, "the replay", func() bool {
		parts = s.timelineOf(stream).Parts
		return len(parts) == 1 && parts[0].Locked == ""
	})
	return parts[0]
}

// splitInTwo gives the two sides of a time to two talks, and waits until the edit has ended.
func (s *checkSite) splitInTwo(stream string, whole timeline.Part, at time.Duration, first, second string) {
	cut := whole.Start.Add(at)
	edit := timeline.Edit{Version: s.timelineOf(stream).Version, Parts: []timeline.WantedPart{
		{Start: whole.Start, End: cut, Talk: first}, {Start: cut, End: whole.End, Talk: second},
	}}
	s.must("POST", "/lives/"+stream+"/timeline/edit", encodeJSON(s, edit), nil)
	eventually.True(s, "the edit has ended", func() bool { return s.timelineOf(stream).Edit.State != timeline.StateRunning })
}

// describeParts lists the talk, the privacy and the size of each part that the node can play.
func (s *checkSite) describeParts(stream string) (all []string) {
	for _, p := range s.timelineOf(stream).Parts {
		if p.Locked == "" {
			media := s.text("GET", strings.TrimPrefix(p.Media, "/api/v1/shoal"), "")
			all = append(all, fmt.Sprintf("%s %d %d", p.Talk, p.Privacy, len(media)))
		}
	}
	return all
}

// TestTimelineWithoutServer edits twice and publishes on a board whose server is off.
//
//shoal:test ci
func TestTimelineWithoutServer(t *testing.T) {
	const program = `{"revision":%d,"talks":[
		{"id":"one","title":"One","start":"2030-05-17T09:00:00Z","end":"2030-05-17T10:00:00Z","doNotRecord":%v},
		{"id":"two","title":"Two","start":"2030-05-17T10:00:00Z","end":"2030-05-17T11:00:00Z"}]}`
	for name, isRefused := range map[string]bool{"no conflict": false, "the server learns of a refusal": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startCheckSite(t, remoteSite{})
			stream, key := s.newRecordedStream()
			s.must("PUT", "/lives/"+stream+"/talks", fmt.Sprintf(program, 0, false), nil)
			server := s.moveToBoard()
			whole := s.recordPart(stream, key)
			s.loseServer(server)

			s.splitInTwo(stream, whole, 2*time.Second, "one", "two")
			s.splitInTwo(stream, whole, 4*time.Second, "one", "two")
			s.must("PUT", "/../videos/"+s.timelineOf(stream).Parts[0].Video, `{"privacy":1}`, nil)
			want := s.describeParts(stream)
			if len(want) != 2 || !strings.HasPrefix(want[0], "one 1 ") || !strings.HasPrefix(want[1], "two 3 ") {
				t.Fatalf("the board has the parts %q", want)
			}

			s.node.Stop()
			server.start(server.cfg)
			if isRefused {
				eventually.NoError(t, "the refusal", func() error {
					return server.call("PUT", "/lives/"+stream+"/talks", fmt.Sprintf(program, 1, true), nil)
				})
				want[0] = strings.Replace(want[0], "one 1 ", "one 3 ", 1)
			}
			s.start(s.cfg)
			for _, node := range []*checkSite{server, s} {
				eventually.NoError(t, "the merge", func() error {
					if got := node.describeParts(stream); !slices.Equal(got, want) {
						return fmt.Errorf("got %q, want %q", got, want)
					}
					return nil
				})
			}
			eventually.True(t, "the room's owner is told of a conflict, and only of one", func() bool {
				problems, err := server.problems("edit_conflict")
				return err == nil && (len(problems) == 1 && problems[0].Subject == stream) == isRefused
			})
			var videos struct{ Total int }
			if server.must("GET", "/../users/me/videos?isLive=false", "", &videos); videos.Total != 2 {
				t.Errorf("the server has %d videos, want 2", videos.Total)
			}
		})
	}
}

// TestTalksFromTimelineJoinTheirEvent uses a room for two events, of which only the first has a name.
func TestTalksFromTimelineJoinTheirEvent(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		node.start()
		node.login()
		r := &talkRoom{radio: node}
		r.uuid, r.key = r.newStream("Main hall", true)
		r.api = "/api/v1/shoal/lives/" + r.uuid + "/talks"
		plan := func(revision int, ids ...string) {
			var program []talks.Talk
			for i, id := range ids {
				start := r.now().Add(time.Duration(i) * 20 * time.Second)
				program = append(program, talks.Talk{ID: id, Title: "Talk " + id, Start: start, End: start.Add(20 * time.Second)})
			}
			r.call("PUT", r.api, encodeJSON(t, map[string]any{"revision": revision, "talks": program}), nil)
		}
		record := func(count int) []timeline.Part {
			r.call("POST", "/api/v1/shoal/studio/"+r.uuid+"/release", "", nil)
			r.source = r.connect(r.key, true)
			r.say("talks", time.Duration(count)*20)
			r.end()
			r.source.Close(broadcast.CleanStop)
			parts := r.edit(r.timeline().Proposal.Parts...)
			return parts[len(parts)-count:]
		}
		setPrivacy := func(p timeline.Part, privacy catalog.Privacy) {
			r.call("PUT", "/api/v1/videos/"+p.Video, fmt.Sprintf(`{"privacy": %d}`, privacy), nil)
		}
		expect := func(p timeline.Part, want string) {
			t.Helper()
			var reply struct {
				Data []struct {
					Kind, EventName string
					Total           int
				}
			}
			r.call("GET", "/api/v1/shoal/collections?video="+p.Video, "", &reply)
			if got := fmt.Sprint(reply.Data); got != want {
				t.Errorf("%s is in %s, want %s", p.Title, got, want)
			}
		}
		// Any talk lends its name to the whole event, so each is published alone.
		expectEach := func(parts []timeline.Part, name string) {
			t.Helper()
			for _, p := range parts {
				setPrivacy(p, catalog.Public)
				expect(p, "[{event "+name+" 1}]")
				setPrivacy(p, catalog.Private)
			}
		}

		plan(0, "a", "b", "c")
		r.call("PUT", "/api/v1/shoal/videos/"+r.uuid+"/event-name", `{"name": "Boat Days"}`, nil)
		parts := record(3)
		expectEach(parts, "Boat Days")
		for _, p := range parts {
			setPrivacy(p, catalog.Public)
		}
		expect(parts[2], "[{event Boat Days 3}]")

		// Nothing could remove the name from a part that is no longer a talk.
		r.edit(timeline.WantedPart{Start: parts[0].Start, End: parts[0].End})
		expect(parts[0], "[{series  1}]")

		r.skipTo(r.now().AddDate(0, 0, 20))
		r.login()
		plan(1, "x", "y")
		expectEach(record(2), "")
	})
}
