package app_test

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"shoal/internal/event/talks"
)

type reportedAudience struct {
	Talk    string
	Peak    int
	Watched float64 // seconds
}

// sayTo broadcasts to some viewers. seconds must be a multiple of 10.
func (r *talkRoom) sayTo(viewers, seconds int) {
	for range seconds / 10 {
		for i := range viewers {
			r.call("POST", "/api/v1/videos/"+r.uuid+"/views", fmt.Sprintf(`{"currentTime": 1, "sessionId": "viewer%d"}`, i), nil)
		}
		r.say("words", 10)
	}
}

func (r *talkRoom) expectAudiences(want ...reportedAudience) {
	r.Helper()
	var report struct{ Talks []reportedAudience }
	r.call("GET", "/api/v1/shoal/event-report", "", &report)
	got := slices.DeleteFunc(report.Talks, func(a reportedAudience) bool { return a.Talk == "" })
	isClose := func(a, b reportedAudience) bool {
		return a.Talk == b.Talk && a.Peak == b.Peak && math.Abs(a.Watched-b.Watched) < b.Watched/10
	}
	if !slices.EqualFunc(got, want, isClose) {
		r.Errorf("the report has %+v, want %+v", got, want)
	}
}

// TestAudienceOfTimelineParts checks the event report for a day on which nobody pressed Next talk.
//
//shoal:test norace
func TestAudienceOfTimelineParts(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		const length = 3 * time.Minute
		r := newTalkRoom(node)
		var program []talks.Talk
		for i, id := range []string{"one", "two", "three"} {
			start := r.now().Add(time.Duration(i) * length)
			program = append(program, talks.Talk{ID: id, Title: "Talk " + id, Start: start, End: start.Add(length)})
		}
		r.call("PUT", r.api, encodeJSON(t, map[string]any{"revision": 1, "talks": program}), nil)
		r.sayTo(1, 180+90)
		r.sayTo(3, 90+90)
		r.sayTo(6, 90)
		r.end()

		one := reportedAudience{Talk: "one", Peak: 1, Watched: 180}
		two := reportedAudience{Talk: "two", Peak: 3, Watched: 90 + 3*90}
		three := reportedAudience{Talk: "three", Peak: 6, Watched: 3*90 + 6*90}
		parts := r.edit(r.timeline().Proposal.Parts...)
		r.expectAudiences(one, two, three)

		r.call("DELETE", "/api/v1/videos/"+parts[1].Video, "", nil)
		r.expectAudiences(one, three)
	})
}
