package app_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"mime/quotedprintable"
	"slices"
	"strings"
	"time"

	"shoal/internal/admin/alerts"
	streamstatus "shoal/internal/live/status"
	"shoal/internal/sys/health"
	"shoal/internal/testkit/assert"
)

// noticeTime is how long a reader may take to show a problem, or to clear it.
const noticeTime = 30 * time.Second

// reader is one place in which people or programs see the results of checks.
type reader struct {
	name string
	// shows reports whether the reader shows the problem. The text is what it shows.
	shows func() (bool, string, error)
	// isHistory is set if it keeps showing the problem after the repair.
	isHistory bool
}

// try takes a fault through all readers.
func (s *checkSite) try(f fault) {
	scene := f.arrange(s)
	readers := s.readersOf(f, scene)
	s.expect("before the fault", readers, false, time.Minute)
	if scene.stream != "" {
		assert.Poller{Timeout: time.Minute}.NoError(s, "a healthy stream", func() error { return s.isHealthy(scene.stream) })
	}
	scene.breakIt()
	s.expect("after the fault", readers, true, scene.delay+noticeTime)
	if scene.isFinal {
		return
	}
	if scene.repair != nil {
		scene.repair()
	} else {
		s.dismiss(f.reason)
	}
	s.expect("after the repair", readers, false, scene.delay+noticeTime)
}

// expect waits until each reader has shown the problem, or has not.
func (s *checkSite) expect(when string, readers []reader, want bool, limit time.Duration) {
	s.Helper()
	start := time.Now()
	ctx, cancel := context.WithTimeout(s.Context(), limit)
	defer cancel()
	for _, r := range readers {
		if r.isHistory && !want {
			continue
		}
		assert.NoError(s, awaitSlowly(ctx, func() error {
			shows, text, err := r.shows()
			if err == nil && shows != want {
				err = errors.New(text)
			}
			if err != nil {
				return fmt.Errorf("%s, %s should show the problem: %t; got %w", when, r.name, want, err)
			}
			return nil
		}))
	}
	s.Logf("%s: all readers agree after %v", when, time.Since(start).Round(time.Second))
}

// awaitSlowly is like assert.Await, but leaves the processor to the other faults' nodes.
func awaitSlowly(ctx context.Context, check func() error) error {
	for {
		err := check()
		if err == nil || ctx.Err() != nil {
			return err
		}
		select {
		case <-ctx.Done():
		case <-time.After(500 * time.Millisecond):
		}
	}
}

// readersOf returns the readers that must show a fault.
func (s *checkSite) readersOf(f fault, scene scene) []reader {
	finding, alarm := f.reason, f.reason
	if scene.finding != "" {
		finding = scene.finding
	}
	if scene.alarm != "" {
		alarm = scene.alarm
	}
	readers := []reader{s.metricsReader(f.check)}
	if scene.stream != "" {
		readers = append(readers, s.streamReaders(scene.stream, f, finding)...)
	}
	if scene.isQuiet {
		return readers
	}
	readers = append(readers, s.overviewReader(alarm))
	// The heartbeat and the emails wait for some older reasons, such as a minute for a lost node.
	reason := s.node.Checks().Reason(alarm)
	if reason.EmailDelay > 0 {
		return readers
	}
	if reason.EmailedSince != health.NeverEmailed {
		readers = append(readers, s.emailReader(alarm))
	}
	if !reason.IsEvent {
		readers = append(readers, s.heartbeatReader(alarm))
	}
	return readers
}

func (s *checkSite) metricsReader(check string) reader {
	return reader{name: "the metrics", shows: func() (bool, string, error) {
		families, err := s.node.Metrics().Gather()
		if err != nil {
			return false, "", err
		}
		for _, family := range families {
			for _, m := range family.GetMetric() {
				labels := m.GetLabel()
				if family.GetName() == "shoal_health_results" && labels[0].GetValue() == check && labels[1].GetValue() == "bad" {
					return m.GetGauge().GetValue() > 0, fmt.Sprintf("%+v", s.resultsOf(check)), nil
				}
			}
		}
		return false, "", errors.New("no metric")
	}}
}

func (s *checkSite) resultsOf(check string) []health.Result {
	return slices.DeleteFunc(s.node.Checks().Results(), func(r health.Result) bool { return r.Check != check })
}

// problems returns the problems of a kind in the overview.
func (s *checkSite) problems(kind string) ([]alerts.Problem, error) {
	var reply struct{ Problems []alerts.Problem }
	err := s.call("GET", "/problems", "", &reply)
	return slices.DeleteFunc(reply.Problems, func(p alerts.Problem) bool { return p.Kind != kind }), err
}

