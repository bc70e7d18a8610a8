package uploads

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"os"
)

// minFileSize is the number of bytes needed to detect a file's format.
const minFileSize = 12

// detectFormat returns the ffmpeg demuxer for a file that starts with head, or "" if the format is
// unsupported.
func detectFormat(head []byte) string {
	if len(head) < minFileSize {
		return ""
	}
	switch string(head[4:8]) {
	case "ftyp", "moov", "mdat", "wide", "free", "skip":
		// These boxes indicate MP4, M4A or MOV. A MOV file may begin with any box. A valid
		// size covers the 8-byte header, or is 1 if a 64-bit size follows.
		if size := binary.BigEndian.Uint32(head); size == 1 || size >= 8 {
			return "mov"
		}
	}
	switch {
	case bytes.HasPrefix(head, []byte{0x1a, 0x45, 0xdf, 0xa3}): // EBML: WebM, Matroska
		return "matroska"
	case bytes.HasPrefix(head, []byte("OggS")):
		return "ogg"
	case bytes.HasPrefix(head, []byte("ID3")), mp3FrameSize(head) > 0:
		return "mp3"
	case adtsFrameSize(head) > 0:
		return "aac"
	case bytes.HasPrefix(head, []byte("FORM")) && (string(head[8:12]) == "AIFF" || string(head[8:12]) == "AIFC"):
		return "aiff"
	case bytes.HasPrefix(head, []byte("\x30\x26\xb2\x75\x8e\x66\xcf\x11\xa6\xd9\x00\xaa")): // WMA, WMV
		return "asf"
	case bytes.HasPrefix(head, []byte("RIFF")) && string(head[8:12]) == "AVI ":
		return "avi"
	case (bytes.HasPrefix(head, []byte("RIFF")) || bytes.HasPrefix(head, []byte("RF64"))) && string(head[8:12]) == "WAVE":
		return "wav"
	case bytes.HasPrefix(head, []byte("fLaC")):
		return "flac"
	case bytes.HasPrefix(head, []byte("FLV\x01")):
		return "flv"
	case isTS(head), isTS(head[4:]): // camcorders put a timestamp before each packet
		return "mpegts"
	}
	return ""
}

// isTS reports whether b appears to start with MPEG transport stream packets (ISO/IEC 13818-1,
// 2.4.3.2).
func isTS(b []byte) bool {
	const packet, sync = 188, 0x47
	hasOnePacket := len(b) <= packet
	hasSecondSync := len(b) > packet && b[packet] == sync
	// The second packet starts 4 bytes later if each packet is preceded by a timestamp.
	hasSecondSyncAfterTimestamp := len(b) > packet+4 && b[packet+4] == sync
	return b[0] == sync && (hasOnePacket || hasSecondSync || hasSecondSyncAfterTimestamp)
}

// detectFileFormat is like detectFormat for a file. It returns ErrFormat if the format is
// unsupported.
func detectFileFormat(f *os.File) (string, error) {
	head, id3Size, err := readHead(f) // head follows any ID3 tags
	if err != nil {
		return "", err
	}
	format := cmp.Or(detectFormat(head), detectMidFrameFormat(head))
	switch {
	case format != "":
		return format, nil
	case id3Size > 0:
		// An ID3 tag was found, but the audio follows junk or has not arrived yet.
		return "mp3", nil
	}
	return "", ErrFormat
}
