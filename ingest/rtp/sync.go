package rtp

import (
	"slices"
	"time"

	"shoal/ingest"
	"shoal/internal/media"
)

const (
	// The first frames are held until both tracks have started and have a sender report. These
	// timeouts limit that wait. Video has the longest timeout, because the next keyframe of a
	// camera that is already running can be seconds away.
	videoTimeout = keyframeTimeout + time.Second
	audioTimeout = 1500 * time.Millisecond
	// conversionTimeout replaces audioTimeout when audio is arriving but has not been converted
	// yet, because ffmpeg starts slowly on a busy board.
	conversionTimeout = 5 * time.Second
	reportTimeout     = 300 * time.Millisecond
	maxHeldBytes      = 4 << 20
	maxHeldPackets    = 2048
	// Held audio that arrived more than maxAudioLead before the first video frame is dropped.
	maxAudioLead = time.Second
	// The session does not start while converted audio lags behind its input by more than
	// maxConversionLag. Otherwise the missing audio would be replaced with silence.
	maxConversionLag = 250 * time.Millisecond
)

// synchronizer moves the tracks, whose RTP clocks start at random, onto the session's clock.
//
// Audio keeps the offset that it starts with, because any change would be audible. Late sender
// reports and drift between the clocks are corrected by stretching video frames slightly.
type synchronizer struct {
	sink         Sink
	video, audio *Track // nil if absent

	layers      []*layer  // empty without simulcast; video is one of them
	lastFrameAt time.Time // the latest arrival on any layer

	start       time.Time // the first frame's arrival
	windowStart time.Time // when the tracks' clocks began their current transitWindow

	released  bool // the wait at the start is over, and nothing is held
	held      []ingest.Packet
	heldBytes int
	hasVideo  bool // a video frame is held
	hasAudio  bool // the held audio is within maxConversionLag of the latest RTP packet
}

// observe records a frame's arrival time, from which the skew is estimated: how much later one
// track's clock started than another's.
func (s *synchronizer) observe(t *Track, dts int64, at time.Time) {
	if s.start.IsZero() {
		s.start, s.windowStart = at, at
	}
	if at.Sub(s.windowStart) >= transitWindow {
		s.windowStart = at
		for _, t := range t.receiver.Tracks {
			t.clock.nextWindow()
		}
	}
	t.clock.observe(dts, at.Sub(s.start))
	if t.layer != nil {
		s.observeLayer(t.layer, at)
	}
}

// send passes a packet to the sink, or holds it until the tracks are ready.
func (s *synchronizer) send(t *Track, p ingest.Packet) error {
	if t.layer != nil {
		p.Track = t.layer.number
		if err := s.selectLayer(t.layer, p); err != nil {
			return err
		}
	}
	if s.released {
		return s.emit(t, p)
	}
	s.held = append(s.held, p)
	s.heldBytes += len(p.Data)
	isFrame := p.Codec == nil // any other packet carries codec parameters
	if isFrame && t == s.video {
		s.hasVideo = true
	}
	if isFrame && t == s.audio {
		s.hasAudio = t.clock.mediaTime()-media.TicksToDuration(p.DTS, p.Timescale) <= maxConversionLag
	}
	// Stop holding at the first frame for which the tracks are ready, or when too much is held.
	isReady := isFrame && s.ready(p.Arrival)
	isFull := s.heldBytes > maxHeldBytes || len(s.held) > maxHeldPackets
	if isReady || isFull {
		return s.release()
	}
	return nil
}

// discard drops the held packets of a track whose format has changed.
func (s *synchronizer) discard(k media.Kind) {
	s.held = slices.DeleteFunc(s.held, func(p ingest.Packet) bool { return p.Kind == k })
	switch k {
	case media.Video:
		s.hasVideo = false
	case media.Audio:
		s.hasAudio = false
	}
}

// ready reports whether the wait at the start is over, so that the held packets can be sent.
func (s *synchronizer) ready(now time.Time) bool {
	if slices.ContainsFunc(s.layers, (*layer).mayStartSoon) && now.Sub(s.start) < videoTimeout {
		return false
	}
	if s.video == nil || s.audio == nil {
		return true
	}
	waited, hasReports := now.Sub(s.start), s.video.clock.hasReport && s.audio.clock.hasReport
	if !s.hasVideo {
		return waited >= videoTimeout
	}
	// If audio is arriving but its conversion has not caught up, wait longer.
	if !s.hasAudio && s.audio.clock.arrivalZero() != unknownTime {
		return waited >= conversionTimeout
	}
	// Video is ready. Start without audio after audioTimeout. With audio, wait up to reportTimeout
	// for the sender reports, which align the tracks exactly.
	return waited >= audioTimeout || s.hasAudio && (hasReports || waited >= reportTimeout)
}

