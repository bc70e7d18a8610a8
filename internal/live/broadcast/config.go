package broadcast

import (
	"errors"
	"fmt"
	"time"
)

// Config holds the timeouts for absent and silent encoders.
type Config struct {
	// Grace is how long a broadcast stays open after its encoder's connection is lost.
	Grace time.Duration `yaml:"grace"`
	// Takeover is how long an encoder may be silent before another encoder with the same key can
	// replace it, so that a dead connection cannot lock out its own encoder.
	Takeover time.Duration `yaml:"takeover"`
}

// DefaultConfig waits 60 s for a lost encoder and allows a takeover after 3 s of silence.
func DefaultConfig() Config { return Config{Grace: time.Minute, Takeover: 3 * time.Second} }

// Validate reports all errors in c.
func (c Config) Validate() error {
	var errs []error
	if c.Grace < 0 || c.Grace > time.Hour {
		errs = append(errs, fmt.Errorf("grace is %v: must be between 0s and 1h", c.Grace))
	}
	if c.Takeover < time.Second || c.Takeover > time.Minute {
		errs = append(errs, fmt.Errorf("takeover is %v: must be between 1s and 1m", c.Takeover))
	}
	return errors.Join(errs...)
}
