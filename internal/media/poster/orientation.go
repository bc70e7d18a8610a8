package poster

import (
	"bytes"
	"encoding/binary"
	"image"
	"image/color"
)

// exifOrientation is an Exif Orientation value, 1 to 8 (JEITA CP-3451, section 4.6.4, tag 0x0112).
type exifOrientation uint16

const upright exifOrientation = 1

// orientation returns a JPEG's Exif orientation, or upright if it has none.
func orientation(b []byte) exifOrientation {
	const (
		soi, sos, app1 = 0xd8, 0xda, 0xe1
		signature      = "Exif\x00\x00"
	)
	if len(b) < 4 || b[0] != 0xff || b[1] != soi {
		return upright
	}
	// A JPEG is a series of segments, each starting with 0xff and a marker. Search those between
	// the start of the image (soi) and the start of the pixel data (sos) for the Exif segment
	// (app1).
	for b = b[2:]; len(b) >= 4 && b[0] == 0xff && b[1] != sos; {
		n := int(binary.BigEndian.Uint16(b[2:])) // segment length, including these two bytes
		if n < 2 || len(b) < 2+n {
			break
		}
		if body, ok := bytes.CutPrefix(b[4:2+n], []byte(signature)); ok && b[1] == app1 {
			return tiffOrientation(body)
		}
		b = b[2+n:]
	}
	return upright
}

// tiffOrientation reads the tag in the first directory of a TIFF structure.
func tiffOrientation(b []byte) exifOrientation {
	const tag, typeShort, entrySize = 0x0112, 3, 12
	if len(b) < 8 {
		return upright
	}
	// The header starts with "II" for little-endian or "MM" for big-endian, and ends with the
	// offset of the first directory. A directory is a count followed by entries: tag, type, count
	// and value.
	var order binary.ByteOrder = binary.BigEndian
	if b[0] == 'I' {
		order = binary.LittleEndian
	}
	at := int64(order.Uint32(b[4:]))
	if at+2 > int64(len(b)) {
		return upright
	}
	count := int(order.Uint16(b[at:]))
	for e := b[at+2:]; count > 0 && len(e) >= entrySize; e, count = e[entrySize:], count-1 {
		if order.Uint16(e) == tag && order.Uint16(e[2:]) == typeShort {
			if t := exifOrientation(order.Uint16(e[8:])); t >= 1 && t <= 8 {
				return t
			}
		}
	}
	return upright
}

// apply returns i in display orientation.
func (o exifOrientation) apply(i image.Image) image.Image {
	if o == upright {
		return i
	}
	return &orientedImage{i, o}
}

// orientedImage is a rotated or mirrored view of an image.
type orientedImage struct {
	image.Image
	orientation exifOrientation
}

// Bounds swaps width and height for orientations that rotate by 90 degrees.
func (o *orientedImage) Bounds() image.Rectangle {
	b := o.Image.Bounds()
	if o.orientation >= 5 { // 5 to 8 exchange rows and columns
		return image.Rect(0, 0, b.Dy(), b.Dx())
	}
	return image.Rect(0, 0, b.Dx(), b.Dy())
}

// At maps display coordinates to the source pixel.
func (o *orientedImage) At(x, y int) color.Color {
	b := o.Image.Bounds()
	right, bottom := b.Dx()-1, b.Dy()-1
	switch o.orientation {
	case 2: // mirror left to right
		x = right - x
	case 3: // rotate by 180 degrees
		x, y = right-x, bottom-y
	case 4: // mirror top to bottom
		y = bottom - y
	case 5: // mirror along the main diagonal
		x, y = y, x
	case 6: // rotate clockwise
		x, y = y, bottom-x
	case 7: // mirror along the other diagonal
		x, y = right-y, bottom-x
	case 8: // rotate counterclockwise
		x, y = right-y, x
	}
	return o.Image.At(b.Min.X+x, b.Min.Y+y)
}
