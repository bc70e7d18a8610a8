package moq

import "fmt"

// Config limits push playback.
type Config struct {
	// MaxConnections bounds this node's WebTransport and WebSocket sessions together. Zero disables
	// both transports.
	MaxConnections int `yaml:"max_connections"`
}

// DefaultConfig returns the highest allowed limit, so that in practice the node's measured load
// limits the sessions.
func DefaultConfig() Config { return Config{MaxConnections: 10_000} }

// Validate reports an invalid limit.
func (c Config) Validate() error {
	if c.MaxConnections < 0 || c.MaxConnections > 10_000 {
		return fmt.Errorf("max_connections is %d: must be between 0 and 10000", c.MaxConnections)
	}
	return nil
}
