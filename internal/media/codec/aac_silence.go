package codec

// Syntactic elements of a raw AAC frame (ISO/IEC 14496-3, table 4.85).
const (
	elementSingle = 0 // single_channel_element
	elementPair   = 1 // channel_pair_element
	elementLFE    = 3 // lfe_channel_element
	elementEnd    = 7
)

// aacChannelLayouts are the elements of a frame by channel configuration (ISO/IEC 14496-3, table
// 1.19).
var aacChannelLayouts = [8][]uint32{
	1: {elementSingle},
	2: {elementPair},
	3: {elementSingle, elementPair},
	4: {elementSingle, elementPair, elementSingle},
	5: {elementSingle, elementPair, elementPair},
	6: {elementSingle, elementPair, elementPair, elementLFE},
	7: {elementSingle, elementPair, elementPair, elementPair, elementLFE},
}

// silentAACFrame encodes a raw AAC frame (ISO/IEC 14496-3, section 4.4.2) without spectral data. It
// uses a long window with no scale factor bands (max_sfb 0), which is valid for every sample rate
// and frame length. It returns nil for an unknown channel configuration.
func silentAACFrame(channelConfig uint8) []byte {
	if int(channelConfig) >= len(aacChannelLayouts) || aacChannelLayouts[channelConfig] == nil {
		return nil
	}
	const withICSInfo, withoutICSInfo = true, false // the channels of a pair share one ics_info
	var w bitWriter
	var tags [8]uint32 // element_instance_tag counts elements of a kind
	for _, e := range aacChannelLayouts[channelConfig] {
		w.put(e, 3)
		w.put(tags[e], 4)
		tags[e]++
		if e == elementPair {
			w.put(1, 1) // common_window
			w.putICSInfo()
			w.put(0, 2) // ms_mask_present
			w.putSilentChannel(withoutICSInfo)
			w.putSilentChannel(withoutICSInfo)
		} else {
			w.putSilentChannel(withICSInfo)
		}
	}
	w.put(elementEnd, 3)
	return w.bytes
}

// bitWriter builds a byte slice bit by bit, starting with each byte's highest bit.
type bitWriter struct {
	bytes []byte
	used  int // number of bits used in the last byte
}

// put writes the n lowest bits of v, the highest first.
func (w *bitWriter) put(v uint32, n int) {
	for n--; n >= 0; n-- {
		if w.used %= 8; w.used == 0 {
			w.bytes = append(w.bytes, 0)
		}
		w.bytes[len(w.bytes)-1] |= byte(v>>n&1) << (7 - w.used)
		w.used++
	}
}

// putICSInfo writes ics_info.
func (w *bitWriter) putICSInfo() {
	w.put(0, 1) // ics_reserved_bit
	w.put(0, 2) // window_sequence: ONLY_LONG_SEQUENCE
	w.put(0, 1) // window_shape: sine
	w.put(0, 6) // max_sfb
	w.put(0, 1) // predictor_data_present
}

// putSilentChannel writes an individual_channel_stream, which includes its own ics_info if the
// argument is true.
func (w *bitWriter) putSilentChannel(withICSInfo bool) {
	w.put(0, 8) // global_gain
	if withICSInfo {
		w.putICSInfo()
	}
	w.put(0, 1) // pulse_data_present
	w.put(0, 1) // tns_data_present
	w.put(0, 1) // gain_control_data_present
}
