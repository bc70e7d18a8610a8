package codec

import "slices"

// blackQP only sets the initial CABAC states, because a black frame has no residual.
const blackQP = 26

// BlackFrame returns a black IDR frame that uses c's parameter sets, so that it can follow the
// stream's own frames without a change of format. It returns nil if the stream uses slice groups or
// separate color planes, or is larger than level 5.2 allows.
//
// The first macroblock holds raw samples (I_PCM). Each other one takes the mean of its neighbors
// (I_16x16 with DC prediction).
func (c *H264) BlackFrame() []byte {
	i := slices.IndexFunc(c.pps, func(pps []byte) bool {
		_, sps, ok := ppsIDs(pps)
		return ok && sps == c.info.ID
	})
	if i < 0 || c.info.SeparateColourPlaneFlag || c.exceedsLimits() {
		return nil
	}
	ppsID, _, _ := ppsIDs(c.pps[i])
	pps, ok := parsePPS(lastPPS(c.pps, ppsID))
	if !ok {
		return nil
	}
	const isReference = 0x60 // nal_ref_idc
	w := &syntaxWriter{data: []byte{isReference | nalIDR}}
	c.writeIDRHeader(w, ppsID, pps)
	if pps.cabac {
		c.writeBlackCABAC(w)
	} else {
		c.writeBlackCAVLC(w)
	}
	w.align(0)
	return appendNAL(nil, w.data)
}

// writeIDRHeader writes a slice header (ITU-T H.264, section 7.3.3).
func (c *H264) writeIDRHeader(w *syntaxWriter, ppsID uint32, pps ppsFields) {
	sps := &c.info
	w.ue(0) // first_mb_in_slice
	w.ue(7) // slice_type: I
	w.ue(ppsID)
	w.u(sps.Log2MaxFrameNumMinus4+4, 0) // frame_num
	if !sps.FrameMbsOnlyFlag {
		w.u(1, 0) // field_pic_flag
	}
	w.ue(40000) // idr_pic_id, which must differ from that of an adjacent IDR frame
	hasOrderDelta := sps.PicOrderCntType == 1 && !sps.DeltaPicOrderAlwaysZeroFlag
	if sps.PicOrderCntType == 0 {
		w.u(sps.Log2MaxPicOrderCntLsbMinus4+4, 0) // pic_order_cnt_lsb
	} else if hasOrderDelta {
		w.se(0) // delta_pic_order_cnt[0]
	}
	if pps.bottomFieldOrder && (sps.PicOrderCntType == 0 || hasOrderDelta) {
		w.se(0) // the bottom field's delta
	}
	if pps.redundant {
		w.ue(0) // redundant_pic_cnt
	}
	w.u(2, 0)              // no_output_of_prior_pics_flag, long_term_reference_flag
	w.se(blackQP - pps.qp) // slice_qp_delta
	if pps.deblocking {
		w.ue(1) // disable_deblocking_filter_idc
	}
}

// macroblock is a position in a frame. In interlaced video, macroblocks may come in vertical pairs.
type macroblock struct {
	x, y                 uint32
	startsPair, endsUnit bool // a unit is a pair, or a macroblock that is in none
}

// macroblockAt returns the nth macroblock in decoding order.
func (c *H264) macroblockAt(n uint32) macroblock {
	width := c.info.PicWidthInMbsMinus1 + 1
	if !c.info.MbAdaptiveFrameFieldFlag {
		return macroblock{x: n % width, y: n / width, endsUnit: true}
	}
	pair, isBottom := n/2, n%2 == 1
	return macroblock{x: pair % width, y: pair/width*2 + n%2, startsPair: !isBottom, endsUnit: isBottom}
}

// touchesFirst reports whether the frame's first macroblock is to the left of m or above it.
func (m macroblock) touchesFirst() bool { return m.x+m.y == 1 }

// blackLayout returns the number of color planes that are coded like luma, and whether the others
// have their own prediction mode.
func (c *H264) blackLayout() (lumaPlanes int, hasChromaMode bool) {
	if c.info.ChromaFormatIdc == 3 {
		return 3, false
	}
	return 1, c.info.ChromaFormatIdc != 0
}

