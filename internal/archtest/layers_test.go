//shoal:test norace

package archtest

import (
	"slices"
	"strings"
	"testing"
)

// layers ranks the folders of internal/. Folders of equal rank import each other only if they are
// partners.
var layers = map[string]int{
	"sys":      1,
	"media":    2,
	"network":  3,
	"catalog":  4,
	"api":      4,
	"simulate": 4,
	"live":     5,
	"event":    5,
	"storage":  6,
}

// partners lists the folders that may import each other. Package api builds on the core of catalog
// (see only), and the other catalog packages declare their routes with it. An event's features build
// on broadcasts, and a broadcast's register reads the talks.
var partners = map[string]string{"catalog": "api", "api": "catalog", "live": "event", "event": "live"}

// aboveLayers lists the remaining folders of internal/, which no layer may import.
var aboveLayers = []string{"admin", "app", "demo", "config", "web", "testkit", "acceptance", "archtest", "bench", "tools"}

// internalFolder returns the folder of internal/ that contains a package, or "".
func internalFolder(path string) string {
	rest, ok := strings.CutPrefix(path, "internal/")
	if !ok {
		return ""
	}
	folder, _, _ := strings.Cut(rest, "/")
	return folder
}

// breaksLayers reports whether an import by non-test code violates the order of the layers.
func breaksLayers(from, to string) bool {
	importer, imported := internalFolder(from), internalFolder(to)
	if layers[importer] == 0 || importer == imported || to == "cluster/state" {
		return false
	}
	if imported != "" && partners[importer] == imported {
		return false
	}
	return layers[imported] == 0 || layers[imported] >= layers[importer]
}

func TestEveryInternalPackageHasALayer(t *testing.T) {
	for _, p := range packages(t) {
		folder := internalFolder(strings.TrimPrefix(p.ImportPath, module+"/"))
		if folder != "" && layers[folder] == 0 && !slices.Contains(aboveLayers, folder) {
			t.Errorf("%s is in no layer: move it into an existing folder of internal/", p.ImportPath)
		}
	}
}
