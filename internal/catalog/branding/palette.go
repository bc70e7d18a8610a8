package branding

import (
	"fmt"
	"image/color"
	"math"
	"sort"
	"strconv"
	"strings"
)

// The minimum contrast ratios of text and of controls against their background (WCAG 2.2, 1.4.3 and
// 1.4.11).
const (
	textContrast    = 4.5
	controlContrast = 3
)

var (
	black = color.RGBA{0, 0, 0, 0xff}
	white = color.RGBA{0xff, 0xff, 0xff, 0xff}

	// The value of --raised in the UI's base.css: the background with the least contrast in
	// each theme.
	lightBackground = color.RGBA{0xe9, 0xf1, 0xf2, 0xff}
	darkBackground  = color.RGBA{0x12, 0x30, 0x3a, 0xff}
)

// ParseColor parses #rgb or #rrggbb. The # is optional.
func ParseColor(s string) (color.RGBA, bool) {
	s = strings.TrimPrefix(strings.TrimSpace(s), "#")
	if len(s) == 3 {
		s = string([]byte{s[0], s[0], s[1], s[1], s[2], s[2]})
	}
	n, err := strconv.ParseUint(s, 16, 24)
	return color.RGBA{uint8(n >> 16), uint8(n >> 8), uint8(n), 0xff}, err == nil && len(s) == 6
}

// Hex formats a colour as #rrggbb.
func Hex(c color.RGBA) string { return fmt.Sprintf("#%02x%02x%02x", c.R, c.G, c.B) }

// luminance is WCAG's relative luminance.
func luminance(c color.RGBA) float64 {
	linear := func(v uint8) float64 {
		if s := float64(v) / 255; s > 0.04045 {
			return math.Pow((s+0.055)/1.055, 2.4)
		}
		return float64(v) / 255 / 12.92
	}
	return 0.2126*linear(c.R) + 0.7152*linear(c.G) + 0.0722*linear(c.B)
}

// contrast returns WCAG's contrast ratio of two colours.
func contrast(a, b color.RGBA) float64 {
	x, y := luminance(a)+0.05, luminance(b)+0.05
	return max(x, y) / min(x, y)
}

// textOn returns black or white, whichever is readable on the background. The resulting contrast
// ratio is at least 4.5.
func textOn(background color.RGBA) color.RGBA {
	if contrast(white, background) >= textContrast {
		return white
	}
	return black
}

// withContrast mixes just enough black or white into c to reach the minimum contrast ratio against
// the background.
func withContrast(c, background color.RGBA, minimum float64) color.RGBA {
	target := textOn(background)
	for percent := range 100 {
		mix := func(from, to uint8) uint8 { return uint8((int(from)*(100-percent) + int(to)*percent) / 100) }
		mixed := color.RGBA{mix(c.R, target.R), mix(c.G, target.G), mix(c.B, target.B), 0xff}
		if contrast(mixed, background) >= minimum {
			return mixed
		}
	}
	return target
}

// OnDark returns the shade of c that is used on dark backgrounds.
func OnDark(c color.RGBA) color.RGBA { return withContrast(c, darkBackground, textContrast) }

// tint returns a colour with the hue of c and the luminance of base, so that it has the same
// contrast ratios as base. The result is about as saturated as base. If c is grey, the result is
// grey too.
func tint(base, c color.RGBA) color.RGBA {
	// The spread between base's channels measures its saturation. The minimum gives even a grey
	// base a visible tint.
	const minStrength = 12
	strength := max(minStrength, int(max(base.R, base.G, base.B)-min(base.R, base.G, base.B)))
	mean := (int(c.R) + int(c.G) + int(c.B)) / 3
	// shade shifts each channel of a grey level as far as c's channel is from c's mean, scaled by
	// strength/200.
	shade := func(grey int) color.RGBA {
		channel := func(v uint8) uint8 { return uint8(min(255, max(0, grey+(int(v)-mean)*strength/200))) }
		return color.RGBA{channel(c.R), channel(c.G), channel(c.B), 0xff}
	}
	// Find the darkest shade that is at least as bright as base.
	return shade(sort.Search(255, func(grey int) bool { return luminance(shade(grey)) >= luminance(base) }))
}

// neutrals are the UI's backgrounds, lines and text in the light and the dark theme, from base.css.
var neutrals = []struct{ name, light, dark string }{
	{"ground", "f3f8f8", "05141a"},
	{"surface", "ffffff", "0b2028"},
	{"raised", Hex(lightBackground), Hex(darkBackground)},
	{"line", "cfdfe1", "1d414d"},
	{"edge", "7d979e", "527580"},
	{"text", "08242c", "e8f3f4"},
	{"soft", "466069", "9dbac1"},
}

const darkTheme = "@media screen and (prefers-color-scheme:dark)"

// surfaceCSS replaces Shoal's blue-green backgrounds with tints of c. Its selector overrides the
// defaults in base.css, but a theme's :root rule still takes precedence.
func surfaceCSS(c color.RGBA) []byte {
	var light, dark string
	declare := func(name, hex string) string {
		base, _ := ParseColor(hex)
		return fmt.Sprintf("--%s:%s;", name, Hex(tint(base, c)))
	}
	for _, n := range neutrals {
		light, dark = light+declare(n.name, n.light), dark+declare(n.name, n.dark)
	}
	// The two stage colours are the same in both themes, so only the default (light) rule sets
	// them.
	light += declare("stage-from", "16505e") + declare("stage-to", "04161c")
	return fmt.Appendf(nil, "html{%s}\n%s{html{%s}}\n", light, darkTheme, dark)
}

// hideFishCSS removes Shoal's drawing from the cards of streams that have no thumbnail.
const hideFishCSS = ".fish{display:none}\n"

// stylesheet returns the CSS that overrides the UI's accent colours and backgrounds with shades of
// c, in the light and the dark theme. Each shade is adjusted until it has enough contrast.
func stylesheet(c color.RGBA) []byte {
	theme := func(background color.RGBA) string {
		background = tint(background, c)
		button := withContrast(c, background, controlContrast)
		return fmt.Sprintf("--accent:%s;--accent-ground:%s;--on-accent:%s",
			Hex(withContrast(c, background, textContrast)), Hex(button), Hex(textOn(button)))
	}
	return fmt.Appendf(surfaceCSS(c), ":root{%s;--player-accent:%s;--player-button:%s}\n%s{:root{%s}}\n",
		theme(lightBackground), Hex(OnDark(c)), Hex(withContrast(c, white, textContrast)), darkTheme, theme(darkBackground))
}
