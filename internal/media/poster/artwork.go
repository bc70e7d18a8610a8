package poster

import (
	"image"
	"image/color"
	"io"

	"golang.org/x/image/draw"
	"golang.org/x/image/font"
)

// ArtworkSize is the width and height of podcast artwork, the least that Apple Podcasts accepts.
const ArtworkSize = 1400

// maxArtworkBytes keeps artwork small enough for podcast directories and the replicated state.
const maxArtworkBytes = 300_000

// Artwork crops an image to its central square and returns that as a JPEG. Its limits and errors
// are those of FromImage.
func Artwork(r io.Reader) ([]byte, error) {
	return withImage(r, func(src image.Image) ([]byte, error) {
		dst := image.NewRGBA(image.Rect(0, 0, ArtworkSize, ArtworkSize))
		// JPEG has no transparency, so transparent areas become white.
		draw.Draw(dst, dst.Bounds(), image.White, image.Point{}, draw.Src)
		side := float64(min(src.Bounds().Dx(), src.Bounds().Dy()))
		// Use the approximate scaler, because the exact ones need over 100 MB of scratch memory for a
		// photo at this size.
		draw.ApproxBiLinear.Scale(dst, dst.Bounds(), src, centred(src.Bounds(), side, side), draw.Over, nil)
		return encodeWithin(dst, maxArtworkBytes)
	})
}

// ArtworkCard draws placeholder artwork that shows a name. If the font lacks the name's script, it
// shows initials instead.
func ArtworkCard(name string) ([]byte, error) { return ArtworkCardWithAccent(colorAccent, name) }

// ArtworkCardWithAccent is like ArtworkCard, but uses the given accent colour, which must be light.
func ArtworkCardWithAccent(accent color.RGBA, name string) ([]byte, error) {
	const points, maxLines, inset = 150, 6, 120
	fonts, err := loadFonts()
	if err != nil {
		return nil, err
	}
	// Only one image is rendered at a time, to bound memory.
	renderLock <- struct{}{}
	defer func() { <-renderLock }()
	dst := image.NewRGBA(image.Rect(0, 0, ArtworkSize, ArtworkSize))
	drawGradient(dst, accent)
	// Draw a bar in the accent colour along the bottom edge.
	draw.Draw(dst, image.Rect(0, ArtworkSize-inset/2, ArtworkSize, ArtworkSize), image.NewUniform(accent), image.Point{}, draw.Src)
	text, legible := fonts.filterSupported(name)
	if !legible {
		text = initials(text)
	}
	face, err := fonts.face(fonts.bold, points)
	if err != nil {
		return nil, err
	}
	lines, _ := wrapText(face, text, ArtworkSize-2*inset, maxLines)
	height := face.Metrics().Height.Ceil()
	top := (ArtworkSize-height*len(lines))/2 + face.Metrics().Ascent.Ceil()
	for i, line := range lines {
		drawText(dst, face, colorText, (ArtworkSize-font.MeasureString(face, line).Ceil())/2, top+i*height, line)
	}
	return encodeWithin(dst, maxArtworkBytes)
}
