//go:build linux

package acceptance

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/mediacheck"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

type talkReplay struct {
	UUID, Name string
	Duration   float64
}

// saveTalks gives a room a program with an unrecorded third talk, and returns the program's path.
// The replays of "two" and "three" wait for a review.
func (h *site) saveTalks(room string) string {
	return h.saveNamedTalks(room, "one", "two", "secret", "three")
}

// saveNamedTalks is like saveTalks for any talks. Only one named "secret" is unrecorded.
func (h *site) saveNamedTalks(room string, ids ...string) string {
	route := "/api/v1/shoal/lives/" + room + "/talks"
	var program []map[string]any
	for i, id := range ids {
		start := time.Date(2030, 5, 17, i, 0, 0, 0, time.UTC)
		program = append(program, map[string]any{"id": id, "title": id, "start": start, "end": start.Add(time.Hour), "doNotRecord": id == "secret"})
	}
	h.mustCall(http.MethodPut, route, map[string]any{"talks": program}, nil)
	return route
}

// awaitTalks waits until guests see exactly the replays with the given names.
func (h *site) awaitTalks(room string, names ...string) []talkReplay {
	h.Helper()
	var program struct{ Replays []talkReplay }
	h.waitFor(fmt.Sprintf("the replays %q", names), func() bool {
		assert.NoError(h.T, h.node.Anonymous().Call(waitContext(h.T), http.MethodGet, "/api/v1/shoal/lives/"+room+"/talks", nil, &program))
		return slices.EqualFunc(program.Replays, names, func(r talkReplay, name string) bool { return r.Name == name })
	})
	return program.Replays
}

type waitingReplay struct {
	Video   struct{ UUID, Name string }
	Version string
}

// awaitReviews waits until the given number of a room's replays wait for a review.
func (h *site) awaitReviews(room string, count int) []waitingReplay {
	h.Helper()
	var list struct{ Reviews []waitingReplay }
	h.waitFor(fmt.Sprint(count, " reviews"), func() bool {
		h.mustCall(http.MethodGet, "/api/v1/shoal/reviews?room="+room, nil, &list)
		return len(list.Reviews) == count
	})
	return list.Reviews
}

// publishWaiting publishes the replays of awaitReviews as they are.
func (h *site) publishWaiting(room string, count int) {
	h.Helper()
	for _, r := range h.awaitReviews(room, count) {
		review := map[string]any{"version": r.Version, "publish": true}
		h.mustCall(http.MethodPost, "/api/v1/shoal/videos/"+r.Video.UUID+"/review", review, nil)
	}
}

// decodeTalks decodes the replays, and returns their total number of frames.
func (h *site) decodeTalks(replays []talkReplay) (sum mediacheck.Decoded) {
	h.Helper()
	for _, r := range replays {
		got, warnings, err := mediacheck.Decode(waitContext(h.T), h.node.URL("/static/streaming-playlists/hls/"+r.UUID+"/"+r.UUID+"-master.m3u8"), 600)
		if h.Logf("%s: %.1f s, %+v", r.Name, r.Duration, got); err != nil || warnings != "" || got.Video == 0 {
			h.Errorf("decoding %s: %v, %s", r.Name, err, warnings)
		}
		sum.Video, sum.Audio = sum.Video+got.Video, sum.Audio+got.Audio
	}
	return sum
}

// createRoom creates a stream on the list of streams, and returns there.
func (p adminTab) createRoom(name string) (ref string) {
	p.t.Helper()
	p.awaitText("#create, #create-link", "")
	p.Do(`document.querySelector("#create-link").click()`) // an empty list shows the form at once
	p.enter("#live-name", name)
	p.press(`#live-privacy [value="1"]`)
	p.press("#create-more summary")
	p.press("#live-rehearsal")
	p.press("#create-form [type=submit]")
	p.awaitText("#name", name)
	ref = browser.Eval[string](p.Page, `location.pathname.split("/").at(-1)`)
	p.press("#back")
	p.awaitText("#lives", name)
	return ref
}

