package uploads

import (
	"encoding/binary"
	"io"
	"strings"

	"shoal/internal/media/charset"
)

// readID3 returns the artist, title and album frames of a leading ID3v2.3 or ID3v2.4 tag, by frame
// ID. It keeps two things that ffprobe drops: all values of a frame, separated by NUL, and the
// original bytes of text that claims to be Latin-1. Frames that are compressed or otherwise
// transformed are left to ffprobe.
func readID3(r io.ReaderAt) map[string]string {
	const headerSize, maxFrames, maxText, unsynchronizedOrExtended = 10, 500, 4096, 0xc0
	// The tag's header is "ID3", the version in byte 3, flags in byte 5 and the size from byte 6.
	// A frame's header is its ID, the size from byte 4 and format flags in byte 9. h holds each in
	// turn.
	var h [headerSize]byte
	if _, err := r.ReadAt(h[:], 0); err != nil {
		return nil
	}
	isKnownVersion := string(h[:3]) == "ID3" && (h[3] == 3 || h[3] == 4)
	if !isKnownVersion || h[5]&unsynchronizedOrExtended != 0 {
		return nil
	}
	version, body := h[3], io.NewSectionReader(r, headerSize, synchsafe(h[6:]))
	frames, offset := map[string]string{}, int64(0)
	for range maxFrames {
		if _, err := body.ReadAt(h[:], offset); err != nil {
			break
		}
		if h[0] == 0 {
			break // padding follows the last frame
		}
		id := string(h[:4])
		size, ok := id3FrameSize(h[4:8], version)
		if !ok {
			break
		}
		isWanted := id == "TPE1" || id == "TIT2" || id == "TALB"
		isPlainText := h[9] == 0 && size > 1 && size <= maxText
		if isWanted && isPlainText && frames[id] == "" {
			data := make([]byte, size)
			if _, err := body.ReadAt(data, offset+headerSize); err != nil {
				break
			}
			frames[id] = id3FrameText(data, version)
		}
		offset += headerSize + size
	}
	return frames
}

// id3FrameSize decodes the size field of a frame. It is a plain integer in version 3, and a synchsafe one
// in version 4. ok is false if a version 4 size is not synchsafe, as some programs write it.
func id3FrameSize(field []byte, version byte) (size int64, ok bool) {
	plain := binary.BigEndian.Uint32(field)
	if version != 4 {
		return int64(plain), true
	}
	const highBits = 0x80808080 // which are 0 in each byte of a synchsafe integer
	return synchsafe(field), plain&highBits == 0
}

// id3FrameText decodes the body of a text frame, whose first byte names the encoding.
func id3FrameText(data []byte, version byte) string {
	text := charset.ID3Text(data[0], data[1:])
	if version == 3 { // which has one value per frame
		text, _, _ = strings.Cut(text, "\x00")
	}
	return text
}

// synchsafe decodes an ID3v2 integer, which has seven bits per byte.
func synchsafe(b []byte) (n int64) {
	for _, digit := range b {
		n = n<<7 | int64(digit&0x7f)
	}
	return n
}
