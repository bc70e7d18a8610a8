package restream

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/media/amf0"
	"shoal/internal/media/codec"
	"shoal/internal/network/rtmp"
	"shoal/internal/storage/origin"
)

// flvFormat describes how FLV tags carry a codec (FLV 10.1, annex E.4; Enhanced RTMP v2).
type flvFormat struct {
	id              float64 // for onMetaData
	configPrefix    string  // precedes the decoder configuration; empty if the codec has none
	keyPrefix       string  // precedes a keyframe or audio frame
	interPrefix     string  // precedes any other video frame
	hasOffset       bool    // a composition time offset follows the prefix
	widelySupported bool    // practically every RTMP server accepts it
}

func fourCC(s string) float64 { return float64(binary.BigEndian.Uint32([]byte(s))) }

var flvFormats = map[string]flvFormat{
	"H.264": {
		id:              7,
		configPrefix:    "\x17\x00\x00\x00\x00",
		keyPrefix:       "\x17\x01",
		interPrefix:     "\x27\x01",
		hasOffset:       true,
		widelySupported: true,
	},
	"H.265": {id: fourCC("hvc1"), configPrefix: "\x90hvc1", keyPrefix: "\x91hvc1", interPrefix: "\xa1hvc1", hasOffset: true},
	"AV1":   {id: fourCC("av01"), configPrefix: "\x90av01", keyPrefix: "\x91av01", interPrefix: "\xa1av01"},
	"AAC":   {id: 10, configPrefix: "\xaf\x00", keyPrefix: "\xaf\x01", widelySupported: true},
	"MP3":   {id: 2, keyPrefix: "\x2f"},
	"Opus":  {id: fourCC("Opus"), configPrefix: "\x90Opus", keyPrefix: "\x91Opus"},
}

// muxer turns chunks into FLV tags. Its clock starts at 0 and continues without a gap when the
// source reconnects or media is skipped, because servers reject decreasing timestamps.
type muxer struct {
	send   func(t rtmp.Type, ms uint32, body []byte) error
	stream media.LiveID

	video, audio   *muxTrack     // video is nil in an audio stream
	shift          time.Duration // added to the stream's timestamps; the other times include it
	start          time.Duration // time of the latest restart
	end            time.Duration // end of the latest chunk
	audioEnd       time.Duration
	videoEnd       time.Duration // in presentation time, so later than end if there are B-frames
	keyframe       []byte        // the latest one; nil once it must no longer be shown
	keyframeOrigin origin.Origin // where it came from, which decides whether it may still be repeated
	frameCount     int64         // video frames since the latest restart
	frameTime      time.Duration // their total duration, without pauses
	buf            []byte

	// State of joinAudio, which closes the gap in the audio after a restart.
	audioJoined bool
	audioShift  time.Duration // added to the audio's timestamps, on top of shift

	// State of fill, which sends a still picture and silence while there is no media.
	filling       bool
	keyframeStill *still        // made from keyframe when it is needed
	shown         *still        // the still that is being sent; nil while real video is sent
	repeated      int           // frames of the still since its keyframe
	gapStart      time.Duration // the value of end when filling began
}

// muxTrack is a track with its FLV format.
type muxTrack struct {
	*media.Track
	flvFormat
	kind         rtmp.Type
	sent         media.Codec // the parameters that the server has
	reconfigured bool        // the parameters have changed during the connection
}

// write sends a chunk's frames as FLV tags. An item with Restart set is the first one, or follows a
// reconnect or skipped media. The media from one restart to the next is called a run.
func (m *muxer) write(item live.Item) error {
	c := item.Chunk
	// After a restart, or a gap that was filled with a still, continue the clock where it stopped.
	if item.Restart || m.filling {
		m.start, m.shift = m.end, m.end-c.Start()
		m.filling = false
		m.audioJoined = false
	}
	if item.Restart {
		// The frame rate may change, so start a new mean. The old mean stays in it as a single frame.
		if m.frameCount > 0 {
			m.frameTime, m.frameCount = m.frameInterval(), 1
		}
		if err := m.writeHeaders(item.Init); err != nil {
			return err
		}
	}
	track := m.audio
	if m.video != nil && c.Track == m.video.ID {
		track = m.video
	} else if c.Track != track.ID {
		return nil // the chunk belongs to neither of the two tracks that are sent
	}
	end := c.Start() + c.Length() + m.shift
	if track == m.video {
		m.frameCount++
		m.frameTime += min(c.Length(), maxFrameInterval)
	}
	// A still is being shown. Real video can resume only at a keyframe that comes after the still.
	if track == m.video && m.shown != nil {
		if !c.Independent || c.Start()+m.shift < max(m.videoEnd, m.start) {
			return m.advance(end) // skip this frame and continue the still
		}
		m.shown = nil
		if err := m.writeConfig(track, track.Codec, c.Start()+m.shift); err != nil {
			return err
		}
	}
	if err := m.writeSamples(track, item, end); err != nil {
		return err
	}
	return m.advance(end)
}

