package webhooks

import (
	"testing"

	"shoal/internal/sys/health"
)

func TestOnlyLastingFailuresAreProblems(t *testing.T) {
	delivered := Delivery{State: Delivered, Attempts: 3, Status: 200}
	offline := Delivery{State: Pending, Attempts: 5, Reason: "dns"}
	for name, c := range map[string]struct {
		attempted   []Delivery
		wantProblem bool
	}{
		"first failure":      {attempted: []Delivery{{State: Pending, Attempts: 1, Status: 502}, delivered}},
		"second failure":     {attempted: []Delivery{{State: Pending, Attempts: 2, Status: 502}, delivered}, wantProblem: true},
		"no Internet":        {attempted: []Delivery{offline}},
		"test while offline": {attempted: []Delivery{{Event: Test, State: Failed, Attempts: 1, Reason: "dns"}}},
		"lost event":         {attempted: []Delivery{offline, {State: Failed, Attempts: 9, Reason: "dns"}}, wantProblem: true},
	} {
		r := resultOf("id", c.attempted)
		if r.IsProblem() != c.wantProblem || r.State == health.Good {
			t.Errorf("%s: got %+v", name, r)
		}
	}
}
