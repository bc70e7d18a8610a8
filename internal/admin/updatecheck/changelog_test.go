package updatecheck

import "testing"

func TestChangesSince(t *testing.T) {
	const (
		newest  = "Version 3 of the API"
		skipped = newest + "\n\nVersion 0.8.0\n\nBack up first"
		all     = skipped + "\n\nVersion 0.7.0\n\nOld news"
	)
	for _, tc := range []struct {
		versions []string
		want     string
	}{
		{[]string{"0.8.0"}, newest},
		{[]string{"0.8.0", "0.7.0"}, skipped},
		{[]string{"0.8.0-rc1"}, skipped},
		{[]string{"0.6.0"}, all},
	} {
		if got := changesSince(all, tc.versions); got != tc.want {
			t.Errorf("for %v: got %q, want %q", tc.versions, got, tc.want)
		}
	}
}
