package audience

import "time"

// viewer is one player session that is watching one video.
type viewer struct {
	key           uint64
	video         string
	lastHeartbeat time.Time
	position      time.Duration
	watchTime     time.Duration
	counted       bool // its view has been counted, possibly on an earlier visit

	transport Transport

	older, newer *viewer
}

// addWatchTime adds the watch time since the last heartbeat: the lesser of the elapsed time and the
// change of position. Pausing and seeking backward add nothing.
func (v *viewer) addWatchTime(position time.Duration, at time.Time) {
	if moved := position - v.position; moved > 0 {
		v.watchTime += min(moved, at.Sub(v.lastHeartbeat))
	}
	v.position = position
}

// countsAsView reports whether the watch time counts as a view.
func (v *viewer) countsAsView(duration time.Duration) bool {
	if duration > 0 && duration < minWatchTime {
		return v.watchTime > duration/2
	}
	return v.watchTime >= minWatchTime
}

// viewerList holds the current viewers in a list ordered by their last heartbeat, so that expired
// ones are at the front.
type viewerList struct {
	byKey          map[uint64]*viewer
	perVideo       map[string]int // number of viewers, by video
	perTransport   map[videoTransport]int
	oldest, newest *viewer
	peak           int // peak size since the maps were allocated
}

func (s *viewerList) reset() {
	*s = viewerList{byKey: map[uint64]*viewer{}, perVideo: map[string]int{}, perTransport: map[videoTransport]int{}}
}

func (s *viewerList) len() int { return len(s.byKey) }

func (s *viewerList) find(key uint64) *viewer { return s.byKey[key] }

func (s *viewerList) add(v *viewer) {
	s.byKey[v.key] = v
	s.perVideo[v.video]++
	s.countTransport(v, 1)
	s.peak = max(s.peak, len(s.byKey))
	s.append(v)
}

// renew records a heartbeat and moves the viewer to the end of the list. The time must not decrease
// between calls.
func (s *viewerList) renew(v *viewer, at time.Time) {
	v.lastHeartbeat = at
	if v == s.newest {
		return
	}
	s.unlink(v)
	s.append(v)
}

// expire removes the viewers whose last heartbeat was before the given time.
func (s *viewerList) expire(cutoff time.Time) {
	for v := s.oldest; v != nil && v.lastHeartbeat.Before(cutoff); v = s.oldest {
		s.remove(v)
	}
	// Maps never shrink, so reallocate them after a large audience.
	if len(s.byKey) == 0 && s.peak > 1000 {
		s.reset()
	}
}

func (s *viewerList) remove(v *viewer) {
	s.unlink(v)
	delete(s.byKey, v.key)
	if s.perVideo[v.video]--; s.perVideo[v.video] == 0 {
		delete(s.perVideo, v.video)
	}
	s.countTransport(v, -1)
}

func (s *viewerList) append(v *viewer) {
	v.older, v.newer = s.newest, nil
	if s.newest != nil {
		s.newest.newer = v
	} else {
		s.oldest = v
	}
	s.newest = v
}

func (s *viewerList) unlink(v *viewer) {
	if v.older != nil {
		v.older.newer = v.newer
	} else {
		s.oldest = v.newer
	}
	if v.newer != nil {
		v.newer.older = v.older
	} else {
		s.newest = v.older
	}
}
