package codec

import "fmt"

const adtsHeaderSize = 7

// IsADTS reports whether data starts with an ADTS header (ISO/IEC 14496-3, section 1.A.2.2). A raw
// AAC frame cannot start that way, because the sync word would be parsed as the frame's terminating
// element.
func IsADTS(data []byte) bool {
	return len(data) >= adtsHeaderSize && data[0] == 0xff && data[1]&0xf6 == 0xf0
}

// ADTSParameters returns the parameters in the ADTS header at the start of data. If the header
// agrees with the current parameters, it returns the current parameters instead, because ADTS
// cannot signal the HE-AAC extensions (SBR and PS). The current parameters may be nil.
func ADTSParameters(data []byte, current *AAC) (*AAC, error) {
	if !IsADTS(data) {
		return nil, fmt.Errorf("%w: missing ADTS header", ErrAACUnit)
	}
	objectType := data[2]>>6 + 1 // ADTS stores the object type minus 1
	rateIndex := data[2] >> 2 & 15
	channels := data[2]&1<<2 | data[3]>>6
	if current != nil && int(rateIndex) < len(aacRates) {
		// For HE-AAC, accept the values of either the AAC-LC core or the decoded output.
		sameRate := aacRates[rateIndex] == current.SampleRate() || aacRates[rateIndex] == current.OutputRate()
		sameChannels := channels == current.asc.ChannelConfig || int(channels) == current.Channels()
		if sameRate && sameChannels {
			return current, nil
		}
	}
	// Pack the three fields into a two-byte AudioSpecificConfig.
	return ParseAAC([]byte{objectType<<3 | rateIndex>>1, rateIndex<<7 | channels<<3})
}

// CutADTS returns the first raw frame of an ADTS stream and the rest of the stream. Unlike
// mpeg4audio.ADTSPackets it accepts headers with a CRC, which broadcast encoders send.
func CutADTS(data []byte) (frame, rest []byte, err error) {
	if !IsADTS(data) {
		return nil, nil, fmt.Errorf("%w: missing ADTS header", ErrAACUnit)
	}
	headerSize := adtsHeaderSize
	if data[1]&1 == 0 { // protection_absent is not set
		headerSize += 2 // CRC
	}
	size := int(data[3]&3)<<11 | int(data[4])<<3 | int(data[5]>>5) // 13 bits; includes the header
	switch {
	case size <= headerSize || size > len(data):
		return nil, nil, fmt.Errorf("%w: ADTS frame has %d bytes but declares %d", ErrAACUnit, len(data), size)
	case data[6]&3 != 0:
		return nil, nil, fmt.Errorf("%w: ADTS frame has several raw data blocks", ErrAACUnit)
	}
	return data[headerSize:size:size], data[size:], nil
}
