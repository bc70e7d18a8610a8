package forwarded

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
)

func hops(lines ...string) []netip.Addr {
	return slices.Collect(Hops(http.Header{"X-Forwarded-For": lines}))
}

var examples = map[string]string{
	"198.51.100.7":                     "[198.51.100.7]",
	"198.51.100.7:50123":               "[198.51.100.7]",
	"2001:db8::7":                      "[2001:db8::7]",
	"2001:db8::7:5012":                 "[2001:db8::7:5012]",
	"[2001:db8::7]":                    "[2001:db8::7]",
	"[2001:db8::7]:50123":              "[2001:db8::7]",
	"[fe80::7%12]:50123":               "[fe80::7]",
	"[::ffff:198.51.100.7]:1":          "[198.51.100.7]",
	"198.51.100.7:1 ,\t10.0.0.2:2,::1": "[::1 10.0.0.2 198.51.100.7]",
	"198.51.100.7:65536":               "[invalid IP]",
	"198.51.100.7:":                    "[invalid IP]",
	"example.org:80":                   "[invalid IP]",
	"unknown,10.0.0.2,":                "[invalid IP 10.0.0.2 invalid IP]",
	"":                                 "[invalid IP]",
}

func TestHops(t *testing.T) {
	for header, want := range examples {
		if got := fmt.Sprint(hops(header)); got != want {
			t.Errorf("%q: got %s, want %s", header, got, want)
		}
	}
}

// FuzzHops checks that nothing that a client sends can change the entry that a proxy appends.
func FuzzHops(f *testing.F) {
	for header := range examples {
		f.Add(header)
	}
	f.Fuzz(func(t *testing.T, sent string) {
		const appended = "203.0.113.5:4000"
		got := hops(sent + ", " + appended)
		if len(got) != strings.Count(sent, ",")+2 || got[0].String() != "203.0.113.5" {
			t.Fatalf("got %v", got)
		}
		if twoLines := hops(sent, appended); !slices.Equal(twoLines, got) {
			t.Errorf("got %v from one line, and %v from two", got, twoLines)
		}
		for _, hop := range got {
			if hop.Is4In6() || hop.Zone() != "" {
				t.Errorf("%v is not canonical", hop)
			}
		}
	})
}
