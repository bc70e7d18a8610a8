package mpegts

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"

	"shoal/internal/live/vitals"
)

const (
	packetSize = 188
	syncByte   = 0x47
	pidCount   = 0x2000
	nullPID    = pidCount - 1
	// maxUnfinishedBytes bounds the total bytes of incomplete PES packets. It also bounds the bytes
	// of transport packets that are buffered until the tables arrive.
	maxUnfinishedBytes = 4 << 20
	// maxSkippedBytes is how many bytes may pass without a packet before the input is rejected.
	maxSkippedBytes = 64 << 10
	// pesPrefixSize is the combined size of a PES packet's start code, stream ID and length field.
	pesPrefixSize = 6
)

// packetReader finds the packets in a byte stream.
type packetReader struct {
	r                  *bufio.Reader
	skippedBytes       int // bytes since five or more packets in a row were in sync
	consecutivePackets int // packets in a row that were in sync
}

// next returns the next packet that has a payload. It is valid until the next call.
func (r *packetReader) next() (packet, error) {
	for r.skippedBytes <= maxSkippedBytes {
		p, err := r.r.Peek(packetSize)
		if err != nil {
			return nil, err
		}
		if p[0] != syncByte {
			_, _ = r.r.Discard(1)
			r.consecutivePackets, r.skippedBytes = 0, r.skippedBytes+1
			continue
		}
		_, _ = r.r.Discard(packetSize) // the bytes stay valid until the next Peek
		// Random data has sync bytes too, but not in consecutive packets.
		r.consecutivePackets++
		if r.consecutivePackets > 4 {
			r.skippedBytes = 0
		} else {
			r.skippedBytes += packetSize
		}
		corrupt, hasPayload := p[1]&0x80 != 0, p[3]&0x10 != 0
		if packet(p).pid() != nullPID && !corrupt && hasPayload {
			return p, nil
		}
	}
	return nil, reject(vitals.RejectedMalformed, errors.New("the data is not MPEG-TS"))
}

// packet is a transport packet (ITU-T H.222.0, section 2.4.3.2).
type packet []byte

func (p packet) pid() uint16 { return pidOf(p[1:]) }

// startsPayloadUnit reports whether a PES packet or a section starts in p.
func (p packet) startsPayloadUnit() bool { return p[1]&0x40 != 0 }

// split returns the adaptation field, which is nil if there is none, and the payload.
func (p packet) split() (adaptation, payload []byte) {
	if p[3]&0x20 == 0 {
		return nil, p[4:]
	}
	return splitAt(p[5:], int(p[4]))
}

// hasStuffing reports whether an adaptation field contains stuffing bytes that pad its packet.
func hasStuffing(field []byte) bool {
	// A field that is present but has no flags can only be padding. Otherwise, look for a final
	// stuffing byte (0xff) that is not the last byte of the clock reference.
	if len(field) == 0 || field[0] == 0 {
		return field != nil
	}
	const clockReferenceFlag, clockReferenceSize = 0x10, 6
	endsWithClockReference := field[0]&clockReferenceFlag != 0 && len(field) <= 1+clockReferenceSize
	return field[len(field)-1] == 0xff && !endsWithClockReference
}

// pesStream assembles the PES packets of one track. A PES packet holds one or more frames, and is
// split across transport packets, which the fields below just call packets.
type pesStream struct {
	track
	counter byte   // continuity counter of the last packet
	started bool   // a packet has arrived
	pes     []byte // empty between PES packets
	lost    bool   // a packet is missing; the video or audio track clears this
	padded  bool   // the last packet has stuffing, which usually marks the end of a frame
}