// enterProgram imports four talks in a room's studio, and types a fifth.
func (p adminTab) enterProgram() {
	schedule, err := os.ReadFile("../event/program/testdata/pretalx.xml")
	assert.NoError(p.t, err)
	pick := func(content string) {
		p.Do(fmt.Sprintf(`((transfer) => {
			transfer.items.add(new File([%q], "schedule.xml"));
			Object.assign(document.querySelector("#import-form [name=file]"), { files: transfer.files }).dispatchEvent(new Event("change"));
		})(new DataTransfer())`, content))
	}
	p.press("#tab-talks")
	p.press("#import-talks")
	p.awaitText("#import-form", "")
	pick("<html>")
	p.awaitText("#import-form", "neither iCalendar")
	pick(string(schedule))
	p.awaitText("#import-form", "Not recorded")
	p.checkLayout("conference-import")
	p.Do(`for (const box of document.querySelectorAll("[data-control^=accept]")) box.click()`) // the file's dates are fixed
	p.press("#import-form [type=submit]")
	p.awaitText("#talk-bar", "Opening & welcome")
	p.press("#add-talk")
	p.enter("#talk-form [name=title]", "Closing")
	p.checkLayout("conference-talk")
	p.Press("\r")
	p.awaitText("#talk-program", "Closing")
}

// moveCutEarlier follows a replay's link from the studio's Talks tab to the timeline, moves its start, and returns.
func (p adminTab) moveCutEarlier(replay string) {
	studio := browser.Eval[string](p.Page, `location.href`)
	link := `document.querySelector("#timeline-` + replay + `")`
	p.Wait(waitTimeout, link)
	p.Goto(browser.Eval[string](p.Page, link+".href")) // a click would open another tab
	p.Wait(waitTimeout, `document.querySelector("#timeline-video").readyState >= 2`)
	p.press("#cut-earlier")
	p.awaitText("#pending", "2 parts")
	p.checkLayout("conference-cut")
	p.press("#apply")
	p.press("#confirm-yes")
	p.awaitText("#apply-outcome.good", "")
	p.Goto(studio)
}

