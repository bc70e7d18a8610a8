package mpegaudio

import "math"

// gainStep is the unit of an MP3's global_gain in dB: a factor of 2^(1/4).
const gainStep = 1.505

// A granule is half of an MPEG-1 Layer III frame. Its side information for one channel is
// granuleBits long, and has the global_gain field at bit offset gainOffset.
const granuleBits, gainOffset = 59, 21

// sideInfo returns the side information of a whole MPEG-1 Layer III frame (ISO/IEC 11172-3, section
// 2.4.1.7), or nil for other data. The second result holds the bit offset of each granule and
// channel within the side information.
func sideInfo(frame []byte) (side []byte, granules []int) {
	h, ok := ParseHeader(frame)
	// Only MPEG-1 has 1,152 samples in a Layer III frame. Later versions have 576.
	if !ok || h.Codec != MP3 || h.Samples != 1152 || h.Size != len(frame) {
		return nil, nil
	}
	// The side information follows the 4-byte header and the optional 2-byte checksum. It has 17
	// bytes for mono and 32 for stereo.
	side = frame[4:]
	if hasCRC(frame) {
		side = side[2:]
	}
	if h.Channels == 1 {
		return side[:17], monoGranules
	}
	return side[:32], stereoGranules
}

var (
	// The granules follow 18 bits (mono) or 20 bits (stereo) of fields that they share.
	monoGranules   = []int{18, 18 + granuleBits}
	stereoGranules = []int{20, 20 + granuleBits, 20 + 2*granuleBits, 20 + 3*granuleBits}
)

func hasCRC(frame []byte) bool { return frame[1]&1 == 0 }

// Amplify changes the volume of an MP3 frame in place by about db decibels, without decoding it. It
// does nothing unless the data is a whole MPEG-1 Layer III frame.
func Amplify(frame []byte, db float64) {
	steps := int(math.Round(db / gainStep))
	side, granules := sideInfo(frame)
	if steps == 0 || side == nil {
		return
	}
	for _, start := range granules {
		// The 8-bit global_gain is not aligned to a byte, so change it within the two bytes that
		// contain it.
		bit := start + gainOffset
		pair, shift := side[bit/8:], 8-bit%8
		word := int(pair[0])<<8 | int(pair[1])
		gain := min(max(word>>shift&0xff+steps, 0), 255)
		word = word&^(0xff<<shift) | gain<<shift
		pair[0], pair[1] = byte(word>>8), byte(word)
	}
	setCRC(frame, side)
}

// setCRC updates a frame's checksum, if it has one, after a change to its side information.
func setCRC(frame, side []byte) {
	if hasCRC(frame) {
		crc := updateCRC(updateCRC(0xffff, frame[2:4]), side)
		frame[4], frame[5] = byte(crc>>8), byte(crc)
	}
}

// updateCRC adds data to a frame's CRC-16 (section 2.4.3.1).
func updateCRC(crc uint16, data []byte) uint16 {
	for _, b := range data {
		crc ^= uint16(b) << 8
		for range 8 {
			// Shift left, and apply the polynomial 0x8005 if the bit that drops out was set.
			crc = crc<<1 ^ crc>>15*0x8005
		}
	}
	return crc
}
