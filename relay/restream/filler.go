package restream

import (
	"cmp"
	"context"
	"encoding/binary"
	"slices"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/storage/origin"
)

// Streaming services end a broadcast that stops sending. While the stream has no media, the muxer
// therefore fills the gap with silence and a still: one picture, sent as a keyframe followed by
// frames that repeat it. The still shows the last real keyframe, or black if that must not be
// repeated. A break may have been started to hide that frame, so it shows black or a card, which is
// a picture of the owner's message.

const (
	// fillStep is the length of the pieces in which a still and silence are interleaved.
	fillStep = 100 * time.Millisecond
	// A still has the frame rate of the video, within these bounds.
	minFrameInterval, maxFrameInterval = time.Second / 120, time.Second / 2
	stillKeyframeInterval              = live.FillerDuration
	// stillLag keeps a still behind real audio, so that it does not overtake the returning video.
	stillLag = 500 * time.Millisecond
)

// Values of writeFrame's isKey argument. Every audio frame counts as a keyframe.
const asKeyframe, asDependentFrame = true, false

// silentTrack is the audio track that is added to a stream without audio, because YouTube does not
// accept video alone. It is AAC-LC, 48 kHz stereo. Its ID is 0, which matches no real chunk.
var silentTrack = func() *media.Track {
	aac, _ := codec.ParseAAC([]byte{0x11, 0x90}) // cannot fail
	return &media.Track{Codec: aac, Timescale: 48000, Channels: 2}
}()

// still is a picture that replaces the video. It is immutable.
type still struct {
	codec    media.Codec
	keyframe []byte
	// repeats are the tiny frames that follow the keyframe and show the same picture. They are nil
	// for codecs other than H.264. Each has its own H.264 picture order count, because a MediaMTX
	// server would otherwise disconnect its viewers.
	repeats [][]byte
}

func newStill(c media.Codec, keyframe []byte, frameCount int) *still {
	s := &still{codec: c, keyframe: keyframe, repeats: make([][]byte, frameCount-1)}
	if h264, ok := c.(*codec.H264); ok {
		var r codec.H264Repeater
		r.Observe(h264, keyframe)
		for i := range s.repeats {
			s.repeats[i] = r.NextReference()
		}
	}
	return s
}

// withParameterSets puts the H.264 parameter sets in front of a keyframe. Some servers read only the
// first sequence header of a connection.
func withParameterSets(c media.Codec, keyframe []byte) (unit []byte) {
	if h264, ok := c.(*codec.H264); ok {
		sps, pps := h264.ParameterSets()
		for _, set := range slices.Concat(sps, pps) {
			unit = append(binary.BigEndian.AppendUint32(unit, uint32(len(set))), set...)
		}
	}
	return append(unit, keyframe...)
}

// fill continues the stream with silence and a still. gap is the time since the last real media, and
// earlier calls may have filled part of it. The still is the card (a picture of the break's message),
// or the last keyframe if card is nil.
func (m *muxer) fill(gap time.Duration, card *still) error {
	if !m.filling {
		m.filling, m.gapStart = true, m.end
	}
	for m.end+fillStep <= m.gapStart+gap {
		m.end += fillStep
		if err := m.writeStill(m.end, card); err != nil {
			return err
		}
		if err := m.writeSilence(m.end); err != nil {
			return err
		}
	}
	return nil
}

// advance moves the clock (m.end) to the end of a real chunk. It adds silence if the stream has no
// audio, and a still if its video is missing. That happens while the network has room only for audio.
func (m *muxer) advance(end time.Duration) error {
	m.end = max(m.end, end)
	if m.audio.Track == silentTrack {
		if err := m.writeSilence(m.end); err != nil {
			return err
		}
	}
	// Only a gap in H.264 counts as missing video. The ingest node fills the encoder's own pauses for
	// that codec only, so a gap in another codec may just be a slideshow.
	lacksVideo := m.end-m.videoEnd > fillDelay && m.video != nil && m.video.Codec.Name() == "H.264"
	isShowingStill := m.shown != nil
	if isShowingStill || lacksVideo {
		return m.writeStill(m.end-stillLag, nil) // nil shows the last real keyframe
	}
	return nil
}

// frameInterval returns the mean duration of the video's frames. Some services end a broadcast whose
// frame rate changes.
func (m *muxer) frameInterval() time.Duration {
	return max(m.frameTime/time.Duration(max(m.frameCount, 1)), minFrameInterval)
}

// stillFrameCount returns the number of frames from one keyframe of a still to the next.
func (m *muxer) stillFrameCount() int {
	interval := m.frameInterval()
	return int(stillKeyframeInterval.Round(interval) / interval)
}

