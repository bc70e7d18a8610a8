package rtp

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/pion/rtp"

	"shoal/ingest"
	"shoal/internal/media"
)

const (
	videoClockRate = 90000
	// maxFrameSize is the same as for RTMP.
	maxFrameSize = 4 << 20
	// keyframeTimeout ends the wait for a keyframe, at the start or after a loss. It is needed
	// because some streams have no keyframes.
	keyframeTimeout = 10 * time.Second
)

// ErrFrameSize reports a video frame of more than 4 MiB.
var ErrFrameSize = errors.New("a video frame is larger than 4 MiB: lower the bit rate or resolution")

// videoSyntax is the codec-specific part of depacketizing video. A unit is a NAL unit or an OBU.
type videoSyntax interface {
	// decode returns the units that a packet completes, if any.
	decode(*rtp.Packet) ([][]byte, error)
	// inspect classifies a unit that is not empty, and remembers it if it has codec parameters.
	inspect(unit []byte) (isPicture, key bool)
	// isContinuationSlice reports whether a unit is the second or a later slice of its picture.
	isContinuationSlice(unit []byte) bool
	// parameters returns the codec if inspect has seen new parameters, and otherwise nil. depth is how
	// many frames may precede a frame in decode order and follow it in display order.
	parameters() (c media.Codec, depth int, err error)
	// marshal joins units into an MP4 sample.
	marshal(units [][]byte) ([]byte, error)
}

// videoDepacketizer assembles frames from packets. A frame ends at the marker bit or, because some
// cameras never set it, when the timestamp changes. Other cameras set the marker bit on every
// slice. With Track.EnableFormatDetection, the bit therefore ends frames only after a whole
// keyframe has arrived with no marker between its slices.
type videoDepacketizer struct {
	track  *Track
	syntax videoSyntax
	dts    dtsExtractor
	codec  media.Codec // the latest usable parameters

	// The current frame.
	pts                             int64
	units                           [][]byte
	size                            int
	hasPicture, isKeyframe, damaged bool
	marked                          bool      // a marker has followed a slice with this timestamp
	lastArrival                     time.Time // arrival time of the last packet

	// These decide whether the marker bit is trusted to end a frame.
	sawKeyframe, markerBetweenSlices bool

	started          bool      // the first frame has ended
	awaitingKeySince time.Time // start of the wait for a keyframe, or zero
}

// write adds a packet to the current frame, and sends each frame that it completes. lost reports
// that packets are missing before this one.
func (v *videoDepacketizer) write(p *rtp.Packet, pts int64, lost bool, at time.Time) error {
	v.damaged = v.damaged || lost
	// A new timestamp ends the current frame, unless that holds only parameter sets so far.
	if pts != v.pts && (v.hasPicture || v.damaged) {
		if err := v.endFrame(at); err != nil {
			return err
		}
		v.damaged = lost // the missing packets may belong to either frame
	}
	v.marked = v.marked && pts == v.pts
	v.pts, v.lastArrival = pts, at
	units, err := v.decodeUnits(p)
	if err != nil {
		v.damaged = true
		v.track.countMalformed()
	}
	v.size += len(p.Payload)
	if v.size > maxFrameSize {
		return ErrFrameSize
	}
	for _, u := range units {
		if len(u) == 0 {
			continue
		}
		if err := v.add(u, at); err != nil {
			return err
		}
	}
	// Some cameras also set the marker on parameter sets, which belong to the next picture.
	if p.Marker && v.hasPicture {
		v.marked = true
	}
	if p.Marker && v.markerEndsFrame() {
		return v.endFrame(at)
	}
	return nil
}

// decodeUnits returns the units that a packet completes. It sets the marker bit temporarily, so that
// the library returns the units immediately instead of grouping them into frames.
func (v *videoDepacketizer) decodeUnits(p *rtp.Packet) ([][]byte, error) {
	marker := p.Marker
	p.Marker = true
	units, err := v.syntax.decode(p)
	p.Marker = marker
	return units, err
}

// markerEndsFrame reports whether a marker bit ends the current frame. It does if the frame has a
// picture and the sender's markers are trusted.
func (v *videoDepacketizer) markerEndsFrame() bool {
	if v.damaged {
		return true // the frame is dropped anyway
	}
	if !v.hasPicture {
		return false
	}
	if v.track.detector == nil {
		return true // without format detection, markers are always trusted
	}
	return v.sawKeyframe && !v.markerBetweenSlices
}

