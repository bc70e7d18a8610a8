package web_test

import (
	"encoding/csv"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/testenv"
)

const (
	openingTitle = "Tides: été/hiver <2030>"
	closingTitle = "=SUM of the day"
)

// endedRoom is a conference room after its last talk, with the organizer's browser.
type endedRoom struct {
	*testing.T
	site  *site
	owner *user
	page  *browser.Page

	uuid                    string
	pause, opening, closing string // replays
}

// TestAfterConference follows an organizer from End stream to the published talks.
func TestAfterConference(t *testing.T) {
	t.Parallel()
	s := ownSite(t, federationFlags(t)...)
	r := &endedRoom{T: t, site: s, owner: s.root}
	r.broadcast()
	r.findMarks()
	r.review()
	r.publishMarked()
	r.checkPublished()
	r.editTalks()
	r.downloadAll()
	r.readReport()
	r.tidyUp()
	expectNoPageErrors(t, r.page, "original.mp4", "409")
}

// broadcast runs a pause and three talks, with 3, 7 and 7 viewers. The second talk is not recorded.
func (r *endedRoom) broadcast() {
	room := r.owner.newStream("Main hall", object{"saveReplay": true, "downloadEnabled": false})
	r.uuid = room.uuid
	route, now := "/shoal/lives/"+room.uuid+"/talks", time.Now()
	r.owner.put(route, object{"talks": []object{
		{
			"id": "a", "title": openingTitle, "speakers": "Harbor pilots", "abstract": "How currents shift.",
			"start": now, "end": now.Add(time.Hour),
		},
		{
			"id": "b", "title": "Closed session", "speakers": "Night watch", "doNotRecord": true,
			"start": now.Add(time.Hour), "end": now.Add(2 * time.Hour),
		},
		{"id": "c", "title": closingTitle, "start": now.Add(2 * time.Hour), "end": now.Add(3 * time.Hour), "speakers": "Organizing team"},
	}})
	publisher := encoder.Publisher{URL: "rtmp://" + r.site.rtmp + "/live/" + room.key, Source: clip.get(r).Loop()}
	var publishing sync.WaitGroup
	publishing.Go(func() { r.Log(publisher.Run(r.Context())) }) // End stream disconnects it
	r.Cleanup(publishing.Wait)
	r.site.awaitState(room.uuid, "live")
	r.stayOnAir(-1, 0, 5)
	for i, talk := range []struct {
		id               string
		viewers, seconds int
	}{{"a", 3, 5}, {"b", 7, 0}, {"c", 7, 7}} {
		r.owner.put(route+"/now", object{"talk": talk.id})
		r.owner.await("/shoal/event-report", fmt.Sprintf("talks.%d.talk", i+1), talk.id)
		r.stayOnAir(i+1, talk.viewers, talk.seconds)
	}
	r.page = r.site.openAs(r.owner, browser.Emulation{Width: 1366, Height: 900})
	r.page.Goto(r.site.URL + "/studio/" + room.uuid)
	r.page.Wait(waitTimeout, visible("#end")+" && "+contains("#waiting-count", "1 replay"))
	clickAndConfirm(r.page, "#end")
	r.page.Wait(waitTimeout, contains("#summary #aired", closingTitle)+" && "+visible("#aired")+" && !"+visible("#trim"))
	replays := r.owner.get(route)
	r.pause, r.opening, r.closing = replays.text("replays.0.uuid"), replays.text("replays.1.uuid"), replays.text("replays.2.uuid")
}

// stayOnAir reports viewers until the report's entry has counted them, and for at least some seconds.
func (r *endedRoom) stayOnAir(entry, viewers, seconds int) {
	streamed := func() int { return r.owner.get("/shoal/studio/" + r.uuid).number("session.seconds") }
	until := streamed() + seconds
	eventually(r, func() string {
		time.Sleep(500 * time.Millisecond) // heartbeats are rate-limited
		for i := range viewers {
			r.site.anonymous.post("/videos/"+r.uuid+"/views", object{"currentTime": 1, "sessionId": fmt.Sprint("viewer", i)})
		}
		if viewers > 0 && r.owner.get("/shoal/event-report").number(fmt.Sprintf("talks.%d.peak", entry)) != viewers {
			return "the viewers were not counted"
		}
		if streamed() < until {
			return "the talk is too short"
		}
		return ""
	})
}

