package normalize

import (
	"bytes"
	"time"

	"shoal/ingest"
	"shoal/internal/media"
	"shoal/internal/media/codec"
)

// VideoTrack and AudioTrack are the track IDs of an encoder's first video and first audio track.
const (
	VideoTrack uint32 = 1
	AudioTrack uint32 = 2
)

const (
	// trackWait is how long after the first packet the normalizer waits for the media of an
	// expected track. A track is expected if it was announced or has codec parameters. The first
	// HLS part is still ready within its target of 400 ms, because the media that is buffered
	// during the wait already fills that part.
	trackWait = 300 * time.Millisecond
	// keyframeWait is how long the normalizer waits for a random access point. Streams with intra
	// refresh may have none, and viewers should not wait longer.
	keyframeWait = 4 * time.Second
)

// Sink receives the normalizer's output. Each run (a stretch of continuous media) starts with
// Begin, followed by its units in increasing DTS order per track. Normalizer.Packet returns the
// sink's errors unchanged.
type Sink interface {
	Begin(media.Begin) error
	Unit(media.Unit) error
}

// Config configures a Normalizer. All fields are optional.
type Config struct {
	Metrics *Metrics // shared by the normalizers of a node
	// FillGaps repeats the last frame while video pauses, and pads the tracks to equal length at
	// the boundary between two runs.
	FillGaps bool
	// Resumed means that the first run follows the media of an earlier session.
	Resumed bool
	// OnUnreadable is called for each frame that is corrupt or has no codec parameters.
	OnUnreadable func(media.Kind)
	// OnLateAudio is called with the length of audio that is dropped because silence took its place.
	OnLateAudio func(time.Duration)
}

// Normalizer converts one session's packets to media units. It is not safe for concurrent use.
type Normalizer struct {
	sink Sink
	cfg  Config

	announced  ingest.Announcement // the encoder's metadata
	video      videoTrack
	audio      audioTrack
	run        run
	startQueue queue       // samples received before the first run
	stall      stallBuffer // frames that wait while audio is late
	wait       audioWait   // how long they may wait
	stats      Stats
	framer     codec.H264Framer
	framer265  codec.H265Framer
	fill       videoFill // repeats the last frame while video pauses

	alternates [MaxAlternates]alternateTrack

	hasPacket    bool      // a packet has been received
	firstArrival time.Time // arrival of the first packet
	lastTime     int64     // the encoder's time of the last packet, unwrapped, in milliseconds
}

// sample is an access unit that has not been emitted yet.
type sample struct {
	kind     media.Kind
	codec    media.Codec // parameters needed to decode it
	time     int64       // decode time on the encoder's clock, unwrapped, in milliseconds
	offset   int32       // presentation minus decode time, in milliseconds
	samples  int64       // audio samples in the frame; 0 for the codec's usual number
	key      bool
	recovery bool
	payload  []byte
	arrival  time.Time
	delay    time.Duration // latency that audio conversion has added

	correction int64 // milliseconds that were subtracted from time to make up for audio drift
	filler     bool  // inserted silence
}

// independent reports whether decoding can start at s.
func (s *sample) independent() bool { return s.key || s.recovery }

// New returns a normalizer that writes to sink.
func New(sink Sink, cfg Config) *Normalizer {
	n := &Normalizer{sink: sink, cfg: cfg}
	n.startQueue.maxSpan = startQueueSpan
	n.audio.held.maxSpan = holdSpan
	n.audio.silenceThreshold = minSilenceThreshold
	return n
}

// Announce records the encoder's metadata. It may be called more than once. Later calls do not
// change how a running session is segmented.
func (n *Normalizer) Announce(a ingest.Announcement) { n.announced = a }

// Packet processes the encoder's next packet. Unusable data is dropped and counted. An error comes
// from the sink and ends the session.
func (n *Normalizer) Packet(p ingest.Packet) error {
	if p.Track != 0 {
		n.handleAlternate(p, n.audio.clock.correction)
		return nil
	}
	if p.End {
		return nil // a primary track lasts until the session ends
	}
	t := n.unwrapTime(p)
	// Later steps read only Offset, so fill it in for a packet that is timed by DTS and PTS.
	_, p.Offset = p.Millis()
	if p.Codec != nil {
		return n.setCodec(p.Codec)
	}
	return n.reframe(p, t)
}

