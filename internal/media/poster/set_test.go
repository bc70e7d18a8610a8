package poster

import (
	"image"
	"runtime"
	"testing"

	"golang.org/x/image/draw"

	"shoal/internal/testkit/assert"
)

// TestThumbnailMemory checks that scaling needs little memory beyond its result.
func TestThumbnailMemory(t *testing.T) {
	frame := quarters(1280, 720)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := encodeSet(scaleToPreview(frame))
	assert.NoError(t, err)
	runtime.ReadMemStats(&after)
	if got := after.TotalAlloc - before.TotalAlloc; got > 7<<20 {
		t.Errorf("a thumbnail allocated %d bytes, want at most 7 MiB", got)
	}
}

func BenchmarkThumbnail(b *testing.B) {
	for name, src := range map[string]image.Image{
		"frame": quarters(1280, 720),
		"photo": image.NewYCbCr(image.Rect(0, 0, 3264, 2448), image.YCbCrSubsampleRatio420),
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				_, err := encodeSet(scaleToPreview(src))
				assert.NoError(b, err)
			}
		})
	}
}

// TestResample checks that resample gives the same pixels as draw.BiLinear.Scale, at the edges too.
func TestResample(t *testing.T) {
	for _, size := range []image.Point{{16, 16}, {333, 77}, {101, 640}, {850, 480}, {1280, 720}} {
		src := quarters(size.X, size.Y)
		frame := image.Rect(0, 0, PreviewWidth, PreviewHeight)
		from, to := cropOrLetterbox(src.Rect, frame)
		got, want := image.NewRGBA(frame), image.NewRGBA(frame)
		resample(got, to, src, from)
		draw.BiLinear.Scale(want, to, src, from, draw.Over, nil)
		for i := range want.Pix {
			if g, w := got.Pix[i], want.Pix[i]; max(g, w)-min(g, w) > 1 {
				t.Fatalf("source %v: byte %d is %d, want %d", size, i, g, w)
			}
		}
	}
}
