package uploads

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

// lane is a queue for files that need a similar amount of work, so that a short file never waits
// behind a long one.
type lane int

const (
	unseen lane = iota // not probed yet
	light              // no video to transcode
	quick
	medium
	long
	lanes
)

const (
	// quickMost and mediumMost are the longest durations in their lanes. A board transcodes in
	// about real time.
	quickMost, mediumMost = 10 * time.Minute, 2 * time.Hour
	// shift is how long one job runs before the next gets a turn.
	shift = 20 * time.Second
)

// lane returns the lane for a probed file.
func (s *source) lane() lane {
	v, length := s.find("video"), s.length()
	switch {
	case v == nil || s.taken(v):
		return light
	case length <= quickMost:
		return quick
	case length <= mediumMost:
		return medium
	}
	return long
}

// worker is a process that can be paused, such as a sandbox.Process.
type worker interface {
	Pause() error
	Resume() error
}

// job is a conversion in progress.
type job struct {
	worker
	most   time.Duration // limit on its running time
	cancel context.CancelCauseFunc
	bytes  atomic.Int64 // output so far

	// guarded by shifts.mu
	worked, silent time.Duration
	since          time.Time // when it last started running; zero while paused
	had            int64
}

// shifts time-slices the jobs. The first job runs and the others are paused. All are paused while
// live streams need the CPU. A new job runs at once. Time limits count only the time for which a
// job runs.
type shifts struct {
	mu   sync.Mutex
	jobs []*job
	rest bool
}

var (
	errSlow  = errSource("Processing took too long. Convert the file to another format and upload it again.")
	errStuck = errors.New("ffmpeg produced no output for ten minutes")
)

// patience is how long ffmpeg may run without producing output.
const patience = 10 * time.Minute

func (s *shifts) join(j *job, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	j.since = now // it is already running
	s.stop(now)
	s.jobs = append([]*job{j}, s.jobs...)
	if s.rest {
		s.halt(j, now)
	}
}

func (s *shifts) leave(j *job, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, o := range s.jobs {
		if o == j {
			s.jobs = append(s.jobs[:i:i], s.jobs[i+1:]...)
			break
		}
	}
	s.start(now)
}

// turn ends a shift and enforces the time limits. rest is set if live streams need the CPU.
func (s *shifts) turn(now time.Time, rest bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rest = rest
	if len(s.jobs) == 0 {
		return
	}
	j := s.jobs[0]
	if !j.since.IsZero() {
		spent := now.Sub(j.since)
		j.worked, j.since = j.worked+spent, now
		if bytes := j.bytes.Load(); bytes != j.had {
			j.had, j.silent = bytes, 0
		} else {
			j.silent += spent
		}
		switch {
		case j.worked > j.most:
			j.cancel(errSlow)
		case j.silent > patience:
			j.cancel(errStuck)
		}
	}
	if len(s.jobs) > 1 || rest {
		s.stop(now)
	}
	if !rest {
		s.jobs = append(s.jobs[1:len(s.jobs):len(s.jobs)], j)
	}
	s.start(now)
}

// stop pauses the first job, unless it is already paused.
func (s *shifts) stop(now time.Time) {
	if len(s.jobs) > 0 && !s.jobs[0].since.IsZero() {
		s.halt(s.jobs[0], now)
	}
}

func (s *shifts) halt(j *job, now time.Time) {
	if err := j.Pause(); err != nil {
		return // it keeps running, and the kernel shares the CPU
	}
	j.worked, j.since = j.worked+now.Sub(j.since), time.Time{}
}

func (s *shifts) start(now time.Time) {
	if len(s.jobs) == 0 || s.rest || !s.jobs[0].since.IsZero() {
		return
	}
	j := s.jobs[0]
	if err := j.Resume(); err != nil {
		j.cancel(err)
	}
	j.since = now
}

// resting reports whether all jobs are paused for live streams.
func (s *shifts) resting() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.rest
}
