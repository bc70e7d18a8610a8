package web_test

import (
	"flag"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	process "shoal/internal/testkit/node"
	"shoal/internal/testkit/recordings"
	"shoal/internal/testkit/testenv"
)

var (
	dayLength  = flag.Duration("day", 8*time.Hour, "length of the forgotten day in the soak suite, a multiple of 4 minutes")
	dayBitRate = flag.Int("day-bit-rate", 0, "its bit/s; 3000000 needs 2.9 GB an hour")
)

// showsFrame is true once the timeline's player has the frame at its position.
const showsFrame = `((video) => video.readyState >= 2 && !video.seeking)(document.querySelector("#timeline-video"))`

// timelineTab is an owner's tab, which counts the clicks.
type timelineTab struct {
	*testing.T
	site   *site
	owner  *user
	page   *browser.Page
	room   string
	clicks int
}

func newTimelineTab(t *testing.T, s *site, owner *user, room string) *timelineTab {
	page := s.openAs(owner, browser.Emulation{Width: 1366, Height: 900})
	return &timelineTab{T: t, site: s, owner: owner, page: page, room: room}
}

func (p *timelineTab) click(selector string) {
	p.Helper()
	p.clicks++
	p.page.Click(selector)
}

func (p *timelineTab) await(selector, text string) {
	p.Helper()
	p.page.Wait(waitTimeout, visible(selector)+" && "+contains(selector, text))
}

func (p *timelineTab) audit(name string) {
	p.Helper()
	auditSizes(p.T, p.page, "timeline-"+name)
}

func (p *timelineTab) route() string { return "/shoal/lives/" + p.room + "/timeline" }

func (p *timelineTab) parts() []reply { return p.owner.get(p.route()).list("parts") }

func (p *timelineTab) timeOf(r reply, field string) time.Time {
	p.Helper()
	parsed, err := time.Parse(time.RFC3339, r.text(field))
	assert.NoError(p, err)
	return parsed
}

// start returns the start of the selected part, as the page shows it.
func (p *timelineTab) start() time.Time {
	return time.UnixMilli(browser.Eval[int64](p.page, `Math.round(document.querySelector("#cut-slider").valueAsNumber)`))
}

// moveStart presses a key on the slider, and returns how far the start has moved.
func (p *timelineTab) moveStart(key string) time.Duration {
	p.Helper()
	before := p.start()
	p.page.Do(`document.querySelector("#cut-slider").focus()`)
	p.page.Press(key)
	hasMoved := fmt.Sprintf(`document.querySelector("#cut-slider").valueAsNumber !== %d`, before.UnixMilli())
	p.page.Wait(waitTimeout, hasMoved+" && "+showsFrame)
	return p.start().Sub(before)
}

// asksBeforeLeaving reports whether the browser would ask before the page is left.
func (p *timelineTab) asksBeforeLeaving() bool {
	return browser.Eval[bool](p.page, `!dispatchEvent(new Event("beforeunload", { cancelable: true }))`)
}

// recordDay returns a site with a room that has recorded a day in which nobody pressed Next talk.
func recordDay(t *testing.T, day recordings.Day) (s *site, room string) {
	testenv.Needs(t, "chromium")
	first := startProcess(t, nil)
	s = setUpServer(t, first.URL(""), first.RTMP).site(t)
	live := s.root.newStream("Main hall", object{"saveReplay": true})
	route := "/shoal/lives/" + live.uuid + "/talks"
	// The program is a day earlier than the recording, as on a board whose clock is wrong.
	s.root.put(route, object{"talks": day.Program(time.Now().Add(-24 * time.Hour))})
	sendAtOnce(t, s.rtmp, live.key, 4*time.Second)
	s.root.await(route, "replays.0.talk", "")
	first.Stop()
	day.Replace(t, first.Data)
	second := process.Start(t, process.Options{Data: first.Data})
	return setUpServer(t, second.URL(""), second.RTMP).site(t), live.uuid
}

