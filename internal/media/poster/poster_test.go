package poster

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"image"
	"image/color"
	"image/gif"
	"image/jpeg"
	"image/png"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"golang.org/x/image/draw"

	"shoal/internal/testkit/assert"
)

// checkSet validates a Set and returns its preview.
func checkSet(t *testing.T, s Set) image.Image {
	t.Helper()
	var preview image.Image
	for _, one := range []struct {
		b    []byte
		w, h int
	}{{s.Miniature, 280, 157}, {s.Preview, 850, 480}} {
		i, err := jpeg.Decode(bytes.NewReader(one.b))
		assert.NoError(t, err)
		if i.Bounds() != image.Rect(0, 0, one.w, one.h) {
			t.Errorf("%v, want %d x %d", i.Bounds(), one.w, one.h)
		}
		if bytes.Contains(one.b, []byte("Exif")) || len(one.b) > 200_000 {
			t.Errorf("%d bytes: too large, or metadata was kept", len(one.b))
		}
		preview = i
	}
	return preview
}

var (
	red   = color.RGBA{0xe0, 0x10, 0x10, 0xff}
	green = color.RGBA{0x10, 0xe0, 0x10, 0xff}
	blue  = color.RGBA{0x10, 0x10, 0xe0, 0xff}
	white = color.RGBA{0xf0, 0xf0, 0xf0, 0xff}
)

// quarters returns an image with red and green at the top, and blue and white at the bottom.
func quarters(w, h int) *image.RGBA {
	i := image.NewRGBA(image.Rect(0, 0, w, h))
	for n, c := range []color.RGBA{red, green, blue, white} {
		x, y := n%2*w/2, n/2*h/2
		draw.Draw(i, image.Rect(x, y, x+(w+1)/2, y+(h+1)/2), image.NewUniform(c), image.Point{}, draw.Src)
	}
	return i
}

func asJPEG(t testing.TB, i image.Image) []byte {
	t.Helper()
	var b bytes.Buffer
	assert.NoError(t, jpeg.Encode(&b, i, &jpeg.Options{Quality: 95}))
	return b.Bytes()
}

func asPNG(t testing.TB, i image.Image) []byte {
	t.Helper()
	var b bytes.Buffer
	assert.NoError(t, png.Encode(&b, i))
	return b.Bytes()
}

// near reports whether two colors match within JPEG's error.
func near(a, b color.Color) bool {
	ar, ag, ab, _ := a.RGBA()
	br, bg, bb, _ := b.RGBA()
	d := func(x, y uint32) bool { return max(x, y)-min(x, y) < 0x3000 }
	return d(ar, br) && d(ag, bg) && d(ab, bb)
}

// corners returns the color at the center of each quarter of r.
func corners(i image.Image, r image.Rectangle) (all [4]color.Color) {
	for n := range all {
		all[n] = i.At(r.Min.X+r.Dx()*(1+n%2*2)/4, r.Min.Y+r.Dy()*(1+n/2*2)/4)
	}
	return all
}

func colorsMatch(got [4]color.Color, want ...color.RGBA) bool {
	for n := range got {
		if !near(got[n], want[n]) {
			return false
		}
	}
	return true
}

func TestFromImage(t *testing.T) {
	full := image.Rect(0, 0, PreviewWidth, PreviewHeight)
	deep := image.NewNRGBA64(image.Rect(0, 0, 320, 180))
	draw.Draw(deep, deep.Bounds(), quarters(320, 180), image.Point{}, draw.Src)
	for _, tt := range []struct {
		name  string
		data  []byte
		shown image.Rectangle // where the image appears
	}{
		{"16:9", asJPEG(t, quarters(640, 360)), full},
		{"4:3", asJPEG(t, quarters(640, 480)), full},
		{"cinema", asJPEG(t, quarters(480, 200)), full},
		{"small", asPNG(t, quarters(16, 16)), image.Rect(185, 0, 665, 480)},
		{"square", asPNG(t, quarters(500, 500)), image.Rect(185, 0, 665, 480)},
		{"upright", asJPEG(t, quarters(360, 640)), image.Rect(290, 0, 560, 480)},
		{"very wide", asPNG(t, quarters(1000, 100)), image.Rect(0, 198, 850, 283)},
		{"16 bits", asPNG(t, deep), full},
	} {
		t.Run(tt.name, func(t *testing.T) {
			src, err := decode(tt.data)
			assert.NoError(t, err)
			p := scaleToPreview(src)
			if got := corners(p, tt.shown); !colorsMatch(got, red, green, blue, white) {
				t.Errorf("corners = %v", got)
			}
			if tt.shown != full && (!near(p.At(2, 2), colorBackground) || !near(p.At(PreviewWidth-3, PreviewHeight-3), colorBackground)) {
				t.Errorf("background = %v", p.At(2, 2))
			}
		})
	}
	for _, tt := range []struct {
		name string
		data []byte
		want color.Color
	}{
		{"grey", asJPEG(t, image.NewGray(image.Rect(0, 0, 320, 180))), color.Black},
		{"transparent", asPNG(t, image.NewNRGBA(image.Rect(0, 0, 320, 180))), colorBackground},
	} {
		s, err := FromImage(bytes.NewReader(tt.data))
		assert.NoError(t, err)
		if p := checkSet(t, s); !near(p.At(100, 100), tt.want) {
			t.Errorf("%s: %v", tt.name, p.At(100, 100))
		}
	}
	if i, err := decode(asPNG(t, image.NewGray(image.Rect(0, 0, 4000, 2000)))); err != nil || i.Bounds().Dx() != 4000 {
		t.Errorf("eight megapixels: %v", err)
	}
}

