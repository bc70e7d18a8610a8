package poster

import (
	"bytes"
	"errors"
	"image"
	"image/color"
	"image/jpeg"
	"math/rand/v2"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestFill(t *testing.T) {
	noise := image.NewRGBA(image.Rect(0, 0, 150, 150))
	rng := rand.NewChaCha8([32]byte{})
	_, err := rng.Read(noise.Pix)
	assert.NoError(t, err)
	fits := []OutputSize{{150, 150, 3_000}, {48, 48, 5_000}}
	for name, c := range map[string]struct {
		input   []byte
		corners [4]color.Color // nil for any
	}{
		"wide":        {asJPEG(t, quarters(200, 100)), [4]color.Color{red, green, blue, white}},
		"upright":     {asPNG(t, quarters(75, 225)), [4]color.Color{red, green, blue, white}},
		"small":       {asPNG(t, quarters(20, 20)), [4]color.Color{red, green, blue, white}},
		"noise":       {asPNG(t, noise), [4]color.Color{}},
		"transparent": {asPNG(t, image.NewNRGBA(image.Rect(0, 0, 100, 100))), [4]color.Color{color.White, color.White, color.White, color.White}},
	} {
		files, err := Fill(bytes.NewReader(c.input), fits...)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		for i, f := range fits {
			got, err := jpeg.Decode(bytes.NewReader(files[i]))
			if err != nil || got.Bounds() != image.Rect(0, 0, f.Width, f.Height) || len(files[i]) > f.MaxBytes {
				t.Errorf("%s: %d bytes for %+v, %v", name, len(files[i]), f, err)
				continue
			}
			for n, want := range c.corners {
				if at := got.At(f.Width/4+n%2*f.Width/2, f.Height/4+n/2*f.Height/2); want != nil && !near(at, want) {
					t.Errorf("%s: corner %d of %+v is %v, want %v", name, n, f, at, want)
				}
			}
		}
	}
}

// TestFillRefuses checks that oversized images are rejected before decoding.
func TestFillRefuses(t *testing.T) {
	for name, c := range map[string]struct {
		input []byte
		want  error
	}{
		"a bomb":    {withDeclaredSize(asPNG(t, quarters(20, 20)), 60_000, 60_000), ErrSize},
		"no image":  {[]byte("An image"), ErrFormat},
		"too large": {make([]byte, MaxBytes+1), ErrSize},
	} {
		if _, err := Fill(bytes.NewReader(c.input), OutputSize{48, 48, 5000}); !errors.Is(err, c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
