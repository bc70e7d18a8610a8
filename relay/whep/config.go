package whep

import "fmt"

// Config limits WHEP playback.
type Config struct {
	// MaxConnections bounds the sessions on this node. Zero disables WHEP.
	MaxConnections int `yaml:"max_connections"`
}

// DefaultConfig returns a high limit, so that in practice the node's measured load limits the
// sessions.
func DefaultConfig() Config { return Config{MaxConnections: 1000} }

// Validate reports an invalid limit.
func (c Config) Validate() error {
	if c.MaxConnections < 0 || c.MaxConnections > 10_000 {
		return fmt.Errorf("max_connections is %d: must be between 0 and 10000", c.MaxConnections)
	}
	return nil
}