// withDeclaredSize changes the dimensions in a PNG's header.
func withDeclaredSize(png []byte, w, h uint32) []byte {
	b := bytes.Clone(png)
	binary.BigEndian.PutUint32(b[16:], w)
	binary.BigEndian.PutUint32(b[20:], h)
	binary.BigEndian.PutUint32(b[29:], crc32.ChecksumIEEE(b[12:29]))
	return b
}

func asGIF(tb testing.TB, i image.Image) []byte {
	tb.Helper()
	var b bytes.Buffer
	assert.NoError(tb, gif.Encode(&b, i, nil))
	return b.Bytes()
}

// asWebP returns a fixed 48 x 32 image, since Go has no WebP encoder.
func asWebP(tb testing.TB) []byte {
	tb.Helper()
	b, err := os.ReadFile("testdata/card.webp")
	assert.NoError(tb, err)
	return b
}

// inCanvas wraps a WebP image in canvases of the given sizes.
func inCanvas(webp []byte, sizes ...image.Point) []byte {
	var chunks []byte
	for _, p := range sizes {
		chunks = append(chunks, "VP8X\x0a\x00\x00\x00\x00\x00\x00\x00"...)
		chunks = append(chunks, byte(p.X-1), 0, 0, byte(p.Y-1), 0, 0)
	}
	b := slices.Concat(webp[:12], chunks, webp[12:])
	binary.LittleEndian.PutUint32(b[4:], uint32(len(b)-8))
	return b
}

// blackWebP encodes 4096 x 4096 pixels in 8 bytes plus headers.
const blackWebP = "RIFF\x14\x00\x00\x00WEBPVP8L\x08\x00\x00\x00\x2f\xff\xcf\xff\x03\x88\x88\x08"

// progressiveJPEG returns a black JPEG with the given number of scans.
func progressiveJPEG(scans int) []byte {
	const (
		quantization = "\xff\xdb\x00\x43\x00"
		frame        = "\xff\xc2\x00\x0b\x08\x00\x20\x00\x20\x01\x01\x11\x00" // progressive, 32 x 32, grey
		codes        = "\xff\xc4\x00\x14\x10\x01" + "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00" + "\x40"
		scan         = "\xff\xda\x00\x08\x01\x01\x00\x01\x01\x00" + "\x07" // 16 empty blocks
	)
	return []byte("\xff\xd8" + quantization + strings.Repeat("\x01", 64) + frame + codes + strings.Repeat(scan, scans) + "\xff\xd9")
}

func TestFormats(t *testing.T) {
	for name, b := range map[string][]byte{
		"GIF": asGIF(t, quarters(320, 180)), "WebP": asWebP(t), "WebP with a canvas": inCanvas(asWebP(t), image.Pt(48, 32)), "JPEG in many scans": progressiveJPEG(maxScans),
	} {
		if s, err := FromImage(bytes.NewReader(b)); err != nil {
			t.Errorf("%s: %v", name, err)
		} else {
			checkSet(t, s)
		}
	}
}

