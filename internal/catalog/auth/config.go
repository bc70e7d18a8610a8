package auth

import (
	"errors"
	"fmt"
	"time"
)

// Config sets the lifetimes of tokens.
type Config struct {
	Access  time.Duration `yaml:"access"`  // access tokens, which must then be refreshed
	Refresh time.Duration `yaml:"refresh"` // refresh tokens; an unused login ends after this
	Media   time.Duration `yaml:"media"`   // tokens in links to non-public media
}

// DefaultConfig has PeerTube's defaults (config/default.yaml, oauth2.token_lifetime,
// and VIDEO_TOKEN).
func DefaultConfig() Config {
	return Config{Access: 24 * time.Hour, Refresh: 14 * 24 * time.Hour, Media: 8 * time.Hour}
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
	check("access", c.Access, time.Minute, year)
	check("refresh", c.Refresh, max(c.Access, time.Minute), year)
	check("media", c.Media, mediaExpiryStep, maxMediaTTL)
	return errors.Join(errs...)
}
