package icecast

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"golang.org/x/time/rate"

	"shoal/ingest"
	"shoal/ingest/limit"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/vitals"
	"shoal/internal/media/charset"
)

const maxEncoderName = 100

// unsupportedTypes lists the content types that are rejected at once, with their display names. Any
// other type is ignored and the format is detected from the data, because ffmpeg announces
// audio/mpeg for everything by default.
var unsupportedTypes = map[string]string{
	"audio/webm": "WebM", "video/webm": "WebM", "audio/x-matroska": "Matroska", "video/x-matroska": "Matroska",
	"audio/flac": "FLAC", "audio/x-flac": "FLAC", "audio/wav": "WAV", "audio/x-wav": "WAV", "video/mp2t": "MPEG-TS",
}

// serveSource authenticates a source client and publishes its audio until it disconnects.
func (s *Server) serveSource(w *response, r *http.Request, in *bufio.Reader, peer *limit.Peer) {
	ctx, key := r.Context(), streamKey(r)
	if key == "" { // libshout always tries without a password first
		requestPassword(w)
		return
	}
	encoder := []rune(charset.Decode([]byte(r.UserAgent())))
	session, err := peer.Open(ctx, broadcast.Request{Key: key, Encoder: string(encoder[:min(len(encoder), maxEncoderName)])})
	if err != nil {
		refuse(w, err)
		return
	}
	// Icecast has no way to say that a broadcast is over. A source that closes its connection may
	// be handing over to the next presenter, so the session always closes as Lost. The broadcast
	// then waits for a reconnect during the grace period.
	defer session.Close(broadcast.Lost)

	contentType, _, _ := strings.Cut(strings.ToLower(r.Header.Get("Content-Type")), ";")
	if format, ok := unsupportedTypes[contentType]; ok {
		session.Reject(unsupported(format).Rejection)
		http.Error(w, format+" is not supported; send MP3, AAC, Ogg Opus or Ogg Vorbis", http.StatusUnsupportedMediaType)
		return
	}
	id, err := s.opts.Lookup(ctx, key)
	if err != nil {
		refuse(w, err)
		return
	}
	expectsContinue := strings.EqualFold(r.Header.Get("Expect"), "100-continue")
	if w.accept(expectsContinue) != nil {
		return
	}

	ctx, cancel := context.WithCancel(ctx)
	// If the server ends the session, close the connection to interrupt the demuxer's read.
	watchDone := make(chan struct{})
	go func() {
		defer close(watchDone)
		select {
		case <-session.Done():
			_ = w.conn.Close()
		case <-ctx.Done():
		}
	}()
	defer func() {
		cancel()
		<-watchDone
	}()

	session.Announce(ingest.Announcement{Audio: true})
	d := demuxer{emit: session.Packet, converter: s.opts.Converter, setTitle: func(title string) { s.opts.SetTitle(id, title) }}
	if s.opts.Format != nil {
		d.stationFormat, d.sandbox = s.opts.Format(ctx, id), s.opts.Sandbox
	}
	err = d.run(ctx, meteredReader{sourceBody(r, in), limit.NewMeter(s.opts.MaxBitRate)})
	if rejected, ok := errors.AsType[*rejection](err); ok {
		if rejected.cause != nil {
			s.opts.Log.Warn("cannot read Icecast source", "live", id, "error", rejected.cause)
		}
		session.Reject(rejected.Rejection)
	}
}

// meteredReader applies the bit rate cap to all input. The session meters only audio frames.
type meteredReader struct {
	io.Reader
	meter *rate.Limiter
}

func (m meteredReader) Read(p []byte) (int, error) {
	n, err := m.Reader.Read(p)
	if !m.meter.AllowN(time.Now(), n) {
		return 0, &rejection{Rejection: vitals.Rejection{Code: vitals.RejectedBitRate}}
	}
	return n, err
}

func requestPassword(w http.ResponseWriter) {
	w.Header().Set("WWW-Authenticate", `Basic realm="Icecast2 Server"`)
	http.Error(w, "authenticate as \"source\", with the stream key as the password", http.StatusUnauthorized)
}

// refuse answers with the status that Icecast uses for the same cause.
func refuse(w http.ResponseWriter, err error) {
	switch label, text := limit.Reason(err); {
	case errors.Is(err, broadcast.ErrUnknownKey):
		requestPassword(w)
	case errors.Is(err, broadcast.ErrStopping):
		http.Error(w, text, http.StatusServiceUnavailable)
	case label == "failed": // an internal error
		http.Error(w, text, http.StatusInternalServerError)
	default:
		http.Error(w, text, http.StatusForbidden)
	}
}
