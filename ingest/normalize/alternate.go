package normalize

import (
	"shoal/ingest"
	"shoal/internal/media"
	"shoal/internal/media/codec"
)

// MaxAlternates is how many video tracks a session may have in addition to the first. Any further
// tracks are ignored.
const MaxAlternates = 5

// AlternateSink is a Sink that accepts additional video tracks. Their frames are not part of any
// run (see Sink), so their timestamps are on the encoder's clock (see media.Begin.Origin). When a
// track's codec parameters change, Alternate receives a new *media.Track.
type AlternateSink interface {
	Alternate(*media.Track, media.Unit)
	EndAlternate(track uint32)
}

// alternateTrack is the state of an additional video track.
type alternateTrack struct {
	index     int // the Track of its packets; 0 if this slot is free
	track     *media.Track
	framer    codec.H264Framer
	framer265 codec.H265Framer
	estimator frameEstimator
	time      int64 // decode time of the last frame, in milliseconds
}

// handleAlternate handles a packet of an additional video track, and ignores additional audio
// tracks. Such a packet can never end the session or change the clock of the primary tracks.
// correction, in milliseconds, is subtracted from the packet's timestamp. It is the amount by which
// audioClock moves the primary tracks to make up for audio drift.
func (n *Normalizer) handleAlternate(p ingest.Packet, correction int64) {
	sink, ok := n.sink.(AlternateSink)
	if !ok || p.Kind != media.Video {
		return
	}
	slot := n.alternateSlot(p.Track)
	if slot < 0 {
		return
	}
	// p.Track is the encoder's number for the track, and id is the one that the sink sees. The IDs
	// of alternates follow those of the primary video and audio tracks.
	alt, id := &n.alternates[slot], AudioTrack+1+uint32(slot)
	if p.End {
		*alt = alternateTrack{}
		sink.EndAlternate(id)
		return
	}
	alt.index = p.Track
	if p.Codec != nil {
		alt.declare(id, p.Codec)
		return
	}
	access, ok := alt.parseFrame(id, p.Data)
	if !ok {
		return
	}
	millis, offset := p.Millis()
	if n.hasPacket {
		// Undo a 32-bit wraparound by choosing the value nearest to the primary tracks' time.
		millis = n.lastTime + int64(int32(millis-n.lastTime))
	}
	millis -= correction
	alt.estimator.add(millis - alt.time)
	alt.time = millis
	clampedOffset := min(max(int64(offset), -maxOffsetMillis), maxOffsetMillis)
	sink.Alternate(alt.track, media.Unit{
		Track: id, DTS: millis * ticksPerMilli, PTS: (millis + clampedOffset) * ticksPerMilli,
		Duration: alt.estimator.predict(alt.track.FrameRate, n.announced.FrameRate),
		Key:      access.Key, Recovery: access.Recovery, Payload: access.Payload, Arrival: p.Arrival,
	})
}

// alternateSlot returns the position of a track in n.alternates. For a new track it returns a free
// position, or -1 if there is none.
func (n *Normalizer) alternateSlot(index int) int {
	free := -1
	for i := range n.alternates {
		if n.alternates[i].index == index {
			return i
		}
		if n.alternates[i].index == 0 && free < 0 {
			free = i
		}
	}
	return free
}

// declare sets the track's codec parameters, unless they are unchanged.
func (a *alternateTrack) declare(id uint32, c media.Codec) {
	p, ok := c.(codec.Video)
	if !ok || a.track != nil && sameCodec(c, a.track.Codec) {
		return
	}
	a.track = &media.Track{ID: id, Codec: c, Timescale: videoTimescale, Language: "und", Width: p.DisplayWidth(), Height: p.Height()}
	if rate := codecFrameRate(c); rate >= minFrameRate && rate <= maxFrameRate {
		a.track.FrameRate = rate
	}
}

// parseFrame converts a frame to the MP4 sample format. It returns false if there is no usable
// frame.
func (a *alternateTrack) parseFrame(id uint32, data []byte) (media.ParsedUnit, bool) {
	if a.track == nil {
		if c := a.framer.Parameters(a.framer.Reframe(data)); c != nil {
			a.declare(id, c)
		}
		if a.track == nil {
			return media.ParsedUnit{}, false
		}
	}
	switch a.track.Codec.(type) {
	case *codec.H264:
		data = a.framer.Reframe(data)
	case *codec.H265:
		data = a.framer265.Reframe(data)
	}
	access, err := a.track.Codec.Access(data)
	if err == nil && access.Next != nil {
		a.declare(id, access.Next)
	}
	return access, err == nil && len(access.Payload) > 0
}
