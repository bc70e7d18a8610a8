package mpegts

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/ac3"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/eac3"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg1audio"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/opus"
	"golang.org/x/time/rate"

	"shoal/ingest"
	"shoal/ingest/convert"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
	"shoal/internal/media/codec"
)

const (
	opusRate = 48000
	// maxAudioFrameSize is the size of the largest LOAS frame, in bytes. Frames of the other
	// formats are smaller.
	maxAudioFrameSize = loasHeaderSize + 8191
	loasHeaderSize    = 3
	// maxUnreadablePayloads is how many PES payloads in a row may contain no usable frame.
	maxUnreadablePayloads = 100
	// Each conversion starts a process. After conversionBurst conversions, one more is allowed per
	// conversionInterval.
	conversionBurst, conversionInterval = 5, 10 * time.Second
)

// audioFrameInfo holds the codec name, size, sample count and sample rate from an audio frame's
// header. "LATM" is AAC whose frames start with a LOAS header instead of an ADTS header.
type audioFrameInfo struct {
	name                string
	size, samples, rate int // LATM has only a size
}

// ffmpegFormats names the demuxer for each codec that must be converted.
var ffmpegFormats = map[string]string{"MP2": "mp3", "AC-3": "ac3", "E-AC-3": "eac3"}

// parseFrame reads the header of the first frame in data. The frame may be incomplete.
func parseFrame(data []byte) (audioFrameInfo, bool) {
	var (
		mpeg     mpeg1audio.FrameHeader
		dolby    ac3.SyncInfo
		enhanced eac3.SyncInfo
	)
	switch {
	case codec.IsADTS(data):
		c, err := codec.ADTSParameters(data, nil)
		if err != nil {
			return audioFrameInfo{}, false
		}
		size := int(data[3]&3)<<11 | int(data[4])<<3 | int(data[5]>>5) // the 13-bit aac_frame_length
		return audioFrameInfo{"AAC", size, 1024, c.SampleRate()}, size > 0
	case len(data) >= loasHeaderSize && data[0] == 0x56 && data[1] >= 0xe0:
		// ISO/IEC 14496-3, section 1.7.2, defines the LOAS header.
		return audioFrameInfo{name: "LATM", size: loasHeaderSize + int(binary.BigEndian.Uint16(data[1:])&0x1fff)}, true
	case mpeg.Unmarshal(data) == nil:
		if mpeg.Layer == 2 {
			return audioFrameInfo{"MP2", mpeg.FrameLen(), mpeg.SampleCount(), mpeg.SampleRate}, true
		}
		size, err := codec.MP3FrameSize(data)
		return audioFrameInfo{"MP3", size, mpeg.SampleCount(), mpeg.SampleRate}, err == nil
	case enhanced.Unmarshal(data) == nil:
		f := audioFrameInfo{"E-AC-3", enhanced.FrameSize(), enhanced.NumBlocks() * 256, enhanced.SampleRate()}
		if enhanced.Strmtyp == 1 || enhanced.Substreamid != 0 {
			// This substream adds channels, not time.
			f.samples = 0
		}
		return f, f.rate > 0
	case dolby.Unmarshal(data) == nil:
		return audioFrameInfo{"AC-3", dolby.FrameSize(), ac3.SamplesPerFrame, dolby.SampleRate()}, true
	}
	return audioFrameInfo{}, false
}

// audioTrack splits PES payloads into frames.
type audioTrack struct {
	ctx       context.Context
	converter *convert.Converter
	out       *interleaver
	stream    *pesStream // nil without audio

	partial         []byte                      // the start of a frame that continues in the next payload
	nextPTS         int64                       // PTS of the next frame
	unreadableCount int                         // consecutive payloads without a usable frame
	latm            *mpeg4audio.StreamMuxConfig // the last configuration of LATM audio

	codec             media.Codec   // last declared to the sink; nil during a conversion
	input             convert.Input // the format that conversion was started for
	conversion        *convert.Stream
	conversionLimiter *rate.Limiter
}

