package poster

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/jpeg"

	"golang.org/x/image/draw"
	"golang.org/x/image/math/f64"
)

// Thumbnail dimensions in pixels. They match PeerTube's THUMBNAILS_SIZE and PREVIEWS_SIZE
// (server/core/initializers/constants.ts).
const (
	MiniatureWidth, MiniatureHeight = 280, 157
	PreviewWidth, PreviewHeight     = 850, 480
)

// Set is a video's thumbnail in both sizes, as JPEG.
type Set struct {
	Miniature []byte // for lists
	Preview   []byte // for the player before it plays
}

// jpegQuality is the JPEG quality. At 90, files are a third larger with no visible gain.
const jpegQuality = 80

// renderLock serializes decoding and scaling, because an 8-megapixel image takes up to 32 MB, and
// more while it is decoded.
var renderLock = make(chan struct{}, 1)

// resample draws part of src over part of dst. It is slower than draw.BiLinear.Scale, but needs no
// scratch buffer, which would take 20 MB for a 720p frame and 50 MB for a photo.
func resample(dst *image.RGBA, to image.Rectangle, src image.Image, from image.Rectangle) {
	x, y := float64(to.Dx())/float64(from.Dx()), float64(to.Dy())/float64(from.Dy())
	srcToDst := f64.Aff3{
		x, 0, float64(to.Min.X) - x*float64(from.Min.X),
		0, y, float64(to.Min.Y) - y*float64(from.Min.Y),
	}
	draw.BiLinear.Transform(dst, srcToDst, src, from, draw.Over, nil)
}

// scaleToPreview scales src to the preview size.
func scaleToPreview(src image.Image) *image.RGBA {
	preview := image.NewRGBA(image.Rect(0, 0, PreviewWidth, PreviewHeight))
	draw.Draw(preview, preview.Bounds(), image.NewUniform(colorBackground), image.Point{}, draw.Src)
	from, to := cropOrLetterbox(src.Bounds(), preview.Bounds())
	resample(preview, to, src, from)
	return preview
}

// encodeSet creates a Set from an image of the preview size.
func encodeSet(preview *image.RGBA) (Set, error) {
	miniature := image.NewRGBA(image.Rect(0, 0, MiniatureWidth, MiniatureHeight))
	draw.CatmullRom.Scale(miniature, miniature.Bounds(), preview, preview.Bounds(), draw.Src, nil)
	var s Set
	for _, output := range []struct {
		dst   *[]byte
		image *image.RGBA
	}{{&s.Miniature, miniature}, {&s.Preview, preview}} {
		var b bytes.Buffer
		if err := jpeg.Encode(&b, output.image, &jpeg.Options{Quality: jpegQuality}); err != nil {
			return Set{}, fmt.Errorf("encode thumbnail: %w", err)
		}
		*output.dst = b.Bytes()
	}
	return s, nil
}

// maxCropped is the largest fraction of an image that may be cropped to fill the frame. 4:3 and
// cinema formats are cropped, while square and portrait images get bars.
const maxCropped = 0.27

// cropOrLetterbox returns the part of src to draw and its position in frame.
func cropOrLetterbox(src, frame image.Rectangle) (from, to image.Rectangle) {
	w, h := float64(src.Dx()), float64(src.Dy())
	fw, fh := float64(frame.Dx()), float64(frame.Dy())
	// There are two ways to scale. fillScale makes src cover the whole frame, and cropped is the
	// fraction of src that is then cut off. fitScale makes all of src fit inside the frame, which
	// leaves bars. The first values are for a source that is narrower in shape than the frame; they
	// are replaced if it is wider.
	wide := w*fh > h*fw
	fillScale, cropped := fw/w, 1-w*fh/(h*fw) // when scaled to the frame's width
	fitScale := fh / h
	if wide {
		fillScale, cropped = fh/h, 1-h*fw/(w*fh)
		fitScale = fw / w
	}
	if cropped <= maxCropped {
		return centred(src, fw/fillScale, fh/fillScale), frame
	}
	return src, centred(frame, w*fitScale, h*fitScale)
}

// centred returns a w by h rectangle at the center of the given rectangle.
// Each side is rounded, and kept between one pixel and the size of bounds.
func centred(bounds image.Rectangle, w, h float64) image.Rectangle {
	dx := min(max(int(w+0.5), 1), bounds.Dx())
	dy := min(max(int(h+0.5), 1), bounds.Dy())
	at := bounds.Min.Add(image.Pt((bounds.Dx()-dx)/2, (bounds.Dy()-dy)/2))
	return image.Rectangle{at, at.Add(image.Pt(dx, dy))}
}

// Colors of the dark theme (internal/web/ui/style/base.css).
var (
	colorBackground = color.RGBA{0x05, 0x14, 0x1a, 0xff}
	colorRaised     = color.RGBA{0x12, 0x30, 0x3a, 0xff}
	colorAccent     = color.RGBA{0x63, 0xe2, 0xd2, 0xff}
	colorText       = color.RGBA{0xe8, 0xf3, 0xf4, 0xff}
	colorMuted      = color.RGBA{0x9d, 0xba, 0xc1, 0xff}
)
