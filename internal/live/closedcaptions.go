package live

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
	"time"

	"shoal/internal/media"
)

// Limits on the caption data that waits for TakeCaptionFrames. CEA-608 has two bytes per frame, but
// OBS puts a whole screen in one.
const (
	maxCaptionFrames     = 256
	maxCaptionFrameBytes = 2048
)

// The H.265 NAL unit types that hold SEI messages. OBS puts captions after the frame's data.
const prefixSEI, suffixSEI = 39, 40

// a53Header starts an SEI message that holds cc_data (ATSC A/53 Part 4, section 6.2.3).
var a53Header = []byte("\xb5\x00\x31GA94\x03")

// CaptionFrame is the CEA-608 data of one video frame.
type CaptionFrame struct {
	Epoch   media.Epoch
	Segment uint64
	PTS     time.Duration
	Pairs   []byte // of field 1, with parity bits and without padding
}

// closedCaptions collects the captions that the encoder has embedded in a stream's video.
type closedCaptions struct {
	found    bool
	language string
	init     *media.Init
	lastDTS  time.Duration
	frames   []CaptionFrame
}

// observe collects the caption data in a video chunk, and ignores other chunks. A new init discards
// the waiting frames, because its timestamps may be unrelated. Data beyond the limits is dropped.
func (cc *closedCaptions) observe(init *media.Init, c *media.Chunk) {
	v := init.Track(media.Video)
	if v == nil || v.ID != c.Track || c.Data == nil {
		return
	}
	if cc.init != init {
		cc.init, cc.frames = init, nil
	}
	cc.lastDTS = c.Start()
	for s := range c.Samples() {
		pairs, found := captionPairs(v.Codec, s.Payload)
		cc.found = cc.found || found
		if len(pairs) > 0 && len(pairs) <= maxCaptionFrameBytes && len(cc.frames) < maxCaptionFrames {
			cc.frames = append(cc.frames, CaptionFrame{
				Epoch:   c.Epoch,
				Segment: c.Segment,
				PTS:     media.TicksToDuration(s.PTS, c.Timescale),
				Pairs:   pairs,
			})
		}
	}
}

// captionPairs returns the byte pairs in an H.264 or H.265 sample, and whether it has any cc_data.
func captionPairs(codec interface{ Name() string }, sample []byte) (pairs []byte, found bool) {
	// A sample is a sequence of NAL units, each with a 4-byte length.
	for codec != nil && len(sample) > 4 {
		size := int64(binary.BigEndian.Uint32(sample))
		if size > int64(len(sample)-4) {
			break
		}
		nal := sample[4 : 4+size]
		sample = sample[4+size:]
		sei := seiPayload(codec, nal)
		if !bytes.Contains(sei, a53Header) {
			continue
		}
		var hasData bool
		pairs, hasData = appendSEIPairs(pairs, sei)
		found = found || hasData
	}
	return pairs, found
}

// seiPayload returns an SEI NAL unit without its header, which is one byte in H.264 and two in H.265.
// It returns nil for other units, and for those that are too short to hold captions.
func seiPayload(codec interface{ Name() string }, nal []byte) []byte {
	switch {
	case len(nal) < len(a53Header):
		return nil
	case nal[0]&0x1f == 6 && codec.Name() == "H.264": // type 6 is SEI
		return nal[1:]
	case (nal[0]>>1 == prefixSEI || nal[0]>>1 == suffixSEI) && codec.Name() == "H.265":
		return nal[2:]
	}
	return nil
}

// appendSEIPairs appends the byte pairs in an SEI unit's messages, and reports whether any of them is
// cc_data.
func appendSEIPairs(pairs, payload []byte) (extended []byte, found bool) {
	const registeredUserData = 4 // the message type for ITU-T T.35
	// Remove the emulation prevention bytes.
	messages := bytes.ReplaceAll(payload, []byte{0, 0, 3}, []byte{0, 0})
	for len(messages) > 1 {
		kind, rest := cutSEINumber(messages)
		length, rest := cutSEINumber(rest)
		if length > int64(len(rest)) {
			break
		}
		data, isA53 := bytes.CutPrefix(rest[:length], a53Header)
		if isA53 && kind == registeredUserData && len(data) >= 2 {
			pairs, found = appendField1(pairs, data), true
		}
		messages = rest[length:]
	}
	return pairs, found
}

// cutSEINumber reads an SEI message's type or size (ITU-T H.264, section 7.3.2.3.1).
func cutSEINumber(b []byte) (n int64, rest []byte) {
	for i, x := range b {
		n += int64(x)
		if x != 0xff {
			return n, b[i+1:]
		}
	}
	return n, nil
}

// appendField1 appends the CEA-608 byte pairs of field 1 in a cc_data structure, except padding.
// The structure has a count, a reserved byte, and then three bytes for each pair: flags and the
// pair.
func appendField1(pairs, ccData []byte) []byte {
	// The low three bits of the flags are cc_valid (1) and cc_type (00 for field 1). The count is
	// the low five bits of the first byte.
	const validField1 = 0b100
	for count, b := ccData[0]&0x1f, ccData[2:]; count > 0 && len(b) >= 3; count, b = count-1, b[3:] {
		isPadding := (b[1]|b[2])&0x7f == 0 // both bytes are zero, apart from their parity bits
		if b[0]&0b111 == validField1 && !isPadding {
			pairs = append(pairs, b[1], b[2])
		}
	}
	return pairs
}

// HasClosedCaptions reports whether the stream's video has carried CEA-608 data.
func (s *Stream) HasClosedCaptions() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.captions.found
}

// CaptionLanguage returns the language of the CEA-608 captions, or "" if it is unknown.
func (s *Stream) CaptionLanguage() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.captions.language
}

// SetCaptionLanguage sets the language of the CEA-608 captions, which do not declare one.
func (s *Stream) SetCaptionLanguage(language string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.captions.language = language
}

// TakeCaptionFrames removes and returns, in presentation order, the caption data that no later frame
// can precede.
func (s *Stream) TakeCaptionFrames() (ready []CaptionFrame) {
	s.mu.Lock()
	defer s.mu.Unlock()
	cc := &s.captions
	slices.SortStableFunc(cc.frames, func(a, b CaptionFrame) int { return cmp.Compare(a.PTS, b.PTS) })
	// A frame is never presented before it is decoded, so no future frame has a PTS below lastDTS.
	for len(cc.frames) > 0 && cc.frames[0].PTS <= cc.lastDTS {
		ready, cc.frames = append(ready, cc.frames[0]), cc.frames[1:]
	}
	return ready
}

// ExpectClosedCaptions sets the language in which a stream is known to have CEA-608 data, or "" for
// none. A node that starts to relay the stream can then declare the captions before it has seen one.
func (h *Hub) ExpectClosedCaptions(id media.LiveID, language string) {
	if language != "" {
		h.captioned.Store(id, language)
	} else {
		h.captioned.Delete(id)
	}
}
