package streammon

import (
	"cmp"
	"context"
	"time"

	"shoal/internal/live/broadcast"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
)

// A node at a venue sends its streams over the Internet (the "line") to a public server, which
// serves the viewers. The server "follows" a stream while it requests that stream's media. On a
// slow line, the sender "withholds" the main video, and sends a lower quality or only audio. This
// file works out how much of a stream reaches the server and its viewers.

const (
	// maxBacklog is how late media may be before players run out of it.
	maxBacklog = 4 * time.Second
	// followTimeout is how long a server that should follow a stream may take to request it.
	followTimeout = 10 * time.Second
	// recoveryTime is how long a slow line must keep up before it counts as good again.
	recoveryTime = 6 * time.Second
	// trafficSamples is the number of readings from which the sending rate is computed.
	trafficSamples = 7
)

// Flow describes how a node sends a stream to another.
type Flow struct {
	Capacity      int64         `json:"capacity"`      // of the line in bit/s, if it is full; otherwise 0
	Withheld      bool          `json:"withheld"`      // the main rendition's video is not being sent
	LowerQuality  bool          `json:"lowerQuality"`  // another rendition's video is
	DroppedGroups int           `json:"droppedGroups"` // of the main rendition, on this connection
	Backlog       time.Duration `json:"backlog"`       // age of the oldest undelivered media
	Stalled       bool          `json:"stalled"`       // nothing is being acknowledged
}

// reception tracks how much of one stream crosses the line.
type reception struct {
	followedAt time.Time        // when the server last followed the stream, or did not have to
	dropped    int              // Flow.DroppedGroups at the previous update
	degraded   vitals.Reception // the latest state of a slow line
	degradedAt time.Time
}

// update returns how much of the stream a reachable server receives. f is nil if the server does
// not follow the stream. That is normal (Idle), unless mustFollow has been true for followTimeout.
func (r *reception) update(f *Flow, mustFollow bool, now time.Time) vitals.Reception {
	if f != nil || !mustFollow {
		r.followedAt = now
	}
	if f == nil {
		r.dropped = 0
		if now.Sub(r.followedAt) > followTimeout {
			return vitals.Nothing
		}
		return vitals.Idle
	}
	hasDropped := f.DroppedGroups > r.dropped
	r.dropped = f.DroppedGroups
	switch {
	case f.Backlog > maxBacklog && f.Stalled:
		return vitals.Nothing
	case f.Backlog > maxBacklog:
		r.degraded = vitals.Gaps
	case f.Withheld && f.LowerQuality:
		r.degraded = vitals.LowerQuality
	case f.Withheld:
		r.degraded = vitals.AudioOnly
	// Keep reporting the last degradation until the line has kept up for recoveryTime.
	case now.Sub(r.degradedAt) < recoveryTime:
		return r.degraded
	case hasDropped:
		r.degraded = vitals.Gaps
	default:
		return vitals.Everything
	}
	r.degradedAt = now
	return r.degraded
}

// internet describes a local stream's way to the public server. It also updates r, and stores the
// line's rate if the stream fills the line.
func (m *Monitor) internet(ctx context.Context, s *broadcast.Status, server string, r *reception) *vitals.Internet {
	in := &vitals.Internet{Server: m.o.Nodes.NameOf(server), Line: vitals.Nothing, Spare: m.o.OnSpareLine()}
	delay, reserve, isDelayed := m.reserve(s.ID)
	if m.o.Agent.Alive(server) {
		var f *Flow
		hasMedia := s.State == broadcast.Running && time.Since(s.Info.Updated) < maxBacklog
		if hasMedia {
			f = m.flowTo(ctx, s.ID, server)
		}
		if hasMedia && isDelayed {
			f = withDelayBacklog(f, delay, reserve)
		}
		if f != nil && f.Capacity > 0 && !f.Stalled {
			const tested = false // measured by the stream
			m.setLineRate(f.Capacity, tested)
		}
		// Shadow is the stream's standby node, which must follow the stream even without viewers.
		mustFollow := hasMedia && s.Shadow == server
		in.Line = r.update(f, mustFollow, time.Now())
	}
	// in.Line is how much reaches the server, and in.Viewers is how much reaches its viewers.
	in.Viewers = in.Line
	if isDelayed {
		in.Delay, in.Reserve = delay.Seconds(), max(0, reserve).Round(time.Second).Seconds()
		// Viewers notice nothing for as long as the server still has buffered media.
		if reserve > 0 && (in.Line == vitals.Nothing || in.Line == vitals.Gaps) {
			in.Viewers = vitals.Everything
		}
	}
	m.adviseBitRate(in, s)
	return in
}

