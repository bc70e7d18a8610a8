// Package status reduces a stream's state and findings (package vitals) to the one status that the
// studio, the lists, the overview and the alerts show.
package status

import (
	"slices"
	"strings"
	"time"

	"shoal/internal/live/broadcast"
	"shoal/internal/live/vitals"
)

// StreamStatus is the short answer to how a stream is doing.
type StreamStatus struct {
	Phase   string         `json:"phase" enum:"offline,rehearsal,starting,live,unrecorded,fallback,schedule,pausing,break,interrupted,unreachable" doc:"Starting: the source sends no data yet. Unrecorded: live, but the recording has stopped. Unreachable: this node has lost the ingest node."`
	Level   string         `json:"level" enum:"idle,good,warning,error"`
	Problem *StreamFinding `json:"problem,omitempty" doc:"The worst finding, if it matters in this phase."`
}

// StreamFinding is the API's form of a vitals.Finding.
type StreamFinding struct {
	Code     string             `json:"code"`
	Severity string             `json:"severity" enum:"info,warning,error"`
	Since    time.Time          `json:"since"`
	Values   map[string]float64 `json:"values"`
	Text     string             `json:"text" doc:"Description of the problem and its remedy, in English."`
	Format   string             `json:"format,omitempty" doc:"The codec or pixel format at fault, such as MP3 or 4:4:4."`
}

// Describe converts a finding to the API's form.
func Describe(f vitals.Finding) StreamFinding {
	return StreamFinding{
		Code:     f.Code,
		Severity: string(f.Severity),
		Since:    f.Since.Round(time.Millisecond),
		Values:   f.Values,
		Text:     vitals.Text(f),
		Format:   f.Format,
	}
}

// Of returns the status of a stream. The rehearsal is nil unless it is more recent than any
// broadcast, or belongs to a break.
func Of(s, rehearsal *broadcast.Status, paused bool) StreamStatus {
	findings := s.Vitals.Findings
	if rehearsal != nil {
		findings = slices.Concat(rehearsal.Vitals.Findings, findings)
	}
	// with adds the worst finding. Each report lists that first.
	with := func(phase, level string) StreamStatus {
		i := slices.IndexFunc(findings, func(f vitals.Finding) bool {
			return f.Severity != vitals.Info && f.Code != vitals.RecordingStopped &&
				(phase != "offline" || strings.HasPrefix(f.Code, "rejected_")) &&
				(!s.Fallback || f.Code != vitals.EncoderReconnecting && !strings.HasPrefix(f.Code, "rejected_"))
		})
		if i < 0 {
			return StreamStatus{Phase: phase, Level: level}
		}
		if level != "error" {
			level = string(findings[i].Severity)
		}
		return StreamStatus{Phase: phase, Level: level, Problem: new(Describe(findings[i]))}
	}
	isUnknown := slices.ContainsFunc(findings, func(f vitals.Finding) bool { return f.Code == vitals.HealthUnknown })
	switch {
	case !s.State.IsOpen() && rehearsal != nil && rehearsal.State == broadcast.Running:
		return with("rehearsal", "idle")
	case !s.State.IsOpen():
		return with("offline", "idle")
	case paused && s.State == broadcast.Running:
		return with("pausing", "warning")
	case paused:
		return with("break", "warning")
	case s.State == broadcast.Interrupted && isUnknown:
		return StreamStatus{Phase: "unreachable", Level: "error"}
	case s.State == broadcast.Interrupted:
		return with("interrupted", "error")
	case s.Fallback && !s.Scheduled:
		return with("fallback", "warning")
	case s.Recording.Err != nil:
		return with("unrecorded", "error")
	case s.Fallback:
		return with("schedule", "good")
	}
	if live := with("live", "good"); live.Problem != nil || isReceiving(s) {
		return live
	}
	return StreamStatus{Phase: "starting", Level: "warning"} // a finding takes several seconds to appear
}

// isReceiving reports whether the encoder has sent anything in the last two seconds.
func isReceiving(s *broadcast.Status) bool {
	all := s.Vitals.Samples
	return slices.ContainsFunc(all[max(0, len(all)-2):], func(x vitals.Sample) bool { return x.BitRate > 0 })
}
