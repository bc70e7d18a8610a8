package poster

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/color"
	"image/gif"
	"image/jpeg"
	"image/png"
	"io"

	"golang.org/x/image/webp"
)

// Limits for uploaded images.
const (
	// MaxBytes is the maximum file size.
	MaxBytes = 8 << 20
	// MaxPixels is the maximum of width times height.
	MaxPixels = 8_000_000
	// minSide is the minimum width and height. Anything smaller is a tracking pixel or a mistake.
	minSide = 16
	// maxScans limits the scans of a JPEG. A scan can take as few as 24 bytes but cost 7 ms to
	// decode. Encoders write about ten scans. Some phones append a video to a photo, and its bytes
	// can look like a hundred more scans.
	maxScans = 300
)

// Errors that the uploader can correct.
var (
	ErrFormat = errors.New("unsupported or corrupt image: upload a JPEG, PNG, WebP or GIF file")
	ErrSize   = fmt.Errorf("the image must be at most 8 MB and 8 megapixels, and at least %d pixels wide and high", minSide)
)

// FromImage creates thumbnails from a JPEG, PNG, WebP or GIF image. It applies the Exif orientation
// and drops all metadata, such as location, time and camera. An error wraps ErrFormat or ErrSize if
// the image is rejected, and otherwise comes from r.
func FromImage(r io.Reader) (Set, error) {
	return withImage(r, func(src image.Image) (Set, error) {
		return encodeSet(scaleToPreview(src))
	})
}

// withImage decodes an image file of at most MaxBytes and calls f, both while holding renderLock.
func withImage[T any](r io.Reader, f func(image.Image) (T, error)) (none T, err error) {
	b, err := io.ReadAll(io.LimitReader(r, MaxBytes+1))
	if err != nil {
		return none, fmt.Errorf("read image: %w", err)
	}
	if len(b) > MaxBytes {
		return none, fmt.Errorf("read image: more than %d bytes: %w", MaxBytes, ErrSize)
	}
	renderLock <- struct{}{}
	defer func() { <-renderLock }()
	src, err := decode(b)
	if err != nil {
		return none, fmt.Errorf("read image: %w", err)
	}
	return f(src)
}

// decode checks an image's dimensions and then decodes it.
func decode(b []byte) (image.Image, error) {
	// A file without one of the other signatures is treated as JPEG.
	decodeConfig, decodeImage, orient := jpeg.DecodeConfig, jpeg.Decode, orientation(b)
	switch {
	case bytes.HasPrefix(b, []byte("\x89PNG")):
		decodeConfig, decodeImage, orient = png.DecodeConfig, png.Decode, upright
	case bytes.HasPrefix(b, []byte("GIF8")):
		// Only the first frame is decoded.
		decodeConfig, decodeImage, orient = gif.DecodeConfig, gif.Decode, upright
	case bytes.HasPrefix(b, []byte("RIFF")):
		decodeConfig, decodeImage, orient = webpConfig, webp.Decode, upright
	}
	// A JPEG starts with ff d8, and each of its scans with ff da.
	if n := bytes.Count(b, []byte("\xff\xda")); bytes.HasPrefix(b, []byte("\xff\xd8")) && n > maxScans {
		return nil, fmt.Errorf("%w (%d scans)", ErrFormat, n)
	}
	config, err := decodeConfig(bytes.NewReader(b))
	if err != nil {
		return nil, fmt.Errorf("%w (%w)", ErrFormat, err)
	}
	limit := MaxPixels
	switch config.ColorModel {
	case color.RGBA64Model, color.NRGBA64Model, color.Gray16Model:
		limit /= 2 // 16-bit pixels need twice the memory
	}
	if config.Width < minSide || config.Height < minSide || config.Height > limit/config.Width {
		return nil, fmt.Errorf("%d x %d pixels: %w", config.Width, config.Height, ErrSize)
	}
	img, err := decodeImage(bytes.NewReader(b))
	if err != nil {
		return nil, fmt.Errorf("%w (%w)", ErrFormat, err)
	}
	// Check the size again, because a GIF's first frame can be smaller than the canvas checked above.
	if r := img.Bounds(); r.Dx() < minSide || r.Dy() < minSide {
		return nil, fmt.Errorf("%d x %d pixels: %w", r.Dx(), r.Dy(), ErrSize)
	}
	return orient.apply(img), nil
}
