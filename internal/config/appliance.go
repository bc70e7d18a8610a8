package config

import (
	"fmt"
	"path/filepath"
)

// Appliance configures the features of the appliance image.
type Appliance struct {
	// Helper is the path of shoal-helper's socket, or "" if this is not an appliance.
	Helper string `yaml:"helper"`
}

// Validate reports a helper path that is not absolute.
func (a Appliance) Validate() error {
	if a.Helper != "" && !filepath.IsAbs(a.Helper) {
		return fmt.Errorf("helper is %q: must be the absolute path of a socket", cut(a.Helper))
	}
	return nil
}
