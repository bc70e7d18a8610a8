package main

import (
	"cmp"

	tree "shoal"
)

// Build settings, which internal/tools/build.sh sets with the linker's -X flag.
var (
	// version overrides the version in the VERSION file.
	version string
	// sourceURL is where users can get this build's source code (AGPL-3.0, section 13).
	sourceURL string
	// updateURL is used if appliance.update_url is empty.
	updateURL string
)

func init() { version = cmp.Or(version, tree.Version()) }
