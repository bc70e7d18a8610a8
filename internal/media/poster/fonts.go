package poster

import (
	"fmt"
	"strings"
	"sync"
	"unicode"

	"golang.org/x/image/font"
	"golang.org/x/image/font/gofont/gobold"
	"golang.org/x/image/font/gofont/goregular"
	"golang.org/x/image/font/opentype"
	"golang.org/x/image/font/sfnt"
)

// fonts are the card fonts, which cover Latin, Greek and Cyrillic.
type fonts struct{ bold, regular *sfnt.Font }

var loadFonts = sync.OnceValues(func() (*fonts, error) {
	bold, err := opentype.Parse(gobold.TTF)
	if err != nil {
		return nil, fmt.Errorf("read font: %w", err)
	}
	regular, err := opentype.Parse(goregular.TTF)
	if err != nil {
		return nil, fmt.Errorf("read font: %w", err)
	}
	return &fonts{bold, regular}, nil
})

func (f *fonts) face(typeface *sfnt.Font, points float64) (font.Face, error) {
	face, err := opentype.NewFace(typeface, &opentype.FaceOptions{Size: points, DPI: 72, Hinting: font.HintingNone})
	if err != nil {
		return nil, fmt.Errorf("create font face: %w", err)
	}
	return face, nil
}

// filterSupported removes the characters that the fonts lack. It also reports whether the result is
// still legible, which means that some letters or digits remain and fewer than one in five were
// removed.
func (f *fonts) filterSupported(s string) (filtered string, legible bool) {
	var b strings.Builder
	var buf sfnt.Buffer
	var supported, missing, runeCount int
	for _, r := range s {
		if runeCount++; runeCount > maxTextRunes {
			break
		}
		isAlphanumeric := unicode.IsLetter(r) || unicode.IsDigit(r)
		switch {
		case unicode.IsSpace(r):
			b.WriteByte(' ')
		case f.hasGlyph(&buf, r):
			b.WriteRune(r)
			if isAlphanumeric {
				supported++
			}
		case isAlphanumeric:
			missing++
		}
	}
	return strings.Join(strings.Fields(b.String()), " "), supported > 0 && missing*5 < supported+missing
}

func (f *fonts) hasGlyph(buf *sfnt.Buffer, r rune) bool {
	if !unicode.IsPrint(r) {
		return false
	}
	for _, typeface := range []*sfnt.Font{f.bold, f.regular} {
		i, err := typeface.GlyphIndex(buf, r)
		if err != nil {
			return false
		}
		if i == 0 { // glyph 0 is the placeholder for a missing character
			return false
		}
	}
	return true
}
