package codec

import "math/bits"

// syntaxReader reads H.264 syntax elements and remembers whether any was missing. Its methods are
// named after the descriptors in ITU-T H.264, section 7.2: u reads a fixed number of bits, and ue
// and se read unsigned and signed Exp-Golomb codes.
type syntaxReader struct {
	data   rbspReader
	failed bool
}

func (r *syntaxReader) u(n uint32) (v uint32) {
	for range n {
		b, ok := r.data.bit()
		v, r.failed = v<<1|b, r.failed || !ok
	}
	return v
}

func (r *syntaxReader) flag() bool { return r.u(1) == 1 }

func (r *syntaxReader) ue() uint32 {
	v, ok := r.data.ue()
	r.failed = r.failed || !ok
	return v
}

func (r *syntaxReader) se() int {
	v := int(r.ue())
	if v%2 == 0 {
		return -v / 2
	}
	return (v + 1) / 2
}

// syntaxWriter writes H.264 syntax elements, with emulation prevention bytes.
type syntaxWriter struct {
	data    []byte
	pending byte
	used    int // number of bits used in pending
}

// u writes the low n bits of v.
func (w *syntaxWriter) u(n, v uint32) {
	for ; n > 0; n-- {
		w.pending = w.pending<<1 | byte(v>>(n-1)&1)
		if w.used++; w.used < 8 {
			continue
		}
		// After two zero bytes, a byte of 0 to 3 must be preceded by the emulation prevention byte
		// 3, so that the data never looks like a start code.
		if end := len(w.data); end >= 2 && w.data[end-2]|w.data[end-1] == 0 && w.pending <= 3 {
			w.data = append(w.data, 3)
		}
		w.data, w.used = append(w.data, w.pending), 0
	}
}

// ue writes an Exp-Golomb code: v+1 in binary, after one zero for each of its bits but the first.
func (w *syntaxWriter) ue(v uint32) { w.u(uint32(2*bits.Len32(v+1)-1), v+1) }

// se maps 0, 1, -1, 2, -2, ... to 0, 1, 2, 3, 4, ... and writes that with ue.
func (w *syntaxWriter) se(v int) { w.ue(uint32(max(2*v-1, -2*v))) }

// align pads the current byte with copies of the given bit.
func (w *syntaxWriter) align(bit uint32) {
	for w.used > 0 {
		w.u(1, bit)
	}
}

// ppsFields holds the fields of a PPS that determine the syntax of an I or P slice.
type ppsFields struct {
	cabac, bottomFieldOrder, weighted, deblocking, redundant bool
	qp                                                       int
}

// parsePPS parses a picture parameter set (ITU-T H.264, section 7.3.2.2). It does not support slice
// groups.
func parsePPS(nal []byte) (p ppsFields, ok bool) {
	if len(nal) == 0 {
		return p, false
	}
	r := syntaxReader{data: rbspReader{data: nal[1:]}}
	r.ue() // pic_parameter_set_id
	r.ue() // seq_parameter_set_id
	p.cabac, p.bottomFieldOrder = r.flag(), r.flag()
	sliceGroups := r.ue() + 1
	r.ue() // num_ref_idx_l0_default_active_minus1
	r.ue() // num_ref_idx_l1_default_active_minus1
	p.weighted = r.flag()
	r.u(2) // weighted_bipred_idc
	p.qp = 26 + r.se()
	r.se() // pic_init_qs_minus26
	r.se() // chroma_qp_index_offset
	p.deblocking = r.flag()
	r.u(1) // constrained_intra_pred_flag
	p.redundant = r.flag()
	return p, !r.failed && sliceGroups == 1
}
