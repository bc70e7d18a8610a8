package mpegaudio

import "math"

var (
	// tablePeaks holds, for each Huffman table, the smallest quantized value that makes an encoder
	// choose it (ISO/IEC 11172-3, table B.7).
	tablePeaks = [32]float64{
		0, 1, 2, 2, 0, 3, 3, 4, 4, 4, 6, 6, 6, 8, 0, 8,
		16, 17, 19, 23, 31, 79, 271, 1039, 16, 31, 47, 79, 143, 271, 527, 2063,
	}
	// scaleFactorBits is slen1, the size of the scale factors of bands 0 to 10, by
	// scalefac_compress.
	scaleFactorBits = [16]int{0, 0, 0, 0, 3, 1, 1, 1, 2, 2, 2, 3, 3, 3, 4, 4}
)

// PeakLowerBound returns a lower bound, in dBFS, for the loudest low frequency of an MP3 frame,
// without decoding it. The bound holds if the encoder chose no larger Huffman table than it needed.
// It reads only the side information (ISO/IEC 11172-3, sections 2.4.1.7 and 2.4.3.4), and assumes
// the largest scale factors that the side information allows. It returns -Inf if it cannot compute
// a bound, for example if the data is not a whole MPEG-1 Layer III frame.
func PeakLowerBound(frame []byte) float64 {
	const unityGain, lastLowBand = 210, 10
	side, granules := sideInfo(frame)
	peak := math.Inf(-1)
	for _, start := range granules {
		// field reads the given number of bits at a bit offset within this granule's side
		// information.
		field := func(offset, bits int) int {
			at := start + offset
			pair := int(side[at/8])<<8 | int(side[(at+bits-1)/8])
			return pair >> (16 - at%8 - bits) & (1<<bits - 1)
		}
		// These are the standard's big_values, global_gain, scalefac_compress and
		// window_switching_flag.
		bigValues, gain, compress, shortBlocks := field(12, 9), field(gainOffset, 8), field(29, 4), field(33, 1)
		// A granule's frequencies are divided into regions, each with its own Huffman table. The
		// table and the last band read here are those of region 0, the lowest frequencies.
		table, lastBand, coarseScale := field(34, 5), field(49, 4), field(57, 1)
		// Skip a granule if region 0 is empty, is laid out differently (short blocks), or extends
		// beyond the bands that scaleFactorBits covers.
		if bigValues == 0 || shortBlocks == 1 || lastBand > lastLowBand {
			continue
		}
		// A decoder raises the quantized value to the power 4/3 and applies the gain, which the
		// scale factor reduces. Assuming the largest scale factor gives the lowest level.
		scaleFactor := 1<<scaleFactorBits[compress] - 1
		steps := gain - unityGain - 2*(1+coarseScale)*scaleFactor
		peak = max(peak, 20*math.Log10(tablePeaks[table])*4/3+gainStep*float64(steps))
	}
	return peak
}

// IsSilent reports whether an MP3 frame has no coded samples, which is how encoders write digital
// silence. It returns false if the data is not a whole MPEG-1 Layer III frame.
func IsSilent(frame []byte) bool {
	const lengthBits = 12 // of part2_3_length, a granule's first field
	side, granules := sideInfo(frame)
	for _, start := range granules {
		// The field is the number of bits of coded data. It is not aligned to a byte, so cut it out
		// of the three bytes that contain it.
		word := int(side[start/8])<<16 | int(side[start/8+1])<<8 | int(side[start/8+2])
		if word>>(24-start%8-lengthBits)&(1<<lengthBits-1) != 0 {
			return false
		}
	}
	return side != nil
}
