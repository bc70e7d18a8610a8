package health

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

type testNode struct{}

func (testNode) ID() string   { return "a" }
func (testNode) Name() string { return "Hall" }

func (testNode) Title(uuid string) (string, bool) { return "Concert", uuid != "deleted" }

var (
	refused = &Reason{Code: "refused", Grace: 10 * time.Second, Page: StudioPage, Dismissible: true}
	dip     = &Reason{Code: "dip", Hold: time.Minute}
)

// subject is a check whose behavior a test changes while it runs.
type subject struct {
	observe atomic.Pointer[func() ([]Result, error)]
}

func (s *subject) set(results ...Result) {
	s.do(func() ([]Result, error) { return results, nil })
}

func (s *subject) do(f func() ([]Result, error)) { s.observe.Store(&f) }

// start runs one check per subject, named "0", "1" and so on. Each begins with a Good result.
func start(t *testing.T, subjects ...*subject) *Monitor {
	texts := map[string]string{"problem.refused.title": "{item} refuses “{name}”", "problem.refused.advice": "Check the key."}
	m := NewMonitor(testNode{}, testNode{}, texts)
	for i, s := range subjects {
		s.set(Kept("v"))
		m.Add(Check{
			Name:    fmt.Sprint(i),
			Scope:   OfBroadcast,
			Reasons: []*Reason{refused, dip},
			Observe: func(context.Context) ([]Result, error) { return (*s.observe.Load())() },
		})
	}
	go m.Run(t.Context())
	time.Sleep(time.Second) // between two rounds
	return m
}

func summary(results []Result) string {
	var words []string
	for _, r := range results {
		words = append(words, strings.TrimSpace(fmt.Sprint(r.Subject, " ", r.State, " ", r.Reason)))
	}
	return strings.Join(words, ", ")
}

func expectAfter(t *testing.T, m *Monitor, seconds time.Duration, want string) {
	t.Helper()
	time.Sleep(seconds * time.Second)
	if got := summary(m.Results()); got != want {
		t.Fatalf("got %q, want %q", got, want)
	}
}

func TestCheckThatHasNotRunIsUnknown(t *testing.T) {
	m := NewMonitor(testNode{}, testNode{}, nil)
	m.Add(Check{Name: "new", Scope: OfBroadcast})
	if r := m.Results(); len(r) != 1 || !r[0].IsPending() || !r[0].Concerns("any stream") {
		t.Errorf("got %+v, want one pending result for all streams", r)
	}
}

func TestHangingChecksDoNotBlockOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		subjects := []*subject{{}, {}, {}, {}, {}, {}, {}, {}}
		m := start(t, subjects...)
		thaw := make(chan struct{})
		for _, s := range subjects[:7] {
			s.do(func() ([]Result, error) { <-thaw; return []Result{Kept("v")}, nil })
		}
		expectAfter(t, m, 12, strings.Repeat("v unknown, a unknown, ", 7)+"v good")
		expectAfter(t, m, 12, strings.Repeat("v unknown unchecked, a unknown unchecked, ", 7)+"v good")
		close(thaw)
		expectAfter(t, m, 1, strings.Repeat("v good, ", 7)+"v good")
	})
}

func TestFailingCheckIsUnknown(t *testing.T) {
	for name, observe := range map[string]func() ([]Result, error){
		"error":             func() ([]Result, error) { return []Result{Kept("v")}, errors.New("database is closed") },
		"undeclared reason": func() ([]Result, error) { return (&Reason{Code: "other"}).If(true), nil },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &subject{}
				m := start(t, s)
				s.do(observe)
				expectAfter(t, m, 2, "v unknown, a unknown")
				expectAfter(t, m, 20, "v unknown unchecked, a unknown unchecked")
			})
		})
	}
}

func TestGrace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &subject{}
		m := start(t, s)
		broken := refused.Broken("v", "").For("1", "example.org")
		s.set(broken)
		expectAfter(t, m, 8, "v unknown")
		s.set(Kept("v").For("1", "example.org"))
		expectAfter(t, m, 2, "v good")
		for _, r := range []Result{broken, Pending("v").For("1", ""), broken} { // retrying does not restart the grace
			s.set(r)
			time.Sleep(4 * time.Second)
		}
		expectAfter(t, m, 0, "v bad refused")
		r := m.Results()[0]
		if r.Text != "example.org refuses “Concert”. Check the key." || r.Page != "/studio/v" || !r.IsProblem() {
			t.Errorf("got %+v", r)
		}
	})
}

func TestEachOccurrenceHasItsOwnEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &subject{}
		m := start(t, s)
		var events []string
		for range 2 {
			s.set(refused.Broken("v", "").For("1", ""), refused.Broken("v", "").For("2", ""))
			for range 2 {
				time.Sleep(20 * time.Second)
				events = append(events, m.Results()[0].Event, m.Results()[1].Event)
			}
			s.set()
			time.Sleep(2 * time.Second)
		}
		if distinct := slices.Compact(slices.Sorted(slices.Values(events))); len(distinct) != 4 {
			t.Errorf("got the events %q, want one for each item and occurrence", events)
		}
	})
}

func TestHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &subject{}
		m := start(t, s)
		s.set(dip.Broken("v", ""))
		expectAfter(t, m, 2, "v bad dip")
		s.set(Kept("v"), Kept("deleted"))
		expectAfter(t, m, 58, "v bad dip")
		expectAfter(t, m, 4, "v good")
	})
}

func TestMissingReportIsUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &subject{}
		m := start(t, s)
		s.set(Expected("v"))
		time.Sleep(time.Hour)
		merger, reported := NewMerger(m), Result{Check: "0", Subject: "v", State: Good}
		for _, step := range []struct {
			peer         []Result
			hasOlderNode bool
			want         string
			isProblem    bool
		}{
			{peer: []Result{reported}, want: "v good"},
			{want: "v unknown"},
			{want: "v unknown unchecked", isProblem: true},
			{hasOlderNode: true, want: "v unknown unchecked"},
			{peer: []Result{reported}, want: "v good"},
			{want: "v unknown"},
		} {
			merged := merger.Merge(append(m.Results(), step.peer...), step.hasOlderNode)
			if got := summary(merged); got != step.want || merged[0].IsProblem() != step.isProblem {
				t.Fatalf("%+v: got %+v", step, merged)
			}
			time.Sleep(15 * time.Second)
		}
	})
}

func TestRetryAfterRepairIsPending(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &subject{}
		m := start(t, s)
		s.set(refused.Broken("v", ""))
		expectAfter(t, m, 60, "v bad refused")
		s.set(Pending("v"))
		expectAfter(t, m, 4, "v unknown")
		expectAfter(t, m, 20, "v unknown unchecked")
	})
}
