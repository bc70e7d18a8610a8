package app_test

import (
	"archive/zip"
	"encoding/csv"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

type waitingReview struct {
	Video         struct{ UUID, Name string }
	Room          struct{ UUID, Name string }
	Refused       []struct{ Title string }
	Trim          struct{ Start, End int64 }
	Edge, Version string
	Privacy       int
}

func (r *talkRoom) reviews() []waitingReview {
	r.Helper()
	var reply struct{ Reviews []waitingReview }
	r.call("GET", "/api/v1/shoal/reviews?room="+r.uuid, "", &reply)
	return reply.Reviews
}

// publishWaiting finishes all of the room's reviews without a trim.
func (r *talkRoom) publishWaiting() {
	r.Helper()
	for _, w := range r.reviews() {
		r.call("POST", "/api/v1/shoal/videos/"+w.Video.UUID+"/review", fmt.Sprintf(`{"version": %q, "publish": true}`, w.Version), nil)
	}
}

func (r *talkRoom) expectCode(method, path, body, code string) {
	r.Helper()
	if w := r.request(method, path, "application/json", body); w.Code != http.StatusConflict || !strings.Contains(w.Body.String(), code) {
		r.Errorf("%s %s: got %d %s, want %s", method, path, w.Code, w.Body, code)
	}
}

// zipContents returns the names of a download's files, and the marks in its index.
func (r *talkRoom) zipContents(query string) (files, marks []string) {
	text := r.call("GET", "/api/v1/shoal/archive.zip?"+query, "", nil)
	archive, err := zip.NewReader(strings.NewReader(text), int64(len(text)))
	assert.NoError(r, err)
	for _, f := range archive.File {
		files = append(files, f.Name)
	}
	index, err := archive.Open("videos.csv")
	assert.NoError(r, err)
	content, err := io.ReadAll(index)
	assert.NoError(r, err)
	rows, err := csv.NewReader(strings.NewReader(strings.TrimPrefix(string(content), "\ufeff"))).ReadAll()
	assert.NoError(r, err)
	for _, row := range rows[1:] {
		marks = append(marks, row[len(row)-1])
	}
	return files, marks
}

// TestReview starts a refused talk late, and tries every way out before the review.
func TestReview(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newTalkRoom(node)
		r.say("doors", 3)
		r.press("two")
		r.say("two", 14)
		r.say("secret", 8)
		r.press("secret")
		r.say("secret", 8)
		r.end()
		all := r.replays()
		video := all[len(all)-1].UUID
		waiting := r.reviews()
		if len(waiting) != 1 {
			t.Fatalf("got %+v, want one review", waiting)
		}
		w := waiting[0]
		got := fmt.Sprintln(w.Video.Name, w.Room.Name, w.Refused, w.Edge, w.Privacy)
		if got != "Talk two Main hall [{Talk secret}] end 1\n" {
			t.Errorf("got %s", got)
		}

		const mark = `"mayContainRefusedTalk":true`
		marked := []string{
			"/api/v1/videos/" + video, "/api/v1/users/me/videos", r.api, "/api/v1/shoal/event-report",
			"/api/v1/shoal/lives/" + r.uuid + "/timeline",
		}
		for _, path := range marked {
			if reply := r.call("GET", path, "", nil); !strings.Contains(reply, mark) || strings.Contains(reply, `"publishable":true`) {
				t.Errorf("%s has no mark: %s", path, reply)
			}
		}
		if report := r.call("GET", "/api/v1/shoal/event-report.csv", "", nil); strings.Count(report, ",yes") != 1 {
			t.Errorf("the report has no mark: %s", report)
		}
		for query, want := range map[string]int{"": 1, "&includeMarked=true": 2} {
			if files, marks := r.zipContents("videos=" + video + query); len(files) != want || !slices.Equal(marks, []string{"yes"}) {
				t.Errorf("the ZIP file for %q has %q, with the marks %q", query, files, marks)
			}
		}
		r.expectCode("PUT", "/api/v1/videos/"+video, `{"privacy": 2}`, "refused_talk")
		fallback := fmt.Sprintf(`{"video": %q, "includePrivate": true}`, video)
		r.expectCode("PUT", "/api/v1/shoal/lives/"+r.uuid+"/fallback", fallback, "refused_talk")

		path := "/api/v1/shoal/videos/" + video + "/review"
		decision := func(version string, end int64) string {
			return fmt.Sprintf(`{"version": %q, "publish": true, "end": %d}`, version, end)
		}
		guestsGet := func(want ...string) {
			t.Helper()
			time.Sleep(time.Second)
			if got := titlesIn(r.fetch(video, video+"-master.m3u8")); !slices.Equal(got, want) {
				t.Errorf("guests get %v, want %v", got, want)
			}
		}
		r.expectCode("POST", path, decision("outdated", 0), "review_changed")
		r.refuses("POST", path, decision(w.Version, 1), "start")
		r.refuses("POST", path, fmt.Sprintf(`{"version": %q}`, w.Version), "publish")
		guestsGet()
		for range 2 {
			r.call("POST", path, decision(w.Version, w.Trim.End-10_000), nil)
		}
		r.expectCode("POST", path, decision(w.Version, 0), "review_changed")
		guestsGet("doors", "two")
		if reply := r.call("GET", "/api/v1/videos/"+video, "", nil); strings.Contains(reply, mark) || len(r.reviews()) > 0 {
			t.Errorf("the review is not over: %s", reply)
		}

		// Undoing the trim undoes the review.
		r.call("PUT", "/api/v1/shoal/videos/"+video+"/trim", `{"start": 0, "end": 0}`, nil)
		guestsGet()
		if len(r.reviews()) != 1 {
			t.Error("the untrimmed replay does not wait")
		}
		r.call("PUT", "/api/v1/videos/"+video, `{"privacy": 1, "reviewed": true}`, nil)
		guestsGet("doors", "two", "secret")
	})
}
