package uploads

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

// lane is a queue for files that need a similar amount of work, so that a short file never waits
// behind a long file.
type lane int

const (
	laneUnprobed lane = iota // files that ffprobe has not examined yet
	laneNoVideo              // audio files, and files whose video is only copied
	laneQuick                // this lane and the next two transcode video, and differ in its duration
	laneMedium
	laneLong
	numLanes
)

const (
	// maxQuickDuration and maxMediumDuration are the longest media durations in laneQuick and
	// laneMedium. On a Raspberry Pi-class board, transcoding takes about as long as the media
	// lasts.
	maxQuickDuration, maxMediumDuration = 10 * time.Minute, 2 * time.Hour
	// timeSlice is how long one job runs before the next job gets a turn.
	timeSlice = 20 * time.Second
)

// lane returns the lane for a probed file.
func (r *probeResult) lane() lane {
	v, length := r.defaultStream("video"), r.duration()
	switch {
	case v == nil || r.copiesVideo(v):
		return laneNoVideo
	case length <= maxQuickDuration:
		return laneQuick
	case length <= maxMediumDuration:
		return laneMedium
	}
	return laneLong
}

// worker is a process that can be paused, such as a sandbox.Process.
type worker interface {
	Pause() error
	Resume() error
}

// job is a conversion in progress.
type job struct {
	worker
	timeLimit time.Duration // limit on its running time
	cancel    context.CancelCauseFunc
	bytes     atomic.Int64 // bytes of output so far

	// guarded by scheduler.mu
	runTime, idleTime time.Duration // how long it has run in all, and since its last output
	runningSince      time.Time     // when it last started running; zero while paused
	lastOutput        int64         // bytes of output at the end of the previous time slice
}

// scheduler time-slices the jobs. The first job runs and the others are paused. All jobs are paused
// while live streams need the CPU. A new job runs at once. Time limits count only the time for
// which a job runs.
type scheduler struct {
	mu     sync.Mutex
	jobs   []*job
	paused bool
}

var (
	errTimeLimit = badFileError("Processing took too long. Convert the file to another format and upload it again.")
	errStalled   = errors.New("ffmpeg produced no output for ten minutes")
)

// stallTimeout is how long ffmpeg may run without producing output.
const stallTimeout = 10 * time.Minute

// add puts a job whose process has just started at the front of the queue.
func (s *scheduler) add(j *job, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	j.runningSince = now // it is already running
	s.pauseFirst(now)
	s.jobs = append([]*job{j}, s.jobs...)
	if s.paused {
		s.pause(j, now)
	}
}

// remove removes a finished job and resumes the next job.
func (s *scheduler) remove(j *job, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, o := range s.jobs {
		if o == j {
			s.jobs = append(s.jobs[:i:i], s.jobs[i+1:]...)
			break
		}
	}
	s.resumeFirst(now)
}

// rotate ends a time slice and enforces the time limits. The last argument is true if live streams
// need the CPU, which pauses all jobs.
func (s *scheduler) rotate(now time.Time, shouldPause bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.paused = shouldPause
	if len(s.jobs) == 0 {
		return
	}
	j := s.jobs[0]
	if !j.runningSince.IsZero() {
		spent := now.Sub(j.runningSince)
		j.runTime, j.runningSince = j.runTime+spent, now
		if bytes := j.bytes.Load(); bytes != j.lastOutput {
			j.lastOutput, j.idleTime = bytes, 0
		} else {
			j.idleTime += spent
		}
		switch {
		case j.runTime > j.timeLimit:
			j.cancel(errTimeLimit)
		case j.idleTime > stallTimeout:
			j.cancel(errStalled)
		}
	}
	if len(s.jobs) > 1 || shouldPause {
		s.pauseFirst(now)
	}
	if !shouldPause {
		s.jobs = append(s.jobs[1:len(s.jobs):len(s.jobs)], j) // the first job moves to the back
	}
	s.resumeFirst(now)
}

// pauseFirst pauses the first job, unless it is already paused.
func (s *scheduler) pauseFirst(now time.Time) {
	if len(s.jobs) > 0 && !s.jobs[0].runningSince.IsZero() {
		s.pause(s.jobs[0], now)
	}
}

func (s *scheduler) pause(j *job, now time.Time) {
	if err := j.Pause(); err != nil {
		return // the job keeps running, and the kernel shares the CPU
	}
	j.runTime, j.runningSince = j.runTime+now.Sub(j.runningSince), time.Time{}
}

func (s *scheduler) resumeFirst(now time.Time) {
	if len(s.jobs) == 0 || s.paused || !s.jobs[0].runningSince.IsZero() {
		return
	}
	j := s.jobs[0]
	if err := j.Resume(); err != nil {
		j.cancel(err)
	}
	j.runningSince = now
}

// isPaused reports whether all jobs are paused for live streams.
func (s *scheduler) isPaused() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.paused
}