// TestTimelineOfForgottenDay turns one recording with two languages into twelve published talks, starting in the studio.
func TestTimelineOfForgottenDay(t *testing.T) {
	t.Parallel()
	const maxClicks = 40
	day := recordings.Day{Length: 4 * time.Minute, Talks: 12}
	applyTimeout := waitTimeout
	if testenv.Soak() {
		day.Length, day.BitRate, applyTimeout = *dayLength, *dayBitRate, 20*time.Minute
	}
	s, room := recordDay(t, day)
	p := newTimelineTab(t, s, s.root, room)
	p.page.Goto(s.URL + "/my/event-report")
	p.await(".missing-talks", "12 talks have no replay")
	p.page.Goto(s.URL + "/studio/" + room)
	p.await("#summary .missing-talks", "Talk 12")
	p.audit("summary")
	p.click("#summary .missing-talks a")
	p.await("#proposal", "12 talks")
	whole := p.parts()[0]
	if p.asksBeforeLeaving() {
		t.Error("an untouched proposal counts as an unsaved change")
	}

	p.page.Do(fmt.Sprintf(`Object.assign(document.querySelector("#proposal-start"), { value: new Date(%d).toTimeString().slice(0, 5) })
		.dispatchEvent(new Event("change"))`, p.timeOf(whole, "start").Add(2*time.Minute).UnixMilli()))
	p.await("#parts li:first-child", "Between talks")
	p.page.Reload()
	p.await("#parts li:first-child", "Talk 1")

	var moved time.Time
	for n := 2; n <= day.Talks; n++ {
		p.click("#next-part")
		p.await("#part-title", fmt.Sprint("Talk ", n))
		position := (day.Length / time.Duration(day.Talks) * time.Duration(n-1)).Seconds()
		isAtCut := fmt.Sprintf(`Math.abs(document.querySelector("#timeline-video").currentTime - %f) < 1`, position)
		p.page.Wait(waitTimeout, isAtCut+" && "+showsFrame)
		if n != 3 {
			continue
		}
		by := p.moveStart(kb.ArrowRight) + p.moveStart(kb.ArrowRight) + p.moveStart(kb.ArrowLeft)
		if by.Round(time.Second) != 2*time.Second {
			t.Errorf("the keys moved the cut by %v, want one keyframe", by)
		}
		moved = p.start()
		p.audit("proposal")
	}
	p.click("#apply")
	p.await("#confirm-text", "of space")
	p.click("#confirm-yes")
	began := time.Now()
	p.page.Wait(applyTimeout, visible("#apply-outcome.good"))
	t.Logf("applying took %v", time.Since(began).Round(time.Millisecond))
	s.anonymous.get("/search/videos?search=Speaker").expect(object{"total": 0})
	p.click("#publish")
	p.audit("publish")
	p.click("#publish-confirm")
	p.await("#apply-outcome", "12 talks are published")
	p.audit("published")
	t.Logf("%d clicks", p.clicks)
	if p.clicks > maxClicks || p.asksBeforeLeaving() {
		t.Errorf("it took %d clicks, want at most %d; unsaved changes: %t", p.clicks, maxClicks, p.asksBeforeLeaving())
	}

	p.expectTalks(whole, day.Talks)
	if got := p.timeOf(p.parts()[2], "start"); got.Sub(moved).Abs() > 100*time.Millisecond {
		t.Errorf("the third talk starts at %v, but the page showed %v", got, moved)
	}
	if left := s.root.get("/shoal/event-report").list("withoutReplay"); len(left) > 0 {
		t.Errorf("%d talks are still reported without a replay", len(left))
	}
	expectNoPageErrors(t, p.page, "original.mp4")
	p.expectLanguages(day)
}

// expectTalks checks that public talks in the order of the program cover a former part.
func (p *timelineTab) expectTalks(whole reply, count int) {
	parts := p.parts()
	if len(parts) != count {
		p.Fatalf("got %d parts, want %d", len(parts), count)
	}
	end := p.timeOf(whole, "start")
	for i, part := range parts {
		p.site.anonymous.get("/videos/" + part.text("video")).expect(object{"name": fmt.Sprint("Talk ", i+1), "privacy.id": public})
		if start := p.timeOf(part, "start"); start.Sub(end).Abs() > 100*time.Millisecond {
			p.Errorf("talk %d starts at %v, want %v", i+1, start, end)
		}
		end = p.timeOf(part, "end")
	}
	// The former end is the catalog's, which may be slightly before the last frame.
	if want := p.timeOf(whole, "end"); end.Sub(want).Abs() > time.Second {
		p.Errorf("the last talk ends at %v, want %v", end, want)
	}
}

