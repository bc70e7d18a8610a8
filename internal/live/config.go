package live

import (
	"errors"
	"fmt"
	"time"
)

// Config sets how much of each stream is kept in memory.
type Config struct {
	// Window is the duration of media to keep.
	Window time.Duration `yaml:"window"`
	// Bytes is the size of media to keep. Whichever of Window and Bytes is reached first applies.
	Bytes int `yaml:"bytes"`
	// Floor is the minimum duration to keep, so that a lagging player can still fetch the segments
	// that were listed. It overrides Bytes, up to four times that size.
	Floor time.Duration `yaml:"floor"`
	// Listed is the duration of media that playlists list. It is less than Window, because a
	// segment must stay available after it leaves the playlist (RFC 8216, section 6.2.2). Playlists
	// list at most half of the media in memory, but that rule never shortens them below 12 s.
	Listed time.Duration `yaml:"listed"`
}

// DefaultConfig returns a Config that keeps up to 60 s or 12 MiB of media, but at least 20 s.
// Playlists list 30 s.
func DefaultConfig() Config {
	return Config{Window: time.Minute, Bytes: 12 << 20, Floor: 20 * time.Second, Listed: 30 * time.Second}
}

// Validate reports all errors in c.
func (c Config) Validate() error {
	var errs []error
	between := func(key string, v, lo, hi time.Duration) {
		if v < lo || v > hi {
			errs = append(errs, fmt.Errorf("%s is %v: must be between %v and %v", key, v, lo, hi))
		}
	}
	between("floor", c.Floor, 12*time.Second, 10*time.Minute)
	between("window", c.Window, max(c.Floor, 12*time.Second), time.Hour)
	// A playlist must list at least three target durations (RFC 8216, section 6.2.2), and delta
	// updates need more than CAN-SKIP-UNTIL, which is six.
	between("listed", c.Listed, 6*TargetDuration, max(c.Window, 6*TargetDuration))
	if c.Bytes < 1<<20 || c.Bytes > 1<<30 {
		errs = append(errs, fmt.Errorf("bytes is %d: must be between 1 MiB (%d) and 1 GiB (%d)", c.Bytes, 1<<20, 1<<30))
	}
	return errors.Join(errs...)
}
