package station

import (
	"context"
	"io"
	"sync"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/opus"

	"shoal/ingest"
	"shoal/ingest/icecast"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/vitals"
	"shoal/internal/media/audiopipe"
	"shoal/internal/media/codec"
	"shoal/internal/sys/ffmpeg"
)

const (
	opusRate = 48000 // Hz
	// maxFilledGap is the longest loss that is replaced with silence, in samples. During a longer
	// loss, the station's fallback music takes over.
	maxFilledGap = 3 * opusRate
)

// opusSilence is a packet with 20 ms of stereo silence.
var opusSilence = []byte{0xfc, 0xff, 0xfe}

// webrtcSession converts a browser's Opus to the station's format, in the same way as an Icecast
// source's. Listeners and episodes thus never see a change of codec. A source with video passes
// through unchanged.
type webrtcSession struct {
	ingest.Session
	demux func(io.Reader) error

	hasVideo bool
	input    *io.PipeWriter // nil until the first frame
	framer   *audiopipe.Framer
	next     int64 // expected time of the next packet, in samples
	running  sync.WaitGroup
}

var _ ingest.Rejecter = (*webrtcSession)(nil)

// convertWebRTC wraps the session of a station's WebRTC source, and returns any other as it is.
func (s *Service) convertWebRTC(ctx context.Context, r broadcast.Request, session ingest.Session) ingest.Session {
	if r.Protocol != "whip" {
		return session
	}
	live, err := s.opts.Lives.Register.ByKey(ctx, r.Key)
	if err != nil {
		return session
	}
	format := s.Format(ctx, live.ID)
	if format.Codec == 0 || ffmpeg.Check() != nil {
		return session
	}
	// The request's context ends once the source has its reply, but the conversion lasts longer.
	ctx = context.WithoutCancel(ctx)
	return &webrtcSession{Session: session, demux: func(pages io.Reader) error {
		return icecast.Demux(ctx, pages, icecast.DemuxOptions{
			Packet:   session.Packet,
			SetTitle: func(string) {},
			Format:   format,
			Sandbox:  s.opts.Fallback.Player.Sandbox,
		})
	}}
}

func (w *webrtcSession) Announce(a ingest.Announcement) {
	if w.input == nil { // afterwards, the conversion's goroutine owns the session
		w.hasVideo = a.Video
		w.Session.Announce(a)
	}
}

func (w *webrtcSession) Packet(p ingest.Packet) error {
	if w.hasVideo {
		return w.Session.Packet(p)
	}
	if len(p.Data) == 0 {
		return nil
	}
	millis, _ := p.Millis()
	at := millis * opusRate / 1000
	var pages []byte
	if w.input == nil {
		w.start()
		pages = w.framer.Header
		w.next = at
	}
	// Replace lost packets with silence. The conversion derives time by counting samples, so each
	// loss would otherwise shorten the audio and slowly empty the listeners' buffers.
	step := opus.PacketDuration2(opusSilence)
	for gap := min(at-w.next, maxFilledGap); gap > step/2; gap -= step {
		pages = w.framer.Append(pages, opusSilence)
	}
	w.next = at + opus.PacketDuration2(p.Data)
	_, err := w.input.Write(w.framer.Append(pages, p.Data))
	return err
}

func (w *webrtcSession) start() {
	// WHIP always declares stereo Opus, for which neither call fails.
	stereo, _ := codec.NewOpus(2)
	w.framer, _ = audiopipe.NewFramer(stereo)
	output, input := io.Pipe()
	w.input = input
	w.running.Go(func() {
		err := w.demux(output)
		output.CloseWithError(err)
	})
}

// flush ends the conversion and waits for its last frames.
func (w *webrtcSession) flush() {
	if w.input != nil {
		_ = w.input.Close() // never fails
	}
	w.running.Wait()
}

func (w *webrtcSession) Reject(r vitals.Rejection) {
	w.flush()
	if rejecter, ok := w.Session.(ingest.Rejecter); ok {
		rejecter.Reject(r)
	}
}

func (w *webrtcSession) Close(reason broadcast.DisconnectReason) {
	w.flush()
	w.Session.Close(reason)
}
