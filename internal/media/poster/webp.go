package poster

import (
	"errors"
	"image"
	"io"

	"golang.org/x/image/riff"
	"golang.org/x/image/vp8"
	"golang.org/x/image/vp8l"
)

var errCanvas = errors.New("WebP canvas size does not match the image size")

// webpConfig returns the size of a WebP's image data. webp.DecodeConfig returns the canvas size
// instead, and webp.Decode does not compare the two, so a 16x16 canvas could hide a gigabyte image.
func webpConfig(r io.Reader) (c image.Config, err error) {
	_, chunks, err := riff.NewReader(r)
	if err != nil {
		return c, err
	}
	var canvas image.Point // zero if the file has none
	for {
		id, size, data, err := chunks.Next()
		if err != nil {
			return c, err
		}
		switch string(id[:]) {
		case "VP8X": // the extended header, which declares the canvas
			var b [10]byte // flags, then width-1 and height-1 in 24 bits each
			if _, err := io.ReadFull(data, b[:]); err != nil {
				return c, errCanvas
			}
			if canvas != (image.Point{}) { // a file may declare only one canvas
				return c, errCanvas
			}
			canvas.X = 1 + (int(b[4]) | int(b[5])<<8 | int(b[6])<<16)
			canvas.Y = 1 + (int(b[7]) | int(b[8])<<8 | int(b[9])<<16)
			continue
		case "VP8 ": // lossy image data
			d := vp8.NewDecoder()
			d.Init(data, int(size))
			h, err := d.DecodeFrameHeader()
			if err != nil {
				return c, err
			}
			c.Width, c.Height = h.Width, h.Height
		case "VP8L": // lossless image data
			if c, err = vp8l.DecodeConfig(data); err != nil {
				return c, err
			}
		default:
			continue
		}
		if canvas != (image.Point{}) && canvas != image.Pt(c.Width, c.Height) {
			return c, errCanvas
		}
		return c, nil
	}
}
