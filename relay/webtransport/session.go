package webtransport

import (
	"context"
	"time"

	"github.com/quic-go/quic-go"
	wt "github.com/quic-go/webtransport-go"

	"shoal/relay/moq"
)

// session implements moq.Conn.
type session struct {
	wt       *wt.Session
	quic     *quic.Conn
	protocol string
	expiry   *time.Timer // closes the QUIC connection
}

var _ moq.LinkReporter = session{}

func (s session) Protocol() string { return s.protocol }

func (s session) LinkStats() (roundTrip time.Duration, sent, lost uint64) {
	stats := s.quic.ConnectionStats()
	return stats.SmoothedRTT, stats.PacketsSent, stats.PacketsLost
}

func (s session) AcceptStream(ctx context.Context) (moq.Stream, error) {
	accepted, err := s.wt.AcceptStream(ctx)
	return stream{accepted}, err
}

func (s session) OpenUniStream(ctx context.Context) (moq.SendStream, error) {
	opened, err := s.wt.OpenUniStreamSync(ctx)
	return sendStream{opened}, err
}

func (s session) Close(code uint32, reason string) {
	s.expiry.Reset(closeTimeout)
	_ = s.wt.CloseWithError(wt.SessionErrorCode(code), reason) // the viewer may have left
}

type stream struct{ *wt.Stream }

func (s stream) Reset() {
	s.CancelRead(0)
	s.CancelWrite(0)
}

type sendStream struct{ *wt.SendStream }

func (s sendStream) Reset() { s.CancelWrite(0) }
