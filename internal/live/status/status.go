// Package status reduces a stream's state and findings to the one status that the studio, the lists and
// the control links show. The findings (package vitals) include the problems of all of the stream's checks.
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
	Phase    string         `json:"phase" enum:"offline,rehearsal,starting,live,unrecorded,fallback,schedule,pausing,break,interrupted,unreachable" doc:"Starting: the source sends no data yet. Unrecorded: live, but the recording has stopped. Unreachable: this node has lost the ingest node."`
	Level    string         `json:"level" enum:"idle,good,warning,error"`
	Problem  *StreamFinding `json:"problem,omitempty" doc:"The worst finding, if it matters in this phase."`
	Checking bool           `json:"checking,omitempty" doc:"One of the stream's checks has no result yet, such as a restream that is connecting."`

	RecordingPause broadcast.RecordingPause `json:"recordingPause,omitempty" enum:"refusal,unknown_talk,break" doc:"Why nothing is being recorded although the disk works. Refusal: the current talk must not be recorded. Unknown talk: such a talk may still be running, so the crew must start the current one."`
	NoSource       bool                     `json:"noSource,omitempty" doc:"The stream is on a break, and has nothing to resume with."`
}

// StreamFinding is the API's form of a vitals.Finding.
type StreamFinding struct {
	Code     string             `json:"code"`
	Severity string             `json:"severity" enum:"info,warning,error"`
	Since    time.Time          `json:"since"`
	Values   map[string]float64 `json:"values"`
	Text     string             `json:"text" doc:"Description of the problem and its remedy, in English."`
	Format   string             `json:"format,omitempty" doc:"The codec or pixel format at fault, such as MP3 or 4:4:4."`
	Items    []string           `json:"items,omitempty" doc:"What the problem is about, such as restream targets or languages."`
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
		Items:    f.Items,
	}
}

// Of returns the status of a stream whose broadcast has the status s. The rehearsal is the stream's
// private preview, which the encoder also feeds during a pause. The caller passes it only if it is
// more recent than any broadcast or belongs to a pause, and nil otherwise.
func Of(s, rehearsal *broadcast.Status, paused bool) StreamStatus {
	findings := s.Vitals.Findings
	if rehearsal != nil {
		findings = slices.Concat(rehearsal.Vitals.Findings, findings)
	}
	status := phaseOf(s, rehearsal, paused, findings)
	// The findings come from the ingest node, so there is nothing to add while it is unreachable.
	if status.Phase == "unreachable" {
		return status
	}
	status.Checking, status.RecordingPause = s.Vitals.Pending, recordingPause(s, status.Phase)
	// Each report lists its worst finding first.
	worst := slices.IndexFunc(findings, func(f vitals.Finding) bool { return matters(f, status.Phase, s.Fallback) })
	if worst >= 0 {
		status.Problem = new(Describe(findings[worst]))
		if status.Level != "error" {
			status.Level = status.Problem.Severity
		}
	} else if status.Phase == "live" && !isReceiving(s) { // a finding takes several seconds to appear
		return StreamStatus{Phase: "starting", Level: "warning", RecordingPause: status.RecordingPause}
	}
	return status
}

func recordingPause(s *broadcast.Status, phase string) broadcast.RecordingPause {
	switch {
	case !s.State.IsOpen():
		return broadcast.NotPaused
	case phase == "break" && s.Recording.On:
		return broadcast.PausedForBreak
	}
	return s.Recording.Pause
}

// phaseOf returns a stream's phase, with the level that it has without findings.
func phaseOf(s, rehearsal *broadcast.Status, paused bool, findings []vitals.Finding) StreamStatus {
	isHealthUnknown := slices.ContainsFunc(findings, func(f vitals.Finding) bool { return f.Code == vitals.HealthUnknown })
	switch {
	case !s.State.IsOpen() && rehearsal != nil && rehearsal.State == broadcast.Running:
		return StreamStatus{Phase: "rehearsal", Level: "idle"}
	case !s.State.IsOpen():
		return StreamStatus{Phase: "offline", Level: "idle"}
	case paused && s.State == broadcast.Running:
		return StreamStatus{Phase: "pausing", Level: "warning"}
	case paused && !canResume(s, rehearsal):
		return StreamStatus{Phase: "break", Level: "error", NoSource: true}
	case paused:
		return StreamStatus{Phase: "break", Level: "warning"}
	case s.State == broadcast.Interrupted && isHealthUnknown:
		return StreamStatus{Phase: "unreachable", Level: "error"}
	// The gap is expected: a source is handing over to the fallback, or is returning from a pause.
	case s.State == broadcast.Interrupted && s.HandsOver:
		return StreamStatus{Phase: "starting", Level: "warning"}
	case s.State == broadcast.Interrupted:
		return StreamStatus{Phase: "interrupted", Level: "error"}
	// Fallback means that a substitute plays instead of an encoder, and Scheduled that this is planned.
	case s.Fallback && !s.Scheduled:
		return StreamStatus{Phase: "fallback", Level: "warning"}
	case s.Recording.Err != nil:
		return StreamStatus{Phase: "unrecorded", Level: "error"}
	case s.Fallback:
		return StreamStatus{Phase: "schedule", Level: "good"}
	}
	return StreamStatus{Phase: "live", Level: "good"}
}

// canResume reports whether a paused broadcast has something to put on the air.
func canResume(s, rehearsal *broadcast.Status) bool {
	return s.HasFallback || s.HandsOver || rehearsal != nil && rehearsal.State == broadcast.Running
}

// matters reports whether a finding adds to what the phase says.
func matters(f vitals.Finding, phase string, isFallback bool) bool {
	isRejection := strings.HasPrefix(f.Code, "rejected_")
	switch {
	case f.Severity == vitals.Info:
		return false
	case f.Code == vitals.RecordingStopped: // it has its own phase
		return false
	case isFallback && (isRejection || f.Code == vitals.EncoderReconnecting): // viewers get no encoder now
		return false
	}
	// While the stream is offline, only the reason for rejecting an encoder is of interest.
	return phase != "offline" || isRejection
}

// isReceiving reports whether the encoder has sent anything in the last two seconds.
func isReceiving(s *broadcast.Status) bool {
	all := s.Vitals.Samples // one per second
	return slices.ContainsFunc(all[max(0, len(all)-2):], func(x vitals.Sample) bool { return x.BitRate > 0 })
}