// writeSamples sends each frame of an item's chunk. end is the chunk's end on the muxer's clock.
func (m *muxer) writeSamples(track *muxTrack, item live.Item, end time.Duration) error {
	c := item.Chunk
	for s := range c.Samples() {
		dts := media.TicksToDuration(s.DTS, c.Timescale) + m.shift
		pts := media.TicksToDuration(s.PTS, c.Timescale) + m.shift
		if dts < m.start {
			continue // audio from before the run's first keyframe
		}
		if track == m.audio {
			if err := m.joinAudio(dts); err != nil {
				return err
			}
			dts += m.audioShift
			m.audioEnd = end + m.audioShift
		} else {
			presentationEnd := end + pts - dts
			m.videoEnd = max(m.videoEnd, presentationEnd)
			if c.Independent {
				m.keyframe, m.keyframeStill = s.Payload, nil
				m.keyframeOrigin = origin.OfStill(m.stream, item.Init, c)
			}
		}
		isKey := track == m.audio || c.Independent
		if err := m.writeFrame(track, isKey, dts, pts, s.Payload); err != nil {
			return err
		}
	}
	return nil
}

// joinAudio makes the first audio frame after a restart, which is due at dts, start where the earlier
// audio ends. Players play audio frames back to back, so gaps would add up. Silence fills the gap to
// the nearest frame, and the run's audio moves by the remainder.
func (m *muxer) joinAudio(dts time.Duration) error {
	if m.audioJoined {
		return nil
	}
	t := m.audio
	halfFrame := media.TicksToDuration(t.Codec.FrameTicks(t.Timescale), t.Timescale) / 2
	err := m.writeSilence(dts + halfFrame)
	m.audioJoined, m.audioShift = true, m.audioEnd-dts
	return err
}

func (m *muxer) writeFrame(t *muxTrack, isKey bool, dts, pts time.Duration, payload []byte) error {
	prefix := t.keyPrefix
	if !isKey {
		prefix = t.interPrefix
	} else if t == m.video && t.reconfigured {
		payload = withParameterSets(t.sent, payload)
	}
	m.buf = append(m.buf[:0], prefix...)
	if t.hasOffset {
		offset := milliseconds(pts) - milliseconds(dts)
		m.buf = append(m.buf, byte(offset>>16), byte(offset>>8), byte(offset))
	}
	m.buf = append(m.buf, payload...)
	return m.send(t.kind, milliseconds(dts), m.buf)
}

// milliseconds returns an RTMP timestamp, which wraps after 49 days.
func milliseconds(d time.Duration) uint32 { return uint32(d.Round(time.Millisecond).Milliseconds()) }

// writeHeaders sends the metadata once, and each decoder configuration that has changed. Every init
// must have the same codecs.
func (m *muxer) writeHeaders(init *media.Init) error {
	tracks := mainTracks(init)
	if init.TrackOf(media.Main, media.Audio) == nil {
		tracks = append(tracks, silentTrack)
	}
	if isFirstCall := m.audio == nil; isFirstCall {
		m.audio = &muxTrack{kind: rtmp.Audio}
		if len(tracks) > 1 {
			m.video = &muxTrack{kind: rtmp.Video}
		}
		if err := m.send(rtmp.Data, 0, metadata(tracks)); err != nil {
			return err
		}
	}
	for _, t := range tracks {
		format, ok := flvFormats[t.Codec.Name()]
		if !ok {
			return fmt.Errorf("RTMP cannot carry %s", t.Codec.Name())
		}
		track, at := m.audio, m.audioEnd
		if t.Kind() == media.Video {
			track, at = m.video, m.start
		}
		track.Track, track.flvFormat = t, format
		if err := m.writeConfig(track, t.Codec, at); err != nil {
			return err
		}
	}
	return nil
}

// writeConfig sends a decoder configuration, unless the server has it.
func (m *muxer) writeConfig(t *muxTrack, c media.Codec, at time.Duration) error {
	if t.configPrefix == "" {
		return nil // the codec has no configuration
	}
	if t.sent != nil && bytes.Equal(decoderConfig(t.sent), decoderConfig(c)) {
		return nil
	}
	t.reconfigured = t.sent != nil
	t.sent = c
	return m.send(t.kind, milliseconds(at), append([]byte(t.configPrefix), decoderConfig(c)...))
}

func mainTracks(init *media.Init) (tracks []*media.Track) {
	for _, kind := range []media.Kind{media.Video, media.Audio} {
		if t := init.TrackOf(media.Main, kind); t != nil {
			tracks = append(tracks, t)
		}
	}
	return tracks
}

func decoderConfig(c media.Codec) []byte {
	if opus, ok := c.(*codec.Opus); ok {
		// RFC 7845, section 5.1: version, channels, no pre-skip, 48 kHz, no gain, mapping family 0.
		return append([]byte("OpusHead"), 1, byte(opus.Channels()), 0, 0, 0x80, 0xbb, 0, 0, 0, 0, 0)
	}
	return c.Config()
}

func metadata(tracks []*media.Track) []byte {
	values := amf0.Object{{Name: "encoder", Value: "Shoal"}}
	add := func(name string, value float64) {
		if value > 0 {
			values = append(values, amf0.Member{Name: name, Value: value})
		}
	}
	for _, t := range tracks {
		if t.Kind() == media.Video {
			add("videocodecid", flvFormats[t.Codec.Name()].id)
			add("width", float64(t.Width))
			add("height", float64(t.Height))
			add("framerate", t.FrameRate)
			add("videodatarate", float64(t.Bitrate)/1000)
		} else {
			add("audiocodecid", flvFormats[t.Codec.Name()].id)
			add("audiosamplerate", float64(t.Timescale))
			add("audiochannels", float64(t.Channels))
			add("audiodatarate", float64(t.Bitrate)/1000)
		}
	}
	return amf0.Append(nil, "@setDataFrame", "onMetaData", values)
}
