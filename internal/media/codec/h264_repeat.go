package codec

// H.264 frames carry two counters, which both wrap around. frame_num counts reference frames (those
// from which others are predicted) in decoding order. The picture order count, "order" below, gives
// the order of display. The "source" is the reference frame that a repeat copies. The methods u, ue
// and se read or write fixed-width, unsigned and signed fields; their comments give the fields'
// names in the standard.

// H264Repeater builds frames that show a stream's latest frame again, without decoding anything.
//
// Such a frame is one P slice in which every macroblock is skipped. It is not a reference frame,
// so the encoder's next frame decodes as if nothing had been inserted. The encoder leaves no room
// in its numbering, so consecutive repeats share a picture order count. The standard does not
// allow that, but the alternative is to rewrite every slice up to the next IDR frame.
//
// The zero value is ready to use.
type H264Repeater struct {
	codec    *H264 // nil if there is nothing to repeat
	ppsID    uint32
	frameNum uint32 // frame_num of the last reference frame in decoding order

	// sourceNum and sourceOrder are the frame_num and order count of the last reference frame in
	// presentation order.
	sourceNum, sourceOrder uint32
	order                  uint32 // highest pic_order_cnt_lsb so far, allowing for wraparound

	frame []byte // cached result of Frame
}

// Observe records the next access unit of the stream, as returned by c.Access.
func (r *H264Repeater) Observe(c *H264, payload []byte) {
	r.frame = nil
	for nal := range nalUnits(payload) {
		if t := nalType(nal); t == nalSlice || t == nalIDR {
			if !r.readSliceHeader(c, nal) {
				r.codec = nil
			}
			return
		}
	}
}

// readSliceHeader parses a slice header (ITU-T H.264, section 7.3.3), and reports whether the slice
// is supported.
// It updates the counters in r, and also returns false until a reference frame with the parameters
// c has been seen, because there is nothing to repeat before that.
func (r *H264Repeater) readSliceHeader(c *H264, nal []byte) bool {
	if !c.supportsRepeats() {
		return false
	}
	sps := &c.info
	in := syntaxReader{data: rbspReader{data: nal[1:]}}
	in.ue() // first_mb_in_slice
	in.ue() // slice_type
	r.ppsID = in.ue()
	frameNum := in.u(sps.Log2MaxFrameNumMinus4 + 4)
	if !sps.FrameMbsOnlyFlag && in.flag() { // field_pic_flag
		return false
	}
	if nalType(nal) == nalIDR {
		in.ue() // idr_pic_id
		// An IDR frame restarts the order count. With r.codec reset, follows (below) accepts
		// this frame without comparing it with earlier ones.
		r.codec = nil
	}
	order, orderBits := uint32(0), sps.Log2MaxPicOrderCntLsbMinus4+4
	if sps.PicOrderCntType == 0 {
		order = in.u(orderBits)
	}
	// follows reports whether this frame is presented after the frame with the given order count.
	// The count wraps around, so the test uses the top bit of the difference. If r.codec is not c,
	// the stored counts are out of date, and follows always returns true.
	follows := func(other uint32) bool { return r.codec != c || (order-other)>>(orderBits-1)&1 == 0 }
	if follows(r.order) {
		r.order = order
	}
	if nal[0]&0x60 != 0 { // nal_ref_idc is not 0, so this is a reference frame
		if follows(r.sourceOrder) {
			r.sourceNum, r.sourceOrder = frameNum, order
		}
		r.codec, r.frameNum = c, frameNum
	}
	return !in.failed && r.codec == c
}

// supportsRepeats reports whether the SPS allows building a repeat. It excludes the features that
// writeSliceHeader does not handle.
func (c *H264) supportsRepeats() bool {
	hasUnhandledFeature := len(c.sps) > 1 || c.info.SeparateColourPlaneFlag || c.info.PicOrderCntType == 1
	return !hasUnhandledFeature && !c.exceedsLimits()
}

// exceedsLimits reports whether the SPS has wider fields or larger frames than the standard allows.
// That bounds the work of building a frame.
func (c *H264) exceedsLimits() bool {
	const maxFrameSize = 36864 // macroblocks at level 5.2
	sps := &c.info
	hasWideCounter := sps.Log2MaxFrameNumMinus4 > 12 || sps.Log2MaxPicOrderCntLsbMinus4 > 12
	hasWideSamples := sps.BitDepthLumaMinus8 > 6 || sps.BitDepthChromaMinus8 > 6
	return hasWideCounter || hasWideSamples || c.macroblocks() > maxFrameSize
}

