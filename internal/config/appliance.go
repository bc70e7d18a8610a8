package config

import (
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"strings"
)

// Appliance configures the features of the appliance image.
type Appliance struct {
	// Helper is the path of shoal-helper's socket, or "" if this is not an appliance.
	Helper string `yaml:"helper"`
	// UpdateURL is the URL of the update bundle, which the node downloads at an admin's request.
	// "{board}" stands for the board's name. The update manifest is in the same directory.
	UpdateURL string `yaml:"update_url"`
}

// Validate reports a helper path that is not absolute, or an invalid update URL.
func (a Appliance) Validate() error {
	if a.Helper != "" && !filepath.IsAbs(a.Helper) {
		return fmt.Errorf("helper is %q: must be the absolute path of a socket", truncate(a.Helper))
	}
	if a.UpdateURL != "" && !isUpdateURL(a.UpdateURL) {
		return errors.New("update_url must be an http or https URL without a username or password")
	}
	return nil
}

// isUpdateURL reports whether text is an HTTP or HTTPS URL without credentials.
func isUpdateURL(text string) bool {
	u, err := url.Parse(strings.ReplaceAll(text, "{board}", "board"))
	if err != nil {
		return false
	}
	return u.Host != "" && u.User == nil && (u.Scheme == "http" || u.Scheme == "https")
}
