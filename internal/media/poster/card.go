package poster

import (
	"hash/fnv"
	"image"
	"image/color"
	"strings"
	"unicode"

	"golang.org/x/image/draw"
	"golang.org/x/image/font"
	"golang.org/x/image/math/fixed"
)

// Card layout, in pixels of the preview image.
const (
	margin          = 56
	textRight       = PreviewWidth - margin
	titleTop        = 72
	titleBottom     = 368 // lower limit of the title
	channelBaseline = 424 // baseline of the channel
	maxTextRunes    = 300 // maximum runes of a title or channel name
)

// titleSizes are the title's font sizes, largest first, with the line limit for each.
var titleSizes = []struct {
	points   float64
	maxLines int
}{{72, 2}, {60, 3}, {50, 4}, {42, 5}}

// Card draws placeholder thumbnails that show a video's name and channel. If the font lacks the
// name's script, it draws a disc with initials or a play icon instead. The result is deterministic.
func Card(name, channel string) (Set, error) { return CardWithAccent(colorAccent, name, channel) }

// CardWithAccent is like Card with another accent colour, which must be light. The colour also
// tints the background.
func CardWithAccent(accent color.RGBA, name, channel string) (Set, error) {
	fonts, err := loadFonts()
	if err != nil {
		return Set{}, err
	}
	// Only one image is rendered at a time, to bound memory.
	renderLock <- struct{}{}
	defer func() { <-renderLock }()
	img, err := drawCard(accent, fonts, name, channel)
	if err != nil {
		return Set{}, err
	}
	return encodeSet(img)
}

// drawCard draws the background, the title and the channel's name. Text is "legible" if the font
// supports enough of it. An illegible title is replaced by initials, and an illegible channel name
// is left out.
func drawCard(accent color.RGBA, fonts *fonts, name, channel string) (_ *image.RGBA, err error) {
	c := &card{accent: accent, fonts: fonts, image: image.NewRGBA(image.Rect(0, 0, PreviewWidth, PreviewHeight))}
	c.drawBackground(name + "\n" + channel)
	channel, channelLegible := fonts.filterSupported(channel)
	if title, legible := fonts.filterSupported(name); legible {
		err = c.drawTitle(title)
	} else {
		err = c.drawInitials(initials(title, channel))
	}
	if err == nil && channelLegible {
		err = c.drawChannel(channel)
	}
	return c.image, err
}

// card is a placeholder thumbnail being drawn.
type card struct {
	accent color.RGBA
	fonts  *fonts
	image  *image.RGBA
}

// drawGradient fills dst with a dark gradient that suits the given accent colour.
func drawGradient(dst *image.RGBA, tint color.RGBA) {
	top, bottom := colorRaised, colorBackground
	if tint != colorAccent { // the instance has chosen its own accent colour
		// Tint dark grey and black slightly with that colour.
		top, bottom = mixColors(color.RGBA{0x20, 0x20, 0x20, 0xff}, tint, 0.12), mixColors(color.RGBA{}, tint, 0.1)
	}
	size := dst.Bounds().Size()
	for y := range size.Y {
		shade := mixColors(top, bottom, float64(y)/float64(size.Y))
		draw.Draw(dst, image.Rect(0, y, size.X, y+1), image.NewUniform(shade), image.Point{}, draw.Src)
	}
}

// drawBackground draws a pattern derived from seed, so that cards look different.
func (c *card) drawBackground(seed string) {
	drawGradient(c.image, c.accent)
	h := fnv.New64a()
	_, _ = h.Write([]byte(seed)) // never fails
	hash := h.Sum64()
	// next takes a pseudo-random number in [0, limit) from the hash.
	next := func(limit uint64) float64 {
		v := hash % limit
		hash /= limit
		return float64(v)
	}
	// Scatter three faint discs over the right side, and then draw a bar along the left edge.
	for _, alpha := range []uint8{20, 28, 36} {
		x, y, r := 480+next(400), next(480), 70+next(150)
		c.drawDisc(x, y, r, color.NRGBA{c.accent.R, c.accent.G, c.accent.B, alpha})
	}
	draw.Draw(c.image, image.Rect(0, 0, 10, PreviewHeight), image.NewUniform(c.accent), image.Point{}, draw.Src)
}

// drawTitle draws name in the largest size that fits, and truncates it if no size fits.
func (c *card) drawTitle(name string) error {
	for i, size := range titleSizes {
		face, err := c.fonts.face(c.fonts.bold, size.points)
		if err != nil {
			return err
		}
		lines, whole := wrapText(face, name, textRight-margin, size.maxLines)
		if !whole && i+1 < len(titleSizes) {
			continue
		}
		height := face.Metrics().Height.Ceil()
		top := titleTop + max(0, titleBottom-titleTop-height*len(lines))/2
		for n, l := range lines {
			drawText(c.image, face, colorText, margin, top+n*height+face.Metrics().Ascent.Ceil(), l)
		}
		return nil
	}
	return nil
}

