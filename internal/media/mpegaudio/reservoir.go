package mpegaudio

import "slices"

// Detach returns an MP3 frame that can be decoded without the previous one. A frame's data may begin
// in earlier frames (the bit reservoir; ISO/IEC 11172-3, section 2.4.2.7), so Detach moves that part
// into a frame of a higher bit rate. It fails if the data fits in no frame or begins even earlier.
func Detach(previous, frame []byte) (_ []byte, ok bool) {
	side, granules := sideInfo(frame)
	previousSide, _ := sideInfo(previous)
	if side == nil || previousSide == nil {
		return nil, false
	}
	borrowed := mainDataBegin(side)
	if borrowed == 0 {
		return frame, true
	}
	reservoir := mainData(previous, previousSide)
	if borrowed > len(reservoir) {
		return nil, false
	}
	data := slices.Concat(reservoir[len(reservoir)-borrowed:], mainData(frame, side))
	// Add up the frame's coded bits. Each granule (half a frame, per channel) states its share in
	// the first 12 bits of its side information.
	bits := 0
	for _, at := range granules {
		word := int(side[at/8])<<16 | int(side[at/8+1])<<8 | int(side[at/8+2])
		bits += word >> (12 - at%8) & 0xfff // part2_3_length
	}
	// data starts with this frame's audio, which is ownSize bytes long. The rest belongs to later
	// frames.
	ownSize := (bits + 7) / 8
	head := slices.Concat(frame[:4], side)
	head[1] |= 1                       // no CRC
	head[4], head[5] = 0, head[5]&0x7f // main_data_begin = 0: nothing is borrowed any more
	// Raise the bit rate, and with it the frame size, until the data fits. ParseHeader fails beyond
	// the highest bit rate.
	for h, ok := ParseHeader(head); ok && ownSize <= len(data); h, ok = ParseHeader(head) {
		// Later frames find their data by its distance from this frame's end. Their bytes therefore
		// stay at the end, and the padding goes before them.
		if spare := h.Size - len(head) - len(data); spare >= 0 {
			return slices.Concat(head, data[:ownSize], make([]byte, spare), data[ownSize:]), true
		}
		head[2] += 0x10 // the next bit rate
	}
	return nil, false
}

// mainData returns the part of a frame that follows its side information.
func mainData(frame, side []byte) []byte {
	if hasCRC(frame) {
		return frame[6+len(side):]
	}
	return frame[4+len(side):]
}