func (a *audioTrack) setStream(s *pesStream) {
	if s != a.stream {
		a.stream, a.partial, a.latm, a.unreadableCount = s, nil, nil, 0
	}
}

// write handles a PES payload of the track's stream. It takes ownership of data.
func (a *audioTrack) write(pts int64, data []byte) error {
	if a.stream.lost {
		a.stream.lost, a.partial = false, nil
	}
	if a.stream.kind == opusTrack {
		return a.writeOpus(pts, data)
	}
	return a.writeFrames(pts, data)
}

// writeFrames handles a payload whose first whole frame has the time pts.
func (a *audioTrack) writeFrames(pts int64, data []byte) error {
	// Count the payload as unreadable for now. A usable frame resets the count.
	a.unreadableCount++
	if a.unreadableCount > maxUnreadablePayloads {
		return reject(vitals.RejectedAudioConfig, errors.New("the audio track has no usable frames"))
	}
	continuesFrame := len(a.partial) > 0
	// Join the payload to the incomplete frame from the previous payload. If the payload starts
	// with a frame header of its own, the incomplete frame is dropped instead.
	_, startsWithHeader := parseFrame(data)
	if continuesFrame && !startsWithHeader {
		data = slices.Concat(a.partial, data)
	} else {
		continuesFrame, a.nextPTS = false, pts
	}
	for {
		info, ok := parseFrame(data)
		if !ok || info.size > len(data) {
			break
		}
		if err := a.writeFrame(info, data[:info.size:info.size]); err != nil {
			return err
		}
		data = data[info.size:]
		if continuesFrame {
			// That frame began in the previous payload, so pts applies to the next frame.
			continuesFrame, a.nextPTS = false, pts
		}
	}
	// Keep the rest for the next payload, unless it is too long for a frame or two payloads together
	// have not completed one.
	a.partial = data
	if continuesFrame || len(data) > maxAudioFrameSize {
		a.partial = nil
	}
	return a.out.err
}

func (a *audioTrack) writeFrame(info audioFrameInfo, data []byte) (err error) {
	c := a.codec
	current, _ := c.(*codec.AAC)
	switch {
	case info.name == "LATM":
		return a.writeLATM(data[loasHeaderSize:])
	case info.samples == 0: // an E-AC-3 substream with extra channels
		return nil
	case info.name == "AAC":
		c, err = codec.ADTSParameters(data, current)
	case info.name == "MP3":
		c, err = codec.NewMP3(data)
	default:
		return a.convert(info, data)
	}
	if err != nil {
		return &Error{vitals.Rejection{Code: vitals.RejectedAudioCodec, Format: info.name}, err}
	}
	a.send(c, data, int64(info.samples)*clockRate/int64(info.rate))
	return nil
}

// writeLATM handles an AudioMuxElement. It skips damaged elements, and elements that arrive before
// the first configuration.
func (a *audioTrack) writeLATM(data []byte) error {
	e := mpeg4audio.AudioMuxElement{MuxConfigPresent: true, StreamMuxConfig: a.latm}
	if e.Unmarshal(data) != nil {
		return nil
	}
	a.latm = e.StreamMuxConfig
	config, err := a.latm.Programs[0].Layers[0].AudioSpecificConfig.Marshal()
	if err != nil {
		return reject(vitals.RejectedAudioConfig, err)
	}
	c, err := codec.ParseAAC(config)
	if err != nil {
		return reject(vitals.RejectedAudioConfig, err)
	}
	// Each payload is indexed by program and layer. Only the first program's first layer is used.
	for _, programs := range e.Payloads {
		a.send(c, programs[0][0], c.FrameTicks(clockRate))
	}
	return nil
}

// writeOpus handles packets that each follow a control header with their size.
func (a *audioTrack) writeOpus(pts int64, data []byte) error {
	c, err := codec.NewOpus(a.stream.channels)
	if err != nil {
		return reject(vitals.RejectedAudioConfig, err)
	}
	a.nextPTS = pts
	for {
		frame, rest, ok := cutOpusPacket(data)
		if !ok {
			return a.out.err
		}
		a.send(c, frame, opus.PacketDuration2(frame)*clockRate/opusRate)
		data = rest
	}
}

