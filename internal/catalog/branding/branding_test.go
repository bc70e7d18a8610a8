package branding

import (
	"bytes"
	"errors"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"os"
	"regexp"
	"slices"
	"testing"

	"shoal/internal/media/poster"
	"shoal/internal/testkit/assert"
)

func colors(css []byte, property string) (all []color.RGBA) {
	for _, m := range regexp.MustCompile(`--`+property+`: ?(#\w{6})`).FindAllSubmatch(css, -1) {
		c, _ := ParseColor(string(m[1]))
		all = append(all, c)
	}
	return all
}

// The backgrounds come from the UI's stylesheet, so that a change there cannot go unnoticed.
func TestEveryColorIsReadable(t *testing.T) {
	base, err := os.ReadFile("../../web/ui/style/base.css")
	assert.NoError(t, err)
	for _, n := range neutrals {
		light, _ := ParseColor(n.light)
		dark, _ := ParseColor(n.dark)
		if got := colors(base, n.name); !slices.Equal(got, []color.RGBA{light, dark}) {
			t.Errorf("--%s is %v in base.css", n.name, got)
		}
	}
	for i := range 6 * 6 * 6 {
		c := color.RGBA{uint8(i % 6 * 51), uint8(i / 6 % 6 * 51), uint8(i / 36 * 51), 0xff}
		css := stylesheet(c)
		link, button, text := colors(css, "accent"), colors(css, "accent-ground"), colors(css, "on-accent")
		backgrounds := [][]color.RGBA{colors(css, "ground"), colors(css, "surface"), colors(css, "raised")}
		soft := colors(css, "soft")
		for theme := range 2 {
			for _, b := range backgrounds {
				if contrast(link[theme], b[theme]) < 4.5 || contrast(button[theme], b[theme]) < 3 || contrast(text[theme], button[theme]) < 4.5 ||
					contrast(soft[theme], b[theme]) < 4.5 {
					t.Fatalf("%s on %s is not readable: %s", Hex(c), Hex(b[theme]), css)
				}
			}
		}
	}
	if got := contrast(color.RGBA{0x76, 0x76, 0x76, 0xff}, white); got < 4.54 || got > 4.55 {
		t.Errorf("contrast of #767676 on white = %v, want 4.54", got)
	}
}

func TestNewLogo(t *testing.T) {
	for _, tt := range []struct {
		ink   color.Color
		plate string
		err   error
	}{
		{black, "light", nil},
		{white, "dark", nil},
		{color.RGBA{0xe0, 0x40, 0x40, 0xff}, "", nil},
		{color.Transparent, "", poster.ErrFormat},
	} {
		img := image.NewNRGBA(image.Rect(0, 0, 200, 200)) // an L with wide margins
		for _, stroke := range []image.Rectangle{image.Rect(50, 80, 60, 120), image.Rect(50, 110, 150, 120)} {
			draw.Draw(img, stroke, image.NewUniform(tt.ink), image.Point{}, draw.Src)
		}
		var file bytes.Buffer
		assert.NoError(t, png.Encode(&file, img))
		l, err := NewLogo(&file)
		if !errors.Is(err, tt.err) {
			t.Fatalf("%v: error %v, want %v", tt.ink, err, tt.err)
		}
		if err == nil && (l.Plate != tt.plate || l.Width != 100 || l.Height != 40) {
			t.Errorf("%v: %dx%d on %q, want 100x40 on %q", tt.ink, l.Width, l.Height, l.Plate, tt.plate)
		}
	}
}