// TestConferenceInBrowser runs a conference from a new node: four rooms, a crew member, an imported
// program, three published talks and an unrecorded one, captions and a second language.
//
//shoal:test studio
func TestConferenceInBrowser(t *testing.T) {
	testenv.SoakOnly(t)
	parallelHeavy(t, 150*time.Second)
	h := newSite(t, node.Options{Args: withMoQ("--webrtc", "127.0.0.1:0")})
	b := browser.Start(t, interpreterFlags(t)...)
	open := func(path string) adminTab {
		p := adminTab{b.Open(t, laptopWindow), t}
		p.Goto(h.node.URL(path))
		return p
	}
	owner := open("/login")
	owner.logIn()
	owner.Goto(h.node.URL("/setup"))
	owner.press("#purpose-event")
	owner.enter("#instance-name", "Conference\r")
	var rooms []string
	for _, name := range []string{"Main hall", "Workshop", "Library", "Courtyard"} {
		rooms = append(rooms, h.video(owner.createRoom(name)).UUID)
	}
	hall := rooms[0]
	invitation := owner.addCrew()

	crew := open(invitation)
	crew.joinCrew("stage")
	source := h.tinyClip("-r 5 -g 5")
	for _, room := range rooms {
		h.publishUntilEnd(room, h.ingestOf(room), source.Loop())
	}
	crew.watchAllRooms(len(rooms))
	crew.checkLayout("conference-monitor")
	crew.press(`.monitor-room a[href$="` + hall + `"]`)
	crew.enterProgram()
	startInterpreting(owner.Page, addLanguage(crew.Page, "fr"))
	crew.press("#panel-captions summary")
	crew.press("#panel-captions [type=submit]")
	crew.awaitText("#open-captioner", "")
	captionURL := h.captionURL(hall)
	crew.press("#tab-talks")

	guest := open("/w/" + rooms[1])
	guest.switchRoom(hall)
	guest.awaitText("#talks .talk-next", "Opening & welcome")
	turnOnCaptions(guest.Page)
	watchInLanguage(guest.Page, "fr")
	titles := []string{"Opening & welcome", "What the <video> element can do", "Incident stories", "Radio on a small board"}
	for i, title := range titles {
		sessions := len(h.sessions(hall))
		crew.press("#next-talk")
		crew.awaitText("#talk-bar .talk-now", title)
		h.waitFor("the cut", func() bool { return len(h.sessions(hall)) > sessions })
		if i == 3 {
			h.postCaption(captionURL, "The captioner is still at talk 3")
			h.awaitRecorded(hall, 22) // text is not saved for 20 s after an unrecorded talk
		}
		caption := fmt.Sprint("This is talk ", i+1)
		h.postCaption(captionURL, caption)
		awaitShownCaption(guest.Page, caption)
		h.sleep(6 * time.Second)
		guest.awaitText("#name", title)
	}
	guest.press("#talks summary")
	guest.awaitText("#talks a", "Watch replay")
	h.postCaption(captionURL, "Thank you all for coming.")
	guest.checkLayout("conference-guest")
	listenInRoom(guest.Page, "fr")
	guest.checkLayout("conference-hall")
	guest.Goto("about:blank")
	owner.press("#toggle") // leaving the page would ask for confirmation
	crew.checkLayout("conference-studio")
	crew.press("#finish-talk")

	h.publishWaiting(hall, 2)
	published := slices.Delete(titles, 2, 3)
	replays := h.awaitTalks(hall, published...)
	before := h.decodeTalks(replays)
	crew.moveCutEarlier(replays[1].UUID)
	moved := h.awaitTalks(hall, published...)
	if after := h.decodeTalks(moved); after != before || moved[1].Duration < replays[1].Duration+0.5 {
		t.Errorf("before the move: %v with %+v; after: %v with %+v", replays, before, moved, after)
	}
	for i, n := range []int{1, 2, 4} {
		if vtt := h.savedCaptions(moved[i].UUID); !strings.Contains(vtt, fmt.Sprint("talk ", n)) || strings.Contains(vtt, "talk 3") {
			t.Errorf("captions of %s:\n%s", moved[i].Name, vtt)
		}
	}
	guest.Goto(h.node.URL("/w/" + moved[1].UUID))
	guest.Wait(waitTimeout, `document.querySelector("video")?.currentTime > 3`) // past the old cut
	guest.Goto(h.node.URL("/"))
	guest.awaitText("main", published[2])
	guest.checkLayout("conference-home")
	var recovered struct{ Total int }
	if h.mustCall(http.MethodGet, "/api/v1/users/me/videos?search=Recovered", nil, &recovered); recovered.Total > 0 {
		t.Errorf("%d recovered recordings, want none without a fault", recovered.Total)
	}
}

// TestTalkIsComplete checks that the video after a cut is not reported as missing from the talk before.
func TestTalkIsComplete(t *testing.T) {
	parallel(t, 10*time.Second)
	h := newSite(t, node.Options{})
	v, in := h.createLive("Main hall", nil)
	route := h.saveTalks(v.UUID) + "/now"
	h.mustCall(http.MethodPut, route, map[string]any{"talk": "one"}, nil)
	h.publishUntilEnd(v.UUID, in, h.tinyClip("-r 5 -g 5").Loop())
	h.awaitRecorded(v.UUID, 1)
	h.mustCall(http.MethodPut, route, map[string]any{"talk": "two"}, nil)
	var session struct{ Shoal struct{ Error string } }
	h.mustCall(http.MethodGet, "/api/v1/videos/"+h.awaitTalks(v.UUID, "one")[0].UUID+"/live-session", nil, &session)
	if session.Shoal.Error != "" {
		t.Error(session.Shoal.Error)
	}
}

