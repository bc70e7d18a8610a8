package copies

import (
	"errors"
	"fmt"
)

// Config says how many copies there are to be, and how fast they are made.
type Config struct {
	// Copies is on how many nodes a recording is to be, if there are so many: 1 to 8.
	Copies int `yaml:"copies"`
	// Rate bounds what this node fetches from others for that, in bytes/s: 16 KiB/s to 1 GiB/s. Viewers come first.
	Rate int64 `yaml:"copy_rate"`
}

// DefaultConfig is two copies, made with 4 MiB/s: an hour of 6 Mbit/s in 11 minutes, and a third of a board's 100 Mbit/s.
func DefaultConfig() Config { return Config{Copies: 2, Rate: 4 << 20} }

// Validate reports all mistakes at once.
func (c Config) Validate() error {
	var errs []error
	if c.Copies < 1 || c.Copies > 8 {
		errs = append(errs, fmt.Errorf("copies is %d: must be between 1 and 8", c.Copies))
	}
	if c.Rate < 16<<10 || c.Rate > 1<<30 {
		errs = append(errs, fmt.Errorf("copy_rate is %d: must be between %d and %d bytes/s", c.Rate, 16<<10, 1<<30))
	}
	return errors.Join(errs...)
}
