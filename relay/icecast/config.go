package icecast

import (
	"errors"
	"fmt"
)

// Config limits radio listeners.
type Config struct {
	// MaxListeners bounds this node's listeners. Zero disables /listen.
	MaxListeners int `yaml:"max_listeners"`
	// MaxPerAddress bounds the listeners from one IPv4 address or IPv6 /64.
	MaxPerAddress int `yaml:"max_per_address"`
}

// DefaultConfig limits listeners to half of the default HTTP connection limit, which leaves the
// other half for viewers.
func DefaultConfig() Config { return Config{MaxListeners: 5000, MaxPerAddress: 500} }

// Validate reports all invalid limits.
func (c Config) Validate() error {
	var errs []error
	if c.MaxListeners < 0 || c.MaxListeners > 1_000_000 {
		errs = append(errs, fmt.Errorf("max_listeners is %d: must be between 0 and 1000000", c.MaxListeners))
	}
	if c.MaxPerAddress < 1 {
		errs = append(errs, fmt.Errorf("max_per_address is %d: must be at least 1", c.MaxPerAddress))
	}
	return errors.Join(errs...)
}
