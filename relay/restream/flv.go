package restream

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"time"

	"shoal/internal/live"
	"shoal/internal/live/encoder/rtmp"
	"shoal/internal/media"
	"shoal/internal/media/amf0"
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
	"H.264": {id: 7, configPrefix: "\x17\x00\x00\x00\x00", keyPrefix: "\x17\x01", interPrefix: "\x27\x01", hasOffset: true, widelySupported: true},
	"H.265": {id: fourCC("hvc1"), configPrefix: "\x90hvc1", keyPrefix: "\x91hvc1", interPrefix: "\xa1hvc1", hasOffset: true},
	"AV1":   {id: fourCC("av01"), configPrefix: "\x90av01", keyPrefix: "\x91av01", interPrefix: "\xa1av01"},
	"AAC":   {id: 10, configPrefix: "\xaf\x00", keyPrefix: "\xaf\x01", widelySupported: true},
	"MP3":   {id: 2, keyPrefix: "\x2f"},
	"Opus":  {id: fourCC("Opus"), configPrefix: "\x90Opus", keyPrefix: "\x91Opus"},
}

// muxer turns chunks into FLV tags. Its clock starts at 0 and continues without a gap when the
// source reconnects or media is skipped, because servers reject decreasing timestamps.
type muxer struct {
	send func(t rtmp.Type, ms uint32, body []byte) error

	tracks map[uint32]*muxTrack // by track ID
	shift  time.Duration        // added to the stream's timestamps
	start  time.Duration        // time of the latest restart, on the muxer's clock
	end    time.Duration        // end of the latest chunk, on the muxer's clock
	buf    []byte
}

// muxTrack is a track's FLV format and the decoder configuration that was last sent for it.
type muxTrack struct {
	flvFormat
	kind   rtmp.Type
	config []byte
}

func (m *muxer) write(item live.Item) error {
	c := item.Chunk
	if item.Restart {
		m.start, m.shift = m.end, m.end-c.Start()
		if err := m.writeHeaders(item.Init); err != nil {
			return err
		}
	}
	track := m.tracks[c.Track]
	if track == nil {
		return nil
	}
	for s := range c.Samples() {
		dts, pts := media.TicksToDuration(s.DTS, c.Timescale)+m.shift, media.TicksToDuration(s.PTS, c.Timescale)+m.shift
		if dts < m.start {
			continue // audio from before the run's first keyframe
		}
		prefix := track.keyPrefix
		if track.kind == rtmp.Video && !c.Independent {
			prefix = track.interPrefix
		}
		m.buf = append(m.buf[:0], prefix...)
		if track.hasOffset {
			offset := milliseconds(pts) - milliseconds(dts)
			m.buf = append(m.buf, byte(offset>>16), byte(offset>>8), byte(offset))
		}
		m.buf = append(m.buf, s.Payload...)
		if err := m.send(track.kind, milliseconds(dts), m.buf); err != nil {
			return err
		}
	}
	m.end = max(m.end, c.Start()+c.Length()+m.shift)
	return nil
}

// milliseconds returns an RTMP timestamp, which wraps after 49 days.
func milliseconds(d time.Duration) uint32 { return uint32(d.Round(time.Millisecond).Milliseconds()) }

// writeHeaders sends the metadata once, and each decoder configuration that has changed.
func (m *muxer) writeHeaders(init *media.Init) error {
	tracks, previousTracks := mainTracks(init), m.tracks
	if previousTracks == nil {
		if err := m.send(rtmp.Data, 0, metadata(tracks)); err != nil {
			return err
		}
	}
	m.tracks = map[uint32]*muxTrack{}
	for _, t := range tracks {
		format, ok := flvFormats[t.Codec.Name()]
		if !ok {
			return fmt.Errorf("RTMP cannot carry %s", t.Codec.Name())
		}
		track := &muxTrack{format, rtmp.Audio, decoderConfig(t)}
		if t.Kind() == media.Video {
			track.kind = rtmp.Video
		}
		m.tracks[t.ID] = track
		if old := previousTracks[t.ID]; format.configPrefix == "" || old != nil && bytes.Equal(old.config, track.config) {
			continue
		}
		if err := m.send(track.kind, milliseconds(m.start), append([]byte(format.configPrefix), track.config...)); err != nil {
			return err
		}
	}
	return nil
}

func mainTracks(init *media.Init) (tracks []*media.Track) {
	for _, kind := range []media.Kind{media.Video, media.Audio} {
		if t := init.TrackOf(media.Main, kind); t != nil {
			tracks = append(tracks, t)
		}
	}
	return tracks
}

func decoderConfig(t *media.Track) []byte {
	if t.Codec.Name() == "Opus" {
		// RFC 7845, section 5.1: version, channels, no pre-skip, 48 kHz, no gain, mapping family 0.
		return append([]byte("OpusHead"), 1, byte(max(t.Channels, 1)), 0, 0, 0x80, 0xbb, 0, 0, 0, 0, 0)
	}
	return t.Codec.Config()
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
