package limit

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"shoal/ingest"
	"shoal/ingest/internal/deferred"
	"shoal/internal/live"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
)

// Authorize checks the stream key and returns a plain session, without limits or metrics. It is for
// listeners that enforce the publishing limits and count refusals themselves. It fills in the
// request's Protocol, Remote and MaxBitRate. It returns the errors of ingest.Open; see [Reason].
//
// If the request has AwaitsMedia set, the session may go on the air only at its first packet. The
// context must then last as long as the connection.
func (p *Peer) Authorize(ctx context.Context, r broadcast.Request) (s ingest.Session, err error) {
	l := p.limiter
	r.Key, r.Protocol, r.Remote, r.MaxBitRate = ingest.TrimKey(r.Key), l.protocol, p.remote, int64(l.cfg.MaxBitRate)
	err = p.throttle(ctx, func(ctx context.Context) error {
		s, err = l.open(ctx, r)
		return err
	})
	// The key is valid, but the current source stays on the air until this one sends media. Return
	// a session that repeats the request at its first packet.
	if errors.Is(err, broadcast.ErrDeferred) {
		s, err = deferred.New(func() (ingest.Session, error) { return p.takeOver(ctx, r) }), nil
	}
	if err == nil {
		p.Authenticated()
		l.Mistakes.forget(p)
	}
	return s, err
}

// takeOver repeats a deferred request, now that the source's media has arrived.
func (p *Peer) takeOver(ctx context.Context, r broadcast.Request) (ingest.Session, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx) // the source has left, and is passing on its last packets
	}
	r.AwaitsMedia = false
	s, err := p.Authorize(ctx, r)
	if err != nil {
		p.countRefusal(err)
	}
	return s, err
}

// countRefusal counts and logs an error of Authorize. It ignores ErrThrottled, which means that the
// connection ended or timed out during the delay for wrong keys, before its key was checked.
func (p *Peer) countRefusal(err error) {
	if reason, _ := Reason(err); !errors.Is(err, ErrThrottled) {
		p.RefuseEncoder(reason, err)
	}
}

// Open is like Authorize, but counts and logs a refusal, and applies the limits to the session.
func (p *Peer) Open(ctx context.Context, r broadcast.Request) (*Session, error) {
	inner, err := p.Authorize(ctx, r)
	if err != nil {
		p.countRefusal(err)
		return nil, err
	}
	l := p.limiter
	l.Metrics.Sessions.Inc()
	s := &Session{
		Session: inner, limiter: l, packetMeter: NewMeter(l.cfg.MaxBitRate), byteMeter: NewMeter(l.cfg.MaxBitRate + l.cfg.MaxBitRate/2),
		log:          l.log.With("remote", p.remote, "encoder", r.Encoder),
		videoPackets: l.Metrics.Packets.WithLabelValues("video"), audioPackets: l.Metrics.Packets.WithLabelValues("audio"),
		idleTimer: time.AfterFunc(l.cfg.IdleTimeout, p.disconnect),
	}
	s.log.Info("encoder connected")
	return s, nil
}

// Reason classifies an error from Open. It returns a metric label and a text that is safe to send
// to the client.
func Reason(err error) (label, text string) {
	if refusal, ok := errors.AsType[*broadcast.Refusal](err); ok {
		return refusal.Reason, refusal.Text
	}
	switch {
	case errors.Is(err, broadcast.ErrUnknownKey):
		return "unknown_key", broadcast.ErrUnknownKey.Error()
	case errors.Is(err, broadcast.ErrKeyInUse):
		return "key_in_use", broadcast.ErrKeyInUse.Error()
	case errors.Is(err, broadcast.ErrStopping):
		return "stopping", broadcast.ErrStopping.Error()
	}
	return "failed", "internal server error; see the server log"
}

// Session is an ingest.Session with a bit rate cap, an idle timeout and metrics.
type Session struct {
	ingest.Session

	limiter *Limiter
	log     *slog.Logger
	// packetMeter limits the bit rate of packets, and byteMeter limits the rate of all received
	// bytes; see Received.
	packetMeter, byteMeter     *rate.Limiter
	idleTimer                  *time.Timer
	videoPackets, audioPackets prometheus.Counter
	rejectionCode              string // code of the first Reject, or ""
	closed                     bool
}

// Session need not be an ingest.WatchReporter: only RTMP asks, and it uses Peer.Authorize.
var _ ingest.Rejecter = (*Session)(nil)

// Received counts bytes as they arrive, including padding and whatever else never becomes a packet.
// It returns broadcast.ErrBitRate if their rate exceeds 1.5 times the bit rate cap.
func (s *Session) Received(bytes int) error {
	if !s.byteMeter.AllowN(time.Now(), bytes) {
		return broadcast.ErrBitRate
	}
	return nil
}

// Packet forwards a packet. After an error, the caller must disconnect the peer and call Close.
// Packet has already reported the cause to the stream's owner.
func (s *Session) Packet(p ingest.Packet) error {
	s.idleTimer.Reset(s.limiter.cfg.IdleTimeout)
	s.limiter.Metrics.Bytes.Add(float64(len(p.Data)))
	if p.Kind == media.Video {
		s.videoPackets.Inc()
	} else {
		s.audioPackets.Inc()
	}
	// A packet over the bit rate cap is not forwarded, and fails with ErrBitRate.
	err := broadcast.ErrBitRate
	if s.packetMeter.AllowN(time.Now(), len(p.Data)) {
		err = s.Session.Packet(p)
	}
	switch {
	// These errors are not the encoder's fault, so there is nothing to tell the stream's owner.
	case err == nil, errors.Is(err, live.ErrStaleEpoch), errors.Is(err, broadcast.ErrExpelled), errors.Is(err, broadcast.ErrStopping):
	case errors.Is(err, deferred.ErrRefused): // there is no broadcast to report it to
	case errors.Is(err, broadcast.ErrBitRate):
		s.Reject(vitals.Rejection{Code: vitals.RejectedBitRate})
	case errors.Is(err, broadcast.ErrTooManyDiscontinuities):
		s.Reject(vitals.Rejection{Code: vitals.RejectedTimestamps})
	case errors.Is(err, live.ErrTooLarge):
		s.Reject(vitals.Rejection{Code: vitals.RejectedFrameSize})
	default:
		s.log.Error("failed to process packet", "error", err)
		s.Reject(vitals.Rejection{Code: vitals.RejectedInternal})
	}
	return err
}

// Reject shows the stream's owner why the server disconnects the encoder. Calls after the first
// have no effect.
func (s *Session) Reject(r vitals.Rejection) {
	if s.rejectionCode != "" {
		return
	}
	s.rejectionCode = r.Code
	s.limiter.Metrics.Refused.WithLabelValues(strings.TrimPrefix(r.Code, "rejected_")).Inc()
	if rejecter, ok := s.Session.(ingest.Rejecter); ok {
		rejecter.Reject(r)
	}
}

// Close ends the session. If Reject was called, the reason is broadcast.Expelled (closed by the
// server) regardless of d. Further calls do nothing.
func (s *Session) Close(d broadcast.DisconnectReason) {
	if s.closed {
		return
	}
	s.closed = true
	s.idleTimer.Stop()
	if s.rejectionCode != "" {
		d = broadcast.Expelled
		s.log.Warn("encoder disconnected by server", "reason", s.rejectionCode)
	} else {
		s.log.Info("encoder disconnected", "departure", d.String())
	}
	s.Session.Close(d)
	s.limiter.Metrics.Sessions.Dec()
	s.limiter.Metrics.Departures.WithLabelValues(d.String()).Inc()
}
