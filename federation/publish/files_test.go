package publish

import (
	"slices"
	"testing"

	"shoal/internal/catalog"
)

func TestFileSizes(t *testing.T) {
	v := &catalog.Video{Recordings: []catalog.Recording{{Bytes: 1050, Height: 720}}}
	for _, tc := range []struct {
		name        string
		main, audio int64
		want        []int64
	}{
		{"exact", 930, 100, []int64{930, 100}},
		{"no separate audio", 1030, 0, []int64{1030}},
		{"headers exceed the tolerance", 800, 100, []int64{800, 201}},
		{"unknown", 0, 0, []int64{1050}},
	} {
		p := &Publisher{FileSizes: func(*catalog.Video) (int64, int64) { return tc.main, tc.audio }}
		var got []int64
		for _, f := range p.files(v) {
			got = append(got, f.Size)
		}
		if !slices.Equal(got, tc.want) {
			t.Errorf("%s: sizes %v, want %v", tc.name, got, tc.want)
		}
	}
}
