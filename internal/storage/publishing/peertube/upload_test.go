package peertube

import "testing"

func FuzzStoredBytes(f *testing.F) {
	for _, header := range []string{"", "bytes=0--1", "bytes=0-98", "bytes=0-99", "bytes=5-9", "bytes=0-9223372036854775807"} {
		f.Add(header)
	}
	f.Fuzz(func(t *testing.T, header string) {
		stored, err := storedBytes(header, 100)
		if err == nil && (stored < 0 || stored >= 100) {
			t.Errorf("%q: %d bytes of 100", header, stored)
		}
	})
}
