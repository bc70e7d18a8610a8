package remote

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"

	"shoal/internal/media/charset"
)

const (
	id3HeaderSize = 10 // of a tag, and of a frame
	maxTextSize   = 2048
)

// id3Tag is what HLS carries in ID3 tags.
type id3Tag struct {
	title        string
	timestamp    int64 // of packed audio, at 90 kHz
	hasTimestamp bool
}

// findID3 returns data that starts with a segment's timed metadata, if it has any.
func findID3(d *download) []byte {
	if d.isTS {
		leadingTags := d.data[:len(d.data)-len(skipID3(d.data))]
		return appendTSTags(bytes.Clone(leadingTags), d.media)
	}
	// Fragmented MP4 carries tags in event message boxes.
	for _, message := range boxes(d.media, "emsg") {
		for _, signature := range []string{"ID3\x04", "ID3\x03"} {
			if i := bytes.Index(message, []byte(signature)); i >= 0 {
				return message[i:]
			}
		}
	}
	return d.data // a segment of MP3 or AAC frames starts with its tags
}

// appendTSTags appends the payloads of the MPEG-TS stream (PID) whose private PES packets start with
// a tag.
func appendTSTags(tags, ts []byte) []byte {
	const privateStream, pesHeaderSize = "\x00\x00\x01\xbd", 9
	tagPID := -1 // not found yet
	wholePackets := ts[:len(ts)-len(ts)%tsPacketSize]
	for p := range slices.Chunk(wholePackets, tsPacketSize) {
		// A packet has a 4-byte header, with a 13-bit PID.
		pid := int(binary.BigEndian.Uint16(p[1:]) & 0x1fff)
		startsPES := p[1]&0x40 != 0
		hasAdaptationField := p[3]&0x20 != 0
		payload := p[4:]
		if hasAdaptationField {
			payload = payload[min(1+int(p[4]), len(payload)):]
		}
		// If a private PES packet starts here, skip its header. Byte 8 is the size of the header's
		// optional fields.
		if startsPES && len(payload) > pesHeaderSize && string(payload[:4]) == privateStream {
			payload = payload[min(pesHeaderSize+int(payload[8]), len(payload)):]
			if bytes.HasPrefix(payload, []byte("ID3")) {
				tagPID = pid
			}
		}
		if pid == tagPID {
			tags = append(tags, payload...)
		}
	}
	return tags
}

// parseID3 reads the ID3v2.3 and ID3v2.4 tags at the start of data.
func parseID3(data []byte) (tag id3Tag) {
	var artist, title string
	for len(data) >= id3HeaderSize && string(data[:3]) == "ID3" {
		version := data[3]
		var frames, content []byte
		frames, data = cutID3(data, syncSafe(data[6:]))
		for len(frames) >= id3HeaderSize {
			name, size := string(frames[:4]), binary.BigEndian.Uint32(frames[4:])
			if version >= 4 {
				size = syncSafe(frames[4:])
			}
			content, frames = cutID3(frames, size)
			switch name {
			case "TPE1":
				artist = id3Text(content)
			case "TIT2":
				title = id3Text(content)
			case "PRIV":
				const owner = "com.apple.streaming.transportStreamTimestamp\x00"
				if stamp, ok := bytes.CutPrefix(content, []byte(owner)); ok && len(stamp) == 8 {
					tag.timestamp = int64(binary.BigEndian.Uint64(stamp) & (1<<33 - 1)) // the low 33 bits
					tag.hasTimestamp = true
				}
			}
		}
	}
	const noFileName = "" // a name could hint at the tags' character encoding
	charset.RepairTags(noFileName, &artist, &title)
	tag.title = joinTitle(artist, title)
	return tag
}

// skipID3 returns the data after any leading tags.
func skipID3(data []byte) []byte {
	for len(data) >= id3HeaderSize && string(data[:3]) == "ID3" {
		_, data = cutID3(data, syncSafe(data[6:]))
	}
	return data
}

// cutID3 splits off the content of a tag or frame.
func cutID3(data []byte, size uint32) (content, rest []byte) {
	end := min(id3HeaderSize+int64(size), int64(len(data)))
	return data[id3HeaderSize:end], data[end:]
}

// syncSafe reads an ID3 size: four bytes that hold seven bits each.
func syncSafe(b []byte) uint32 {
	return uint32(b[0])<<21 | uint32(b[1])<<14 | uint32(b[2])<<7 | uint32(b[3])
}

func id3Text(content []byte) string {
	if len(content) < 2 || len(content) > maxTextSize {
		return ""
	}
	return strings.ReplaceAll(charset.ID3Text(content[0], content[1:]), "\x00", ", ")
}
