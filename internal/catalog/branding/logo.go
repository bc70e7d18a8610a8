package branding

import (
	"image"
	"image/color"
	"io"

	"shoal/internal/catalog/siteconfig"
	"shoal/internal/media/poster"
)

// Logo is the instance's logo as it is stored in the replicated state.
type Logo struct {
	Image  []byte `json:"image" narrow:"kind=logo"` // PNG
	Icon   []byte `json:"icon" narrow:"kind=logo"`  // square PNG
	Width  int    `json:"width" narrow:"none"`
	Height int    `json:"height" narrow:"none"`
	// Plate is the background that a transparent logo needs to be visible in both themes: "light",
	// "dark", or "" for none.
	Plate string `json:"plate,omitempty" narrow:"none"`
}

// LogoDeclaration tells package siteconfig, through the narrow tags of Logo, which changes to the
// setting publish less.
var LogoDeclaration = siteconfig.Declare[Logo](LogoSetting)

// NewLogo converts an image file. Its errors are those of poster.ReadLogo.
func NewLogo(r io.Reader) (*Logo, error) {
	img, err := poster.ReadLogo(r)
	if err != nil {
		return nil, err
	}
	l := &Logo{Width: img.Rect.Dx(), Height: img.Rect.Dy(), Plate: choosePlate(img)}
	if l.Image, err = poster.LogoPNG(img); err != nil {
		return nil, err
	}
	// The icon includes the background, because the colors of tab bars and link previews are
	// unknown.
	backgrounds := map[string]color.Color{"": color.Transparent, "light": white, "dark": darkBackground}
	l.Icon, err = poster.LogoPNG(poster.LogoIcon(img, backgrounds[l.Plate]))
	return l, err
}

// choosePlate returns the value of Logo.Plate. It checks the contrast of the logo's outline,
// meaning the opaque pixels next to transparent pixels. A background is needed if more than a fifth
// of the outline is hard to see in one of the themes.
func choosePlate(img *image.NRGBA) string {
	const minContrast = 2 // WCAG contrast ratio
	var outlinePixels, lostOnLight, lostOnDark int
	for y := range img.Rect.Dy() {
		for x := range img.Rect.Dx() {
			if !isOnOutline(img, x, y) {
				continue
			}
			p := img.NRGBAAt(x, y)
			c := color.RGBA{p.R, p.G, p.B, 0xff}
			outlinePixels++
			if contrast(c, white) < minContrast {
				lostOnLight++
			} else if contrast(c, darkBackground) < minContrast {
				lostOnDark++
			}
		}
	}
	switch {
	case max(lostOnLight, lostOnDark) <= outlinePixels/5:
		return ""
	case lostOnLight > lostOnDark:
		return "dark"
	}
	return "light"
}

// isOnOutline reports whether a pixel is opaque and has a transparent neighbor.
func isOnOutline(img *image.NRGBA, x, y int) bool {
	// Pixels outside the image count as opaque, so that the image's border is not an outline.
	opaque := func(x, y int) bool { return !image.Pt(x, y).In(img.Rect) || img.NRGBAAt(x, y).A >= 0x80 }
	if !opaque(x, y) {
		return false
	}
	return !opaque(x-1, y) || !opaque(x+1, y) || !opaque(x, y-1) || !opaque(x, y+1)
}
