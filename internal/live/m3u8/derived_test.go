package m3u8

import "testing"

func FuzzParseDerived(f *testing.F) {
	for name, valid := range map[string]bool{
		"main-7-123.mp4": true, "main-7-123.ts": true, "main-7-123_4.mp4": true, "main-7.1.a_1-123_4.ts": true, "main-7.1.a_1-123.ts": true,
		"main-7-123_0.mp4": false, "main-7-123_04.ts": false, "main-7-123x2.ts": false, "main-7-123.1_4.mp4": false, "main-7-init0.ts": false,
	} {
		if _, ok := ParseDerivedName(name); ok != valid {
			f.Errorf("%s: valid is %v", name, ok)
		}
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, s string) {
		if d, ok := ParseDerivedName(s); ok && d.String() != s {
			t.Errorf("%q is another spelling of %q", s, d)
		}
	})
}
