package status

import (
	"errors"
	"strings"
	"testing"

	"shoal/internal/live/broadcast"
	"shoal/internal/live/vitals"
)

func TestOf(t *testing.T) {
	stream := func(state broadcast.State, findings ...vitals.Finding) *broadcast.Status {
		return &broadcast.Status{State: state, Vitals: vitals.Report{Findings: findings, Samples: []vitals.Sample{{BitRate: 8}}}}
	}
	const running, interrupted = broadcast.Running, broadcast.Interrupted
	slow := vitals.Finding{Code: vitals.ClockSlow, Severity: vitals.Warning}
	down := vitals.Finding{Code: vitals.InternetDown, Severity: vitals.Error}
	unknown := vitals.Finding{Code: vitals.HealthUnknown, Severity: vitals.Warning}
	rejected := vitals.Finding{Code: vitals.RejectedMemory, Severity: vitals.Error}
	scheduled := func(f vitals.Finding) *broadcast.Status {
		s := stream(running, f)
		s.Fallback, s.Scheduled = true, true
		return s
	}
	handingOver := stream(interrupted, slow)
	handingOver.HandsOver = true
	unrecorded := stream(running, vitals.Finding{Code: vitals.RecordingStopped, Severity: vitals.Error})
	unrecorded.Recording.Err = errors.New("disk is full")
	for want, got := range map[string]StreamStatus{
		"live good":                     Of(stream(running, vitals.Finding{Code: vitals.BFrames, Severity: vitals.Info}), nil, false),
		"live error internet_down":      Of(stream(running, down, slow), nil, false),
		"live warning health_unknown":   Of(stream(running, unknown), nil, false),
		"starting warning":              Of(&broadcast.Status{State: running}, nil, false),
		"unrecorded error":              Of(unrecorded, nil, false),
		"fallback warning":              Of(&broadcast.Status{State: running, Fallback: true}, nil, false),
		"schedule good":                 Of(scheduled(rejected), nil, false),
		"schedule error internet_down":  Of(scheduled(down), nil, false),
		"interrupted error clock_slow":  Of(stream(interrupted, slow), nil, false),
		"starting warning clock_slow":   Of(handingOver, nil, false),
		"unreachable error":             Of(stream(interrupted, unknown), nil, false),
		"pausing warning":               Of(stream(running), nil, true),
		"break warning":                 Of(stream(interrupted), stream(running), true),
		"break error":                   Of(stream(interrupted), stream(interrupted), true),
		"rehearsal warning clock_slow":  Of(stream(broadcast.Ended), stream(running, slow), false),
		"offline idle":                  Of(stream(broadcast.Ended, slow), nil, false),
		"offline error rejected_memory": Of(stream(broadcast.Waiting), stream(broadcast.Waiting, rejected), false),
	} {
		words := []string{got.Phase, got.Level}
		if got.Problem != nil {
			words = append(words, got.Problem.Code)
		}
		if strings.Join(words, " ") != want {
			t.Errorf("got %v, want %s", words, want)
		}
	}
}