// Frame returns an immutable access unit that repeats the latest frame. It returns nil if the
// stream uses field pictures, slice groups, several SPSs or picture order count type 1.
func (r *H264Repeater) Frame() []byte {
	if r.frame == nil {
		const isReference = false
		r.frame = r.build(isReference)
	}
	return r.frame
}

// NextReference is like Frame, but returns a reference frame with its own number and order count. A
// series of these follows the standard, but the encoder's frames can resume only at a keyframe.
func (r *H264Repeater) NextReference() []byte {
	const isReference = true
	frame := r.build(isReference)
	r.Observe(r.codec, frame)
	return frame
}

// build encodes a repeat frame as one length-prefixed NAL unit. It returns nil if there is nothing
// to repeat, or if the picture parameter set is missing or unsupported.
func (r *H264Repeater) build(isReference bool) []byte {
	if r.codec == nil {
		return nil
	}
	pps, ok := parsePPS(lastPPS(r.codec.pps, r.ppsID))
	if !ok {
		return nil
	}
	w := &syntaxWriter{data: []byte{nalSlice}}
	if isReference {
		w.data[0] |= 0x40 // nal_ref_idc
	}
	r.writeSliceHeader(w, pps, isReference)
	if pps.cabac {
		writeCABACSkips(w, r.codec.macroblocks(), r.codec.info.MbAdaptiveFrameFieldFlag)
	} else {
		w.ue(r.codec.macroblocks()) // mb_skip_run
		w.u(1, 1)                   // rbsp_stop_one_bit
	}
	w.align(0)
	return appendNAL(nil, w.data)
}

func (r *H264Repeater) writeSliceHeader(w *syntaxWriter, pps ppsFields, isReference bool) {
	sps := &r.codec.info
	frameNumBits := sps.Log2MaxFrameNumMinus4 + 4
	w.ue(0) // first_mb_in_slice
	w.ue(5) // slice_type: P
	w.ue(r.ppsID)
	w.u(frameNumBits, r.frameNum+1)
	if !sps.FrameMbsOnlyFlag {
		w.u(1, 0) // field_pic_flag
	}
	if sps.PicOrderCntType == 0 {
		order := r.order + 1
		if isReference {
			order++ // encoders count two fields per frame
		}
		w.u(sps.Log2MaxPicOrderCntLsbMinus4+4, order)
		if pps.bottomFieldOrder {
			w.se(0) // delta_pic_order_cnt_bottom
		}
	}
	if pps.redundant {
		w.ue(0) // redundant_pic_cnt
	}
	w.u(1, 1) // num_ref_idx_active_override_flag
	w.ue(0)   // num_ref_idx_l0_active_minus1

	// If B-frames serve as references, the default reference is not the last frame shown. So select
	// the source explicitly, by its distance from this frame's number (r.frameNum+1), minus 1.
	w.u(1, 1)                                              // ref_pic_list_modification_flag_l0
	w.ue(0)                                                // modification_of_pic_nums_idc: subtract
	w.ue((r.frameNum - r.sourceNum) % (1 << frameNumBits)) // abs_diff_pic_num_minus1
	w.ue(3)                                                // modification_of_pic_nums_idc: end

	switch { // pred_weight_table: zero denominators, no weights
	case pps.weighted && sps.ChromaFormatIdc == 0:
		w.u(2, 0b10)
	case pps.weighted:
		w.u(4, 0b1100)
	}
	if isReference {
		w.u(1, 0) // adaptive_ref_pic_marking_mode_flag
	}
	if pps.cabac {
		w.ue(2) // cabac_init_idc
	}
	w.se(51 - pps.qp) // slice_qp_delta; writeCABACSkips assumes QP 51 and cabac_init_idc 2
	if pps.deblocking {
		w.ue(1) // disable_deblocking_filter_idc
	}
}

// writeCABACSkips encodes a slice of skipped macroblocks.
func writeCABACSkips(w *syntaxWriter, macroblocks uint32, macroblockPairs bool) {
	w.align(1)
	e := newCABACEncoder(w)
	isSkipped := cabacContext{state: 44, probable: 1} // with cabac_init_idc 2 and QP 51
	for i := range macroblocks {
		e.encode(&isSkipped, 1)
		hasEndFlag := !macroblockPairs || i%2 == 1 // a pair has one flag, after its second macroblock
		if i < macroblocks-1 && hasEndFlag {
			e.proceed() // end_of_slice_flag
		}
	}
	e.terminate()
}

func (c *H264) macroblocks() uint32 {
	n := (c.info.PicWidthInMbsMinus1 + 1) * (c.info.PicHeightInMapUnitsMinus1 + 1)
	if !c.info.FrameMbsOnlyFlag {
		n *= 2 // interlaced video counts its height in pairs of macroblocks
	}
	return n
}
