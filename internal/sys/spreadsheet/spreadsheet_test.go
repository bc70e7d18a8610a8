package spreadsheet

import "testing"

func TestText(t *testing.T) {
	for cell, want := range map[string]string{
		"Nina - Feeling Good": "Nina - Feeling Good", "": "", "夜曲": "夜曲",
		`=HYPERLINK("x")`: `'=HYPERLINK("x")`, "+44 - Baby": "'+44 - Baby", "-M-": "'-M-", "@home": "'@home",
		"a; =1+1": "a;' =1+1", "a\n=1+1": "a\n'=1+1", "007": "'007", "3/4": "'3/4", "1e5": "'1e5",
		"=1+1": "'=1+1", "\t=1+1": "'\t=1+1", "True": "'True", "May 4": "'May 4", "4 July": "'4 July", "3 AM": "'3 AM", "May": "May", "Track 1": "Track 1",
	} {
		if got := Text(cell); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
