package recorder

import (
	"time"

	"shoal/internal/media"
)

// Config holds a recorder's options. The zero value records everything in the stream.
type Config struct {
	// From is the media sequence number of the first segment to record. Lower numbers belong to an
	// earlier broadcast.
	From uint64
	// Keep is the retention period of a recording that exists only for rewind (DVR). Older media
	// may be deleted. Zero keeps everything.
	Keep time.Duration
	// DropoutOf, if set, is the session of a show. While a show's source drops out, viewers get
	// fallback media, which the show's own recording omits. With DropoutOf, the recorder writes
	// only that fallback media.
	DropoutOf string
	// Room reports whether there is enough free disk space. Recording pauses while it returns
	// false. It is called up to eight times a second on the recorder's goroutine. If Room is nil,
	// the recorder assumes that there is always space.
	Room func() bool
	// Storage, if set, replaces the directory that is passed to Record. Recording pauses while it
	// is unavailable.
	Storage Storage
	// Watch, if set, is called on the recorder's goroutine before each use of the disk. The
	// recorder calls done when that use has ended.
	Watch func() (done func())
	// CachesSamples reports whether a new run (a set of files) may write to the recording's sample
	// cache. If it is nil, every run does.
	CachesSamples func() bool
	// Languages, if set, supplies further renditions.
	Languages Languages
	// Metrics is shared by all recordings, and may be nil.
	Metrics *Metrics
}

// Intervals and batch limits.
const (
	// pollInterval is the interval at which the stream's windows are polled. All recorders poll at
	// the same instant, because a wake-up costs more than a poll.
	pollInterval = 250 * time.Millisecond
	// writeInterval is how long parts are buffered before they are written. A SIGKILL loses less
	// than pollInterval + writeInterval, which is under a second.
	writeInterval = 700 * time.Millisecond
	// batchBytes is the amount of buffered media that forces a write. It is the size of an SD
	// card's erase block.
	batchBytes = 4 << 20
	// syncInterval is the fsync interval, which bounds what a power failure can lose.
	syncInterval = 10 * time.Second
	// retryDelay is the delay after a failed write, and the interval between checks of the Storage.
	retryDelay = 2 * time.Second
	// openWait is how long Record waits for the Storage.
	openWait = time.Second
	// fastPollThreshold is the amount of media per poll interval at which the recorder switches to
	// polling on every change. The window holds at least 20 s, so an encoder that sends a file at
	// 80 times real time would otherwise outrun the recorder.
	fastPollThreshold = 2 * time.Second
)

func (c *Config) hasRoom() bool { return c.Room == nil || c.Room() }

// omits reports whether a segment is left out on purpose.
func (c *Config) omits(s *media.Segment) bool {
	if c.DropoutOf == "" {
		return s.Unrecorded
	}
	fillsDropout := s.Unrecorded && s.Init.Reason == media.ReasonFallback
	return !fillsDropout
}

// rewindRuns is the number of runs (sets of files) in a recording with Config.Keep. The recording
// is split so that its oldest run can be deleted.
const rewindRuns = 6

// runDuration returns the duration after which a new run is started, or 0 for no limit if Keep is
// not set.
func (c *Config) runDuration() time.Duration {
	if c.Keep <= 0 {
		return 0
	}
	return max(c.Keep/rewindRuns, 30*time.Second)
}
