package rtsp

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/bluenviron/gortsplib/v4/pkg/format"
	"github.com/pion/rtcp"
	pion "github.com/pion/rtp"

	"shoal/ingest/limit"
	"shoal/ingest/rtp"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/vitals"
)

// ErrNoTracks reports a session description without video or audio.
var ErrNoTracks = errors.New("the stream has no video or audio track")

// Feed passes the tracks of an RTSP session to an ingest session. Both publishing encoders and
// pulled cameras use it. It is safe for concurrent use, because gortsplib calls back from several
// goroutines.
type Feed struct {
	session *limit.Session
	failed  chan struct{}

	// mu serializes the session's methods, so it is held while they run.
	mu       sync.Mutex
	receiver *rtp.Receiver // nil once closed
	err      error
}

// NewFeed returns a Feed that takes ownership of session. On failure, it reports the reason to the
// stream's owner and closes the session.
func NewFeed(ctx context.Context, session *limit.Session, tracks []rtp.Selection, opts rtp.Options) (*Feed, error) {
	var formats []format.Format
	for _, t := range tracks {
		formats = append(formats, t.Format)
	}
	receiver, err := rtp.NewReceiver(ctx, session, formats, opts)
	if err != nil {
		reject(session, err)
		session.Close(broadcast.Expelled)
		return nil, err
	}
	for i, t := range tracks {
		receiver.Tracks[i].EnableFormatDetection(t.Media.Formats)
	}
	return &Feed{session: session, receiver: receiver, failed: make(chan struct{})}, nil
}

// WriteRTP processes an RTP packet for the track with the given index. It takes ownership of p.
func (f *Feed) WriteRTP(track int, p *pion.Packet, at time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.err != nil {
		return
	}
	if f.receiver == nil {
		return
	}
	defer func() {
		if p := recover(); p != nil { // a bug must end only this stream, not crash the node
			f.err = fmt.Errorf("%w: %v", rtp.ErrMalformed, p)
		}
		if f.err != nil {
			reject(f.session, f.err)
			close(f.failed)
		}
	}()
	// Received enforces the bit rate limit.
	if f.err = f.session.Received(p.MarshalSize()); f.err == nil {
		f.err = f.receiver.Tracks[track].WriteRTP(p, at)
	}
}

// WriteRTCP processes an RTCP packet for the track with the given index.
func (f *Feed) WriteRTCP(track int, p rtcp.Packet) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.receiver != nil {
		f.receiver.Tracks[track].WriteRTCP(p)
	}
}

// SetStart passes on a track's timestamp from the RTP-Info field.
func (f *Feed) SetStart(track int, timestamp uint32) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.receiver.Tracks[track].SetStart(timestamp)
}

// Wait returns when ctx ends, the server ends the session or a packet is refused.
func (f *Feed) Wait(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-f.session.Done():
		return broadcast.ErrExpelled
	case <-f.failed:
		return f.err
	}
}

// Close ends the session. It must be called once.
func (f *Feed) Close(d broadcast.DisconnectReason) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.receiver.Close()
	f.receiver = nil
	f.session.Close(d)
}

// reject shows the stream's owner a problem with the sender's media. The session reports other
// errors itself.
func reject(s *limit.Session, err error) {
	if r, ok := rtp.Rejection(err); ok {
		s.Reject(r)
	} else if errors.Is(err, ErrNoTracks) {
		s.Reject(vitals.Rejection{Code: vitals.RejectedMalformed})
	}
}
