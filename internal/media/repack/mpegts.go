package repack

import (
	"encoding/binary"

	"shoal/internal/media"
)

// An MPEG transport stream is a series of 188-byte packets. Each has a packet ID (PID) that says
// whether it carries the audio or one of the two tables that describe the stream. Audio frames are
// grouped into PES (packetized elementary stream) packets, each of which has a timestamp and is
// spread over several transport packets. A transport packet's optional "adaptation field" holds
// flags, the clock and padding.

// Layout of the transport stream (ISO/IEC 13818-1).
const (
	packetSize = 188
	patPID     = 0
	pmtPID     = 0x1000
	audioPID   = 0x100
	clockRate  = 90000

	// pesTarget is the payload size at which a PES packet ends, in bytes. Each PES packet wastes
	// half a transport packet on average.
	pesTarget = 4 << 10
)

// MPEGTS converts a segment with one MP3 track to MPEG-TS. sampleRate is also the track's
// timescale. The result starts with the program tables, in two packets.
//
// Continuity counters start at 0 in every segment, and each PID's first packet announces the
// restart with discontinuity_indicator. A segment therefore does not depend on earlier segments.
func MPEGTS(segment []byte, sampleRate uint32) []byte {
	streamType := byte(0x03) // MPEG-1 audio
	if sampleRate < 32000 {
		streamType = 0x04 // MPEG-2 audio
	}
	w := tsWriter{out: make([]byte, 0, len(segment)+len(segment)/8+4*packetSize)}
	// The program association table (PAT, table ID 0) says that program 1 is described on pmtPID.
	// In both tables, 0xe0 sets the reserved bits before a 13-bit PID.
	w.writeTable(patPID, 0x00, 0, 1, 0xe0|pmtPID>>8, pmtPID&0xff)
	// The program map table (PMT, table ID 2) names audioPID as both the clock source and the only
	// stream. Each "0xf0, 0" is an empty list of descriptors.
	w.writeTable(pmtPID, 0x02, 0xe0|audioPID>>8, audioPID&0xff, 0xf0, 0, streamType, 0xe0|audioPID>>8, audioPID&0xff, 0xf0, 0)

	// frames collects the audio for one PES packet. start is the time of its first frame, and next
	// is the time at which the following frame is expected.
	var frames []byte
	var start, next int64
	flush := func() {
		if len(frames) > 0 {
			w.writePES(uint64(ticks(media.TicksToDuration(start, sampleRate), clockRate)), frames)
			frames = frames[:0]
		}
	}
	frameTicks := int64(1152) // samples in an MP3 frame
	if sampleRate < 32000 {
		frameTicks = 576
	}
	for chunk := range media.Chunks(segment) {
		for s := range chunk.Samples() {
			// A PES packet has only one timestamp, so a gap in the audio starts a new packet.
			if s.DTS != next || len(frames) >= pesTarget {
				flush()
			}
			if len(frames) == 0 {
				start = s.DTS
			}
			frames, next = append(frames, s.Payload...), s.DTS+frameTicks
		}
	}
	flush()
	return w.out
}

// tsWriter appends transport stream packets to out.
type tsWriter struct {
	out     []byte
	packets int // number of packets written on audioPID, for the continuity counter
}

// Flags of the adaptation field (section 2.4.3.4).
const (
	discontinuityFlag = 0x80
	randomAccessFlag  = 0x40
	pcrFlag           = 0x10
)

// writeTable writes a packet with one section for program 1 (section 2.4.4).
func (w *tsWriter) writeTable(pid uint16, tableID byte, body ...byte) {
	// The header holds the table ID, the length of the rest (5 more header bytes, the body and the
	// CRC), the ID 1, version 0 with the "current" flag, and section number 0 of 0.
	section := append([]byte{tableID, 0xb0, byte(5 + len(body) + 4), 0, 1, 0xc1, 0, 0}, body...)
	const pointerField = 0
	payload := append([]byte{pointerField}, section...)
	payload = binary.BigEndian.AppendUint32(payload, sectionCRC(section))
	const startsTable, counter = true, 0 // this packet is the first on its PID
	w.writePacket(pid, startsTable, counter, []byte{discontinuityFlag}, payload)
}

// sectionCRC returns a section's CRC-32 (annex A). hash/crc32 has only the reflected form.
func sectionCRC(section []byte) uint32 {
	crc := ^uint32(0)
	for _, b := range section {
		crc ^= uint32(b) << 24
		for range 8 {
			crc = crc<<1 ^ 0x04c11db7*(crc>>31)
		}
	}
	return crc
}

// writePES writes a PES packet (section 2.4.3.6). Timestamps wrap at 33 bits.
func (w *tsWriter) writePES(pts uint64, frames []byte) {
	length := 8 + len(frames) // 8 header bytes follow the length field
	// The header holds the start code, the audio stream ID 0xc0, the length, two bytes of flags,
	// and the 5-byte presentation timestamp (PTS).
	payload := append([]byte{
		0, 0, 1, 0xc0, byte(length >> 8), byte(length), 0x84, 0x80, 5,
		0x21 | byte(pts>>29)&0x0e, byte(pts >> 22), byte(pts>>14) | 1, byte(pts >> 7), byte(pts<<1) | 1,
	}, frames...)
	// Only the first transport packet gets this adaptation field. Its program clock reference (PCR)
	// equals the PTS.
	adaptation := []byte{
		randomAccessFlag | pcrFlag, byte(pts >> 25), byte(pts >> 17),
		byte(pts >> 9), byte(pts >> 1), byte(pts<<7) | 0x7e, 0,
	}
	if w.packets == 0 {
		adaptation[0] |= discontinuityFlag
	}
	for ; len(payload) > 0; adaptation = nil {
		startsPES := adaptation != nil
		payload = w.writePacket(audioPID, startsPES, w.packets, adaptation, payload)
		w.packets++
	}
}

// writePacket writes one transport packet, and returns the payload that did not fit. start says
// that a table or a PES packet begins in it, and counter numbers the packets of its PID.
func (w *tsWriter) writePacket(pid uint16, start bool, counter int, adaptation, payload []byte) (rest []byte) {
	if start {
		pid |= 0x4000 // payload_unit_start_indicator
	}
	const headerSize, hasPayload, hasAdaptation = 4, 0x10, 0x20
	w.out = append(w.out, 0x47, byte(pid>>8), byte(pid), hasPayload|byte(counter&0x0f))
	room := packetSize - headerSize
	// Every packet has the same size, so a short payload is padded with 0xff in the adaptation
	// field.
	if adaptation != nil || len(payload) < room {
		w.out[len(w.out)-1] |= hasAdaptation
		length := max(len(adaptation), room-1-len(payload)) // of the field, without its own length byte
		if adaptation == nil && length > 0 {
			adaptation = []byte{0} // no flags, only stuffing
		}
		w.out = append(append(w.out, byte(length)), adaptation...)
		for range length - len(adaptation) {
			w.out = append(w.out, 0xff)
		}
		room -= 1 + length
	}
	w.out = append(w.out, payload[:room]...)
	return payload[room:]
}
