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

// The "public server" is the node on the Internet that serves the streams of a node at a venue, and
// the "line" is the connection to it. A long broadcast can roll over into several sessions, each
// with its own replay. The type part describes one such session.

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

// getSummary merges the problem reports of a broadcast's sessions, and adds how much of their
// recordings has been uploaded to the public server.
func (m *Monitor) getSummary(c *api.Call, _, _ *api.None) (summaryReply, error) {
	reply := summaryReply{Problems: []pastProblem{}}
	sessions, err := m.sessionsOf(c)
	if err != nil {
		return reply, err
	}
	if len(sessions) == 0 {
		return reply, nil
	}
	// More than maxParts sessions means that the list has reached its limit, so the oldest ones may
	// be missing.
	reply.Complete = len(sessions) <= maxParts
	var all []report
	for _, s := range slices.Backward(sessions) { // oldest first
		reports, err := m.problems.reports(c.Context(), s.session)
		if err != nil {
			return reply, err
		}
		hasFinalReport := slices.ContainsFunc(reports, func(r report) bool { return r.Final })
		reply.Complete = reply.Complete && hasFinalReport
		all = append(all, reports...)
	}
	for _, p := range mergeReports(all) {
		reply.Problems = append(reply.Problems, pastProblem{
			StreamFinding: status.Describe(p.Finding),
			Count:         p.Count,
			Seconds:       p.Seconds,
		})
	}
	savesNoReplay := c.Video.IsLive && (c.Video.Live == nil || !c.Video.Live.SaveReplay)
	if savesNoReplay {
		// The stream's current setting applies to its newest session, which therefore has nothing
		// to upload. The older sessions still count: they may have got their replays before the
		// setting was turned off.
		sessions = sessions[1:]
	}
	reply.Upload = m.upload(c.Context(), sessions)
	return reply, nil
}

// mergeReports adds up the problems of all reports. It returns one entry per code, oldest first.
func mergeReports(reports []report) (all []vitals.Problem) {
	for _, r := range reports {
		for _, p := range r.Problems {
			// A problem that lasts from one session into the next is in the reports of both, with
			// the same start time. Count that occurrence only once.
			// An event has no duration (Seconds is 0), so it cannot span two sessions.
			isSame := func(q vitals.Problem) bool { return q.Code == p.Code && q.Since.Equal(p.Since) && p.Seconds > 0 }
			if slices.ContainsFunc(all, isSame) {
				p.Count--
			}
			all = vitals.AddProblem(all, p)
		}
	}
	// When the Internet line fails, the venue's node reports InternetDown and the public server
	// reports IngestLost. Keep only InternetDown, which also says what it meant for viewers.
	if slices.ContainsFunc(all, func(p vitals.Problem) bool { return p.Code == vitals.InternetDown }) {
		all = slices.DeleteFunc(all, func(p vitals.Problem) bool { return p.Code == vitals.IngestLost })
	}
	slices.SortStableFunc(all, func(a, b vitals.Problem) int { return a.Since.Compare(b.Since) })
	return all
}

// sessionsOf returns the sessions to summarize for the request's video, newest first. For a stream,
// those are all sessions of its latest broadcast, even if the stream's video has since become a
// replay. For any other replay, it is only the session that recorded it.
func (m *Monitor) sessionsOf(c *api.Call) ([]part, error) {
	s, err := m.o.Catalog.SessionOf(c.Context(), c.Video.UUID)
	live, _ := m.o.Lives.Get(c.Video.LiveID())
	if c.Video.IsLive && m.o.Lives.IsUncommitted(live.Session) {
		// The catalog may not know the latest session yet, so ignore its answer and its error.
		s, err = catalog.Session{UUID: live.Session, Video: c.Video.UUID}, nil
	}
	// The catalog has no session for a replay whose stream was deleted, but the replay's recording
	// still has the session's UUID.
	if s.UUID == "" && len(c.Video.Recordings) > 0 {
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
	isStreamsOwnVideo := s.Video == c.Video.UUID
	if !isStreamsOwnVideo {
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

// getLine describes the Internet line to the public server. It includes a rate only if that comes
// from a line test, and not from a stream that has filled the line.
func (m *Monitor) getLine(*api.Call, *api.None, *api.None) (lineReply, error) {
	if r := m.lineRate(); r.tested {
		return m.describeLine(r.bits), nil
	}
	return m.describeLine(0), nil
}

// describeLine builds the reply for a line with the given rate in bit/s, which is 0 if unknown.
func (m *Monitor) describeLine(bits int64) lineReply {
	server := m.PublicServer()
	if server == "" {
		return lineReply{}
	}
	reply := lineReply{Server: m.o.Nodes.NameOf(server), Connected: m.o.Agent.Alive(server), Spare: m.o.OnSpareLine()}
	if bits > 0 {
		reply.Rate = bits
		// A test sends no faster than maxTestRate, so a result near that is only a lower bound.
		reply.AtLeast = bits > maxTestRate/100*95
		reply.Recommended = recommend(bits)
	}
	return reply
}

// postLine runs a line test and replies with its result.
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