// add appends a unit to the current frame.
func (v *videoDepacketizer) add(u []byte, at time.Time) error {
	isPicture, key := v.syntax.inspect(u)
	if isPicture && v.marked && v.track.detector != nil {
		if err := v.sliceAfterMarker(u, at); err != nil {
			return err
		}
	}
	v.units = append(v.units, u)
	v.hasPicture = v.hasPicture || isPicture
	v.isKeyframe = v.isKeyframe || key
	return nil
}

// sliceAfterMarker prepares the current frame for a slice that follows a marker with the same
// timestamp. Either the camera marks every slice, or this is a new picture.
func (v *videoDepacketizer) sliceAfterMarker(u []byte, at time.Time) error {
	if v.syntax.isContinuationSlice(u) {
		v.markerBetweenSlices = true
		if !v.hasPicture {
			v.damaged = true // the picture's first slices are gone
		}
		return nil
	}
	v.marked = false
	if v.hasPicture { // two pictures with one timestamp
		return v.endFrame(at)
	}
	return nil
}

// endFrame sends the current frame and starts an empty one. It drops the frame if the frame is
// damaged or the track is waiting for a keyframe.
func (v *videoDepacketizer) endFrame(at time.Time) error {
	defer func() {
		clear(v.units)
		v.units, v.size = v.units[:0], 0
		v.hasPicture, v.isKeyframe, v.damaged = false, false, false
	}()
	data, err := v.syntax.marshal(v.units)
	if err != nil {
		v.damaged = true
	}
	// Wait for a keyframe at the start of the stream and after a damaged frame.
	if (v.damaged || !v.started) && v.awaitingKeySince.IsZero() {
		v.started, v.awaitingKeySince = true, at
	}
	if v.damaged {
		v.track.requestKeyframe(at)
		return nil
	}
	// Invalid parameters are fatal only at a keyframe. Before one arrives, they may come from the
	// SDP, which cameras often get wrong.
	if err := v.declare(at); err != nil && v.isKeyframe {
		return err
	}
	dts := v.dts.extract(v.pts)
	if v.dts.settling() {
		// The earlier frames' decode times may have been too late. Those frames would seem to have
		// arrived early, so the clock must not use them to align the tracks.
		v.track.clock.forgetArrivals()
	}
	v.track.observe(dts, v.lastArrival)
	// End the wait at a keyframe or after keyframeTimeout. A zero time counts as timed out.
	if v.isKeyframe || at.Sub(v.awaitingKeySince) >= keyframeTimeout {
		v.awaitingKeySince, v.sawKeyframe = time.Time{}, true
	}
	if !v.awaitingKeySince.IsZero() {
		v.track.requestKeyframe(at)
		return nil // browsers stop at a frame whose references are missing
	}
	return v.track.send(ingest.Packet{Timescale: videoClockRate, DTS: dts, PTS: v.pts, Data: data, Arrival: at})
}

// declare stores new codec parameters, and sends them if they are the first usable ones. The session
// detects later changes in the frames themselves.
func (v *videoDepacketizer) declare(at time.Time) error {
	c, depth, err := v.syntax.parameters()
	if err != nil {
		return &ParametersError{media.Video, err}
	}
	v.dts.depth = max(v.dts.depth, depth)
	if c == nil {
		return nil
	}
	first := v.codec == nil
	v.codec = c
	if !first || v.track.layer != nil { // emitLayer declares the codec of a simulcast layer
		return nil
	}
	return v.track.send(ingest.Packet{Codec: c, Timescale: videoClockRate, DTS: v.pts, PTS: v.pts, Arrival: at})
}

func (v *videoDepacketizer) reordered() bool { return v.dts.depth > 0 }

func (v *videoDepacketizer) close() {
	if v.hasPicture && v.marked {
		_ = v.endFrame(v.lastArrival) // a later packet gets the session's error again
	}
}

// joinWithLengths joins NAL units into an MP4 sample.
func joinWithLengths(units [][]byte) []byte {
	size := 0
	for _, u := range units {
		size += 4 + len(u)
	}
	sample := make([]byte, 0, size)
	for _, u := range units {
		sample = append(binary.BigEndian.AppendUint32(sample, uint32(len(u))), u...)
	}
	return sample
}
