package uploads

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

// lane is a kind of work. Films wait for others of their kind alone, so that nobody waits for a day behind somebody's long one.
type lane int

const (
	unseen lane = iota // nobody has looked into the file yet
	light              // there are no pictures to transcode
	quick
	medium
	long
	lanes
)

const (
	// quickMost and mediumMost are how long a film of a lane is at the most: a board takes about as long to transcode it.
	quickMost, mediumMost = 10 * time.Minute, 2 * time.Hour
	// shift is how long one film works before the next one does.
	shift = 20 * time.Second
)

// lane says what kind of work a file is.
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

// worker is a program that can stand still. sandbox.Process is one.
type worker interface {
	Pause() error
	Resume() error
}

// job is a film that is in the making.
type job struct {
	worker
	most   time.Duration // it may work
	cancel context.CancelCauseFunc
	bytes  atomic.Int64 // that came out of it

	// guarded by shifts.mu
	worked, silent time.Duration
	since          time.Time // zero while it stands still
	had            int64
}

// shifts has the films that are in the making take turns at the processor: the first works, the others stand still, and so do all while
// lives need what there is. A film that is new works at once. What it is given counts, not how late it is.
type shifts struct {
	mu   sync.Mutex
	jobs []*job
	rest bool
}

var (
	errSlow  = errSource("Processing took too long. Convert the file to another format and upload it again.")
	errStuck = errors.New("ffmpeg produced no output for ten minutes")
)

// patience is how long ffmpeg may work without giving anything.
const patience = 10 * time.Minute

func (s *shifts) join(j *job, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	j.since = now // it has begun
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

// turn ends a shift. rest says that lives need the processor.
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

// stop has the first stand still, start has it work: each does nothing if that is so.
func (s *shifts) stop(now time.Time) {
	if len(s.jobs) > 0 && !s.jobs[0].since.IsZero() {
		s.halt(s.jobs[0], now)
	}
}

func (s *shifts) halt(j *job, now time.Time) {
	if err := j.Pause(); err != nil {
		return // then it goes on, and the kernel shares the processor out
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

// resting says whether all stand still for the sake of lives.
func (s *shifts) resting() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.rest
}
