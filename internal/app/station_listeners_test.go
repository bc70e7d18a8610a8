package app_test

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"
)

// TestListenerHours has fifty listeners come and go around the start of a show.
//
//shoal:test norace
func TestListenerHours(t *testing.T) {
	runRadio(t, func(t *testing.T, r *radio) {
		h := newMusicStation(r, "Song")
		story, _ := r.newPlaylist("Part 1", "Part 2")
		r.skipTo(tuesdayAt(18).Add(-2 * time.Minute))
		r.call("PUT", h.api+"/schedule", h.schedule(fmt.Sprintf(`"playlist": %q`, story), ""), nil)
		h.after(10, "schedule/Music")

		var listeners sync.WaitGroup
		var total, inShow time.Duration
		random, handler := rand.New(rand.NewPCG(1, 2)), r.node.Handler()
		for i := range 50 {
			wait := time.Duration(i) * 2357 * time.Millisecond
			length := time.Duration(15_000+random.IntN(150_000)) * time.Millisecond
			total += length
			inShow += min(max(r.now().Add(wait+length).Sub(tuesdayAt(18)), 0), length)
			listeners.Go(func() {
				time.Sleep(wait)
				ctx, cancel := context.WithTimeout(t.Context(), length)
				defer cancel()
				w := httptest.NewRecorder()
				w.Body = nil
				handler.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, "/listen/harbor", nil))
			})
		}
		listeners.Wait()
		r.stop()
		r.start()

		type sum struct {
			Name           string
			Hours, Seconds float64
			Peak           int
			Estimated      bool
		}
		var report struct{ Months, Days, Hours, Shows []sum }
		r.call("GET", h.api+"/listener-hours", "", &report)
		r.call("GET", h.api+"/listeners", "", &report)
		check := func(what string, got sum, want time.Duration) {
			t.Logf("%s: %v s counted, %v s listened", what, got.Seconds, want.Seconds())
			if got.Estimated || math.Abs(got.Seconds/want.Seconds()-1) > 0.01 {
				t.Errorf("%s: got %+v, want %v within 1%%", what, got, want)
			}
		}
		month := report.Months[0]
		check("month", month, total)
		check("day", report.Days[tuesdayAt(18).Day()-1], total)
		check("18:00", report.Hours[18], inShow)
		h.equal(len(report.Shows), "2")
		for _, show := range report.Shows {
			check("show "+show.Name, show, map[string]time.Duration{"Jazz": inShow, "": total - inShow}[show.Name])
		}
		csv := r.call("GET", h.api+"/listener-hours.csv", "", nil)
		want := fmt.Sprintf("%s,%.2f,%v,%d,false", tuesdayAt(18).Format("2006-01"), month.Hours, month.Seconds, month.Peak)
		if !strings.Contains(csv, want) {
			t.Errorf("the export lacks %s:\n%s", want, csv)
		}
		r.refuses("GET", h.api+"/listeners?month=2027-13", "", "must be a month")
	})
}
