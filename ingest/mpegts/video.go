package mpegts

import (
	"bytes"
	"errors"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h265"

	"shoal/ingest"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
	"shoal/internal/media/codec"
)

// keyframeTimeout, 10 s in ticks, ends the wait for a keyframe after a loss. It is needed because
// some streams have no keyframes.
const keyframeTimeout = 10 * clockRate

// videoTrack is the state of the selected video stream.
type videoTrack struct {
	stream           *pesStream // nil without video
	isH265           bool
	declaredH265     bool  // the session has been told that the codec is H.265
	awaitingKeyframe bool  // frames are dropped until a keyframe
	lossDTS          int64 // when the wait for a keyframe began
}

func (v *videoTrack) setStream(s *pesStream) {
	if s != nil && s != v.stream {
		// Treat a switch of streams as a packet loss, so that writeVideo waits for a keyframe.
		s.lost = v.stream != nil
		v.isH265 = s.kind == h265Track
	}
	v.stream = s
}

// detectCodec corrects a program table that names the wrong codec. If a frame's first NAL unit is a
// delimiter or a parameter set, that unit identifies the real codec.
func (v *videoTrack) detectCodec(data []byte) {
	switch _, unit, _ := bytes.Cut(data, []byte{0, 0, 1}); {
	case len(unit) < 2:
	case unit[1] == 1 && (unit[0] == 0x46 || unit[0] == 0x40): // an H.265 delimiter or VPS
		v.isH265 = true
	case unit[0] == 0x09, unit[0]&0x9f == 0x07: // an H.264 delimiter or SPS
		v.isH265 = false
	}
}

// writeVideo handles one frame. It does not retain the data slice.
func (d *demuxer) writeVideo(pts, dts int64, data []byte) (err error) {
	v, s := &d.video, d.video.stream
	v.detectCodec(data)
	if s.lost {
		s.lost, v.awaitingKeyframe, v.lossDTS = false, true, dts
	}
	// After a loss, drop frames until a keyframe, because browsers stop at a frame whose references
	// are missing.
	v.awaitingKeyframe = v.awaitingKeyframe && dts-v.lossDTS < keyframeTimeout && !v.startsSequence(data)
	if v.awaitingKeyframe {
		return nil
	}
	p := ingest.Packet{Kind: media.Video, Timescale: clockRate, DTS: dts, PTS: pts}
	// Only a switch between H.264 and H.265 must be declared, at a frame with parameter sets. The
	// session assumes H.264 at first, and detects changes within a codec by itself.
	if v.isH265 != v.declaredH265 {
		if !v.startsSequence(data) {
			return nil
		}
		declaration := p
		if declaration.Codec, err = v.parameters(bytes.Clone(data)); err != nil {
			return reject(vitals.RejectedVideoConfig, err)
		}
		v.declaredH265 = v.isH265
		d.out.flush() // the held frames have the old codec
		d.out.send(declaration)
	}
	p.Data = bytes.Clone(data)
	return d.out.writeVideo(p)
}

func (v *videoTrack) parameters(data []byte) (media.Codec, error) {
	if v.isH265 {
		return codec.H265FromAccessUnit(data)
	}
	var framer codec.H264Framer
	if c := framer.Parameters(framer.Reframe(data)); c != nil {
		return c, nil
	}
	return nil, errors.New("invalid H.264 parameter sets")
}

// startsSequence reports whether an Annex B frame has an SPS. Encoders repeat it wherever decoding
// can start.
func (v *videoTrack) startsSequence(data []byte) bool {
	for unit := range bytes.SplitSeq(data, []byte{0, 0, 1}) {
		switch {
		case len(unit) == 0:
		case v.isH265 && h265.NALUType(unit[0]>>1&0x3f) == h265.NALUType_SPS_NUT,
			!v.isH265 && h264.NALUType(unit[0]&0x1f) == h264.NALUTypeSPS:
			return true
		}
	}
	return false
}