func (r *endedRoom) audit(name string) {
	r.Helper()
	auditSizes(r.T, r.page, "after-"+name)
}

// auditSizes checks a page on a phone and a laptop, in both themes. The soak suite adds all languages.
func auditSizes(t *testing.T, p *browser.Page, name string) {
	t.Helper()
	for _, width := range []int{390, 1366} {
		for _, theme := range []string{"dark", "light"} {
			p.Emulate(browser.Emulation{Width: width, Height: max(900, *height), Dark: theme == "dark"})
			p.Wait(waitTimeout, `!document.getAnimations().some((a) => a instanceof CSSTransition)`)
			auditPage(t, p, fmt.Sprintf("%s-%d-%s", name, width, theme))
		}
	}
	if !testenv.Soak() {
		return
	}
	p.Emulate(browser.Emulation{Width: 390, Height: 900})
	for _, language := range []string{"de", "es", "fr", "it", "pt", "en"} {
		p.Do(`Object.assign(document.querySelector("#language"), { value: ` + quote(language) + ` }).dispatchEvent(new Event("change"))`)
		p.Wait(waitTimeout, `document.documentElement.lang === `+quote(language))
		for _, finding := range browser.Eval[[]string](p, audit) {
			t.Errorf("%s in %s: %s", name, language, finding)
		}
	}
	p.Emulate(browser.Emulation{Width: 1366, Height: 900})
}

func (r *endedRoom) expectAll(what, got string, want ...string) {
	r.Helper()
	for _, text := range want {
		if !strings.Contains(got, text) {
			r.Errorf("%s lacks %q:\n%s", what, text, got)
		}
	}
}

func (r *endedRoom) checkPublished() {
	r.site.anonymous.get("/search/videos?search=pilots").expect(object{"total": 1, "data.0.uuid": r.opening})
	activity := body(r.T, get(r.T, r.site.URL+"/videos/watch/"+r.opening, "Accept", "application/activity+json"))
	r.expectAll("the ActivityPub object", activity, "Harbor pilots · Main hall", "How currents shift.", `"originallyPublishedAt":"2`)
}

func (r *endedRoom) editTalks() {
	p := r.page
	p.Goto(r.site.URL + "/studio/" + r.uuid)
	p.Wait(waitTimeout, visible("#summary #aired"))
	r.expectAll("the ended room", browser.Eval[string](p, `document.querySelector("#aired").textContent`),
		openingTitle, "Harbor pilots", "Peak audience 3", "Between talks", "Closed session", "Not recorded")
	r.audit("room")

	duration := func() int { return r.owner.get("/videos/" + r.opening).number("duration") }
	before := duration()
	p.Goto(browser.Eval[string](p, `document.querySelector("#timeline-`+r.opening+`").href`))
	p.Wait(waitTimeout, contains("#part-title", openingTitle))
	p.Click("#cut-earlier")
	p.Wait(waitTimeout, contains("#pending", "2 parts"))
	p.Click("#apply")
	p.Click("#keep-privacy") // the talk gains video from the private pause
	r.audit("cut")
	p.Click("#confirm-yes")
	p.Wait(waitTimeout, visible("#apply-outcome.good"))
	r.owner.get("/videos/" + r.opening).expect(object{"privacy.id": public})
	moved := duration()

	p.Goto(r.site.URL + "/my/videos/" + r.opening + "#trim")
	p.Wait(waitTimeout, visible("#timeline-hint")+` && document.querySelector("#captions-language option")`)
	chooseFiles(p, "#captions-file", `["talk.vtt", "WEBVTT\n\n00:03.000 --> 00:03.900\nWelcome\n"]`)
	p.Do(fill("#captions-form", map[string]string{"language": "en"}))
	submit(p, "#video-form")
	p.Wait(waitTimeout, `document.querySelector("#captions li")`)
	p.Do(`document.querySelector("#trim").scrollIntoView()`)
	r.audit("edit")

	// The stream would take two minutes to reach this state.
	r.site.rewrite("/api/v1/shoal/studio/"+r.uuid, func(studio object) { studio["state"] = "waiting" })
	p.Goto(r.site.URL + "/studio/" + r.uuid)
	p.Wait(waitTimeout, visible("#summary #aired")+" && "+contains("#state", "Ended"))
	p.Click("#trim-" + r.opening)
	p.Wait(waitTimeout, contains("#trim-summary", "Selected"))
	p.Do(`Object.assign(document.querySelector("#trim-start"), { value: "0:02" }).dispatchEvent(new Event("change"))`)
	r.audit("trim")
	submit(p, "#trim-form")
	p.Wait(waitTimeout, contains("#trim-form", "Saved."))
	p.Click("#trim-dialog .close")
	if trimmed := duration(); moved <= before || trimmed != moved-2 {
		r.Errorf("the talk had %d s, %d s after the moved cut and %d s after the trim", before, moved, trimmed)
	}
}