// withDelayBacklog sets the backlog in the flow of a stream with a safety delay, and returns the
// flow. The server plays such a stream from a buffer. The reserve is what is left of that buffer,
// so the rest of the delay is media that has not arrived yet.
func withDelayBacklog(f *Flow, delay, reserve time.Duration) *Flow {
	// If no node is sending the stream to the server, treat it as a stalled flow.
	f = cmp.Or(f, &Flow{Stalled: true})
	f.Backlog = delay - reserve
	// The reserve hides lateness from viewers, but not the video that is left out to catch up.
	// Clear the backlog, so that reception.update reports the withheld video instead.
	if f.Withheld && !f.Stalled && reserve > 0 {
		f.Backlog = 0
	}
	return f
}

// adviseBitRate sets in.Advised, and in.LineRate if it is known. in.Line must already be set.
func (m *Monitor) adviseBitRate(in *vitals.Internet, s *broadcast.Status) {
	// The advised bit rate is needed when the stream does not fit the line. So derive it from the
	// stream's own rate, and lower it below if the line has a current measurement.
	in.Advised = recommend(int64(max(s.Vitals.BitRate, s.Info.Rates[media.Main].Average)))
	fits := in.Line == vitals.Everything || in.Line == vitals.Idle
	rate := m.lineRate()
	testStillHolds := rate.tested && fits
	// A stream that fills the line keeps renewing its measurement.
	isCurrent := testStillHolds || time.Since(rate.at) <= recoveryTime
	if rate.bits > 0 && in.Line != vitals.Nothing && isCurrent {
		in.LineRate = rate.bits
		in.Advised = min(in.Advised, recommend(rate.bits))
	}
}

// flowTo returns the flow of a stream to the server, or nil if there is none. If this node does not
// send the stream itself, it asks the other nodes, because one of them may forward it. It skips the
// nodes that report no Connectivity, such as those with an older release.
func (m *Monitor) flowTo(ctx context.Context, id media.LiveID, server string) *Flow {
	if f := m.localFlow(id, server); f != nil {
		return f
	}
	ctx, cancel := context.WithTimeout(ctx, sampleInterval/2)
	defer cancel()
	all, _ := m.o.Nodes.Topology()
	for _, v := range all {
		if v.ID == server || v.ID == m.o.Self || v.Connectivity == nil {
			continue
		}
		if a, _ := m.ask(ctx, v.ID, query{Stream: id, To: server}); a.Flow != nil {
			return a.Flow
		}
	}
	return nil
}

// sampleTraffic returns the bit rate at which this node has lately sent to the server.
func (m *Monitor) sampleTraffic(server string) int64 {
	if server == "" || !m.o.Agent.Alive(server) {
		m.traffic = nil
		return 0
	}
	sent, _ := m.trafficWith(server)
	latest := counter{Bytes: sent, At: time.Since(m.started)}
	// Keep only the last trafficSamples readings.
	m.traffic = append(m.traffic[max(0, len(m.traffic)+1-trafficSamples):], latest)
	return latest.rateSince(m.traffic[0])
}

// trafficWith returns the bytes exchanged with another node.
func (m *Monitor) trafficWith(node string) (sent, received int64) {
	if !m.o.Agent.Standalone() {
		for _, peer := range m.o.Agent.Transport().Status() {
			if peer.ID == node {
				return peer.SentBytes, peer.ReceivedBytes
			}
		}
	}
	return 0, 0
}

// reserve returns a local stream's safety delay, and what is left of it.
func (m *Monitor) reserve(id media.LiveID) (delay, reserve time.Duration, ok bool) {
	if m.o.Relay == nil {
		return 0, 0, false
	}
	return m.o.Relay.Reserve(id)
}
