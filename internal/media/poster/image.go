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

// Bounds of an image that somebody sends.
const (
	// MaxBytes is how large its file may be.
	MaxBytes = 8 << 20
	// MaxPixels is how many pixels it may have.
	MaxPixels = 8_000_000
	// minSide is the least that its sides may have: less is a tracking pixel, or a mistake.
	minSide = 16
	// maxScans is how many passes over its pixels a JPEG may have: each may cost 7 ms, and has 24 bytes. Encoders make some ten; the film
	// that a phone hangs on behind may look like a hundred.
	maxScans = 300
)

// Errors that are the sender's to mend.
var (
	ErrFormat = errors.New("unsupported or corrupt image: upload a JPEG, PNG, WebP or GIF file")
	ErrSize   = fmt.Errorf("the image must be at most 8 MB and 8 megapixels, and at least %d pixels wide and high", minSide)
)

// FromImage makes a set of a JPEG, PNG, WebP or GIF image. What it says beside the picture (place, time, camera) is dropped; only how
// it is to be turned is heeded. The error wraps ErrFormat or ErrSize if the image cannot be taken, otherwise it is r's.
func FromImage(r io.Reader) (Set, error) {
	b, err := readAll(r)
	if err != nil {
		return Set{}, err
	}
	turn <- struct{}{}
	defer func() { <-turn }()
	src, err := decode(b)
	if err != nil {
		return Set{}, fmt.Errorf("read image: %w", err)
	}
	return encode(frame(src))
}

// readAll reads an image's file, if it is not too large.
func readAll(r io.Reader) ([]byte, error) {
	b, err := io.ReadAll(io.LimitReader(r, MaxBytes+1))
	if err != nil {
		return nil, fmt.Errorf("read image: %w", err)
	}
	if len(b) > MaxBytes {
		return nil, fmt.Errorf("read image: more than %d bytes: %w", MaxBytes, ErrSize)
	}
	return b, nil
}

// decode decodes an image, if its dimensions are such that it may be.
func decode(b []byte) (image.Image, error) {
	header, read, turned := jpeg.DecodeConfig, jpeg.Decode, orientation(b)
	switch {
	case bytes.HasPrefix(b, []byte("\x89PNG")):
		header, read, turned = png.DecodeConfig, png.Decode, upright
	case bytes.HasPrefix(b, []byte("GIF8")):
		header, read, turned = gif.DecodeConfig, gif.Decode, upright // its first picture
	case bytes.HasPrefix(b, []byte("RIFF")):
		header, read, turned = webpConfig, webp.Decode, upright
	}
	if n := bytes.Count(b, []byte("\xff\xda")); bytes.HasPrefix(b, []byte("\xff\xd8")) && n > maxScans {
		return nil, fmt.Errorf("%w (%d scans)", ErrFormat, n)
	}
	c, err := header(bytes.NewReader(b))
	if err != nil {
		return nil, fmt.Errorf("%w (%w)", ErrFormat, err)
	}
	limit := MaxPixels
	switch c.ColorModel {
	case color.RGBA64Model, color.NRGBA64Model, color.Gray16Model:
		limit /= 2 // each takes twice the memory
	}
	if c.Width < minSide || c.Height < minSide || c.Height > limit/c.Width {
		return nil, fmt.Errorf("%d x %d pixels: %w", c.Width, c.Height, ErrSize)
	}
	i, err := read(bytes.NewReader(b))
	if err != nil {
		return nil, fmt.Errorf("%w (%w)", ErrFormat, err)
	}
	if r := i.Bounds(); r.Dx() < minSide || r.Dy() < minSide { // the first picture of a GIF may be a part
		return nil, fmt.Errorf("%d x %d pixels: %w", r.Dx(), r.Dy(), ErrSize)
	}
	return turned.apply(i), nil
}
