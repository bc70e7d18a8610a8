//go:build linux

package acceptance

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// declarations returns the outputs and the withdrawals that the product declares. Tests in
// internal/app compare the golden files with a running node.
func (s *outputSite) declarations(t *testing.T) (all []string) {
	for _, route := range slices.Concat(s.routes.mounted, s.routes.operations) {
		all = append(all, "route "+route)
	}
	for _, kind := range readLines(t, "internal/app/testdata/grants.golden") {
		all = append(all, "grant "+kind)
	}
	for _, name := range s.routes.settings { // every job belongs to one
		all = append(all, "setting "+name)
	}
	for _, line := range readLines(t, "internal/app/testdata/commands.golden") {
		effect, isEffect := strings.CutPrefix(line, "effect ")
		if isEffect && (strings.Contains(effect, "withdraws=always") || strings.Contains(effect, "withdraws=sometimes")) {
			command, _, _ := strings.Cut(effect, "/")
			all = append(all, "command "+command)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// checkCoverage fails for a declaration that has no probe that has seen a mark, no withdrawal that
// tries it, and no reason to need neither.
func (s *outputSite) checkCoverage(t *testing.T) {
	covered := map[string]bool{}
	for _, subject := range s.subjects {
		for seen := range subject.before {
			covered["route "+seen.output] = true
			for _, declaration := range probedDeclarations[seen.output] {
				covered[declaration] = true
			}
		}
	}
	for _, w := range allWithdrawals {
		for _, declaration := range w.declarations {
			covered[declaration] = true
		}
	}
	for _, line := range readLines(t, "internal/acceptance/testdata/unprobed.txt") {
		if declaration, isListed := strings.CutPrefix(line, "\t"); isListed {
			covered[declaration] = true
		}
	}
	for _, declaration := range s.declarations(t) {
		if !covered[declaration] {
			t.Error(coverageAdvice(declaration))
		}
	}
}

func coverageAdvice(declaration string) string {
	need := "a probe that sees a mark"
	if strings.HasPrefix(declaration, "command ") {
		need = "an entry in allWithdrawals"
	}
	return fmt.Sprintf("%s needs %s, or a reason in testdata/unprobed.txt", declaration, need)
}

// probedDeclarations lists what the probes try, by their name. A GET route that subject.crawl
// requests needs no entry.
var probedDeclarations = map[string][]string{
	"parts":           {"route /static/streaming-playlists/hls/"},
	"rendition parts": {"setting ladder"},
	"CDN segments":    {"route /cdn/", "grant cdn"},
	"mesh":            {"route /mesh/{stream}/{rendition}"},
	"WHEP":            {"route /whep/"},
	"WebSocket":       {"route /moq/"},
	"radio":           {"route /listen/"},
	"captions":        {"route GET /captions/{id}/events", "setting captions"},
	"torrent":         {"route GET /lazy-static/torrents/"},
	"relay":           {"grant relay"},
	"restream":        {"grant restream", "setting restream"},
	"fallback":        {"grant fallback", "setting fallback"},
	"webhook":         {"grant webhook"},
	"WebDAV":          {"grant publishing account"},
}
