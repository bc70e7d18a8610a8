package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
	"shoal/internal/network/rpc"
)

const (
	healthRequest = "health"
	healthTimeout = 1500 * time.Millisecond
)

// healthService sends health requests. The five minutes of samples in a reply take 40 KB.
var healthService = rpc.Service{Name: Service, Timeout: healthTimeout, MaxSize: 256 << 10}

// health is the part of a broadcast.Status that only the ingest node knows.
type health struct {
	Session           string
	State             broadcast.State
	Since             time.Time
	Encoder, Protocol string
	Fallback          bool
	SourceName        string `json:",omitempty"`
	Scheduled         bool   `json:",omitempty"`
	HandsOver         bool   `json:",omitempty"`
	HasFallback       bool   `json:",omitempty"`
	Vitals            vitals.Report
	Recording         bool
	RecordedBytes     int64
	RecordedDuration  time.Duration
	RecordingError    string
	RecordingPause    broadcast.RecordingPause `json:",omitempty"`
	DiskFree          *int64                   `json:",omitempty"`

	Received, Synced, Lost time.Duration `json:",omitempty"` // media time received, synced to disk and never written
}

// Inspect is like Get, but adds information from other nodes. For a live stream, it adds the health
// that the ingest node measured. For a stream that is not live, it adds the reason why a node
// rejected the encoder. If the ingest node cannot be asked, the status has a vitals.HealthUnknown
// finding.
func (ctl *Controller) Inspect(ctx context.Context, id media.LiveID) (broadcast.Status, bool) {
	s, known := ctl.getWithHandOver(id)
	s.Playout = nil // the studio shows the stream as it is now, without the safety delay
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	isLive := s.State == broadcast.Running || s.State == broadcast.Interrupted
	if !known || !isLive {
		s.Vitals.Findings = ctl.latestRejections(ctx, id, s.Vitals.Findings)
		return s, known
	}
	if s.Node == "" || s.Node == ctl.o.Self {
		s.DiskFree = ctl.diskFree()
		return s, true
	}
	h, err := ctl.fetchHealth(ctx, s.Node, id)
	if err != nil {
		s.Vitals.Findings = unknownHealth(s.Since)
		return s, true
	}
	// The ingest node has described a different broadcast, so its report does not apply.
	if !isSameBroadcast(h.Session, s.Session) {
		s.Vitals.Findings = unknownHealth(s.Since)
		return s, true
	}
	h.copyTo(&s)
	return s, true
}

// copyTo adds the ingest node's report to this node's status of the stream.
func (h *health) copyTo(s *broadcast.Status) {
	s.State, s.Since, s.Encoder, s.Protocol, s.Fallback, s.Vitals = h.State, h.Since, h.Encoder, h.Protocol, h.Fallback, h.Vitals
	s.SourceName, s.Scheduled, s.HandsOver, s.HasFallback = h.SourceName, h.Scheduled, h.HandsOver, h.HasFallback
	s.Recording.On, s.Recording.Bytes, s.Recording.Duration = h.Recording, h.RecordedBytes, h.RecordedDuration
	s.Recording.Received, s.Recording.Synced, s.Recording.Lost = h.Received, h.Synced, h.Lost
	s.Recording.Pause, s.DiskFree = h.RecordingPause, h.DiskFree
	if h.RecordingError != "" {
		s.Recording.Err = errors.New(h.RecordingError)
	}
}

// getWithHandOver is like Get, but also sets HandsOver while an encoder returns from a break. During
// a break the encoder feeds the stream's rehearsal (its private preview). It moves back only at its
// next keyframe, and until then the stream looks interrupted.
func (ctl *Controller) getWithHandOver(id media.LiveID) (broadcast.Status, bool) {
	s, known := ctl.Get(id)
	if s.State != broadcast.Interrupted {
		return s, known
	}
	if rehearsal, _ := ctl.Get(catalog.RehearsalID(id)); rehearsal.State == broadcast.Running {
		s.HandsOver = true
		return s, known
	}
	// The encoder may have moved back between the two reads, so read the stream again.
	return ctl.Get(id)
}

