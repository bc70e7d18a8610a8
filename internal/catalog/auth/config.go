package auth

import (
	"errors"
	"fmt"
	"time"
)

// Config sets the lifetimes of tokens.
type Config struct {
	AccessTTL  time.Duration `yaml:"access"`  // access tokens, which must then be refreshed
	RefreshTTL time.Duration `yaml:"refresh"` // refresh tokens; an unused login ends after this
	MediaTTL   time.Duration `yaml:"media"`   // tokens in links to non-public media
	// WeakHashes makes new password hashes cheap to compute. It is for tests, and has no key or flag.
	WeakHashes bool `yaml:"-"`
}

// hashCost returns the parameters of new password hashes.
func (c Config) hashCost() argonParams {
	if c.WeakHashes {
		return argonParams{memory: 64, time: 1, threads: 1}
	}
	return defaultCost
}

// DefaultConfig has PeerTube's defaults (config/default.yaml, oauth2.token_lifetime,
// and VIDEO_TOKEN).
func DefaultConfig() Config {
	return Config{AccessTTL: 24 * time.Hour, RefreshTTL: 14 * 24 * time.Hour, MediaTTL: 8 * time.Hour}
}

// Validate reports all invalid fields at once.
func (c Config) Validate() error {
	var errs []error
	check := func(name string, d, minimum, limit time.Duration) {
		if d < minimum || d > limit {
			errs = append(errs, fmt.Errorf("%s is %v: must be between %v and %v", name, d, minimum, limit))
		}
	}
	const year = 365 * 24 * time.Hour
	check("access", c.AccessTTL, time.Minute, year)
	check("refresh", c.RefreshTTL, max(c.AccessTTL, time.Minute), year)
	check("media", c.MediaTTL, mediaExpiryStep, maxMediaTTL)
	return errors.Join(errs...)
}
