package codec

// lpsRanges is rangeTabLPS (ITU-T H.264, table 9-44): the share of the interval that the less
// probable symbol gets, by the context's state (row) and the interval's width (column).
var lpsRanges = [63][4]uint8{
	{128, 176, 208, 240},
	{128, 167, 197, 227},
	{128, 158, 187, 216},
	{123, 150, 178, 205},
	{116, 142, 169, 195},
	{111, 135, 160, 185},
	{105, 128, 152, 175},
	{100, 122, 144, 166},
	{95, 116, 137, 158},
	{90, 110, 130, 150},
	{85, 104, 123, 142},
	{81, 99, 117, 135},
	{77, 94, 111, 128},
	{73, 89, 105, 122},
	{69, 85, 100, 116},
	{66, 80, 95, 110},
	{62, 76, 90, 104},
	{59, 72, 86, 99},
	{56, 69, 81, 94},
	{53, 65, 77, 89},
	{51, 62, 73, 85},
	{48, 59, 69, 80},
	{46, 56, 66, 76},
	{43, 53, 63, 72},
	{41, 50, 59, 69},
	{39, 48, 56, 65},
	{37, 45, 54, 62},
	{35, 43, 51, 59},
	{33, 41, 48, 56},
	{32, 39, 46, 53},
	{30, 37, 43, 50},
	{29, 35, 41, 48},
	{27, 33, 39, 45},
	{26, 31, 37, 43},
	{24, 30, 35, 41},
	{23, 28, 33, 39},
	{22, 27, 32, 37},
	{21, 26, 30, 35},
	{20, 24, 29, 33},
	{19, 23, 27, 31},
	{18, 22, 26, 30},
	{17, 21, 25, 28},
	{16, 20, 23, 27},
	{15, 19, 22, 25},
	{14, 18, 21, 24},
	{14, 17, 20, 23},
	{13, 16, 19, 22},
	{12, 15, 18, 21},
	{12, 14, 17, 20},
	{11, 14, 16, 19},
	{11, 13, 15, 18},
	{10, 12, 15, 17},
	{10, 12, 14, 16},
	{9, 11, 13, 15},
	{9, 11, 12, 14},
	{8, 10, 12, 14},
	{8, 9, 11, 13},
	{7, 9, 11, 12},
	{7, 9, 10, 12},
	{7, 8, 10, 11},
	{6, 8, 9, 11},
	{6, 7, 9, 10},
	{6, 7, 8, 9},
}

// stateAfterLPS is transIdxLPS (table 9-45).
var stateAfterLPS = [63]uint8{
	0, 0, 1, 2, 2, 4, 4, 5, 6, 7, 8, 9, 9, 11, 11, 12, 13, 13, 15, 15, 16, 16, 18, 18, 19, 19, 21, 21, 22, 22, 23, 24,
	24, 25, 26, 26, 27, 27, 28, 29, 29, 30, 30, 30, 31, 32, 32, 33, 33, 33, 34, 34, 35, 35, 35, 36, 36, 36, 37, 37, 37, 38, 38,
}

// cabacContext estimates the probability of one kind of symbol.
type cabacContext struct {
	state    uint8
	probable uint32 // 0 or 1
}

// newCABACContext takes m and n from the tables of section 9.3.1.1, and the slice's QP.
func newCABACContext(m, n, qp int) cabacContext {
	state := min(max(m*qp>>4+n, 1), 126)
	if state <= 63 {
		return cabacContext{state: uint8(63 - state)}
	}
	return cabacContext{state: uint8(state - 64), probable: 1}
}

// cabacEncoder is H.264's arithmetic encoder (section 9.3.4).
type cabacEncoder struct {
	w           *syntaxWriter
	low, width  uint32
	outstanding int // bits that a carry may still change
	hasWritten  bool
}

// newCABACEncoder starts to encode at a byte boundary of w.
func newCABACEncoder(w *syntaxWriter) *cabacEncoder { return &cabacEncoder{w: w, width: 510} }

func (e *cabacEncoder) encode(c *cabacContext, symbol uint32) {
	lps := uint32(lpsRanges[c.state][e.width>>6&3])
	e.width -= lps
	if symbol == c.probable {
		c.state = min(c.state+1, 62)
	} else {
		e.low, e.width = e.low+e.width, lps
		if c.state == 0 {
			c.probable ^= 1
		}
		c.state = stateAfterLPS[c.state]
	}
	e.renormalize()
}

// proceed encodes a terminating symbol of 0.
func (e *cabacEncoder) proceed() {
	e.width -= 2
	e.renormalize()
}

// terminate encodes a terminating symbol of 1, which ends the slice or precedes raw samples. Its last
// bit is also the slice's rbsp_stop_one_bit. The encoder cannot be used afterwards.
func (e *cabacEncoder) terminate() {
	e.low, e.width = e.low+e.width-2, 2
	e.renormalize()
	e.put(e.low >> 9 & 1)
	e.w.u(2, e.low>>7|1)
}

func (e *cabacEncoder) renormalize() {
	for ; e.width < 256; e.low, e.width = 2*e.low, 2*e.width {
		switch {
		case e.low < 256:
			e.put(0)
		case e.low >= 512:
			e.low -= 512
			e.put(1)
		default:
			e.low -= 256
			e.outstanding++
		}
	}
}

func (e *cabacEncoder) put(bit uint32) {
	if e.hasWritten { // the first bit is always 0, and is left out
		e.w.u(1, bit)
	}
	e.hasWritten = true
	for ; e.outstanding > 0; e.outstanding-- {
		e.w.u(1, 1-bit)
	}
}