// TestTalksInCluster starts talks through a node that does not ingest the stream, one of them during a
// break. It loses the ingest node as an unrecorded talk starts, and moves a cut afterwards.
func TestTalksInCluster(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 80*time.Second)
	c := startCluster(t, 3, node.Options{})
	owner := logInAsRoot(t, c.nodes[0])
	at := func(i int) *site { return &site{T: t, Account: owner.At(c.nodes[i]), node: c.nodes[i]} }
	v, in := owner.createLive("Main hall", map[string]any{"absenceTimeout": 900})
	h, route := at(2), owner.saveTalks(v.UUID)
	c.awaitConverged()
	start := func(talk string) { h.mustCall(http.MethodPut, route+"/now", map[string]any{"talk": talk}, nil) }
	connect := func(i int) {
		_, err := startFFmpeg(t, "25 small", c.nodes[i].Server()+"/"+in.Key)
		assert.NoError(t, err)
		at(i).awaitEvent(v.UUID, "live", func(s eventState) bool { return s.State == "live" })
		h.sleep(9 * time.Second)
	}
	// The talks on both sides of the unrecorded one must be no longer than their time on the air.
	limits := map[string]time.Duration{}
	start("one")
	connect(0)
	h.pause(v.UUID)
	start("two")
	began := time.Now()
	h.resume(v.UUID)
	h.awaitTalks(v.UUID, "one")
	h.sleep(5 * time.Second)
	start("secret")
	limits["two"] = time.Since(began)
	c.kill(0)
	c.leader()
	connect(1)
	c.restart(0)
	began = time.Now()
	start("three")
	h.sleep(9 * time.Second)
	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/end", nil, nil)
	limits["three"] = time.Since(began)
	h.publishWaiting(v.UUID, 2)
	replays := h.awaitTalks(v.UUID, "one", "two", "three")
	for i := range c.nodes {
		for _, r := range at(i).awaitTalks(v.UUID, "one", "two", "three")[1:] {
			if got := at(i).decodeTalks([]talkReplay{r}); float64(got.Video) > 25*(limits[r.Name].Seconds()+0.5) {
				t.Errorf("node %d serves %d frames of %s, which lasted %v", i, got.Video, r.Name, limits[r.Name])
			}
		}
	}

	before, path := h.decodeTalks(replays[:2]), "/api/v1/shoal/videos/"+replays[1].UUID+"/cut"
	c.await(waitContext(t), "the move is accepted", func() error {
		var cut struct{ Version string }
		if err := h.Call(t.Context(), http.MethodGet, path, nil, &cut); err != nil {
			return err
		}
		return h.Call(t.Context(), http.MethodPost, path, map[string]any{"offset": -3000, "version": cut.Version}, nil)
	})
	for i := range c.nodes {
		n := at(i)
		n.waitFor("the moved replays", func() bool {
			moved := n.awaitTalks(v.UUID, "one", "two", "three")
			return moved[0].Duration < replays[0].Duration && !slices.ContainsFunc(moved, func(r talkReplay) bool {
				status, _, _ := n.node.Get(t.Context(), n.node.URL("/static/streaming-playlists/hls/"+r.UUID+"/"+r.UUID+"-master.m3u8"))
				return status != http.StatusOK
			})
		})
		if after := n.decodeTalks(replays[:2]); after != before {
			t.Errorf("node %d serves %+v after the move, want %+v", i, after, before)
		}
	}
}

// TestUnrecordedTalkWithoutQuorum holds an unrecorded talk while the ingest node is alone.
func TestUnrecordedTalkWithoutQuorum(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 50*time.Second)
	c := startCluster(t, 3, node.Options{})
	h := logInAsRoot(t, c.nodes[0])
	v, in := h.createLive("Main hall", nil)
	route := h.saveTalks(v.UUID) + "/now"
	h.mustCall(http.MethodPut, route, map[string]any{"talk": "two"}, nil)
	end := h.publishUntilEnd(v.UUID, in, clip(t, "25 small").Loop())
	h.awaitRecorded(v.UUID, 5)
	rewind := "/static/streaming-playlists/hls/" + v.UUID + "/dvr-main.m3u8"
	h.mustGet(waitContext(t), h.node.URL(rewind))
	c.kill(1)
	c.kill(2)
	h.sleep(5 * time.Second)
	for _, talk := range []string{"secret", "three"} {
		h.mustCall(http.MethodPut, route, map[string]any{"talk": talk}, nil)
		h.sleep(3 * time.Second)
		h.expectStatus(h.node.Anonymous(), http.StatusNotFound, http.MethodGet, rewind, nil)
	}
	c.restart(1)
	c.restart(2)
	h.waitFor("both cuts", func() bool { return len(h.sessions(v.UUID)) == 3 })
	h.awaitRecorded(v.UUID, 3)
	end()
	h.awaitTalks(v.UUID) // both are next to the unrecorded talk
	h.publishWaiting(v.UUID, 2)
	h.awaitTalks(v.UUID, "two", "three")
}
