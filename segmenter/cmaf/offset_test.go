package cmaf

import (
	"testing"

	"shoal/internal/media/bframes"
)

func FuzzFrameOffset(f *testing.F) {
	f.Add(int32(0), []byte{})
	f.Add(int32(18000), []byte("\x00\x00\x00\x1cmoof"))
	f.Add(int32(-3600), []byte("\xff\xff\xff\xffmoof"))
	f.Fuzz(func(t *testing.T, offset int32, data []byte) {
		bframes.CompositionOffset(data) // must not panic
		chunk := Chunk(nil, 1, 1, 90000, []Sample{{Duration: 3600, Offset: int64(offset), Payload: data}})
		if got := bframes.CompositionOffset(chunk); got != int64(offset) {
			t.Errorf("offset %d, want %d", got, offset)
		}
	})
}