// release sends the held packets. Parameters and the first video frame go first, so that the
// broadcast starts at that frame and with both tracks. The other layers follow at once, because an
// alternate rendition may run ahead of the main rendition but must not fall far behind it.
func (s *synchronizer) release() error {
	var parameters, keyframe, layers, rest []ingest.Packet
	for _, p := range s.held {
		switch {
		case p.Kind == media.Video && s.trackOf(p) != s.video:
			layers = append(layers, p)
		// Only a track's first parameters move to the front. Later ones keep their place.
		case p.Codec != nil && !slices.ContainsFunc(parameters, func(q ingest.Packet) bool { return q.Kind == p.Kind }):
			parameters = append(parameters, p)
		case p.Kind == media.Video && keyframe == nil:
			keyframe = append(keyframe, p)
			// Drop the audio frames that arrived long before the first video frame.
			rest = slices.DeleteFunc(rest, func(q ingest.Packet) bool { return q.Codec == nil && p.Arrival.Sub(q.Arrival) > maxAudioLead })
		default:
			rest = append(rest, p)
		}
	}
	s.released, s.held = true, nil
	for _, p := range slices.Concat(parameters, keyframe, layers, s.interleave(rest)) {
		if err := s.emit(s.trackOf(p), p); err != nil {
			return err
		}
	}
	return nil
}

// trackOf returns the track of a held packet.
func (s *synchronizer) trackOf(p ingest.Packet) *Track {
	switch {
	case p.Track > 0: // send has set it to the number of a simulcast layer, which counts from 1
		return s.layers[p.Track-1].track
	case p.Kind == media.Video:
		return s.video
	}
	return s.audio
}

// interleave merges the tracks' packets by decode time. GStreamer starts with a burst in which one
// track can be a second ahead, and the session would mistake that for a pause in the other track.
func (s *synchronizer) interleave(packets []ingest.Packet) []ingest.Packet {
	if s.video == nil || s.audio == nil {
		return packets
	}
	videoSkew, _, _ := skew(&s.video.clock, &s.audio.clock)
	video := slices.DeleteFunc(slices.Clone(packets), func(p ingest.Packet) bool { return p.Kind != media.Video })
	var merged []ingest.Packet
	for _, p := range packets {
		if p.Kind == media.Video {
			continue
		}
		for len(video) > 0 && media.TicksToDuration(video[0].DTS, videoClockRate)+videoSkew <= media.TicksToDuration(p.DTS, p.Timescale) {
			merged, video = append(merged, video[0]), video[1:]
		}
		merged = append(merged, p)
	}
	return append(merged, video...)
}

// emit moves a packet from its track's clock to the session's, and passes it to the sink.
func (s *synchronizer) emit(t *Track, p ingest.Packet) error {
	if isFrame := p.Codec == nil; isFrame {
		s.updateOffset(t, media.TicksToDuration(p.DTS, p.Timescale))
	}
	offset := toTicks(t.offset, p.Timescale)
	p.DTS, p.PTS = p.DTS+offset, p.PTS+offset
	if t.layer != nil {
		return s.emitLayer(t.layer, p)
	}
	return s.sink.Packet(p)
}

// updateOffset sets a track's offset for the frame with the given decode time. Video is aligned to
// audio, and additional simulcast layers are aligned to the main layer.
func (s *synchronizer) updateOffset(t *Track, dts time.Duration) {
	reference, measure := s.video, skew
	if t == s.video {
		reference = s.audio
	} else if t.layer != nil {
		measure = layerSkew
	}
	isFirstFrame := !t.hasOffset
	// A correction may stretch or shorten a frame by only a small share of its duration.
	maxCorrection := max(dts-t.lastDTS, 0) / slewDivisor
	t.hasOffset, t.lastDTS = true, dts
	// With no other track to align to, the first frame is placed by its arrival time.
	if reference == nil || !reference.hasOffset {
		if zero := t.clock.arrivalZero(); isFirstFrame && zero != unknownTime {
			t.offset = zero
		}
		return
	}
	measuredSkew, precision, ok := measure(&t.clock, &reference.clock)
	alignedOffset := reference.offset + measuredSkew
	deviation := alignedOffset - t.offset
	// The first frame sets the offset at once. Afterwards only video is corrected, and gradually.
	switch {
	case isFirstFrame && !ok:
		t.offset = t.clock.arrivalZero()
	case isFirstFrame:
		t.offset += deviation
	case ok && t.kind == media.Video && deviation.Abs() > precision:
		t.offset += min(max(deviation, -maxCorrection), maxCorrection)
	}
}
