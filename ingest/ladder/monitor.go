package ladder

import (
	"errors"
	"time"
)

const (
	checkInterval = 250 * time.Millisecond
	// startTimeout is how long the first frame may take, including a cold start of ffmpeg.
	startTimeout = time.Minute
	// pipelineFrames is how many frames a decoder and an encoder may hold without being behind. At
	// a low frame rate they span seconds.
	pipelineFrames = 8
)

// rungLimits decide when a rung (one lower quality) has failed.
type rungLimits struct {
	maxLag       time.Duration // how far the rung may be behind the source
	lagTimeout   time.Duration // how long the rung may exceed maxLag
	stallTimeout time.Duration // how long the rung may exceed maxLag without delivering a frame
	offerTimeout time.Duration // how long a node has to report its load or accept a rung
	flushTimeout time.Duration // how long the end of a session waits for the last frames
}

var defaultLimits = rungLimits{
	maxLag: 1500 * time.Millisecond, lagTimeout: 10 * time.Second, stallTimeout: 5 * time.Second,
	offerTimeout: 3 * time.Second, flushTimeout: 500 * time.Millisecond,
}

var errStalled = errors.New("the transcoder stopped responding")

// monitor watches the progress of a rung. It determines whether the rung is too slow, has stalled,
// or is only starting or catching up.
type monitor struct {
	rungLimits
	lastOnTime     time.Time // when the rung was last not behind
	lastProgress   time.Time // when it last delivered a frame or was not behind
	receivedFrames int
}

func newMonitor(l rungLimits, now time.Time) *monitor {
	return &monitor{rungLimits: l, lastOnTime: now, lastProgress: now}
}

// check returns errStalled or ErrOverloaded if the rung has failed. The arguments are the numbers
// of frames sent to and received from the worker, and the media time between the last frame sent
// and the last frame received.
func (m *monitor) check(now time.Time, sent, received int, lag time.Duration) error {
	behind := lag > m.maxLag && sent-received > pipelineFrames
	if !behind || received > m.receivedFrames {
		m.lastProgress, m.receivedFrames = now, received
	}
	timeout := m.stallTimeout
	if received == 0 {
		timeout = startTimeout
	}
	// Before the first frame, ffmpeg is still starting, which does not count as an overload.
	if !behind || received == 0 {
		m.lastOnTime = now
	}
	switch {
	case now.Sub(m.lastProgress) > timeout:
		return errStalled
	case now.Sub(m.lastOnTime) > m.lagTimeout:
		return ErrOverloaded
	}
	return nil
}
