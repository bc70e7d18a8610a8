package uploads

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"shoal/internal/media/mpegaudio"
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
		// The tag's header has flags in byte 5, and the size of the rest from byte 6.
		offset += headerSize + synchsafe(head[6:headerSize])
		if head[5]&hasFooter != 0 {
			offset += headerSize
		}
	}
	return head, offset, nil
}

// detectMidFrameFormat recognizes MPEG audio or a transport stream that starts in the middle of a frame.
// All remaining bytes must be valid frames, so that an unsupported container with MP3 audio does
// not match.
func detectMidFrameFormat(head []byte) string {
	const maxFrame = 1441 // bytes in an MP3 frame at 320 kbit/s and 32 kHz, the largest
	head = bytes.TrimLeft(head, "\x00")
	for i := range min(len(head), maxFrame) {
		switch {
		case allFrames(head[i:], mp3FrameSize):
			return "mp3"
		case allFrames(head[i:], adtsFrameSize):
			return "aac"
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
	for ; len(b) >= mpegaudio.HeaderSize && !bytes.HasPrefix(b, []byte("TAG")); frames++ {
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
	const syncByte, packetSize = 0x47, 188
	if b[0] != syncByte {
		return 0
	}
	return packetSize
}

// mp3FrameSize returns the size of the MP3 or MP2 frame that starts b, or 0 if there is none.
func mp3FrameSize(b []byte) int {
	if h, ok := mpegaudio.ParseHeader(b); ok && h.Codec != mpegaudio.AAC {
		return h.Size
	}
	return 0
}

// adtsFrameSize is like mp3FrameSize for AAC.
func adtsFrameSize(b []byte) int {
	if h, ok := mpegaudio.ParseHeader(b); ok && h.Codec == mpegaudio.AAC {
		return h.Size
	}
	return 0
}