// assemble adds a packet to its stream.
func (d *demuxer) assemble(s *pesStream, p packet) (err error) {
	const isComplete = true // for finishPES
	adaptation, payload := p.split()
	counter := p[3] & 0x0f
	restarted := len(adaptation) > 0 && adaptation[0]&0x80 != 0 // the discontinuity indicator
	isOutOfSequence := s.started && !restarted && counter != (s.counter+1)&0x0f
	if isOutOfSequence {
		if counter == s.counter && bytes.HasSuffix(s.pes, payload) {
			return nil // a packet may be sent twice
		}
		// The continuity counter has skipped. That means packet loss, or a source that has
		// restarted and reset its counters. Use the current PES packet only if it looks complete:
		// its last transport packet was padded, and this one starts a new PES packet.
		err = d.finishPES(s, s.padded && p.startsPayloadUnit())
		s.lost = true
	} else if p.startsPayloadUnit() {
		err = d.finishPES(s, isComplete)
	}
	s.counter, s.started, s.padded = counter, true, hasStuffing(adaptation)
	if err != nil {
		return err
	}
	if len(s.pes) == 0 && !p.startsPayloadUnit() {
		return nil // no PES packet is in progress, so wait for the start of the next one
	}
	s.pes = append(s.pes, payload...)
	d.unfinishedBytes += len(payload)
	if d.unfinishedBytes > maxUnfinishedBytes {
		return reject(vitals.RejectedFrameSize, errors.New("a frame is too large"))
	}
	if hasReachedLength(s.pes) {
		return d.finishPES(s, isComplete)
	}
	return nil
}

// hasReachedLength reports whether a PES packet has reached the length that it declares. A packet
// with a length of 0 ends only where the next one starts.
func hasReachedLength(pes []byte) bool {
	if len(pes) < pesPrefixSize {
		return false
	}
	length := int(binary.BigEndian.Uint16(pes[4:]))
	return length > 0 && len(pes) >= pesPrefixSize+length
}

// finishPES ends a stream's current PES packet. It passes the packet on if the caller considers it
// complete and its header is valid.
func (d *demuxer) finishPES(s *pesStream, complete bool) (err error) {
	if pts, dts, payload, ok := splitPES(s.pes); ok && complete {
		err = d.handlePayload(s, pts, dts, payload)
	}
	d.unfinishedBytes -= len(s.pes)
	s.pes = s.pes[:0]
	if s != d.video.stream {
		// Only the video buffer is reused: writeVideo copies its data, but audio keeps the buffer.
		s.pes = nil
	}
	return err
}

// splitPES returns the timestamps and payload of a PES packet (section 2.4.3.6).
func splitPES(pes []byte) (pts, dts int64, payload []byte, ok bool) {
	const fixedHeaderSize, stampSize = pesPrefixSize + 3, 5
	if len(pes) < fixedHeaderSize || !bytes.HasPrefix(pes, []byte{0, 0, 1}) {
		return 0, 0, nil, false
	}
	// Cut the PES packet to its declared length, unless that length is implausible: too small to
	// hold the header, or short by a whole transport packet or more.
	declaredLength := int(binary.BigEndian.Uint16(pes[4:]))
	excessBytes := len(pes) - pesPrefixSize - declaredLength
	if declaredLength > fixedHeaderSize && excessBytes < packetSize {
		pes, _ = splitAt(pes, pesPrefixSize+declaredLength) // some muxers fill the last packet's payload
	}
	hasPTS, hasDTS := pes[7]&0x80 != 0, pes[7]&0x40 != 0
	optionalSize := int(pes[8]) // of the optional fields, which start with the timestamps
	headerSize := fixedHeaderSize + optionalSize
	if len(pes) <= headerSize || !hasPTS || optionalSize < stampSize {
		return 0, 0, nil, false
	}
	pts = readStamp(pes[fixedHeaderSize:])
	dts = pts
	if hasDTS && optionalSize >= 2*stampSize {
		dts = readStamp(pes[fixedHeaderSize+stampSize:])
	}
	return pts, dts, pes[headerSize:], true
}

// readStamp reads a 33-bit timestamp. It is stored as 3, 15 and 15 bits, each followed by a marker bit.
func readStamp(b []byte) int64 {
	high := int64(b[0] >> 1 & 7)
	middle := int64(binary.BigEndian.Uint16(b[1:]) >> 1)
	low := int64(binary.BigEndian.Uint16(b[3:]) >> 1)
	return high<<30 | middle<<15 | low
}

// timeline extends 33-bit timestamps to 64 bits. It starts at 0.
type timeline struct {
	started        bool
	last, extended int64 // the previous timestamp in its 33-bit and 64-bit forms
}

// extend returns the 64-bit form of the next timestamp. The two shifts sign-extend the 33-bit
// difference from the previous timestamp.
func (t *timeline) extend(stamp int64) int64 {
	if t.started {
		t.extended += (stamp - t.last) << 31 >> 31
	}
	t.started, t.last = true, stamp
	return t.extended
}
