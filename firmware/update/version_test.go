package update_test

import (
	"testing"

	"shoal/firmware/update"
)

func TestIsNewer(t *testing.T) {
	for _, tc := range []struct {
		a, b string
		want bool
	}{
		{"0.10.0", "0.9.9", true},
		{"1.0.1", "1.0", true},
		{"1.0", "1.0.0-rc1", true},
		{"1.1~rc1", "1.0", true},
		{"1.0.0", "1.0", false},
		{"1.0+local", "1.0", false},
		{"1.0-rc2", "1.0-rc1", false},
		{"2.0", "9f09750f", false},
		{"2.0<b>", "1.0", false},
		{"2..0", "1.0", false},
		{"1.0", "", false},
	} {
		if got := update.IsNewer(tc.a, tc.b); got != tc.want || update.IsNewer(tc.b, tc.a) {
			t.Errorf("IsNewer(%q, %q) = %t, want %t, and false in reverse", tc.a, tc.b, got, tc.want)
		}
	}
}

// A cycle would let a board update for ever.
func FuzzIsNewer(f *testing.F) {
	f.Add("1.0.1", "1.0", "1.0.0-rc1+x")
	f.Fuzz(func(t *testing.T, a, b, c string) {
		if !update.IsNewer(a, b) {
			return
		}
		if update.IsNewer(b, a) || update.IsNewer(b, c) && !update.IsNewer(a, c) {
			t.Errorf("%q, %q and %q have no order", a, b, c)
		}
	})
}