// writeBlackSamples writes the body of an I_PCM macroblock.
func (c *H264) writeBlackSamples(w *syntaxWriter) {
	sps := &c.info
	w.align(0)
	for range 256 {
		w.u(8+sps.BitDepthLumaMinus8, 16<<sps.BitDepthLumaMinus8)
	}
	chromaSamples := [4]int{0, 128, 256, 512}[sps.ChromaFormatIdc&3]
	for range chromaSamples {
		w.u(8+sps.BitDepthChromaMinus8, 128<<sps.BitDepthChromaMinus8)
	}
}

func (c *H264) writeBlackCAVLC(w *syntaxWriter) {
	lumaPlanes, hasChromaMode := c.blackLayout()
	for n := range c.macroblocks() {
		m := c.macroblockAt(n)
		if m.startsPair {
			w.u(1, 0) // mb_field_decoding_flag
		}
		if n == 0 {
			w.ue(25) // mb_type: I_PCM
			c.writeBlackSamples(w)
			continue
		}
		w.ue(3) // mb_type: I_16x16_2_0_0
		if hasChromaMode {
			w.ue(0) // intra_chroma_pred_mode: DC
		}
		w.se(0) // mb_qp_delta
		for range lumaPlanes {
			// This is the coeff_token of an empty block. Its code depends on the neighbors (table 9-5).
			if m.touchesFirst() {
				w.u(6, 0b000011)
			} else {
				w.u(1, 1)
			}
		}
	}
	w.u(1, 1) // rbsp_stop_one_bit
}

// blackContexts holds the CABAC contexts of a black frame. The comments give each one's ctxIdx.
type blackContexts struct {
	isNot4x4                [3]cabacContext    // 3 to 5, by the number of neighbors
	hasLuma, hasChroma      cabacContext       // 6, 7
	modeHighBit, modeLowBit cabacContext       // 9, 10
	qpDelta, chromaMode     cabacContext       // 60, 64
	isField                 cabacContext       // 70
	hasCoefficients         [3][4]cabacContext // from 85, 460 and 472, by plane and neighbors
}

func newBlackContexts() *blackContexts {
	context := func(m, n int) cabacContext { return newCABACContext(m, n, blackQP) }
	plane := [4]cabacContext{context(-17, 123), context(-12, 115), context(-16, 122), context(-11, 115)}
	return &blackContexts{
		isNot4x4:        [3]cabacContext{context(20, -15), context(2, 54), context(3, 74)},
		hasLuma:         context(-28, 127),
		hasChroma:       context(-23, 104),
		modeHighBit:     context(-1, 54),
		modeLowBit:      context(7, 51),
		qpDelta:         context(0, 41),
		chromaMode:      context(-9, 83),
		isField:         context(0, 11),
		hasCoefficients: [3][4]cabacContext{plane, plane, plane},
	}
}

func (c *H264) writeBlackCABAC(w *syntaxWriter) {
	w.align(1)
	e, contexts := newCABACEncoder(w), newBlackContexts()
	count := c.macroblocks()
	for n := range count {
		m := c.macroblockAt(n)
		if m.startsPair {
			e.encode(&contexts.isField, 0)
		}
		e.encode(&contexts.isNot4x4[min(m.x, 1)+min(m.y, 1)], 1)
		if n == 0 {
			e.terminate() // I_PCM
			c.writeBlackSamples(w)
			e = newCABACEncoder(w)
		} else {
			c.encodePredicted(e, contexts, m)
		}
		if m.endsUnit && n < count-1 {
			e.proceed() // end_of_slice_flag
		}
	}
	e.terminate()
}

// encodePredicted encodes an I_16x16_2_0_0 macroblock, from the second symbol of its mb_type on.
func (c *H264) encodePredicted(e *cabacEncoder, contexts *blackContexts, m macroblock) {
	lumaPlanes, hasChromaMode := c.blackLayout()
	e.proceed() // not I_PCM
	e.encode(&contexts.hasLuma, 0)
	e.encode(&contexts.hasChroma, 0)
	e.encode(&contexts.modeHighBit, 1)
	e.encode(&contexts.modeLowBit, 0)
	if hasChromaMode {
		e.encode(&contexts.chromaMode, 0)
	}
	e.encode(&contexts.qpDelta, 0)
	// A neighbor counts as having coefficients if it is missing or is I_PCM (section 9.3.3.1.1.9).
	neighbors := 0
	if m.x == 0 || m.touchesFirst() {
		neighbors++ // to the left
	}
	if m.y == 0 || m.touchesFirst() {
		neighbors += 2 // above
	}
	for plane := range lumaPlanes {
		e.encode(&contexts.hasCoefficients[plane][neighbors], 0)
	}
}