func (s *checkSite) overviewReader(kind string) reader {
	return reader{name: "the overview", shows: func() (bool, string, error) {
		problems, err := s.problems(kind)
		return len(problems) > 0, fmt.Sprintf("%+v", problems), err
	}}
}

// heartbeatReader expects a failure to withhold the heartbeat. A warning does not.
func (s *checkSite) heartbeatReader(kind string) reader {
	return reader{name: "the heartbeat", shows: func() (bool, string, error) {
		problems, err := s.problems(kind)
		isWarning := len(problems) > 0 && problems[0].Warning
		return isWarning || !s.node.SendsHeartbeat(s.Context()), fmt.Sprintf("%+v", s.node.Checks().Results()), err
	}}
}

// emailReader recognizes an alert by its advice.
func (s *checkSite) emailReader(kind string) reader {
	server := s.mail()
	var received string
	return reader{name: "the email", isHistory: true, shows: func() (bool, string, error) {
		for len(server.Messages) > 0 {
			body, err := io.ReadAll(quotedprintable.NewReader((<-server.Messages).Body))
			if err != nil {
				return false, "", err
			}
			received += string(body)
		}
		return strings.Contains(received, s.adviceOf(kind)), received, nil
	}}
}

func (s *checkSite) dismiss(kind string) {
	problems, err := s.problems(kind)
	assert.NoError(s, err)
	for _, p := range problems {
		s.must("POST", "/problems/dismiss", fmt.Sprintf(`{"kind":%q,"subject":%q,"event":%q}`, p.Kind, p.Subject, p.Event), nil)
	}
}

func (s *checkSite) checksOf(stream string) ([]health.Result, error) {
	var reply struct{ Checks []health.Result }
	err := s.call("GET", "/studio/"+stream+"/checks", "", &reply)
	return reply.Checks, err
}

// isHealthy fails unless a stream's status and all of its checks are good.
func (s *checkSite) isHealthy(stream string) error {
	var studio struct{ Status streamstatus.StreamStatus }
	if err := s.call("GET", "/studio/"+stream, "", &studio); err != nil {
		return err
	}
	checks, err := s.checksOf(stream)
	if err != nil {
		return err
	}
	hasTrouble := slices.ContainsFunc(checks, func(r health.Result) bool { return r.State != health.Good })
	isExpected := studio.Status.Level == "good" || studio.Status.Phase == "fallback" // a fallback is a warning
	if hasTrouble || !isExpected {
		return fmt.Errorf("status %+v with %+v, checks %+v", studio.Status, studio.Status.Problem, checks)
	}
	return nil
}

// streamReaders returns the readers that show the problems of one stream.
func (s *checkSite) streamReaders(stream string, f fault, finding string) []reader {
	link := "/control/" + s.field("key", "PUT", "/lives/"+stream+"/control", `{}`)
	isTroubled := func(st streamstatus.StreamStatus) bool {
		return st.Level != "good" && (st.Problem != nil || st.Phase != "fallback")
	}
	return []reader{
		{name: "the studio's strip", shows: func() (bool, string, error) {
			checks, err := s.checksOf(stream)
			shows := slices.ContainsFunc(checks, func(r health.Result) bool {
				return r.Check == f.check && r.State == health.Bad && r.Reason == f.reason
			})
			return shows, fmt.Sprintf("%+v", checks), err
		}},
		{name: "the studio's status", shows: func() (bool, string, error) {
			var studio struct{ Status streamstatus.StreamStatus }
			err := s.call("GET", "/studio/"+stream, "", &studio)
			return isTroubled(studio.Status), fmt.Sprintf("%+v with %+v", studio.Status, studio.Status.Problem), err
		}},
		{name: "All rooms", shows: func() (bool, string, error) {
			var rooms struct {
				Streams map[string]streamstatus.StreamStatus
			}
			err := s.call("GET", "/studio", "", &rooms)
			return isTroubled(rooms.Streams[stream]), fmt.Sprintf("%+v", rooms), err
		}},
		{name: "the control link", shows: func() (bool, string, error) {
			var control streamstatus.StreamStatus
			if err := s.guest().call("GET", link, "", &control); err != nil {
				return false, "", err
			}
			if control.Phase == "fallback" { // its level is always at least a warning
				return control.Level == "error" || s.isHealthy(stream) != nil, control.Level, nil
			}
			return control.Level != "good", fmt.Sprintf("%+v", control), nil
		}},
		{name: "the summary", isHistory: true, shows: func() (bool, string, error) {
			var summary struct{ Problems []streamstatus.StreamFinding }
			err := s.call("GET", "/videos/"+stream+"/summary", "", &summary)
			shows := slices.ContainsFunc(summary.Problems, func(p streamstatus.StreamFinding) bool { return p.Code == finding })
			return shows, fmt.Sprintf("%+v", summary), err
		}},
	}
}
