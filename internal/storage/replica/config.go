package replica

import (
	"errors"
	"fmt"
)

// Config sets the number of replicas and the rate of replication.
type Config struct {
	// Copies is the number of replicas of each recording, from 1 to 8. A cluster with fewer nodes
	// keeps fewer replicas.
	Copies int `yaml:"copies"`
	// Rate limits this node's replication transfers, in bytes per second, to leave bandwidth for
	// viewers. The range is 16 KiB/s to 1 GiB/s.
	Rate int64 `yaml:"copy_rate"`
}

// DefaultConfig returns two replicas and 4 MiB/s. At that rate, an hour of 6 Mbit/s video is copied
// in 11 minutes, using a third of a 100 Mbit/s link.
func DefaultConfig() Config { return Config{Copies: 2, Rate: 4 << 20} }

// Validate reports all errors in c.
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
