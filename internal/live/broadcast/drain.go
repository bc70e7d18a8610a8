package broadcast

import (
	"context"
	"time"

	"shoal/internal/media"
)

const (
	// A source's pace is measured over paceSteps sleeps of paceStep. A sleep counts for at most
	// maxPaceStep, so that a pause of the whole process is not mistaken for a quiet source.
	paceStep, maxPaceStep, paceSteps = 20 * time.Millisecond, 100 * time.Millisecond, 6
	// backlogPace is the multiple of real time above which a source is delivering a backlog. Even a
	// slow board reads a backlog several times faster.
	backlogPace = 1.5
	// quietTimeout is how long drain waits for a source's next frame.
	quietTimeout = 500 * time.Millisecond
	// backlogTimeout ends the wait for a source that never slows down.
	backlogTimeout = 2 * time.Second
	// handOverTimeout is how long a disconnected source has to pass on the media that it holds.
	handOverTimeout = 2 * time.Second
)

// drain disconnects the source, as evict does, but first takes all media that has reached this machine.
//
// A busy node can be seconds behind its source. That backlog is spread over the queues of the
// kernel, of libraries and of child processes, so drain recognizes it by its pace: the source stays
// connected until it delivers no faster than real time. The session then still accepts what the
// source holds on purpose, such as SRT's latency buffer, and passes on as it closes.
func (s *Session) drain(ctx context.Context) {
	if !s.request.Fallback {
		s.draining.Store(true)
		s.awaitBacklog(ctx)
	}
	s.evict(ctx, handOverTimeout)
}

// awaitBacklog returns when the source has caught up, sends nothing or has closed the session.
func (s *Session) awaitBacklog(ctx context.Context) {
	var waited time.Duration
	sleep := func() {
		start := time.Now()
		s.wait(ctx, paceStep)
		waited += min(max(time.Since(start), paceStep), maxPaceStep)
	}
	// First wait for the next frame. If none comes within quietTimeout, there is no backlog.
	before := s.receivedNanos.Load()
	for s.receivedNanos.Load() == before {
		if waited >= quietTimeout {
			return
		}
		sleep()
	}
	// Then compare the media time received with the time waited, until the source slows down.
	for waited < backlogTimeout {
		start := waited
		for range paceSteps {
			sleep()
		}
		received := s.receivedNanos.Load()
		if float64(received-before) < backlogPace*float64(waited-start) {
			return
		}
		before = received
	}
}

// countReceived adds a unit to s.receivedNanos. Each track has an equal share.
func (s *Session) countReceived(u *media.Unit) {
	if t := s.track(u.Track); t != nil {
		s.receivedNanos.Add(int64(media.TicksToDuration(u.Duration, t.Timescale)) / int64(len(s.run.Tracks)))
	}
}

// refusesMedia reports whether the server has ended the session and wants no more of its media.
func (s *Session) refusesMedia() bool { return s.closedErr() != nil && !s.draining.Load() }

// track returns the current run's track with the given ID, or nil.
func (s *Session) track(id uint32) *media.Track {
	for i := range s.run.Tracks {
		if s.run.Tracks[i].ID == id {
			return &s.run.Tracks[i]
		}
	}
	return nil
}
