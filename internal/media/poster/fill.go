package poster

import (
	"bytes"
	"fmt"
	"image"
	"image/jpeg"
	"io"

	"golang.org/x/image/draw"
)

// OutputSize gives the dimensions and the file size limit of an image that Fill creates.
type OutputSize struct {
	Width, Height int // pixels
	MaxBytes      int // maximum file size in bytes
}

// jpegQualities are tried in order until the file is small enough. The lowest quality is enough
// even for an image of random noise.
var jpegQualities = []int{jpegQuality, 60, 40, 20, 5, 1}

// Fill scales and center-crops an image to one JPEG per OutputSize. Transparent areas become white,
// because most logos are designed for a white background. Each result is derived from the previous
// result, so the largest OutputSize must come first. Formats, limits and errors are those of
// FromImage.
func Fill(r io.Reader, fits ...OutputSize) ([][]byte, error) {
	return withImage(r, func(src image.Image) (all [][]byte, err error) {
		all = make([][]byte, len(fits))
		for i, f := range fits {
			if all[i], src, err = f.fill(src); err != nil {
				return nil, err
			}
		}
		return all, nil
	})
}

// fill returns src scaled and cropped to f, both as a JPEG file and as an image.
func (f OutputSize) fill(src image.Image) (file []byte, scaled image.Image, err error) {
	dst := image.NewRGBA(image.Rect(0, 0, f.Width, f.Height))
	draw.Draw(dst, dst.Bounds(), image.White, image.Point{}, draw.Src)
	w, h := float64(src.Bounds().Dx()), float64(src.Bounds().Dy())
	scale := min(w/float64(f.Width), h/float64(f.Height))
	resample(dst, dst.Bounds(), src, centred(src.Bounds(), float64(f.Width)*scale, float64(f.Height)*scale))
	file, err = encodeWithin(dst, f.MaxBytes)
	return file, dst, err
}

// encodeWithin returns a JPEG of the best quality that needs at most limit bytes. If none is small
// enough, it returns the one of the lowest quality.
func encodeWithin(i image.Image, limit int) ([]byte, error) {
	var out bytes.Buffer
	for _, q := range jpegQualities {
		out.Reset()
		if err := jpeg.Encode(&out, i, &jpeg.Options{Quality: q}); err != nil {
			return nil, fmt.Errorf("encode image: %w", err)
		}
		if out.Len() <= limit {
			break
		}
	}
	return out.Bytes(), nil
}
