package golden

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// recorder collects errors instead of failing the test.
type recorder struct {
	testing.TB
	errors string
}

func (r *recorder) Errorf(format string, args ...any) { r.errors += fmt.Sprintf(format, args...) }

func TestAppendOnly(t *testing.T) {
	defer func(old bool) { *update = old }(*update)
	for _, tt := range []struct {
		name, lines         string
		update              bool
		wantError, wantFile string
	}{
		{"reordered", "c a a", false, "", "a\nc\n"},
		{"added", "a b c", false, `"b" is new`, "a\nc\n"},
		{"added with update", "c b a", true, "", "a\nb\nc\n"},
		{"removed", "a", false, `"c" was removed`, "a\nc\n"},
		{"removed with update", "a", true, `"c" was removed`, "a\nc\n"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			*update = true
			AppendOnly(t, "list.golden", []string{"a", "c"})

			*update = tt.update
			r := &recorder{TB: t}
			AppendOnly(r, "list.golden", strings.Fields(tt.lines))
			if (r.errors == "") != (tt.wantError == "") || !strings.Contains(r.errors, tt.wantError) {
				t.Errorf("errors = %q, want %q", r.errors, tt.wantError)
			}
			if got, err := os.ReadFile("testdata/list.golden"); err != nil || string(got) != tt.wantFile {
				t.Errorf("file = %q, %v; want %q", got, err, tt.wantFile)
			}
		})
	}
}
