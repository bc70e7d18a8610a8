package limit

import (
	"errors"
	"fmt"
	"time"
)

// Config holds the limits of one protocol's listener.
type Config struct {
	// MaxConnections limits all connections, whether or not they are publishing.
	MaxConnections int `yaml:"max_connections"`
	// MaxPending limits the connections that are not publishing yet. At the limit, a new connection
	// evicts the oldest pending connection, provided that it has been pending for at least a
	// second.
	MaxPending int `yaml:"max_pending"`
	// MaxPendingPerAddress is the same limit for one IPv4 address or IPv6 /64.
	MaxPendingPerAddress int `yaml:"max_pending_per_address"`
	// PublishTimeout is how long an encoder may take from connecting to publishing.
	PublishTimeout time.Duration `yaml:"publish_timeout"`
	// IdleTimeout is how long an encoder may send no media.
	IdleTimeout time.Duration `yaml:"idle_timeout"`
	// MaxBitRate limits an encoder's sustained rate, in bit/s. Bursts of up to 10 s of data at this
	// rate are allowed.
	MaxBitRate int `yaml:"max_bit_rate"`
}

// DefaultConfig returns limits for a small board. A pending connection uses at most about 120 KB,
// so 64 of them stay below 8 MB. A real encoder is pending for about 50 ms, so 24 per address
// allows for a whole venue reconnecting after a power cut.
func DefaultConfig() Config {
	return Config{
		MaxConnections:       256,
		MaxPending:           64,
		MaxPendingPerAddress: 24,
		PublishTimeout:       10 * time.Second,
		IdleTimeout:          30 * time.Second,
		MaxBitRate:           10_000_000,
	}
}

// Validate reports all invalid fields at once.
func (c Config) Validate() error {
	var errs []error
	atLeast := func(name string, value, minimum int) {
		if value < minimum {
			errs = append(errs, fmt.Errorf("%s is %d: must be at least %d", name, value, minimum))
		}
	}
	within := func(name string, value, minimum, limit time.Duration) {
		if value < minimum || value > limit {
			errs = append(errs, fmt.Errorf("%s is %v: must be between %v and %v", name, value, minimum, limit))
		}
	}
	atLeast("max_connections", c.MaxConnections, 1)
	atLeast("max_pending", c.MaxPending, 1)
	atLeast("max_pending_per_address", c.MaxPendingPerAddress, 1)
	within("publish_timeout", c.PublishTimeout, 100*time.Millisecond, time.Minute)
	within("idle_timeout", c.IdleTimeout, 100*time.Millisecond, 10*time.Minute)
	atLeast("max_bit_rate", c.MaxBitRate, 64_000)
	return errors.Join(errs...)
}
