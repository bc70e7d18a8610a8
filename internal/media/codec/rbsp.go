package codec

// rbspReader reads the raw byte sequence payload (RBSP) of a NAL unit, byte by byte or bit by bit.
// It skips the emulation prevention bytes (ITU-T H.264, section 7.4.1) and does not allocate.
type rbspReader struct {
	data     []byte
	zeros    int  // consecutive zero bytes just before data
	cur      byte // the byte that bits are taken from
	bitsLeft int  // bits of cur not yet taken
}

// next returns the next byte, or false at the end of the data.
func (r *rbspReader) next() (byte, bool) {
	if r.zeros >= 2 && len(r.data) > 0 && r.data[0] == 3 {
		r.data, r.zeros = r.data[1:], 0
	}
	if len(r.data) == 0 {
		return 0, false
	}
	b := r.data[0]
	r.data = r.data[1:]
	if b == 0 {
		r.zeros++
	} else {
		r.zeros = 0
	}
	return b, true
}

// bit returns the next bit, or false at the end of the data.
func (r *rbspReader) bit() (uint32, bool) {
	if r.bitsLeft == 0 {
		b, ok := r.next()
		if !ok {
			return 0, false
		}
		r.cur, r.bitsLeft = b, 8
	}
	r.bitsLeft--
	return uint32(r.cur>>r.bitsLeft) & 1, true
}

// ue reads an unsigned Exp-Golomb code (ITU-T H.264, section 9.1). It returns false if the code is
// truncated or has more than 16 leading zeros. The largest valid parameter set ID, 255, needs only
// 8.
func (r *rbspReader) ue() (uint32, bool) {
	zeros := 0
	for {
		b, ok := r.bit()
		if !ok {
			return 0, false
		}
		if b == 1 {
			break
		}
		if zeros++; zeros > 16 {
			return 0, false
		}
	}
	v := uint32(1)
	for range zeros {
		b, ok := r.bit()
		if !ok {
			return 0, false
		}
		v = v<<1 | b
	}
	return v - 1, true
}
