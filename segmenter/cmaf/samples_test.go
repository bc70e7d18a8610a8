package cmaf

import (
	"reflect"
	"slices"
	"testing"

	"shoal/internal/media"
)

// FuzzSamples checks that media.Chunk.Samples reads what Chunk writes, and tolerates anything else.
func FuzzSamples(f *testing.F) {
	f.Add([]byte{1}, uint32(1024), int32(0), true)
	f.Add(Chunk(nil, 1, 1, 0, []Sample{{Duration: 1, Payload: []byte{1}}}), uint32(7), int32(-3000), false)
	f.Fuzz(func(t *testing.T, data []byte, duration uint32, offset int32, sync bool) {
		total := 0
		for s := range (&media.Chunk{Data: data}).Samples() {
			if total += len(s.Payload); total > len(data) {
				t.Fatal("samples are larger than their chunk")
			}
		}
		first, second := append([]byte{1}, data...), []byte{2}
		c := media.Chunk{DTS: 50, Data: Chunk(nil, 1, 1, 50, []Sample{{int64(duration), int64(offset), sync, first}, {1024, 0, true, second}})}
		next := 50 + int64(duration)
		want := []media.Sample{{DTS: 50, PTS: 50 + int64(offset), Payload: first}, {DTS: next, PTS: next, Payload: second}}
		if got := slices.Collect(c.Samples()); !reflect.DeepEqual(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}