// download fetches the target of a link as the owner.
func (r *endedRoom) download(link string) []byte {
	r.Helper()
	r.page.Wait(waitTimeout, visible(link))
	href := browser.Eval[string](r.page, `document.querySelector(`+quote(link)+`).getAttribute("href")`)
	resp, data, err := r.owner.send(http.MethodGet, strings.TrimPrefix(href, "/api/v1"), nil)
	if err != nil || resp.StatusCode != http.StatusOK || resp.ContentLength != int64(len(data)) {
		r.Fatalf("GET %s: %v, %+v, %.200q", href, err, resp, data)
	}
	return data
}

func (r *endedRoom) downloadAll() {
	r.owner.put("/videos/"+r.closing, object{"privacy": internal}) // a private one would be marked again
	r.page.Wait(waitTimeout, contains("#talk-replays li:last-child", "Internal"))
	r.page.Click("#again")
	r.page.Click("#tab-talks")
	r.page.Wait(waitTimeout, visible("#pane-talks #aired"))
	r.page.Do(`document.querySelector("#aired").scrollIntoView()`)
	r.audit("tab")
	single := r.download("#download-" + r.opening)
	r.page.Click("#download-all")
	r.page.Wait(waitTimeout, contains("#archive-dialog", "2 videos")+" && "+contains("#archive-dialog", "not public: 1"))
	r.audit("zip")
	dir := r.TempDir()
	assert.NoError(r, os.WriteFile(filepath.Join(dir, "all.zip"), r.download("#archive-link"), 0o600))
	run := func(program string, args ...string) string {
		cmd := exec.CommandContext(r.Context(), testenv.Program(r, program), args...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "LC_ALL=C.UTF-8")
		out, err := cmd.CombinedOutput()
		if err != nil {
			r.Fatalf("%s: %v: %s", program, err, out)
		}
		return string(out)
	}
	const stem = "Tides- été-hiver -2030-"
	run("unzip", "all.zip")
	r.expectAll("Python's list", run("python3", "-c", `import zipfile; z = zipfile.ZipFile("all.zip"); print(z.testzip(), z.namelist())`),
		"None ['"+stem+".mp4', '"+stem+".en.vtt', '_=SUM of the day.mp4', 'videos.csv']")
	r.expectAll("the MP4 file", run("ffprobe", "-v", "error", "-show_format", stem+".mp4"),
		"title="+openingTitle, "artist=Harbor pilots", "album=Main hall", "description=How currents shift.", "date=2")
	if warnings := run("ffmpeg", "-v", "error", "-ss", "1", "-i", stem+".mp4", "-f", "null", "-"); warnings != "" {
		r.Errorf("decoding: %s", warnings)
	}
	read := func(name string) string { return string(readFile(r, filepath.Join(dir, name))) }
	if read(stem+".mp4") != string(single) {
		r.Error("the talk's own download differs from its file in the ZIP")
	}
	r.expectAll("the trimmed captions", read(stem+".en.vtt"), "00:01.", "Welcome")
	r.expectAll("the index", read("videos.csv"), ",'"+closingTitle+",Organizing team,Main hall,", ",internal,", "/w/"+r.opening)

	for query, want := range map[string]int{
		r.uuid:                          http.StatusConflict, // a stream has no file
		"999":                           http.StatusNotFound,
		strings.Repeat("1,", 500) + "1": http.StatusBadRequest,
	} {
		if got := r.owner.status(http.MethodGet, "/shoal/archive.zip?videos="+query, nil); got != want {
			r.Errorf("videos=%.40s: status %d, want %d", query, got, want)
		}
	}
}

