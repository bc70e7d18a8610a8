// Package ingest defines the interface between the protocols that receive live streams, such as
// RTMP, SRT and WHIP, and the rest of the server. A protocol's server calls an Open function with
// the encoder's stream key, and gets a Session. It passes the Session the encoder's metadata (an
// Announcement), and then a Packet for each encoded frame.
//
// Package internal/live/broadcast decides who may publish. Package ingest/normalize repairs the
// packets' timestamps.
package ingest

import (
	"math"
	"time"

	"shoal/internal/live/vitals"
	"shoal/internal/media"
)

// Packet carries one of three things for a track: an access unit (an encoded frame), the codec
// parameters, or an end marker.
type Packet struct {
	Kind media.Kind
	// Track is the index among the tracks of this Kind. Track 0 is the primary one.
	Track int
	// End reports that the track is over. Such a packet has neither Codec nor Data.
	End bool
	// Codec is set when the encoder declares parameters (an FLV sequence header). They apply from
	// this packet on, and Data is empty.
	Codec media.Codec
	// Time is the decode time in milliseconds on the encoder's clock. It starts anywhere and wraps
	// at 2^32 (RTMP 1.0, section 5.3.1.3).
	Time uint32
	// Offset is presentation time minus decode time, in milliseconds.
	Offset int32
	// Timescale is the number of ticks per second. If it is not 0, the packet's timestamps are in
	// DTS and PTS, and Time and Offset are ignored. DTS and PTS may start at any value and do not
	// wrap. All tracks of a session share one origin, but each track may have its own timescale.
	Timescale uint32
	DTS, PTS  int64
	// Data is one access unit in the MP4 sample format of its codec: for H.264 and H.265, NAL units
	// with 4-byte length prefixes; for AV1, a temporal unit in the low-overhead format; for audio,
	// one frame. Annex B, ADTS and several MP3 frames are accepted too. H.264 and ADTS need no
	// Codec if they carry their parameters. The sender must not use Data after passing the packet
	// on.
	Data []byte
	// Arrival is when the packet's last byte was received.
	Arrival time.Time
	// Delay is the latency that audio conversion has added: how far the converter's input was ahead
	// of this frame when the frame was emitted. It is 0 for media that was not converted.
	Delay time.Duration
}

// Millis returns the decode time and the presentation offset in milliseconds, whichever clock the
// packet uses. If Timescale is 0, the decode time is the Time field, which wraps around.
func (p *Packet) Millis() (dts int64, offset int32) {
	if p.Timescale == 0 {
		return int64(p.Time), p.Offset
	}
	dts = toMillis(p.DTS, int64(p.Timescale))
	return dts, int32(min(max(toMillis(p.PTS, int64(p.Timescale))-dts, math.MinInt32), math.MaxInt32))
}

// toMillis rounds to the nearest millisecond. It saturates far beyond any real clock, so that
// differences cannot overflow.
func toMillis(ticks, timescale int64) int64 {
	const maxSeconds = 1 << 40
	seconds, rest := ticks/timescale, ticks%timescale
	if rest < 0 {
		seconds, rest = seconds-1, rest+timescale
	}
	return min(max(seconds, -maxSeconds), maxSeconds)*1000 + (rest*1000+timescale/2)/timescale
}

// Announcement is the stream metadata that an encoder declares (RTMP's onMetaData). Zero values
// mean unknown.
type Announcement struct {
	Video, Audio               bool
	Width, Height              int     // pixels
	FrameRate                  float64 // frames per second
	VideoBitrate, AudioBitrate int     // bit/s
	Encoder                    string  // name and version, for the stream's owner
	// AudioMismatch is set if the audio that arrives is unusable and not what was declared.
	AudioMismatch vitals.Mismatch
}
