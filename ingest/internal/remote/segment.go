package remote

import (
	"bytes"
	"net/http"
	"strings"
)

const (
	tsPacketSize = 188
	tsSyncByte   = 0x47
	// syncPackets is how many packets in a row identify MPEG-TS.
	syncPackets = 5
)

// download is a segment with its data.
type download struct {
	segment
	schedule
	data, initData []byte

	media []byte // the part of data for the demuxer
	isTS  bool
	// head and tail are the bytes before the first and after the last whole MPEG-TS packet.
	head, tail []byte
}

// isErrorPage reports whether a response is empty, HTML, XML or JSON, given its first bytes.
func isErrorPage(start []byte) bool {
	text := bytes.TrimSpace(start)
	isMarkup := len(text) == 0 || text[0] == '<' || text[0] == '{'
	return isMarkup && strings.HasPrefix(http.DetectContentType(start), "text/")
}

// findMedia skips what servers put before a segment's media, and recognizes MPEG-TS.
func (d *download) findMedia() {
	d.media = skipID3(d.data)
	if firstBox(d.media, "moof") != nil {
		return
	}
	start := firstPacket(d.media)
	if start < 0 {
		// The segment may be too short to be sure.
		d.isTS = len(d.media) > 0 && d.media[0] == tsSyncByte
		return
	}
	d.isTS = true
	d.head, d.media = d.media[:start], d.media[start:]
	// Split off an incomplete last packet, unless the packets have lost their alignment by then.
	if end := len(d.media) - len(d.media)%tsPacketSize; d.media[end-tsPacketSize] == tsSyncByte {
		d.media, d.tail = d.media[:end], d.media[end:]
	}
}

// firstPacket returns the offset of the first run of MPEG-TS packets, or -1.
func firstPacket(data []byte) int {
	for start := 0; ; start++ {
		skipped := bytes.IndexByte(data[start:], tsSyncByte)
		start += skipped
		if skipped < 0 || len(data)-start < syncPackets*tsPacketSize {
			return -1
		}
		if startsWithPackets(data[start:]) {
			return start
		}
	}
}

func startsWithPackets(data []byte) bool {
	for i := range syncPackets {
		const hasContent = 0x30 // adaptation_field_control is never 0
		if p := data[i*tsPacketSize:]; p[0] != tsSyncByte || p[3]&hasContent == 0 {
			return false
		}
	}
	return true
}

// joinPacket returns the packet that was cut between two segments, or nil if the pieces are not one.
func joinPacket(tail, head []byte) []byte {
	if len(tail) == 0 || tail[0] != tsSyncByte || len(tail)+len(head) != tsPacketSize {
		return nil
	}
	return append(tail, head...)
}
