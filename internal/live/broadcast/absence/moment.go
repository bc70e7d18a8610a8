package absence

import (
	"fmt"
	"io/fs"
	"strings"
	"time"

	"shoal/internal/sys/clock"
)

// Moment is a reading of all of a node's clocks, which another process can compare with its own.
type Moment struct {
	Wall time.Time `json:"wall"`
	// Confirmed is set if Wall is known to be right. Otherwise it is usually behind, because a board
	// boots with the last time that it saved.
	Confirmed bool `json:"confirmed,omitempty"`
	// Boot identifies the machine's current boot, to which Uptime refers. It is "" if unknown.
	Boot   string        `json:"boot,omitempty"`
	Uptime time.Duration `json:"uptime,omitempty"`
}

// Estimate is a duration that may be only a hint.
type Estimate struct {
	Duration time.Duration
	Certain  bool
}

// Since returns the time from an earlier moment to m.
func (m Moment) Since(earlier Moment) Estimate {
	wall := m.Wall.Sub(earlier.Wall)
	wentBack := wall < -clock.Tolerance
	switch {
	case m.Confirmed && earlier.Confirmed && !wentBack:
		return Estimate{Duration: wall, Certain: true}
	case m.Boot != "" && m.Boot == earlier.Boot:
		return Estimate{Duration: m.Uptime - earlier.Uptime, Certain: true}
	case wentBack:
		return Estimate{}
	}
	// The earlier clock may have been behind, which makes the time look longer than it was. If the
	// current clock is right and the time still looks short, it certainly was short. promptReturn is
	// the limit for "short": the time within which an encoder that kept retrying is back.
	return Estimate{Duration: wall, Certain: m.Confirmed && wall <= promptReturn}
}

// ReadBoot returns the boot ID and the uptime of a Linux machine, or zero values.
func ReadBoot(root fs.FS) (boot string, uptime time.Duration) {
	id, err := fs.ReadFile(root, "proc/sys/kernel/random/boot_id")
	if err != nil {
		return "", 0
	}
	text, err := fs.ReadFile(root, "proc/uptime")
	if err != nil {
		return "", 0
	}
	var seconds float64
	if _, err := fmt.Sscan(string(text), &seconds); err != nil {
		return "", 0
	}
	return strings.TrimSpace(string(id)), time.Duration(seconds * float64(time.Second))
}
