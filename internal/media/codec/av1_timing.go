package codec

import "github.com/bluenviron/mediacommon/v2/pkg/bits"

// withoutAV1Timing returns a sequence header without its timing, decoder model and display delay
// (AV1 specification, section 5.5.1). The mediacommon parser rejects a decoder model and a display
// delay, and SVT-AV1 writes a display delay by default. A truncated header stays truncated.
func withoutAV1Timing(header []byte) []byte {
	var w bitWriter
	pos, end := 0, 8*len(header)
	read := func(n int) int {
		v, err := bits.ReadBits(header, &pos, n)
		if err != nil {
			pos = end
		}
		return int(v)
	}
	// Unlike read, keep also copies the field to the result.
	keep := func(n int) int {
		v := read(n)
		w.put(uint32(v), n)
		return v
	}
	// The fifth bit is reduced_still_picture_header. Such a header has no timing fields to remove.
	if keep(5)&1 == 1 {
		return header
	}
	delayBits := 0    // bit length of each buffer delay; 0 without a decoder model
	if read(1) == 1 { // timing_info_present_flag
		read(64)          // num_units_in_display_tick and time_scale
		if read(1) == 1 { // equal_picture_interval
			// Skip a variable-length number: n zeros, a one, and n more bits.
			zeros := 0
			for zeros < 32 && read(1) == 0 {
				zeros++
			}
			pos += zeros
		}
		if read(1) == 1 { // decoder_model_info_present_flag
			delayBits = read(5) + 1
			pos += 32 + 5 + 5 // the rest of decoder_model_info
		}
	}
	hasDisplayDelay := read(1) == 1
	w.put(0, 2)             // clear timing_info_present_flag and initial_display_delay_present_flag
	for range keep(5) + 1 { // operating points
		keep(12)         // operating_point_idc
		if keep(5) > 7 { // seq_level_idx
			keep(1) // seq_tier
		}
		if delayBits > 0 && read(1) == 1 {
			pos += 2*delayBits + 1 // operating_parameters_info
		}
		if hasDisplayDelay && read(1) == 1 {
			pos += 4 // initial_display_delay_minus_1
		}
	}
	for pos < end {
		keep(1)
	}
	return w.bytes
}
