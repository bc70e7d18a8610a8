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
