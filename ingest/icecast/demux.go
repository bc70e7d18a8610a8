package icecast

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"time"

	"shoal/ingest"
	"shoal/ingest/convert"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/media/mpegaudio"
	"shoal/internal/media/ogg"
	"shoal/internal/sys/ffmpeg"
	"shoal/internal/sys/sandbox"
)

// signatures identify unsupported formats by their first bytes. They also match the first packet of
// a stream inside Ogg.
var signatures = map[string]string{
	"\x1a\x45\xdf\xa3": "WebM", "fLaC": "FLAC", "\x7fFLAC": "FLAC", "RIFF": "WAV", "FLV\x01": "FLV",
	"Speex": "Speex", "\x80theora": "Theora",
}

// rejection is an error in the source's audio, to be shown to the stream's owner.
type rejection struct {
	vitals.Rejection
	cause error // for the log; may be nil
}

func (r *rejection) Error() string { return r.Code }

func reject(code string, cause error) *rejection {
	return &rejection{vitals.Rejection{Code: code}, cause}
}

func unsupported(format string) *rejection {
	return &rejection{Rejection: vitals.Rejection{Code: vitals.RejectedAudioCodec, Format: format}}
}

// checkSignature returns a rejection if b starts like an unsupported format.
func checkSignature(b []byte) error {
	for signature, format := range signatures {
		if bytes.HasPrefix(b, []byte(signature)) {
			return unsupported(format)
		}
	}
	return nil
}

// DemuxOptions configures Demux. Format, Sandbox and Skip are optional.
type DemuxOptions struct {
	// Packet receives the audio, timed from 0. With a Format, another goroutine may call it.
	Packet func(ingest.Packet) error
	// SetTitle receives the titles in an Ogg stream.
	SetTitle  func(string)
	Converter *convert.Converter
	// Format is the format to which an ffmpeg in Sandbox converts the audio.
	Format  mpegaudio.Format
	Sandbox *sandbox.Sandbox
	// Skip reports whether to leave out a frame, or an Ogg page that holds audio.
	Skip func([]byte) bool
}

// Demux reads MP3, AAC or Ogg audio until r ends. It returns nil at io.EOF.
func Demux(ctx context.Context, r io.Reader, o DemuxOptions) error {
	d := demuxer{emit: o.Packet, setTitle: o.SetTitle, converter: o.Converter, stationFormat: o.Format, sandbox: o.Sandbox, skip: o.Skip}
	err := d.run(ctx, r)
	if rejected, ok := errors.AsType[*rejection](err); ok {
		return errors.Join(errors.New("unsupported audio format: "+cmp.Or(rejected.Format, "unknown")), rejected.cause)
	} else if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// demuxer turns a source's bytes into packets. Icecast carries no timestamps, so the demuxer
// derives them by counting samples.
type demuxer struct {
	emit          func(ingest.Packet) error
	setTitle      func(string)
	converter     *convert.Converter // turns Vorbis into AAC if no transcoder runs
	stationFormat mpegaudio.Format   // the radio station's fixed format; zero for other streams
	sandbox       *sandbox.Sandbox
	skip          func([]byte) bool // reports whether to leave out a frame or Ogg page; may be nil

	transcoder     *transcoder      // nil unless the source is being converted to stationFormat
	declaredFormat mpegaudio.Format // of the last frame that was sent, which is after any transcoding
	rate           int64            // ticks per second
	ticks          int64            // time of the next frame
}

// run reads until an error, which is io.EOF at the end of the input.
func (d *demuxer) run(ctx context.Context, r io.Reader) error {
	defer d.stopTranscoder()
	in := bufio.NewReader(r)
	start, err := in.Peek(len(ogg.Magic))
	if err != nil {
		return err
	}
	if err := checkSignature(start); err != nil {
		return err
	}
	if string(start) == ogg.Magic {
		err = d.readOgg(ctx, ogg.NewReader(in))
	} else {
		err = d.readFrames(ctx, mpegaudio.NewReader(in))
	}
	if errors.Is(err, ogg.ErrNoPages) || errors.Is(err, mpegaudio.ErrNoFrames) {
		return reject(vitals.RejectedMalformed, err)
	}
	return err
}

// readFrames forwards MP3 or ADTS frames, through the transcoder if they are not in the station's
// format.
func (d *demuxer) readFrames(ctx context.Context, frames *mpegaudio.Reader) error {
	var sourceFormat mpegaudio.Format
	for {
		h, frame, err := frames.Next()
		if err != nil {
			return err
		}
		if d.skip != nil && d.skip(frame) {
			continue
		}
		if h.Format != sourceFormat {
			sourceFormat = h.Format
			d.stopTranscoder()
			ffmpegDemuxer := inputFormats[sourceFormat.Codec]
			if ffmpegDemuxer != "" && d.canTranscode() && sourceFormat != d.stationFormat {
				d.startTranscoder(ctx, ffmpegDemuxer)
			}
		}
		if d.transcoder != nil {
			err = d.transcoder.write(frame)
		} else {
			err = d.sendFrame(h, frame)
		}
		if err != nil {
			return err
		}
	}
}

// inputFormats maps codecs to the names of ffmpeg's demuxers.
var inputFormats = map[mpegaudio.Codec]string{mpegaudio.MP3: "mp3", mpegaudio.AAC: "aac"}

// canTranscode reports whether the stream is a station with a fixed format, and ffmpeg is installed
// to convert other formats to it.
func (d *demuxer) canTranscode() bool { return d.stationFormat.Codec != 0 && ffmpeg.Check() == nil }

func (d *demuxer) sendFrame(h mpegaudio.Header, frame []byte) (err error) {
	if h.Format != d.declaredFormat {
		d.declaredFormat = h.Format
		var c media.Codec
		switch h.Codec {
		case mpegaudio.MP3:
			c, err = codec.NewMP3(frame)
		case mpegaudio.AAC:
			c, err = codec.ADTSParameters(frame, nil)
		default:
			return unsupported("MP2")
		}
		if err != nil {
			return reject(vitals.RejectedAudioConfig, err)
		}
		if err := d.declare(c, h.SampleRate); err != nil {
			return err
		}
	}
	return d.send(frame, int64(h.Samples))
}

// declare announces the codec of the frames that follow, and rescales the clock to their sample
// rate.
func (d *demuxer) declare(c media.Codec, sampleRate int) error {
	if d.rate != 0 {
		d.ticks = d.ticks * int64(sampleRate) / d.rate
	}
	d.rate = int64(sampleRate)
	p := d.packet()
	p.Codec = c
	return d.emit(p)
}

func (d *demuxer) send(frame []byte, samples int64) error {
	p := d.packet()
	p.Data = frame
	d.ticks += samples
	return d.emit(p)
}

func (d *demuxer) packet() ingest.Packet {
	return ingest.Packet{Kind: media.Audio, Timescale: uint32(d.rate), DTS: d.ticks, PTS: d.ticks, Arrival: time.Now()}
}
