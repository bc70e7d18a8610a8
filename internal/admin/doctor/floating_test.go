//shoal:test norace

package doctor

import (
	"strings"
	"testing"

	"shoal/cluster/floating"
	"shoal/internal/config"
	"shoal/internal/network/control"
)

func TestFloatingIP(t *testing.T) {
	held := &control.FloatingIP{Address: "192.0.2.50", Name: "live.local", Holder: "left"}
	denied := &control.FloatingIP{Address: "192.0.2.50", Problems: []control.FloatingIPProblem{
		{Node: "left", Code: floating.NoPrivilege, Text: "no permission"},
	}}
	for _, test := range []struct {
		configured string
		running    *control.FloatingIP
		want       []string
	}{
		{"", nil, []string{"skip"}},
		{"2001:db8:5::50", nil, []string{"FAIL", "not a host address", "nodes' subnet"}},
		{"", held, []string{"ok", "left holds 192.0.2.50"}},
		{"192.0.2.51", held, []string{"WARN", "but the cluster uses 192.0.2.50"}},
		{"", denied, []string{"FAIL", "left: no permission", "CAP_NET_ADMIN"}},
	} {
		c := &checker{cfg: &config.Config{Cluster: config.Cluster{VirtualIP: test.configured}}, floating: test.running}
		var out strings.Builder
		for _, r := range c.checkFloatingIP() {
			printResult(&out, "floating IP", r)
		}
		for _, want := range test.want {
			if !strings.Contains(out.String(), want) {
				t.Errorf("the report lacks %q:\n%s", want, &out)
			}
		}
	}
}
