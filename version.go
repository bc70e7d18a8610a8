// Package shoal holds the version of the source tree. The program is in cmd/shoal.
package shoal

import (
	_ "embed"
	"strings"
)

//go:embed VERSION
var versionFile string

// Version returns the content of the VERSION file, such as "1.2.0".
func Version() string { return strings.TrimSpace(versionFile) }
