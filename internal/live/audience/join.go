package audience

import (
	"crypto/rand"
	"net/netip"
	"sync"
	"time"

	"shoal/internal/sys/retry"
)

// joinedViewers holds the viewers for whom the node generates heartbeats. One goroutine generates
// all of the heartbeats, because a timer per viewer would wake the process far more often.
type joinedViewers struct {
	mu       sync.Mutex               // acquired before Audience.mu
	joinedAt map[*Heartbeat]time.Time // when each viewer joined, keyed by its heartbeat
	stop     chan struct{}            // ends the goroutine, which runs while there are viewers
	stopped  chan struct{}
}

// Join counts a viewer whose player sends no heartbeats, until release is called.
func (a *Audience) Join(video string, t Transport, from netip.Addr) (release func()) {
	return a.join(&Heartbeat{Video: video, From: a.Address(from), Transport: t})
}

// JoinAsCrew is like Join, for a viewer who manages the video.
func (a *Audience) JoinAsCrew(video string, t Transport, from netip.Addr) (release func()) {
	return a.join(&Heartbeat{Video: video, From: a.Address(from), Transport: t, Crew: true})
}

func (a *Audience) join(heartbeat *Heartbeat) (release func()) {
	heartbeat.Session = rand.Text()
	now := time.Now()
	a.Watch(*heartbeat, now)
	j := &a.joined
	j.mu.Lock()
	defer j.mu.Unlock()
	if len(j.joinedAt) == 0 {
		j.joinedAt, j.stop, j.stopped = map[*Heartbeat]time.Time{}, make(chan struct{}), make(chan struct{})
		go a.generateHeartbeats(j.stop, j.stopped)
	}
	j.joinedAt[heartbeat] = now
	return func() { a.leave(heartbeat) }
}

func (a *Audience) generateHeartbeats(stop <-chan struct{}, stopped chan<- struct{}) {
	defer close(stopped)
	for tick := retry.NewTicker(HeartbeatInterval); ; {
		select {
		case <-tick.Next():
		case <-stop:
			return
		}
		a.joined.mu.Lock()
		now := time.Now()
		for heartbeat, since := range a.joined.joinedAt {
			heartbeat.Position = now.Sub(since)
			a.Watch(*heartbeat, now)
		}
		a.joined.mu.Unlock()
	}
}

// leave removes a viewer that Join added. After the last such viewer, it stops the heartbeat
// goroutine.
func (a *Audience) leave(heartbeat *Heartbeat) {
	j := &a.joined
	j.mu.Lock()
	delete(j.joinedAt, heartbeat)
	wasLast, stop, stopped := len(j.joinedAt) == 0, j.stop, j.stopped
	j.mu.Unlock()
	if wasLast {
		close(stop)
		<-stopped
	}
	a.Leave(*heartbeat)
}