// TestTimelineEditing corrects a proposal by hand, beside a talk that should not have been recorded.
func TestTimelineEditing(t *testing.T) {
	t.Parallel()
	s := sharedSite(t)
	owner := s.newUser(roleUser)
	live := owner.newStream("Workshop", object{"saveReplay": true})
	p := newTimelineTab(t, s, owner, live.uuid)
	p.page.Goto(s.URL + "/studio")
	p.click(`#lives a[href$="/timeline"]`)
	p.await("#timeline-none", "Nothing was recorded")

	p.recordWorkshop(live.key)
	p.page.Reload()
	p.await("#refusals", "Closed session")
	p.await("#proposal", "2 talks")
	p.editByHand()
	p.applyDespiteFailures()
	p.reviewNeighbors()
	p.joinPublished()
	p.chooseDays()
}

// recordWorkshop records 48 s, in which three talks were planned.
func (p *timelineTab) recordWorkshop(key string) {
	route := "/shoal/lives/" + p.room + "/talks"
	plan := func(revision int, start time.Time) {
		var talks []object
		for i, title := range []string{"Knots", "Closed session", "<b>Sails</b>", "Cancelled"} {
			begin := start.Add(time.Duration(i) * 16 * time.Second)
			if title == "Cancelled" {
				begin = start.Add(time.Hour)
			}
			end := begin.Add(16 * time.Second)
			talks = append(talks, object{"id": fmt.Sprint(i), "title": title, "start": begin, "end": end, "doNotRecord": i == 1})
		}
		p.owner.put(route, object{"revision": revision, "talks": talks})
	}
	plan(0, time.Now())
	sendAtOnce(p, p.site.rtmp, key, 48*time.Second)
	p.owner.await(route, "replays.0.talk", "")
	plan(1, p.timeOf(p.parts()[0], "start"))
}

func (p *timelineTab) editByHand() {
	p.click("#proposal-toggle")
	p.await("#part-number", "of 1")
	p.click("#proposal-toggle")
	p.click("#parts li:last-child button")
	p.await("#part-title", "<b>Sails</b>")
	p.page.Wait(waitTimeout, showsFrame)
	p.click("#split")
	p.await("#part-status", "First move the player")

	seek := func(seconds int) {
		p.page.Do(fmt.Sprintf(`document.querySelector("#timeline-video").currentTime = %d`, seconds))
		p.page.Wait(waitTimeout, showsFrame)
	}
	seek(40)
	p.click("#split")
	p.await("#part-number", "4 of 4")
	p.click("#join")
	p.await("#part-number", "3 of 3")
	p.click("#undo")
	p.await("#part-number", "4 of 4")
	before := p.start()
	seek(44)
	p.click("#cut-here")
	p.await("#part-status", "Starts at")
	if by := p.start().Sub(before).Round(time.Second); by != 4*time.Second {
		p.Errorf("Start here moved the cut by %v, want 4 s", by)
	}
	p.click("#cut-slider") // its middle is where the split was
	p.page.Wait(waitTimeout, fmt.Sprintf(`document.querySelector("#cut-slider").valueAsNumber === %d`, before.UnixMilli()))
	p.page.Do(`Object.assign(document.querySelector("#part-talk"), { value: "3" }).dispatchEvent(new Event("change"))`)
	p.await("#part-title", "Cancelled")
	if !p.asksBeforeLeaving() {
		p.Error("the page can be left with changes")
	}
	p.audit("refusal")
}

