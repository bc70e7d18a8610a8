package viewer

import (
	"errors"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/simulate/viewer/stats"
)

// Counters aggregates all viewers' statistics between On and Off. The zero value is ready to use.
type Counters struct {
	enabled atomic.Bool

	Requests      atomic.Int64
	Bytes         atomic.Int64 // bytes of response bodies
	PlaylistBytes atomic.Int64 // the playlists' share of Bytes
	Errors        atomic.Int64 // requests that failed or had a status other than 200
	Skips         atomic.Int64 // times that a viewer fell behind the oldest listed segment
	Stalls        atomic.Int64 // times that a simulated player ran out of media
	StallTime     atomic.Int64 // total duration of the stalls, in nanoseconds

	// FrameLatency is the time from sending a frame until a viewer with Options.ReadMarks has
	// received the timestamp mark embedded in that frame. It measures video, or audio if there is
	// no video.
	FrameLatency stats.Histogram
	// PlayerLatency is the simulated player's latency, including stalls. Each viewer with
	// Options.ReadMarks adds one value when it ends. It is recorded even after Off.
	PlayerLatency stats.Histogram
	// PartFetch and PlaylistFetch are the times of whole requests; the time for a playlist includes
	// the wait for the next part.
	PartFetch, PlaylistFetch stats.Histogram

	mu     sync.Mutex
	causes map[string]int
}

// On starts counting.
func (c *Counters) On() { c.enabled.Store(true) }

// Off ends counting.
func (c *Counters) Off() { c.enabled.Store(false) }

// maxCauses limits the number of distinct errors that are kept.
const maxCauses = 20

func (c *Counters) recordError(err error) {
	if !c.enabled.Load() {
		return
	}
	c.Errors.Add(1)
	cause := err.Error()
	if i := strings.LastIndex(cause, ": "); i >= 0 && !errors.Is(err, errStatus) {
		cause = cause[i+2:] // without addresses and names, which differ for each viewer
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.causes == nil {
		c.causes = map[string]int{}
	}
	if len(c.causes) < maxCauses || c.causes[cause] > 0 {
		c.causes[cause]++
	}
}

// ErrorCauses returns the error counts by innermost message.
func (c *Counters) ErrorCauses() map[string]int {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := map[string]int{}
	maps.Copy(out, c.causes)
	return out
}

func (c *Counters) recordRequest(bytes int64, playlist bool, elapsed time.Duration) {
	if !c.enabled.Load() {
		return
	}
	c.Requests.Add(1)
	c.Bytes.Add(bytes)
	if playlist {
		c.PlaylistBytes.Add(bytes)
		c.PlaylistFetch.Add(elapsed)
	} else {
		c.PartFetch.Add(elapsed)
	}
}
