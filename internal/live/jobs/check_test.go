package jobs

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/sys/health"
)

func TestJobResult(t *testing.T) {
	promise := &Promise{Failed: NewReason("failed", false), Degraded: NewReason("degraded", true), Delivers: true}
	refused := errors.New("refused")
	// run lets the job deliver for some seconds, and has it checked as the monitor would.
	run := func(j *Job, seconds int, deliver func()) {
		for range seconds {
			time.Sleep(time.Second)
			deliver()
			j.result(promise, true)
		}
	}
	for _, tt := range []struct {
		name     string
		history  func(*Job)
		noMedia  bool
		want     health.State
		reason   string
		wantIdle bool
	}{
		{name: "starting", history: func(*Job) {}, want: health.Unknown},
		{name: "never started", history: func(*Job) { time.Sleep(18 * time.Second) }, want: health.Bad, reason: "failed"},
		{name: "recovered", history: func(j *Job) { j.Recovered(refused) }, want: health.Good},
		{name: "refused", history: func(j *Job) { j.setStatus(Retrying, refused) }, want: health.Bad, reason: "failed"},
		{name: "delivering", want: health.Good, history: func(j *Job) {
			j.Running()
			run(j, 60, func() { j.Delivered(time.Second) })
		}},
		{name: "running without a word", want: health.Bad, reason: "failed", history: func(j *Job) {
			j.Running()
			run(j, 10, func() {})
		}},
		{name: "waiting although there is media", want: health.Bad, reason: "failed", history: func(j *Job) {
			j.Waiting()
			run(j, 10, func() {})
		}},
		{name: "waiting for media", noMedia: true, want: health.Good, wantIdle: true, history: func(j *Job) {
			j.Waiting()
			time.Sleep(time.Hour)
		}},
		{name: "far behind", want: health.Bad, reason: "failed", history: func(j *Job) {
			j.Running()
			run(j, 1, func() { j.Delivered(time.Minute) })
		}},
		{name: "degraded", history: func(j *Job) { j.Degraded(refused) }, want: health.Bad, reason: "degraded"},
		{name: "reconnected once", want: health.Good, history: func(j *Job) {
			j.Running()
			j.setStatus(Retrying, refused)
			j.Running()
		}},
		{name: "dropped again and again", want: health.Bad, reason: "failed", history: func(j *Job) {
			for range 3 {
				j.setStatus(Retrying, refused)
				j.Running()
				run(j, 10, func() { j.Delivered(0) })
			}
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				j := &Job{status: Status{State: Starting, Since: time.Now()}}
				tt.history(j)
				if r := j.result(promise, !tt.noMedia); r.State != tt.want || r.Reason != tt.reason || r.Idle != tt.wantIdle {
					t.Errorf("got %+v, want %s %q", r, tt.want, tt.reason)
				}
			})
		})
	}
}
