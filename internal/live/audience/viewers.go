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
	freezing  bool
	local     bool // is a guest who is not on the Internet
	crew      bool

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

// countsAsView reports whether the viewer has watched for minWatchTime, or for more than half of a
// video that is shorter than that. duration is the video's length, or 0 for a live stream.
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
	freezing       map[string]int // number of freezing viewers, by video
	local          int            // number of guests who are not on the Internet
	crew           int
	oldest, newest *viewer
	peak           int // peak size since the maps were allocated
}

func (l *viewerList) reset() {
	*l = viewerList{
		byKey:        map[uint64]*viewer{},
		perVideo:     map[string]int{},
		perTransport: map[videoTransport]int{},
		freezing:     map[string]int{},
	}
}

func (l *viewerList) len() int { return len(l.byKey) }

func (l *viewerList) find(key uint64) *viewer { return l.byKey[key] }

func (l *viewerList) add(v *viewer) {
	l.byKey[v.key] = v
	l.perVideo[v.video]++
	l.countPlayback(v, 1)
	l.peak = max(l.peak, len(l.byKey))
	l.append(v)
}

// renew records a heartbeat and moves the viewer to the end of the list. The time must not decrease
// between calls.
func (l *viewerList) renew(v *viewer, at time.Time) {
	v.lastHeartbeat = at
	if v == l.newest {
		return
	}
	l.unlink(v)
	l.append(v)
}

// expire removes the viewers whose last heartbeat was before the given time.
func (l *viewerList) expire(cutoff time.Time) {
	for v := l.oldest; v != nil && v.lastHeartbeat.Before(cutoff); v = l.oldest {
		l.remove(v)
	}
	// Maps never shrink, so reallocate them after a large audience.
	if len(l.byKey) == 0 && l.peak > 1000 {
		l.reset()
	}
}

func (l *viewerList) remove(v *viewer) {
	l.unlink(v)
	delete(l.byKey, v.key)
	if l.perVideo[v.video]--; l.perVideo[v.video] == 0 {
		delete(l.perVideo, v.video)
	}
	l.countPlayback(v, -1)
}

func (l *viewerList) append(v *viewer) {
	v.older, v.newer = l.newest, nil
	if l.newest != nil {
		l.newest.newer = v
	} else {
		l.oldest = v
	}
	l.newest = v
}

func (l *viewerList) unlink(v *viewer) {
	if v.older != nil {
		v.older.newer = v.newer
	} else {
		l.oldest = v.newer
	}
	if v.newer != nil {
		v.newer.older = v.older
	} else {
		l.newest = v.older
	}
}
