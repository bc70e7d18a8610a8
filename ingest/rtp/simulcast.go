package rtp

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"shoal/ingest"
	"shoal/internal/media"
	"shoal/internal/media/codec"
)

const (
	// A layer counts as paused once the other layers have continued without it for pauseTimeout. A
	// gap in all layers, which a still screen can cause, adds at most maxSharedGap to that time.
	pauseTimeout = 1500 * time.Millisecond
	maxSharedGap = 500 * time.Millisecond
	// layerResumeDelay is how long a resumed layer must keep sending before it replaces a smaller
	// main layer. Each change interrupts viewers, and a browser on a weak link keeps retrying its
	// largest layer.
	layerResumeDelay = 10 * time.Second

	// undeclared is the declaredTrack of a layer whose codec must be sent before its next frame.
	undeclared = -1
)

// layer is one of several encodings of the same video (RFC 8853). The best active layer is the main
// layer, which is the synchronizer's video track. The session receives the main layer as output
// track 0 (ingest.Packet.Track), and each other layer as an additional output track.
type layer struct {
	track         *Track // the incoming RTP stream
	video         *videoDepacketizer
	number        int // its output track while it is not the main layer
	declaredTrack int // the output track on which its codec was declared, or undeclared

	firstFrameBytes int           // size in bytes of its first usable frame, or 0
	absentFor       time.Duration // how long the others have continued since its last frame
	stableAt        time.Time     // when layerResumeDelay ends
}

// AddLayer adds a simulcast layer with the format of the video track. The video track becomes a
// layer too. The order of the layers does not matter. Call AddLayer before the first packet, and do
// not combine it with EnableFormatDetection.
func (r *Receiver) AddLayer() (*Track, error) {
	s := &r.sync
	if s.video == nil {
		return nil, errors.New("simulcast needs a video track")
	}
	t := &Track{receiver: r, kind: media.Video, reorder: reorderer{delay: r.opts.ReorderDelay}}
	if err := t.setFormat(s.video.format); err != nil {
		return nil, err
	}
	// The first call also turns the existing video track into a layer.
	for _, t := range []*Track{s.video, t} {
		if video, ok := t.depacketizer.(*videoDepacketizer); ok && t.layer == nil {
			t.layer = &layer{track: t, video: video, number: len(s.layers) + 1, declaredTrack: undeclared}
			s.layers = append(s.layers, t.layer)
		}
	}
	r.Tracks = append(r.Tracks, t)
	return t, nil
}

func (l *layer) isPaused() bool { return l.absentFor >= pauseTimeout }

// mayStartSoon reports whether the layer has not delivered a usable frame yet, but has not been
// absent long enough to count as paused.
func (l *layer) mayStartSoon() bool { return l.firstFrameBytes == 0 && !l.isPaused() }

func (l *layer) pixels() int {
	if c, ok := l.video.codec.(codec.Video); ok {
		return c.DisplayWidth() * c.Height()
	}
	return 0
}

// observeLayer records the arrival of a frame, even if packet loss has made the frame undecodable.
// It adds the time since the previous frame to the absence of all other layers. If the layer was
// paused, its layerResumeDelay starts now.
func (s *synchronizer) observeLayer(l *layer, at time.Time) {
	if l.isPaused() && l.firstFrameBytes > 0 {
		l.stableAt = at.Add(layerResumeDelay)
	}
	if at.After(s.lastFrameAt) {
		for _, other := range s.layers {
			if !s.lastFrameAt.IsZero() {
				other.absentFor += min(at.Sub(s.lastFrameAt), maxSharedGap)
			}
		}
		s.lastFrameAt = at
	}
	l.absentFor = 0
}

// bestLayer returns the layer that should be the main layer. If two layers have the same
// dimensions, the layer with the larger first frame is assumed to have the higher bit rate.
func (s *synchronizer) bestLayer(at time.Time) *layer {
	// Active layers rank highest, then those that have only just resumed, and then silent ones.
	rank := func(l *layer) int {
		switch {
		case l.firstFrameBytes == 0 || l.isPaused():
			return 0
		case at.Before(l.stableAt) && l.track != s.video:
			return 1
		}
		return 2
	}
	return slices.MaxFunc(s.layers, func(a, b *layer) int {
		return cmp.Or(rank(a)-rank(b), cmp.Compare(a.pixels(), b.pixels()), a.firstFrameBytes-b.firstFrameBytes)
	})
}

// selectLayer is called before each usable frame. It promotes the frame's layer to main layer if
// that layer is the best and the frame allows a switch. It also ends the additional tracks that no
// longer get frames.
func (s *synchronizer) selectLayer(l *layer, p ingest.Packet) error {
	l.firstFrameBytes = cmp.Or(l.firstFrameBytes, len(p.Data))
	switch best := s.bestLayer(p.Arrival); {
	case !s.released: // nothing has been sent yet, so a switch interrupts nobody
		s.video = best.track
	case l != best || l.track == s.video: // keep the current main layer
	case l.video.isKeyframe:
		// A new layer continues the old layer's timeline.
		s.updateOffset(l.track, media.TicksToDuration(p.DTS, p.Timescale))
		s.video.layer.declaredTrack, s.video = undeclared, l.track
	default: // the switch must wait for a keyframe
		l.track.requestKeyframe(p.Arrival)
	}
	// End the additional track of each layer that has paused or has become the main layer.
	for _, l := range s.layers {
		hasAdditionalTrack := l.declaredTrack == l.number
		if hasAdditionalTrack && (l.isPaused() || l.track == s.video) {
			l.declaredTrack = undeclared
			if err := s.sink.Packet(ingest.Packet{Kind: media.Video, Track: l.number, End: true, Arrival: p.Arrival}); err != nil {
				return err
			}
		}
	}
	return nil
}

// emitLayer sends a frame on the layer's current output track. It first sends the codec parameters
// if they have not been declared on that track.
func (s *synchronizer) emitLayer(l *layer, p ingest.Packet) error {
	if l.track == s.video {
		p.Track = 0
	}
	if l.declaredTrack != p.Track && l.video.codec != nil {
		l.declaredTrack = p.Track
		parameters := p
		parameters.Codec, parameters.Data = l.video.codec, nil
		if err := s.sink.Packet(parameters); err != nil {
			return err
		}
	}
	return s.sink.Packet(p)
}

// layerSkew estimates how much later media time 0 occurred on layer a than on layer b. Browsers
// start each layer's timestamps at random, so skew's estimate applies. OBS gives all layers the same
// timestamps, and comparing those is exact. That result is used if it roughly agrees with skew's.
func layerSkew(a, b *clock) (d, precision time.Duration, ok bool) {
	d, precision, ok = skew(a, b)
	// Assuming that the layers share their RTP timestamps, convert a's last timestamp to b's media
	// time, and compare it with a's own media time.
	timestampSkew := media.TicksToDuration(b.ticks+int64(int32(a.stamp-b.stamp))-a.ticks, videoClockRate)
	if ok && (timestampSkew-d).Abs() <= maxReportError {
		return timestampSkew, 0, true
	}
	return d, precision, ok
}