// isSameBroadcast reports whether two nodes' sessions belong to one broadcast. When a talk begins or a
// recording rolls over, one node learns of the next session a moment before the other.
func isSameBroadcast(a, b string) bool {
	return a == b || a == broadcast.NextSession(b) || b == broadcast.NextSession(a)
}

// unknownHealth returns the findings of a stream whose node did not report on it.
func unknownHealth(since time.Time) []vitals.Finding {
	return []vitals.Finding{{Code: vitals.HealthUnknown, Severity: vitals.Warning, Since: since, Values: map[string]float64{}}}
}

// latestRejections returns the rejections from the node that most recently saw an encoder. If that
// node has no rejections, it returns the findings argument unchanged.
func (ctl *Controller) latestRejections(ctx context.Context, id media.LiveID, findings []vitals.Finding) []vitals.Finding {
	if ctl.o.Peers == nil {
		return findings
	}
	peers := ctl.o.Peers()
	all := make([]health, len(peers), len(peers)+1)
	var wg sync.WaitGroup
	for i, node := range peers {
		// A node that does not respond is ignored.
		wg.Go(func() { all[i], _ = ctl.fetchHealth(ctx, node, id) })
	}
	wg.Wait()
	all = append(all, ctl.localHealth(id))
	latest := slices.MaxFunc(all, func(a, b health) int { return lastActivity(a).Compare(lastActivity(b)) })
	rejections := slices.DeleteFunc(latest.Vitals.Findings, func(f vitals.Finding) bool { return !strings.HasPrefix(f.Code, "rejected_") })
	if len(rejections) == 0 {
		return findings
	}
	return rejections
}

// lastActivity returns when a node last saw the stream change its state or get a finding, or zero.
func lastActivity(h health) (last time.Time) {
	if h.Session != "" {
		last = h.Since
	}
	for _, f := range h.Vitals.Findings {
		if f.Since.After(last) {
			last = f.Since
		}
	}
	return last
}

func (ctl *Controller) fetchHealth(ctx context.Context, node string, id media.LiveID) (h health, err error) {
	// An older release replies with an error message, which is not JSON.
	if err := healthService.Call(ctx, ctl.o.Open, node, rpc.Line(healthRequest+" "+id), &h); err != nil {
		return health{}, err
	}
	if h.State > broadcast.Ended { // Ended is the highest state that this release knows
		return health{}, fmt.Errorf("unknown stream state %d", h.State)
	}
	return h, nil
}

func (ctl *Controller) diskFree() *int64 {
	if ctl.o.Disk == nil {
		return nil
	}
	free, known := ctl.o.Disk()
	if !known {
		return nil
	}
	return &free
}

func (ctl *Controller) localHealth(id media.LiveID) health {
	s, _ := ctl.getWithHandOver(id)
	h := health{
		Session:          s.Session,
		State:            s.State,
		Since:            s.Since,
		Encoder:          s.Encoder,
		Protocol:         s.Protocol,
		Fallback:         s.Fallback,
		SourceName:       s.SourceName,
		Vitals:           s.Vitals,
		Recording:        s.Recording.On,
		RecordingPause:   s.Recording.Pause,
		RecordedBytes:    s.Recording.Bytes,
		RecordedDuration: s.Recording.Duration,
		DiskFree:         ctl.diskFree(),
		Scheduled:        s.Scheduled,
		HandsOver:        s.HandsOver,
		HasFallback:      s.HasFallback,
		Received:         s.Recording.Received,
		Synced:           s.Recording.Synced,
		Lost:             s.Recording.Lost,
	}
	if s.Recording.Err != nil {
		h.RecordingError = s.Recording.Err.Error()
	}
	return h
}
