package hls

import (
	"errors"
	"fmt"
	"math"
	"time"

	"shoal/internal/live"
)

// HoldFor is the timeout of a blocking request, which waits for a playlist update or a part. It is
// three target durations (draft-pantos-hls-rfc8216bis, section 6.2.5.2).
const HoldFor = 3 * live.TargetDuration

// Config holds the settings for live HLS.
type Config struct {
	// PartHoldBack is how far players should stay from the end of a playlist, in part targets. The
	// standard's minimum is 3. Higher values trade latency for smoother playback on bad networks.
	PartHoldBack float64 `yaml:"part_hold_back"`
	// MaxHeld limits the number of blocking requests that the server holds at one time.
	// MaxHeldPerLive limits that number for each stream. Each request costs a connection and about
	// 20 KB, and a viewer has one or two such requests open.
	MaxHeld        int `yaml:"max_held"`
	MaxHeldPerLive int `yaml:"max_held_per_live"`
}

// DefaultConfig returns settings for a board with 1 GB of memory.
func DefaultConfig() Config {
	return Config{PartHoldBack: 3, MaxHeld: 10_000, MaxHeldPerLive: 5_000}
}

// Validate reports all invalid fields at once.
func (c Config) Validate() error {
	var errs []error
	if !(c.PartHoldBack >= 3 && c.PartHoldBack <= 30) {
		errs = append(errs, fmt.Errorf("part_hold_back is %v: must be between 3 and 30 part targets", c.PartHoldBack))
	}
	if c.MaxHeld < 1 || c.MaxHeld > 1_000_000 {
		errs = append(errs, fmt.Errorf("max_held is %d: must be between 1 and 1,000,000", c.MaxHeld))
	}
	if c.MaxHeldPerLive < 1 || c.MaxHeldPerLive > c.MaxHeld {
		errs = append(errs, fmt.Errorf("max_held_per_live is %d: must be between 1 and max_held (%d)", c.MaxHeldPerLive, c.MaxHeld))
	}
	return errors.Join(errs...)
}

func (c Config) partHoldBack(target time.Duration) time.Duration {
	return time.Duration(math.Round(c.PartHoldBack * float64(target)))
}