// newKeyframeStill returns a still of the last real keyframe, or else a black one. It returns nil if
// there is no such keyframe and the codec is not H.264.
func (m *muxer) newKeyframeStill() *still {
	keyframe := m.keyframe
	if video, ok := m.video.Codec.(*codec.H264); ok && keyframe == nil {
		keyframe = video.BlackFrame()
	}
	if keyframe == nil {
		return nil
	}
	return newStill(m.video.Codec, keyframe, m.stillFrameCount())
}

// forgetKeyframe keeps the last real keyframe from being sent again.
func (m *muxer) forgetKeyframe() {
	if m.keyframe != nil {
		m.keyframe, m.keyframeStill = nil, nil
	}
}

// writeStill continues the video with the frames that end by the given time. They show s, or the
// result of newKeyframeStill if s is nil. If there is neither, the video has a gap.
func (m *muxer) writeStill(until time.Duration, s *still) (err error) {
	if m.keyframeStill == nil && m.video != nil {
		m.keyframeStill = m.newKeyframeStill()
	}
	s = cmp.Or(s, m.keyframeStill)
	m.videoEnd = max(m.videoEnd, m.start) // no frame may precede the latest restart
	if s == nil {
		m.videoEnd = max(m.videoEnd, until)
		return nil
	}
	interval := m.frameInterval()
	for err == nil && m.videoEnd+interval <= until {
		err = m.writeStillFrame(s, m.videoEnd)
		m.videoEnd += interval
	}
	return err
}

// writeStillFrame sends the next frame of a still, with at as both its decode time and its
// presentation time.
func (m *muxer) writeStillFrame(s *still, at time.Duration) error {
	needsKeyframe := s != m.shown || m.repeated == len(s.repeats)
	if needsKeyframe {
		m.shown, m.repeated = s, 0
		if err := m.writeConfig(m.video, s.codec, at); err != nil {
			return err
		}
		return m.writeFrame(m.video, asKeyframe, at, at, s.keyframe)
	}
	frame := s.repeats[m.repeated]
	m.repeated++
	if frame == nil {
		return nil // codecs other than H.264 have no repeats, and send only keyframes
	}
	return m.writeFrame(m.video, asDependentFrame, at, at, frame)
}

// writeSilence continues the audio with the silent frames that end by the given time.
func (m *muxer) writeSilence(until time.Duration) error {
	t := m.audio
	frame, length := t.Codec.Silence(), media.TicksToDuration(t.Codec.FrameTicks(t.Timescale), t.Timescale)
	for ; frame != nil && length > 0 && m.audioEnd+length <= until; m.audioEnd += length {
		if err := m.writeFrame(t, asKeyframe, m.audioEnd, m.audioEnd, frame); err != nil {
			return err
		}
	}
	return nil
}

// mayRepeat reports whether a frame may be sent as a still now. Its origin says where it came from,
// so that a frame of media that has since been withdrawn from viewers is not shown again.
func (f *Forwarder) mayRepeat(ctx context.Context, o origin.Origin) bool {
	if f.opts.Origins == nil {
		return o.Kind != origin.Untraceable
	}
	return f.opts.Origins.Check(ctx, o) == nil
}

// dropWithdrawnKeyframe makes the muxer forget its last keyframe if that may no longer be repeated.
// It must be called before anything that can make the muxer send a still.
func (c *connection) dropWithdrawnKeyframe(ctx context.Context) {
	if c.mux.keyframe != nil && !c.mayRepeat(ctx, c.mux.keyframeOrigin) {
		c.mux.forgetKeyframe()
	}
}

// lastKeyframe returns the newest chunk in memory at which playback can start.
func lastKeyframe(s *live.Stream) (item live.Item, ok bool) {
	w := s.Window(media.Main)
	if w == nil {
		return item, false
	}
	for _, segment := range slices.Backward(w.Retained()) {
		if segment.Init != w.Last().Init {
			break
		}
		if c := lastKeyframeOf(segment); c != nil {
			return live.Item{Init: segment.Init, Chunk: c, Keyframe: true, Restart: true}, true
		}
	}
	return item, false
}

// lastKeyframeOf returns the segment's newest independent chunk whose bytes are on this node, or
// nil. It searches the video track, or the audio track if there is no video.
func lastKeyframeOf(segment *media.Segment) *media.Chunk {
	for _, part := range slices.Backward(segment.Parts) {
		for _, c := range slices.Backward(part.Chunks) {
			if c.Independent && c.Data != nil && c.Track == mainTracks(segment.Init)[0].ID {
				return c
			}
		}
	}
	return nil
}
