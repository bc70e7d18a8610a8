package poster

import (
	"errors"
	"image"

	"golang.org/x/image/font"
)

// Notice draws a message on a plain background, in the preview size.
func Notice(message string) (*image.RGBA, error) {
	fonts, err := loadFonts()
	if err != nil {
		return nil, err
	}
	message, legible := fonts.filterSupported(message)
	if !legible {
		return nil, errors.New("the font lacks the message's characters")
	}
	img := image.NewRGBA(image.Rect(0, 0, PreviewWidth, PreviewHeight))
	drawGradient(img, colorAccent)
	// Use the largest font size at which the message fits. At 24 points, truncate it instead.
	for points := 64.0; ; points -= 8 {
		face, err := fonts.face(fonts.bold, points)
		if err != nil {
			return nil, err
		}
		height := face.Metrics().Height.Ceil()
		lines, whole := wrapText(face, message, textRight-margin, (PreviewHeight-2*margin)/height)
		if !whole && points > 24 {
			continue
		}
		top := (PreviewHeight-height*len(lines))/2 + face.Metrics().Ascent.Ceil()
		for n, line := range lines {
			drawText(img, face, colorText, (PreviewWidth-font.MeasureString(face, line).Round())/2, top+n*height, line)
		}
		return img, nil
	}
}
