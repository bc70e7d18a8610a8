package streammon

import (
	"errors"
	"net/http"
	"slices"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/live/status"
	"shoal/internal/live/vitals"
)

const (
	codeLineInUse      = "line_in_use"
	codeLineTestFailed = "line_test_failed"
)

// Operations implements api.Routes.
func (m *Monitor) Operations() []api.Operation {
	return []api.Operation{
		api.Handle(api.Operation{
			ID: "getSummary", Method: "GET", Path: "/videos/{id}/summary", Subject: api.VideoSubject, Access: api.Owner,
			Summary: "Get the problems and upload progress of a replay, or of a stream's whole latest broadcast.",
		}, m.getSummary),
		api.Handle(api.Operation{
			ID: "getLine", Method: "GET", Path: "/studio/{id}/line", Subject: api.LiveSubject, Access: api.Owner,
			Summary: "Get the state of this node's line to its public server.",
		}, m.getLine),
		api.Handle(api.Operation{
			ID: "testLine", Method: "POST", Path: "/studio/{id}/line", Subject: api.LiveSubject, Access: api.Owner,
			Summary: "Measure the line to the public server, which takes about 10 seconds.",
		}, m.postLine),
	}
}

type summaryReply struct {
	Problems []pastProblem `json:"problems" doc:"The warnings and errors, one per code."`
	Complete bool          `json:"complete" doc:"The ingest node has reported up to the end of the broadcast, and no part is left out."`
	Upload   *replayUpload `json:"upload,omitempty"`
}

type pastProblem struct {
	status.StreamFinding
	Count   int `json:"count" doc:"How often it occurred."`
	Seconds int `json:"seconds" doc:"How long it lasted in total; 0 for an event."`
}

func (m *Monitor) getSummary(c *api.Call, _, _ *api.None) (summaryReply, error) {
	reply := summaryReply{Problems: []pastProblem{}}
	parts, err := m.partsOf(c)
	if err != nil {
		return reply, err
	}
	if len(parts) == 0 {
		return reply, nil
	}
	reply.Complete = len(parts) <= maxParts
	var all []report
	for _, p := range slices.Backward(parts) {
		reports, err := m.problems.reports(c.Context(), p.session)
		if err != nil {
			return reply, err
		}
		reply.Complete = reply.Complete && slices.ContainsFunc(reports, func(r report) bool { return r.Final })
		all = append(all, reports...)
	}
	for _, p := range mergeReports(all) {
		reply.Problems = append(reply.Problems, pastProblem{
			StreamFinding: status.Describe(p.Finding),
			Count:         p.Count,
			Seconds:       p.Seconds,
		})
	}
	if c.Video.IsLive && (c.Video.Live == nil || !c.Video.Live.SaveReplay) {
		parts = parts[1:] // replays may have been turned off during the broadcast
	}
	reply.Upload = m.upload(c.Context(), parts)
	return reply, nil
}

// mergeReports returns the problems of all reports, oldest first.
func mergeReports(reports []report) (all []vitals.Problem) {
	for _, r := range reports {
		for _, p := range r.Problems {
			isSame := func(q vitals.Problem) bool { return q.Code == p.Code && q.Since.Equal(p.Since) && p.Seconds > 0 }
			if slices.ContainsFunc(all, isSame) {
				p.Count-- // it continued through a rollover
			}
			all = vitals.AddProblem(all, p)
		}
	}
	// Both ends of the line report an outage, and the board knows what it meant for viewers.
	if slices.ContainsFunc(all, func(p vitals.Problem) bool { return p.Code == vitals.InternetDown }) {
		all = slices.DeleteFunc(all, func(p vitals.Problem) bool { return p.Code == vitals.IngestLost })
	}
	slices.SortStableFunc(all, func(a, b vitals.Problem) int { return a.Since.Compare(b.Since) })
	return all
}

// partsOf returns the sessions that a request is about, newest first. A stream stands for its whole
// latest broadcast, even after it has become a replay. Any other replay stands for its own session.
func (m *Monitor) partsOf(c *api.Call) ([]part, error) {
	s, err := m.o.Catalog.SessionOf(c.Context(), c.Video.UUID)
	if live, _ := m.o.Lives.Get(c.Video.LiveID()); c.Video.IsLive && m.o.Lives.IsUncommitted(live.Session) {
		s, err = catalog.Session{UUID: live.Session, Video: c.Video.UUID}, nil
	}
	if s.UUID == "" && len(c.Video.Recordings) > 0 { // the replay's stream was deleted
		s.UUID = c.Video.Recordings[0].Session
	}
	err = catalog.IgnoreNotFound(err)
	if err != nil {
		return nil, err
	}
	if s.UUID == "" {
		return nil, nil
	}
	parts := []part{{session: s.UUID, recording: s.UUID}}
	if s.Video != c.Video.UUID {
		return parts, nil
	}
	earlier, err := earlierParts(c.Context(), m.o.Reader, s.UUID)
	return append(parts, earlier...), err
}

type lineReply struct {
	Server      string `json:"server" doc:"The public server's name; empty if this node has none."`
	Connected   bool   `json:"connected"`
	Spare       bool   `json:"spare" doc:"The spare line is in use."`
	Rate        int64  `json:"rate" doc:"The result of a recent test in bit/s, or 0."`
	AtLeast     bool   `json:"atLeast" doc:"The line is faster than the test can measure."`
	Recommended int64  `json:"recommended" doc:"The highest advisable bit rate of video and audio together, or 0."`
}

func (m *Monitor) getLine(*api.Call, *api.None, *api.None) (lineReply, error) {
	if r := m.lineRate(); r.tested {
		return m.describeLine(r.bits), nil
	}
	return m.describeLine(0), nil
}

func (m *Monitor) describeLine(bits int64) lineReply {
	server := m.PublicServer()
	if server == "" {
		return lineReply{}
	}
	reply := lineReply{Server: m.o.Nodes.NameOf(server), Connected: m.o.Alive(server), Spare: m.o.OnSpareLine()}
	if bits > 0 {
		reply.Rate, reply.AtLeast, reply.Recommended = bits, bits > maxTestRate/100*95, recommend(bits)
	}
	return reply
}

func (m *Monitor) postLine(c *api.Call, _, _ *api.None) (lineReply, error) {
	server := m.PublicServer()
	if server == "" {
		return lineReply{}, api.Errorf(http.StatusConflict, "This node has no public server. Test the line from the venue's board.")
	}
	bits, err := m.testLine(c.Context(), server)
	switch {
	case errors.Is(err, errLineInUse):
		return lineReply{}, api.CodeErrorf(http.StatusConflict, codeLineInUse,
			"A broadcast or another test is using the line. Try again when it has ended.")
	case err != nil:
		m.o.Log.Info("line test failed", "error", err)
		return lineReply{}, api.CodeErrorf(http.StatusConflict, codeLineTestFailed,
			"The public server did not answer. Check the Internet connection, and that the server is up to date.")
	}
	return m.describeLine(bits), nil
}
