package uploads

import (
	"bytes"
	"errors"
	"fmt"
	"io"
)

// sniffSize is how many bytes are searched for MPEG frames.
const sniffSize = 16 << 10

// readHead returns the first bytes after any ID3v2 tags, and their offset. Tag editors also prepend
// such tags to formats other than MP3.
func readHead(r io.ReaderAt) (head []byte, offset int64, err error) {
	const maxTags, headerSize, hasFooter = 16, 10, 0x10
	buf := make([]byte, sniffSize)
	for range maxTags {
		n, err := r.ReadAt(buf, offset)
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, 0, fmt.Errorf("read upload: %w", err)
		}
		if head = buf[:n]; n < headerSize || !bytes.HasPrefix(head, []byte("ID3")) {
			break
		}
		var size int64
		for _, b := range head[6:headerSize] {
			size = size<<7 | int64(b&0x7f)
		}
		if offset += headerSize + size; head[5]&hasFooter != 0 {
			offset += headerSize
		}
	}
	return head, offset, nil
}

// detectMidFrameFormat recognizes an MP3 or transport stream that starts in the middle of a frame.
// All remaining bytes must be valid frames, so that an unsupported container with MP3 audio does
// not match.
func detectMidFrameFormat(head []byte) string {
	const maxFrame = 1441
	head = bytes.TrimLeft(head, "\x00")
	for i := range min(len(head), maxFrame) {
		switch {
		case allFrames(head[i:], mp3FrameSize):
			return "mp3"
		case allFrames(head[i:], tsPacketSize):
			return "mpegts"
		}
	}
	return ""
}

// allFrames reports whether b consists of consecutive valid frames, optionally followed by an ID3v1
// tag. frameSize returns 0 for an invalid header.
func allFrames(b []byte, frameSize func([]byte) int) bool {
	const minFrames = 5
	frames := 0
	for ; len(b) >= 4 && !bytes.HasPrefix(b, []byte("TAG")); frames++ {
		size := frameSize(b)
		if size == 0 {
			return false
		}
		b = b[min(size, len(b)):]
	}
	return frames >= minFrames
}

// tsPacketSize returns the size of the MPEG-TS packet that starts b, or 0 if there is none.
func tsPacketSize(b []byte) int {
	if b[0] != 0x47 {
		return 0
	}
	return 188
}

// mp3FrameSize returns the size of the MP3 frame that starts b, or 0 if there is none. See ISO/IEC
// 11172-3 and 13818-3, section 2.4.2.3.
func mp3FrameSize(b []byte) int {
	if !isMP3(b) {
		return 0
	}
	const mpeg1, mpeg25 = 3, 0
	version, index, padding := b[1]>>3&3, b[2]>>4, int(b[2]>>1&1)
	rate := [...]int{44100, 48000, 32000}[b[2]>>2&3]
	kbits := [...]int{0, 8, 16, 24, 32, 40, 48, 56, 64, 80, 96, 112, 128, 144, 160}[index]
	switch version { // MPEG-2 halves both the sample rate and the samples per frame
	case mpeg1:
		kbits = [...]int{0, 32, 40, 48, 56, 64, 80, 96, 112, 128, 160, 192, 224, 256, 320}[index]
	case mpeg25:
		rate /= 2
	}
	return 144000*kbits/rate + padding
}
