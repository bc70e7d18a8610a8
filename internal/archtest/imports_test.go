//shoal:test norace

package archtest

import (
	"slices"
	"strings"
	"testing"
)

// parts are the top-level folders that must not import each other.
var parts = []string{"ingest", "segmenter", "relay", "tracker", "cluster", "federation", "firmware", "deploy"}

// leaves are packages of shared types inside parts, which any package may import.
var leaves = []string{"tracker/wire", "cluster/state"}

// top lists, from the lowest up, the folders that may import the parts and the configuration.
var top = []string{"internal/admin", "internal/app", "internal/demo", "cmd"}

// only restricts packages to the listed Shoal imports.
var only = map[string][]string{
	"internal/media":      {},
	"internal/sys/obs":    {},
	"internal/live":       {"internal/media"},
	"internal/api/schema": {},
	"internal/api": {
		"cluster/state", "internal/api/schema", "internal/media", "internal/network/fetch", "internal/network/httpd",
		"internal/catalog", "internal/catalog/auth", "internal/catalog/siteconfig", "internal/catalog/streamconfig",
		"internal/catalog/grants", "internal/sys/effect/loss", "internal/sys/effect/precondition",
	},
}

// under reports whether path is folder or is inside it.
func under(path, folder string) bool { return path == folder || strings.HasPrefix(path, folder+"/") }

// part returns the part that a path belongs to, or "".
func part(path string) string {
	for _, p := range parts {
		if under(path, p) {
			return p
		}
	}
	return ""
}

// rank returns the position of a path's folder in top, starting at 1, or 0 for any other path.
func rank(path string) int {
	return 1 + slices.IndexFunc(top, func(folder string) bool { return under(path, folder) })
}

// importViolation returns why one package may not import another, or "" if it may. Paths are
// relative to the module, and inTest selects the rules for _test.go files.
func importViolation(from, to string, inTest bool) string {
	if under(to, "internal/app/apptest") && !inTest {
		return "apptest is for tests"
	}
	if under(to, "internal/bench") && !under(from, "internal/bench") {
		return "the benchmarks are a program, not a library"
	}
	if rank(to) > 0 && !under(to, "cmd") {
		if inTest || rank(from) >= rank(to) || under(from, "internal/testkit") {
			return ""
		}
		return "only tests may import against the order " + strings.Join(top, ", ")
	}
	if !inTest && breaksLayers(from, to) {
		return "a layer may import only its own folder, lower layers and cluster/state"
	}
	// internal/bench is a program, too: it fills a node's state before it measures it.
	if (rank(from) > 0 || from == "internal/bench") && !under(to, "internal/testkit") {
		return ""
	}
	if list, ok := only[from]; ok && !inTest && !slices.Contains(list, to) {
		return "this package may import only " + strings.Join(append([]string{"the standard library"}, list...), ", ")
	}
	switch {
	case under(to, "cmd"):
		return "commands must not be imported"
	case under(to, "internal/testkit") && !inTest && !under(from, "internal/testkit"):
		return "testkit is for tests"
	case slices.Contains(leaves, to), under(from, "internal/testkit"):
		return ""
	case part(to) != "" && part(from) != "" && part(from) != part(to) && !(inTest && under(to, "cluster/fsm")):
		return "parts do not import each other: declare an interface and let internal/app supply it"
	case inTest && under(to, "cluster/fsm"):
		return "" // tests of replicated state need an FSM without a log
	case inTest && playsRemoteInstance(from, to):
		return ""
	case inTest && from == "internal/acceptance" && (under(to, "relay/mesh") || to == "relay/volunteer/link"):
		return "" // the end-to-end tests play a dishonest relay
	case inTest && from == "internal/acceptance" && (to == "firmware/helper" || to == "firmware/provision"):
		return "" // and the appliance's root process
	case part(to) != "" && under(from, "internal") && from != "internal/config":
		return "internal packages do not import parts: move shared types to internal"
	case part(from) != "" && (under(to, "internal/web") || under(to, "internal/config")):
		return "parts import neither the web UI nor the whole configuration: internal/app supplies what they need"
	}
	return ""
}

// playsRemoteInstance reports whether an import lets a test of whole nodes play a remote instance.
func playsRemoteInstance(from, to string) bool {
	startsNodes := from == "internal/web" || from == "internal/acceptance"
	return startsNodes && (to == "federation/activitypub" || to == "federation/actors/actorstest")
}

