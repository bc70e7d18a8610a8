package blob

import (
	"errors"
	"fmt"
)

// Config sets how much disk space recordings leave free.
type Config struct {
	// Reserve is the number of bytes to leave free, so that the database always has room.
	Reserve int64 `yaml:"reserve_bytes"`
	// ReservePercent is the space to leave free, as a percentage of the disk. The larger of Reserve
	// and ReservePercent applies.
	ReservePercent float64 `yaml:"reserve_percent"`
}

// DefaultConfig reserves 256 MiB or 2 % of the disk, whichever is more.
func DefaultConfig() Config { return Config{Reserve: 256 << 20, ReservePercent: 2} }

// Validate reports all errors in c.
func (c Config) Validate() error {
	var errs []error
	if c.Reserve < 0 || c.Reserve > 1<<50 {
		errs = append(errs, fmt.Errorf("reserve_bytes is %d: must be between 0 and %d", c.Reserve, int64(1)<<50))
	}
	// The negated form also rejects NaN.
	if !(c.ReservePercent >= 0 && c.ReservePercent <= 90) {
		errs = append(errs, fmt.Errorf("reserve_percent is %v: must be between 0 and 90", c.ReservePercent))
	}
	return errors.Join(errs...)
}
