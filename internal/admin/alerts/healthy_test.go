package alerts

import "testing"

func TestOngoingFailure(t *testing.T) {
	m := New(Options{Checks: newChecks("a", nil)})
	for p, want := range map[Problem]bool{
		{Kind: "disk_full"}:                true,
		{Kind: "node_error"}:               true,
		{Kind: "source_lost", Seconds: 15}: true,
		{Kind: "source_lost", Seconds: 3}:  false,
		{Kind: "wrong_key", Warning: true}: false,
		{Kind: "unchecked", Warning: true}: true,
		{Kind: "repaired"}:                 false,
	} {
		if got := m.isOngoingFailure(p); got != want {
			t.Errorf("%+v: got %v", p, got)
		}
	}
}
