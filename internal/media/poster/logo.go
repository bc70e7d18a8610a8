package poster

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"io"

	"golang.org/x/image/draw"
)

// The largest size of a logo, in pixels.
const logoWidth, logoHeight = 640, 256

// IconSize is the width and height of a logo's icon, in pixels.
const IconSize = 256

// maxLogoBytes is the size above which a logo is stored with fewer colours.
const maxLogoBytes = 96 << 10

// ReadLogo decodes an image, crops its transparent margins and scales it down. Unlike Fill, it
// keeps the shape and the transparency. Its limits and errors are those of FromImage.
func ReadLogo(r io.Reader) (*image.NRGBA, error) {
	return withImage(r, func(src image.Image) (*image.NRGBA, error) {
		from := visibleBounds(src)
		if from.Empty() {
			return nil, fmt.Errorf("%w (it is entirely transparent)", ErrFormat)
		}
		scale := min(1, logoWidth/float64(from.Dx()), logoHeight/float64(from.Dy()))
		dst := image.NewNRGBA(image.Rect(0, 0, max(1, int(float64(from.Dx())*scale+0.5)), max(1, int(float64(from.Dy())*scale+0.5))))
		draw.BiLinear.Scale(dst, dst.Rect, src, from, draw.Src, nil)
		return dst, nil
	})
}

// visibleBounds returns the bounding box of the pixels that are not nearly transparent.
func visibleBounds(src image.Image) (visible image.Rectangle) {
	all := src.Bounds()
	if o, ok := src.(interface{ Opaque() bool }); ok && o.Opaque() {
		return all
	}
	row := image.NewAlpha(image.Rect(all.Min.X, 0, all.Max.X, 1))
	for y := all.Min.Y; y < all.Max.Y; y++ {
		draw.Draw(row, row.Rect, src, image.Pt(all.Min.X, y), draw.Src)
		for x, alpha := range row.Pix {
			if alpha > 8 {
				visible = visible.Union(image.Rect(all.Min.X+x, y, all.Min.X+x+1, y+1))
			}
		}
	}
	return visible
}

// LogoIcon centres a logo on a square.
func LogoIcon(logo *image.NRGBA, background color.Color) *image.NRGBA {
	dst := image.NewNRGBA(image.Rect(0, 0, IconSize, IconSize))
	draw.Draw(dst, dst.Rect, image.NewUniform(background), image.Point{}, draw.Src)
	w, h := float64(logo.Rect.Dx()), float64(logo.Rect.Dy())
	scale := 0.92 * IconSize / max(w, h) // leaves a margin of 4% on each side
	draw.BiLinear.Scale(dst, centred(dst.Rect, w*scale, h*scale), logo, logo.Rect, draw.Over, nil)
	return dst
}

// LogoPNG encodes a logo. If the file exceeds 96 KiB (maxLogoBytes), as a photograph may, the
// colour depth is reduced, to no fewer than five bits per channel.
func LogoPNG(img *image.NRGBA) ([]byte, error) {
	// Work on a copy, because the loop changes the pixels.
	img = &image.NRGBA{Pix: bytes.Clone(img.Pix), Stride: img.Stride, Rect: img.Rect}
	// Each round that gives too large a file clears one more low bit of every colour value.
	for mask := byte(0xfe); ; mask <<= 1 {
		var out bytes.Buffer
		if err := png.Encode(&out, img); err != nil {
			return nil, fmt.Errorf("encode logo: %w", err)
		}
		if out.Len() <= maxLogoBytes || mask == 0xf0 { // at 0xf0, only five bits are left
			return out.Bytes(), nil
		}
		for i := range img.Pix {
			if i%4 != 3 { // every fourth byte is alpha, which is kept
				img.Pix[i] &= mask
			}
		}
	}
}
