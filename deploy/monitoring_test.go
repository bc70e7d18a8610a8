package deploy

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

// promtool is installed by "make deps".
const promtool = "../build/tools/promtool"

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	assert.NoError(t, err)
	return string(text)
}

//shoal:test ci norace
func TestAlerts(t *testing.T) {
	run(t, promtool, "test", "rules", "monitoring/alerts_test.yaml")
	tests := read(t, "monitoring/alerts_test.yaml")
	for _, m := range regexp.MustCompile(`alert: (\w+)`).FindAllStringSubmatch(read(t, "monitoring/alerts.yaml"), -1) {
		if !strings.Contains(tests, `"`+m[1]+`"`) {
			t.Errorf("%s has no test", m[1])
		}
	}
}

//shoal:test ci norace
func TestDashboardQueriesParse(t *testing.T) {
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	if err := json.Unmarshal([]byte(read(t, "monitoring/dashboard.json")), &dashboard); err != nil || len(dashboard.Panels) == 0 {
		t.Fatalf("%d panels, %v", len(dashboard.Panels), err)
	}
	rules := []byte("groups:\n- name: dashboard\n  rules:\n")
	for i, panel := range dashboard.Panels {
		for j, target := range panel.Targets {
			expr := strings.ReplaceAll(target.Expr, "$__rate_interval", "1m")
			rules = fmt.Appendf(rules, "  - {record: panel%d_%d, expr: %q}\n", i, j, expr)
		}
	}
	file := filepath.Join(t.TempDir(), "rules.yaml")
	assert.NoError(t, os.WriteFile(file, rules, 0o600))
	run(t, promtool, "check", "rules", file)
}

func TestMonitoringUsesRealMetrics(t *testing.T) {
	known := read(t, "../internal/acceptance/testdata/compat/metrics.golden")
	for _, file := range []string{"monitoring/alerts.yaml", "monitoring/dashboard.json"} {
		for _, name := range regexp.MustCompile(`shoal_\w+`).FindAllString(read(t, file), -1) {
			if !strings.Contains(known, name+"{") {
				t.Errorf("%s uses the unknown metric %s", file, name)
			}
		}
	}
}
