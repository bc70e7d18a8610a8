package updatecheck

import (
	"regexp"
	"strings"

	"shoal/firmware/update"
)

// earlierHeading matches the line with which deploy/release/manifest.mjs starts an earlier release's section.
var earlierHeading = regexp.MustCompile(`(?m)^Version (\d\S*)$`)

// changesSince returns the part of a manifest's changelog that is new to any of the given versions.
func changesSince(changelog string, versions []string) string {
	// The sections are ordered newest first, so cut at the first release that every version
	// includes. match[0] is the start of the heading, and match[2:4] are the bounds of its version
	// number.
	for _, match := range earlierHeading.FindAllStringSubmatchIndex(changelog, -1) {
		release := changelog[match[2]:match[3]]
		if !isNewToAny(release, versions) {
			return strings.TrimSpace(changelog[:match[0]])
		}
	}
	return changelog
}

func isNewToAny(release string, versions []string) bool {
	for _, version := range versions {
		if update.IsNewer(release, version) {
			return true
		}
	}
	return false
}
