package live

import (
	"slices"
	"testing"

	"shoal/internal/media"
)

// TestMergeSegmentsIsContiguous checks that a merge never leaves a hole in the segment numbers,
// which a playlist cannot express.
func TestMergeSegmentsIsContiguous(t *testing.T) {
	init := &media.Init{}
	segments := func(numbers []uint64) (all []*media.Segment) {
		for _, n := range numbers {
			all = append(all, &media.Segment{Number: n, Init: init, Complete: true})
		}
		return all
	}
	for _, tc := range []struct {
		name           string
		incoming, want []uint64
	}{
		{"empty", nil, []uint64{10, 11}},
		{"far behind", []uint64{7, 8}, []uint64{10, 11}},
		{"just behind", []uint64{8, 9}, []uint64{8, 9, 10, 11}},
		{"overlapping", []uint64{11, 12}, []uint64{10, 11, 12}},
		{"just ahead", []uint64{12}, []uint64{10, 11, 12}},
		{"far ahead", []uint64{13}, []uint64{13}},
	} {
		r := &rendition{retained: segments([]uint64{10, 11})}
		var got []uint64
		for _, s := range r.mergeSegments(segments(tc.incoming)) {
			got = append(got, s.Number)
		}
		if !slices.Equal(got, tc.want) {
			t.Errorf("%s: got segments %v, want %v", tc.name, got, tc.want)
		}
	}
}