func (p *timelineTab) applyDespiteFailures() {
	// The shared server's disk cannot be filled.
	p.site.intercept("/api/v1"+p.route()+"/check", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"parts": [], "removed": [], "bytes": 2000000, "free": 1000, "fits": false}`)
	})
	p.click("#apply")
	p.await("#apply-outcome", "the server has 1 kB")
	p.site.restore()
	p.site.fail("/api/v1"+p.route()+"/edit", http.StatusInternalServerError)
	p.click("#apply")
	p.click("#confirm-yes")
	p.await("#apply-outcome.bad", "Server error")
	p.site.restore()

	p.click("#apply")
	p.click("#confirm-yes")
	p.await("#apply-outcome.good", "applied")

	// Copying so little ends too soon to be watched.
	halfway := object{"state": "running", "done": 1, "total": 2}
	p.site.rewrite("/api/v1"+p.route()+"/edit", func(progress object) { maps.Copy(progress, halfway) })
	p.site.rewrite("/api/v1"+p.route(), func(timeline object) { timeline["edit"] = halfway })
	p.page.Reload()
	p.await("#applying", "50")
	p.audit("progress")
	p.site.restore()
	p.click("#publish")
	p.page.Wait(waitTimeout, `document.querySelector("#publish-form .check")`)
	offered := browser.Eval[[]string](p.page, `[...document.querySelectorAll("#publish-form .check")].map((row) => row.textContent)`)
	if want := []string{"Cancelled"}; !slices.Equal(offered, want) {
		p.Errorf("the page offers to publish %q, want %q", offered, want)
	}
	p.click("#publish-confirm")
	p.await("#apply-outcome", "1 talk is published")
}

// reviewNeighbors publishes the talks on both sides of the refused one.
func (p *timelineTab) reviewNeighbors() {
	p.await("#waiting-count", "2 replays")
	p.audit("waiting")
	p.click("#waiting-reviews button")
	for range 2 {
		p.page.Wait(waitTimeout, visible("#look-publish"))
		p.click("#look-publish")
		p.await("#look-outcome", "is published")
		p.click("#look-onward")
	}
	p.await("#parts li:first-child", "Public")
	p.parts()[1].expect(object{"talk": "1", "privacy": private, "mayContainRefusedTalk": true})
}

// joinPublished reaches the timeline from a replay's editor.
func (p *timelineTab) joinPublished() {
	joined := p.parts()[3]
	p.page.Goto(p.site.URL + "/my/videos/" + joined.text("video"))
	p.click("#timeline-link")
	p.await("#part-title", "Cancelled")
	p.click("#join")
	p.click("#apply")
	p.await("#edit-review", "Cancelled")
	p.click("#confirm-yes")
	p.await("#apply-outcome.good", "applied")
	if parts := p.parts(); len(parts) != 3 {
		p.Fatalf("got %d parts after the join, want 3", len(parts))
	}
	p.parts()[2].expect(object{"title": "<b>Sails</b>", "privacy": public})

	// Splitting at the old cut gives the video back.
	p.page.Wait(waitTimeout, showsFrame)
	oldCut := p.timeOf(joined, "start").Sub(p.timeOf(p.parts()[2], "start"))
	p.page.Do(fmt.Sprintf(`document.querySelector("#timeline-video").currentTime = %f`, oldCut.Seconds()))
	p.page.Wait(waitTimeout, showsFrame)
	p.click("#split")
	p.await("#pending", "2 parts")
	p.click("#apply")
	p.await("#edit-review", "come back")
	p.click("#confirm-yes")
	p.await("#apply-outcome.good", "applied")
	p.parts()[3].expect(object{"video": joined.text("video"), "title": joined.text("title"), "talk": joined.text("talk")})
}

func (p *timelineTab) chooseDays() {
	// A test cannot record for days.
	p.site.rewrite("/api/v1"+p.route(), func(timeline object) { timeline["earlier"] = true })
	p.page.Reload()
	p.click("#parts li:last-child button")
	p.click("#join")
	p.click("#previous-day")
	p.await("#confirm-heading", "Discard")
	p.click("#confirm-no")
	p.page.Do(`Object.assign(document.querySelector("#day"), { value: "2001-02-03" }).dispatchEvent(new Event("change"))`)
	p.click("#confirm-yes")
	p.await("#timeline-none", "Nothing was recorded")
	p.page.Reload()
	p.page.Wait(waitTimeout, `document.querySelector("#day")?.value === "2001-02-03"`)
	p.page.Goto(p.site.URL + "/studio/" + p.room + "/timeline")
	p.await("#parts", "Sails")
	p.audit("days")
}