func (r *endedRoom) readReport() {
	p := r.page
	p.Goto(browser.Eval[string](p, `document.querySelector("#aired .head-row a").href`))
	p.Wait(waitTimeout, `[...document.querySelectorAll("#report-talks th + td")].map((cell) => cell.textContent).join() === "3,7,7"`)
	r.audit("report")
	rows, err := csv.NewReader(strings.NewReader(string(r.download("#report-csv")))).ReadAll()
	if err != nil || len(rows) != 4 || rows[2][6] != "7" || rows[3][3] != "'"+closingTitle {
		r.Fatalf("the report has %q (%v)", rows, err)
	}
	onAir, _ := strconv.Atoi(rows[1][5])
	const longestSample = 15 // seconds
	if watched := r.owner.get("/shoal/event-report").number("talks.1.watched"); watched < 1 || watched > 3*(onAir+longestSample) {
		r.Errorf("3 viewers watched %d s of a talk of %d s", watched, onAir)
	}
	r.choose("#report-to", "2001-01-01")
	p.Wait(waitTimeout, visible("#report-none"))
}

func (r *endedRoom) choose(selector, value string) {
	r.page.Do(fmt.Sprintf(`Object.assign(document.querySelector(%q), { value: %q }).dispatchEvent(new Event("change", { bubbles: true }))`, selector, value))
}

// tidyUp makes the talks unlisted and deletes the pause.
func (r *endedRoom) tidyUp() {
	p := r.page
	awaitRows := func(uuids ...string) {
		r.Helper()
		p.Wait(waitTimeout, `[...document.querySelectorAll("#videos .row")].map((row) => row.dataset.uuid).join() === `+quote(strings.Join(uuids, ",")))
	}
	p.Goto(r.site.URL + "/my/videos?room=" + r.uuid)
	awaitRows(r.closing, r.opening, r.pause, r.uuid)
	p.Wait(waitTimeout, contains("#videos", "Peak audience 3")+" && !"+contains("#videos", "0 views"))
	p.Click("#select-all")
	p.Wait(waitTimeout, contains("#bulk-count", "3 selected"))
	r.audit("videos")
	p.Do(`document.querySelector('[data-uuid="` + r.pause + `"] input').click()`)
	p.Click("#bulk-privacy")
	p.Wait(waitTimeout, visible("#bulk-privacy-choice"))
	r.choose("#bulk-privacy-choice", "2")
	submit(p, "#privacy-dialog form")
	p.Wait(waitTimeout, contains("#bulk-result", "2 of 2"))
	r.choose("#filter-privacy", "2")
	awaitRows(r.closing, r.opening)

	r.choose("#filter-privacy", "")
	r.choose("#filter-kind", "pauses")
	awaitRows(r.pause)
	p.Click("#select-all")
	p.Wait(waitTimeout, contains("#bulk-count", "1 selected"))
	clickAndConfirm(p, "#bulk-delete")
	p.Wait(waitTimeout, visible("#videos-none"))
	r.choose("#filter-kind", "videos")
	awaitRows(r.closing, r.opening)
}