func TestFromImageRefuses(t *testing.T) {
	small := asPNG(t, quarters(320, 180))
	broken := errors.New("the connection is gone")
	for _, tt := range []struct {
		name string
		r    io.Reader
		want error
	}{
		{"nothing", strings.NewReader(""), ErrFormat},
		{"text", strings.NewReader("<svg xmlns='http://www.w3.org/2000/svg'/>"), ErrFormat},
		{"half a GIF", bytes.NewReader(asGIF(t, quarters(100, 100))[:60]), ErrFormat},
		{"no WebP", strings.NewReader("RIFF\x00\x00\x00\x00WAVEfmt "), ErrFormat},
		{"half a PNG", bytes.NewReader(small[:len(small)/2]), ErrFormat},
		{"half a JPEG", bytes.NewReader(asJPEG(t, quarters(320, 180))[:900]), ErrFormat},
		{"too small", bytes.NewReader(asPNG(t, quarters(15, 100))), ErrSize},
		{"too flat", bytes.NewReader(asJPEG(t, quarters(100, 15))), ErrSize},
		{"a bomb", bytes.NewReader(withDeclaredSize(small, 40_000, 40_000)), ErrSize},
		{"nine megapixels", bytes.NewReader(withDeclaredSize(small, 3000, 3000)), ErrSize},
		{"five megapixels of 16 bits", bytes.NewReader(withDeclaredSize(asPNG(t, image.NewGray16(image.Rect(0, 0, 20, 20))), 2500, 2000)), ErrSize},
		{"a WebP that is larger than its canvas", bytes.NewReader(inCanvas([]byte(blackWebP), image.Pt(16, 16))), ErrFormat},
		{"a WebP of two canvases", bytes.NewReader(inCanvas(asWebP(t), image.Pt(200, 200), image.Pt(48, 32))), ErrFormat},
		{"sixteen megapixels of WebP", strings.NewReader(blackWebP), ErrSize},
		{"a JPEG of too many scans", bytes.NewReader(progressiveJPEG(maxScans + 1)), ErrFormat},
		{"too many bytes", io.MultiReader(bytes.NewReader(small), endless{}), ErrSize},
		{"read error", iotest.ErrReader(broken), broken},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s, err := FromImage(tt.r)
			if !errors.Is(err, tt.want) || s.Preview != nil {
				t.Errorf("got %v, want %v", err, tt.want)
			}
		})
	}
}

type endless struct{}

func (endless) Read(p []byte) (int, error) { return len(p), nil }

func TestCropOrLetterbox(t *testing.T) {
	frame := image.Rect(0, 0, 850, 480)
	for _, tt := range []struct{ src, from, to image.Rectangle }{
		{image.Rect(0, 0, 850, 480), image.Rect(0, 0, 850, 480), frame},
		{image.Rect(0, 0, 640, 480), image.Rect(0, 59, 640, 420), frame},
		{image.Rect(100, 100, 740, 580), image.Rect(100, 159, 740, 520), frame},
		{image.Rect(0, 0, 2400, 1000), image.Rect(314, 0, 2085, 1000), frame},
		{image.Rect(0, 0, 100, 100), image.Rect(0, 0, 100, 100), image.Rect(185, 0, 665, 480)},
		{image.Rect(0, 0, 90, 160), image.Rect(0, 0, 90, 160), image.Rect(290, 0, 560, 480)},
		{image.Rect(0, 0, 100_000, 16), image.Rect(0, 0, 100_000, 16), image.Rect(0, 239, 850, 240)},
	} {
		if from, to := cropOrLetterbox(tt.src, frame); from != tt.from || to != tt.to {
			t.Errorf("%v: %v in %v, want %v in %v", tt.src, from, to, tt.from, tt.to)
		}
	}
}

func FuzzFromImage(f *testing.F) {
	f.Add(asPNG(f, quarters(32, 18)))
	f.Add(asJPEG(f, quarters(32, 18)))
	f.Add(exif(asJPEG(f, quarters(32, 18)), 6, false))
	f.Add(asPNG(f, image.NewNRGBA64(image.Rect(0, 0, 16, 16))))
	f.Add(asGIF(f, quarters(32, 18)))
	f.Add(asWebP(f))
	f.Add(inCanvas(asWebP(f), image.Pt(48, 32)))
	f.Add(progressiveJPEG(3))
	f.Fuzz(func(t *testing.T, b []byte) {
		i, err := decode(b)
		if err != nil {
			if !errors.Is(err, ErrFormat) && !errors.Is(err, ErrSize) {
				t.Errorf("got %v", err)
			}
			return
		}
		if r := i.Bounds(); r.Dx() < minSide || r.Dy() < minSide || r.Dx()*r.Dy() > MaxPixels {
			t.Errorf("%v", r)
		}
		if s, err := encodeSet(scaleToPreview(i)); err != nil || len(s.Preview) == 0 || len(s.Miniature) == 0 {
			t.Errorf("got %v", err)
		}
	})
}

func BenchmarkFromImage(b *testing.B) {
	data := asJPEG(b, quarters(4000, 2000))
	b.ReportAllocs()
	for b.Loop() {
		_, err := FromImage(bytes.NewReader(data))
		assert.NoError(b, err)
	}
}