// Transcoded is like Packet, for an additional video track that was made from the normalizer's own
// output. Its timestamps are already corrected for drift.
func (n *Normalizer) Transcoded(p ingest.Packet) error {
	const noCorrection = 0
	n.handleAlternate(p, noCorrection)
	return nil
}

// handleAccessUnit handles a packet that holds one access unit in the MP4 sample format.
func (n *Normalizer) handleAccessUnit(p ingest.Packet, millis int64) error {
	codec := n.declaredCodec(p.Kind)
	switch {
	case p.Kind != media.Video && p.Kind != media.Audio:
		return nil
	case codec == nil:
		n.drop(p.Kind, DropNoParameters)
		return nil
	case len(p.Data) == 0:
		n.drop(p.Kind, DropEmpty)
		return nil
	}
	access, err := codec.Access(p.Data)
	if err != nil {
		n.drop(p.Kind, DropDamaged)
		return nil
	}
	// The frame carries new codec parameters in band.
	if access.Next != nil {
		if err := n.setCodec(access.Next); err != nil {
			return err
		}
		codec = n.declaredCodec(p.Kind)
	}
	if len(access.Payload) == 0 {
		if access.Next == nil {
			n.drop(p.Kind, DropEmpty)
		}
		return nil
	}
	correction := n.audio.clock.correction
	return n.handleSample(sample{
		kind: p.Kind, codec: codec, time: millis - correction, offset: p.Offset, key: access.Key, recovery: access.Recovery,
		samples: access.Samples, payload: access.Payload, arrival: p.Arrival, delay: p.Delay, correction: correction,
	})
}

// unwrapTime extends a 32-bit timestamp to 64 bits by choosing the value nearest to the timestamp
// of the previous packet on any track. This handles steps of up to 24 days in either direction,
// including the small backward steps between tracks.
func (n *Normalizer) unwrapTime(p ingest.Packet) int64 {
	if !n.hasPacket {
		n.hasPacket, n.firstArrival, n.lastTime = true, p.Arrival, int64(p.Time)
	}
	if p.Timescale != 0 {
		n.lastTime, _ = p.Millis()
		return n.lastTime
	}
	n.lastTime += int64(int32(p.Time - uint32(n.lastTime)))
	return n.lastTime
}

// setCodec activates codec parameters. Unchanged parameters have no effect, which matters because
// GStreamer resends them with every tag change. New parameters discard the track's queued frames,
// which need the old parameters.
func (n *Normalizer) setCodec(c media.Codec) error {
	if sameCodec(c, n.declaredCodec(c.Kind())) {
		return nil
	}
	if err := n.releaseAll(); err != nil {
		return err
	}
	// If the parameters return to those of the open run, the run's codec value is reused. Frames
	// are compared with it by identity, so an equal copy would start a new run.
	switch c.Kind() {
	case media.Video:
		if sameCodec(c, n.run.video) {
			c = n.run.video
		}
		n.video.codec = c
		n.video.awaitingKeySince = time.Time{}
		n.discard(&n.startQueue, media.Video, DropParameters)
	case media.Audio:
		if sameCodec(c, n.run.audio) {
			c = n.run.audio
		}
		n.audio.codec = c
		n.audio.changePendingSince = time.Time{}
		n.discard(&n.startQueue, media.Audio, DropParameters)
		n.discard(&n.audio.held, media.Audio, DropParameters)
	}
	return nil
}

func (n *Normalizer) declaredCodec(k media.Kind) media.Codec {
	if k == media.Video {
		return n.video.codec
	}
	return n.audio.codec
}

func sameCodec(a, b media.Codec) bool {
	return a != nil && b != nil && a.Name() == b.Name() && bytes.Equal(a.Config(), b.Config())
}

// handleSample handles an access unit whose codec parameters are known.
func (n *Normalizer) handleSample(s sample) error {
	if !n.run.open {
		return n.handleBeforeStart(s)
	}
	return n.admit(s)
}

// dispatch passes an access unit of an open run to its track.
func (n *Normalizer) dispatch(s sample) error {
	if err := n.splitIfRequested(&s); err != nil {
		return err
	}
	if s.kind == media.Video {
		return n.handleVideo(s)
	}
	s.time += n.audio.shift // onto the video's clock, if the encoder's two clocks have diverged
	return n.handleAudio(s)
}
