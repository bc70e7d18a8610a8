package golden

import (
	"maps"
	"os"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestExceeded(t *testing.T) {
	defer func(old bool) { *update = old }(*update)
	const recorded = "a 2\nb 1\n"
	type counts = map[string]int
	for _, tt := range []struct {
		name         string
		counts       counts
		update       bool
		wantExceeded counts
		wantFile     string
	}{
		{"same", counts{"a": 2, "b": 1}, false, nil, recorded},
		{"lower", counts{"a": 1}, false, nil, recorded},
		{"lower with update", counts{"a": 1}, true, nil, "a 1\n"},
		{"higher and unlisted", counts{"a": 3, "b": 1, "c": 1}, false, counts{"a": 2, "c": 0}, recorded},
		{"higher and unlisted with update", counts{"a": 3, "b": 1, "c": 1}, true, counts{"a": 2, "c": 0}, recorded},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			write(t, "testdata/counts.golden", recorded)

			*update = tt.update
			if got := Exceeded(t, "counts.golden", tt.counts); !maps.Equal(got, tt.wantExceeded) {
				t.Errorf("Exceeded = %v, want %v", got, tt.wantExceeded)
			}
			got, err := os.ReadFile("testdata/counts.golden")
			assert.NoError(t, err)
			if string(got) != tt.wantFile {
				t.Errorf("file = %q, want %q", got, tt.wantFile)
			}
		})
	}
}