// drawChannel draws the channel's name.
func (c *card) drawChannel(channel string) error {
	face, err := c.fonts.face(c.fonts.regular, 30)
	if err != nil {
		return err
	}
	lines, _ := wrapText(face, channel, textRight-margin, 1)
	for _, l := range lines {
		drawText(c.image, face, colorMuted, margin, channelBaseline, l)
	}
	return nil
}

// drawInitials draws a disc with initials, or with a play icon if there are none.
func (c *card) drawInitials(initials string) error {
	const x, y, r = PreviewWidth / 2, 210, 120
	c.drawDisc(x, y, r, color.NRGBA{c.accent.R, c.accent.G, c.accent.B, 0xff})
	if initials == "" {
		// The triangle is moved a little to the right, so that it looks centred in the disc.
		c.drawTriangle(x+14, y, 58, colorBackground)
		return nil
	}
	face, err := c.fonts.face(c.fonts.bold, 96)
	if err != nil {
		return err
	}
	m := face.Metrics()
	drawText(c.image, face, colorBackground, x-font.MeasureString(face, initials).Round()/2, y+(m.CapHeight/2).Round(), initials)
	return nil
}

// drawText draws s with its baseline starting at (x, y).
func drawText(dst draw.Image, face font.Face, c color.Color, x, y int, s string) {
	d := font.Drawer{Dst: dst, Src: image.NewUniform(c), Face: face, Dot: fixed.P(x, y)}
	d.DrawString(s)
}

const ellipsis = "…"

// wrapText breaks s into at most the given number of lines, at spaces where possible. If s does not
// fit, the last line ends in an ellipsis and whole is false.
func wrapText(face font.Face, s string, width, maxLines int) (lines []string, whole bool) {
	fits := func(s string) bool { return font.MeasureString(face, s).Ceil() <= width }
	words := strings.Fields(s)
	for len(words) > 0 {
		if len(lines) == maxLines {
			lines[maxLines-1] = withEllipsis(face, lines[maxLines-1], width)
			return lines, false
		}
		line := words[0]
		if !fits(line) { // break a word that is wider than a line
			n := fittingBytes(face, line, width)
			lines = append(lines, line[:n])
			words[0] = line[n:]
			if words[0] == "" {
				words = words[1:]
			}
			continue
		}
		words = words[1:]
		for len(words) > 0 && fits(line+" "+words[0]) {
			line, words = line+" "+words[0], words[1:]
		}
		lines = append(lines, line)
	}
	return lines, true
}

// withEllipsis ends a line with an ellipsis, and shortens it if both would not fit in width.
func withEllipsis(face font.Face, line string, width int) string {
	if font.MeasureString(face, line+ellipsis).Ceil() > width {
		room := width - font.MeasureString(face, ellipsis).Ceil()
		line = line[:fittingBytes(face, line, room)]
	}
	return strings.TrimRightFunc(line, unicode.IsSpace) + ellipsis
}

// fittingBytes returns how many bytes of s fit in width. It includes at least one rune.
func fittingBytes(face font.Face, s string, width int) int {
	var length fixed.Int26_6
	previous := rune(-1)
	for i, r := range s {
		if previous >= 0 {
			length += face.Kern(previous, r)
		}
		advance, _ := face.GlyphAdvance(r)
		if length += advance; i > 0 && length.Ceil() > width {
			return i
		}
		previous = r
	}
	return len(s)
}

// initials returns the first letters of up to two words. It uses the first text that contains a
// letter or digit.
func initials(texts ...string) string {
	for _, s := range texts {
		var found []rune
		for word := range strings.FieldsSeq(s) {
			for _, r := range word {
				if unicode.IsLetter(r) || unicode.IsDigit(r) {
					found = append(found, unicode.ToUpper(r))
					break
				}
			}
		}
		if len(found) > 0 {
			return string(found[:min(len(found), 2)])
		}
	}
	return ""
}

// mixColors interpolates between two colours, from a at t = 0 to b at t = 1.
func mixColors(a, b color.RGBA, t float64) color.RGBA {
	part := func(a, b uint8) uint8 { return uint8(float64(a)*(1-t) + float64(b)*t + 0.5) }
	return color.RGBA{part(a.R, b.R), part(a.G, b.G), part(a.B, b.B), 0xff}
}
