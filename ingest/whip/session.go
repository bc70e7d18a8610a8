package whip

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/bluenviron/gortsplib/v4/pkg/format"
	"github.com/pion/interceptor"
	"github.com/pion/rtcp"
	pionrtp "github.com/pion/rtp"
	pion "github.com/pion/webrtc/v4"

	"shoal/ingest/limit"
	"shoal/ingest/rtp"
	"shoal/internal/live/broadcast"
)

const (
	// keyframeInterval is how often a keyframe is requested. Browsers send none unless asked.
	keyframeInterval = 2 * time.Second
	// deleteTimeout is how long the server waits for a DELETE request after the connection has
	// closed. OBS closes the connection before it sends DELETE.
	deleteTimeout = 2 * time.Second
	// bitRateShare is the fraction of the bit rate limit that is advertised to a sender.
	bitRateShare   = 0.8
	inputQueueSize = 256
)

var (
	errLost    = errors.New("connection lost")
	errClosed  = errors.New("connection closed by the client")
	errDeleted = errors.New("session deleted by the client")
)

// session is one encoder's connection.
type session struct {
	server      *Server
	id          string
	ctx         context.Context
	cancel      context.CancelCauseFunc
	markDeleted func()
	deleted     chan struct{}
	closed      chan struct{}
	input       chan trackPacket

	// Set by admit and start.
	peer          *limit.Peer
	ingestSession *limit.Session
	pc            *pion.PeerConnection
	receiver      *rtp.Receiver
	tracks        map[trackID]*track
}

type trackID struct {
	kind pion.RTPCodecType
	rid  string // ID of a simulcast layer
}

type track struct {
	*rtp.Track
	ssrc uint32 // owned by run; valid once seen
	seen bool
}

// trackPacket is an RTP packet or a sender report.
type trackPacket struct {
	track  trackID
	packet *pionrtp.Packet
	report *rtcp.SenderReport
	at     time.Time
}

func newSession(s *Server, id string) *session {
	p := &session{server: s, id: id, deleted: make(chan struct{}), closed: make(chan struct{}), tracks: map[trackID]*track{}}
	p.ctx, p.cancel = context.WithCancelCause(s.ctx)
	p.markDeleted = sync.OnceFunc(func() {
		close(p.deleted)
		p.cancel(errDeleted)
	})
	return p
}

// start opens the stream and returns the answer. Its errors are meant for the client.
func (p *session) start(ctx context.Context, r broadcast.Request, o *offer) (answer []byte, err error) {
	if p.ingestSession, err = p.peer.Open(ctx, r); err != nil {
		return nil, openError(err)
	}
	if o.unsupported != nil {
		p.ingestSession.Reject(*o.unsupported)
		return nil, httpError(http.StatusUnprocessableEntity, "the offer must include H.264, H.265 or AV1 for video, and Opus for audio")
	}
	if answer, err = p.negotiate(ctx, o); err != nil {
		return nil, httpError(http.StatusBadRequest, "invalid offer: "+err.Error())
	}
	return answer, nil
}

// negotiate sets up the RTP receiver and the peer connection, and returns the SDP answer.
func (p *session) negotiate(ctx context.Context, o *offer) (answer []byte, err error) {
	var formats []format.Format
	for _, t := range o.tracks {
		formats = append(formats, t.format)
	}
	p.receiver, err = rtp.NewReceiver(p.ctx, p.ingestSession, formats, rtp.Options{ReorderDelay: reorderDelay, OnKeyframeNeeded: p.requestKeyframe})
	if err != nil {
		return nil, err
	}
	for i, t := range o.tracks {
		if err := p.addTrack(t, p.receiver.Tracks[i]); err != nil {
			return nil, err
		}
	}
	if p.pc, err = newConnection(p.server.opts.Endpoint, o.tracks); err != nil {
		return nil, err
	}
	p.input = make(chan trackPacket, inputQueueSize)
	p.pc.OnTrack(p.readTrack)
	p.pc.OnConnectionStateChange(func(state pion.PeerConnectionState) {
		switch state {
		case pion.PeerConnectionStateDisconnected, pion.PeerConnectionStateFailed:
			p.cancel(errLost)
		case pion.PeerConnectionStateClosed:
			p.cancel(errClosed)
		}
	})
	if answer, err = p.server.opts.Endpoint.Answer(ctx, p.pc, o.description); err != nil {
		return nil, err
	}
	return addPreferences(answer)
}

// addTrack registers an offered track, or each of its layers.
func (p *session) addTrack(t offeredTrack, first *rtp.Track) error {
	if t.rids == nil {
		p.tracks[trackID{kind: t.kind}] = &track{Track: first}
		return nil
	}
	p.tracks[trackID{t.kind, t.rids[0]}] = &track{Track: first}
	for _, rid := range t.rids[1:] {
		layer, err := p.receiver.AddLayer()
		if err != nil {
			return err
		}
		p.tracks[trackID{t.kind, rid}] = &track{Track: layer}
	}
	return nil
}