// cutOpusPacket reads a control header and splits off the Opus packet after it. ok is false if data
// does not start with a whole packet.
func cutOpusPacket(data []byte) (frame, rest []byte, ok bool) {
	// A control header starts with 0x7f and three set bits. The rest of its second byte holds flags.
	const startTrimFlag, endTrimFlag, extensionFlag = 0x10, 0x08, 0x04
	if len(data) <= 2 || data[0] != 0x7f || data[1] < 0xe0 {
		return nil, nil, false
	}
	flags := data[1]
	// The size follows the two header bytes. It is the sum of n bytes of 255 and one smaller byte.
	n := slices.IndexFunc(data[2:], func(b byte) bool { return b != 255 })
	if n < 0 {
		return nil, nil, false
	}
	size := 255*n + int(data[2+n])
	rest = data[3+n:]
	// Skip the 2-byte numbers of samples to trim at the start and the end, and any extension.
	if flags&startTrimFlag != 0 {
		_, rest = splitAt(rest, 2)
	}
	if flags&endTrimFlag != 0 {
		_, rest = splitAt(rest, 2)
	}
	if flags&extensionFlag != 0 && len(rest) > 0 {
		_, rest = splitAt(rest[1:], int(rest[0]))
	}
	if size == 0 || size > len(rest) {
		return nil, nil, false
	}
	return rest[:size:size], rest[size:], true
}

// send passes on a frame that needs no conversion. If the codec has changed, it declares the new
// codec first.
func (a *audioTrack) send(c media.Codec, data []byte, duration int64) {
	p := ingest.Packet{Kind: media.Audio, Timescale: clockRate, DTS: a.nextPTS, PTS: a.nextPTS}
	if a.codec == nil || a.codec.Name() != c.Name() || !bytes.Equal(a.codec.Config(), c.Config()) {
		a.close()
		p.Codec = c
		a.out.maxLagMillis = maxAudioLagMillis // how long video waits for this audio
		a.out.writeAudio(p)
	}
	p.Codec, p.Data = nil, data
	a.out.writeAudio(p)
	a.codec = c
	a.nextPTS += duration
	a.unreadableCount = 0
}

// convert passes a frame to ffmpeg. It starts a new conversion if the format has changed.
func (a *audioTrack) convert(info audioFrameInfo, data []byte) (err error) {
	// For compressed input, Channels sets only the output, which is always stereo.
	in := convert.Input{Format: ffmpegFormats[info.name], SampleRate: info.rate, Channels: 2}
	if a.conversion == nil || in != a.input {
		if a.conversionLimiter == nil {
			a.conversionLimiter = rate.NewLimiter(rate.Every(conversionInterval), conversionBurst)
		}
		if !a.conversionLimiter.Allow() {
			return reject(vitals.RejectedTimestamps, errors.New("the audio format changes too often"))
		}
		a.close()
		a.codec, a.input = nil, in
		a.out.maxLagMillis = maxStartLagMillis // video waits longer for audio while ffmpeg starts
		if a.conversion, err = a.converter.Start(a.ctx, in, a.out.writeAudio); err != nil {
			return &Error{vitals.Rejection{Code: vitals.RejectedAudioCodec, Format: info.name}, err}
		}
	}
	if err := a.conversion.WriteFrame(a.nextPTS*int64(info.rate)/clockRate, info.samples, data); err != nil {
		return reject(vitals.RejectedInternal, err)
	}
	a.nextPTS += int64(info.samples) * clockRate / int64(info.rate)
	a.unreadableCount = 0
	return nil
}

// close emits the audio that is still being converted.
func (a *audioTrack) close() {
	if a.conversion != nil {
		_ = a.conversion.Close() // at worst, the last frames are missing
		a.conversion = nil
	}
}
