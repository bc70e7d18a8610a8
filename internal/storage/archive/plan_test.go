package archive

import "testing"

func TestNames(t *testing.T) {
	used := names{}
	for _, tc := range []struct{ title, want string }{
		{"Q&A: what now?", "Q&A- what now-"},
		{"q&a/ what now*", "q&a- what now- (2)"},
		{"Q&A- what now- (2)", "Q&A- what now- (2) (2)"},
		{"Caf\u00e9", "Café"},
		{"Cafe\u0301", "Café (2)"},
		{`..\..\notes`, "_-..-notes"},
		{"=1+1", "_=1+1"},
		{"Aux", "_Aux"},
		{"con.2030", "_con.2030"},
		{"Concert", "Concert"},
		{"...", "video"},
	} {
		if got := used.add(tc.title); got != tc.want {
			t.Errorf("%q: got %q, want %q", tc.title, got, tc.want)
		}
	}
}