func TestImports(t *testing.T) {
	for _, p := range packages(t) {
		from := strings.TrimPrefix(p.ImportPath, module+"/")
		for _, group := range []struct {
			imports []string
			inTest  bool
		}{{p.Imports, false}, {p.TestImports, true}, {p.XTestImports, true}} {
			for _, path := range group.imports {
				to, inModule := strings.CutPrefix(path, module+"/")
				if !inModule || to == from {
					continue
				}
				if reason := importViolation(from, to, group.inTest); reason != "" {
					t.Errorf("%s imports %s: %s", from, to, reason)
				}
			}
		}
	}
}

// TestImportRules checks the rules against known examples.
func TestImportRules(t *testing.T) {
	for _, tc := range []struct {
		from, to string
		code     bool // allowed in non-test code
		test     bool // allowed in tests
	}{
		{"ingest/rtmp", "ingest/guard", true, true},
		{"ingest/rtmp", "segmenter/cutter", false, false},
		{"ingest/rtmp", "cluster/session", false, false},
		{"ingest/rtmp", "cluster/state", true, true},
		{"relay/mesh", "tracker/wire", true, true},
		{"relay/mesh", "tracker/swarm", false, false},
		{"relay/hls", "internal/live", true, true},
		{"relay/hls", "internal/web", false, false},
		{"relay/hls", "internal/config", false, false},
		{"relay/hls", "internal/testkit", false, true},
		{"relay/hls", "internal/testkit/fixture", false, true},
		{"relay/hls", "relayer", true, true},
		{"internal/catalog", "cluster/state", true, true},
		{"internal/catalog", "cluster/fsm", false, true},
		{"internal/catalog", "cluster/fsm/fsmtest", false, true},
		{"federation/rest", "cluster/fsm/fsmtest", false, true},
		{"internal/config", "relay/hls", true, true},
		{"internal/web", "relay/hls", false, false},
		{"internal/web", "internal/live", true, true},
		{"internal/media", "internal/sys/obs", false, true},
		{"internal/live", "internal/media", true, true},
		{"internal/live", "internal/sys/obs", false, true},
		{"internal/live", "internal/testkit", false, true},
		{"internal/testkit", "relay/hls", true, true},
		{"internal/web", "cmd/shoal", false, false},
		{"internal/storage/blob", "internal/live", true, true},
		{"internal/live/broadcast", "internal/storage/blob", false, true},
		{"internal/event/languages", "internal/live/broadcast", true, true},
		{"internal/event/talks", "internal/storage/blob", false, true},
		{"internal/simulate/viewer", "internal/catalog", false, true},
		{"internal/catalog/auth", "internal/catalog", true, true},
		{"internal/catalog", "internal/config", false, true},
		{"internal/network/uplink", "internal/media", true, true},
		{"internal/media/codec", "internal/network/httpd", false, true},
		{"internal/sys/sandbox", "internal/network/listen", false, true},
		{"ingest/pull", "internal/api", true, true},
		{"internal/catalog/plugins", "internal/api", true, true},
		{"internal/api", "internal/catalog/auth", true, true},
		{"internal/api", "internal/catalog/plugins", false, true},
		{"internal/api", "federation/rest", false, false},
		{"internal/network/httpd", "internal/api", false, true},
		{"internal/app", "relay/hls", true, true},
		{"internal/app", "internal/testkit/node", false, true},
		{"internal/admin/doctor", "internal/bench/load", false, false},
		{"internal/admin/doctor", "relay/hls", true, true},
		{"internal/admin/doctor", "internal/config", true, true},
		{"internal/admin/doctor", "internal/admin/alerts", true, true},
		{"internal/admin/doctor", "internal/app", false, true},
		{"internal/app", "internal/admin/alerts", true, true},
		{"internal/live/broadcast", "internal/admin/alerts", false, true},
		{"relay/hls", "internal/admin/alerts", false, true},
		{"internal/demo", "internal/app", true, true},
		{"internal/app", "internal/demo", false, true},
		{"cmd/shoal", "internal/demo", true, true},
		{"internal/web", "internal/app", false, true},
		{"relay/hls", "internal/app", false, true},
		{"cmd/shoal", "internal/app", true, true},
		{"cmd/shoal", "internal/app/apptest", false, true},
		{"cmd/shoal", "relay/hls", true, true},
		{"cmd/shoal", "internal/web", true, true},
	} {
		for inTest, allowed := range map[bool]bool{false: tc.code, true: tc.test} {
			if reason := importViolation(tc.from, tc.to, inTest); (reason == "") != allowed {
				t.Errorf("%s imports %s (in a test: %v): %q; want allowed: %v", tc.from, tc.to, inTest, reason, allowed)
			}
		}
	}
	if importViolation("cmd/shoal", "internal/testkit", false) == "" || importViolation("cmd/shoal", "internal/testkit", true) != "" {
		t.Error("cmd/shoal and testkit")
	}
}