// readTrack forwards a track's packets and sender reports until the connection closes.
func (p *session) readTrack(remote *pion.TrackRemote, receiver *pion.RTPReceiver) {
	id, readRTCP := trackID{remote.Kind(), remote.RID()}, receiver.ReadRTCP
	if id.rid != "" {
		readRTCP = func() ([]rtcp.Packet, interceptor.Attributes, error) { return receiver.ReadSimulcastRTCP(id.rid) }
	}
	forward := func(in trackPacket) {
		in.track, in.at = id, time.Now()
		select {
		case p.input <- in:
		case <-p.ctx.Done():
		}
	}
	var reports sync.WaitGroup
	defer reports.Wait()
	reports.Go(func() {
		for failures := 0; failures < maxReadFailures; {
			packets, _, err := readRTCP()
			if failures++; err == nil {
				failures = 0
			}
			for _, packet := range packets {
				if report, ok := packet.(*rtcp.SenderReport); ok && report.SSRC == uint32(remote.SSRC()) {
					forward(trackPacket{report: report})
				}
			}
		}
	})
	for failures := 0; failures < maxReadFailures; failures++ {
		if packet, _, err := remote.ReadRTP(); err == nil {
			failures = 0
			forward(trackPacket{packet: packet})
		}
	}
}

// maxReadFailures consecutive errors end a reader. A single error may be a malformed packet.
const maxReadFailures = 100

// run receives media until the connection ends, and then closes the session.
func (p *session) run() {
	err := p.receive()
	if errors.Is(err, errClosed) {
		select {
		case <-p.deleted:
			err = errDeleted
		case <-time.After(deleteTimeout):
		}
	}
	switch {
	case errors.Is(err, errDeleted):
		p.close(broadcast.Goodbye)
	case errors.Is(err, errLost), errors.Is(err, errClosed):
		p.close(broadcast.Lost)
	default:
		if rejection, ok := rtp.Rejection(err); ok {
			p.ingestSession.Reject(rejection)
		}
		p.close(broadcast.Expelled)
	}
}

// receive passes media to the stream, and returns why it stopped.
func (p *session) receive() error {
	ticker := time.NewTicker(keyframeInterval)
	defer ticker.Stop()
	for {
		select {
		case in := <-p.input:
			if err := p.write(in); err != nil {
				return err
			}
		case <-ticker.C:
			p.requestKeyframe()
		case <-p.ingestSession.Done():
			return broadcast.ErrExpelled
		case <-p.ctx.Done():
			for range len(p.input) {
				_ = p.write(<-p.input) // the session ends either way
			}
			return context.Cause(p.ctx)
		}
	}
}

// write passes a packet or report to its track. It ignores packets whose SSRC differs from the SSRC
// of the track's first packet.
func (p *session) write(in trackPacket) (err error) {
	defer func() {
		if v := recover(); v != nil { // a bug in a codec parser must end only this stream, not crash the node
			err = fmt.Errorf("%w: %v", rtp.ErrMalformed, v)
		}
	}()
	t := p.tracks[in.track]
	switch {
	case t == nil:
		return nil
	case in.report != nil:
		t.WriteRTCP(in.report)
		return nil
	case !t.seen:
		t.seen, t.ssrc = true, in.packet.SSRC
	case t.ssrc != in.packet.SSRC:
		return nil
	}
	if err := p.ingestSession.Received(in.packet.MarshalSize()); err != nil {
		return err
	}
	return t.WriteRTP(in.packet, in.at)
}

// requestKeyframe requests a keyframe on all simulcast layers at once, because renditions need
// aligned keyframes. It also repeats the bit rate limit, which senders apply on top of their own
// estimate.
func (p *session) requestKeyframe() {
	packets := []rtcp.Packet{&rtcp.ReceiverReport{}} // a compound packet must start with a report
	bitRate := &rtcp.ReceiverEstimatedMaximumBitrate{Bitrate: bitRateShare * float32(p.server.opts.MaxBitRate)}
	for id, t := range p.tracks {
		if id.kind == pion.RTPCodecTypeVideo && t.seen {
			packets, bitRate.SSRCs = append(packets, &rtcp.PictureLossIndication{MediaSSRC: t.ssrc}), append(bitRate.SSRCs, t.ssrc)
		}
	}
	if len(bitRate.SSRCs) > 0 {
		_ = p.pc.WriteRTCP(append(packets, bitRate)) // a lost request is repeated
	}
}

// close releases whatever admit and start have set up.
func (p *session) close(d broadcast.Departure) {
	// Record the outcome first, so that it is known by the time the client notices the disconnect.
	p.server.removeSession(p, d == broadcast.Expelled && p.server.ctx.Err() == nil)
	p.cancel(errLost)
	if p.receiver != nil {
		p.receiver.Close()
	}
	if p.ingestSession != nil {
		p.ingestSession.Close(d)
	}
	if p.pc != nil {
		_ = p.pc.GracefulClose()
	}
	p.peer.Release()
	close(p.closed)
	p.server.running.Done()
}
