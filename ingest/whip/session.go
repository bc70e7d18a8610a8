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

	"shoal/ingest/internal/deferred"
	"shoal/ingest/limit"
	"shoal/ingest/rtp"
	"shoal/internal/live/broadcast"
	"shoal/internal/network/webrtc"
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
	deleted     chan struct{}    // closed when the client has sent DELETE
	closed      chan struct{}    // closed when close has released everything
	input       chan trackPacket // from the tracks' readers to receive

	// Set by admit and start.
	peer          *limit.Peer    // the connection's entry in the Limiter
	ingestSession *limit.Session // passes the media to the stream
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
	sess := &session{server: s, id: id, deleted: make(chan struct{}), closed: make(chan struct{}), tracks: map[trackID]*track{}}
	sess.ctx, sess.cancel = context.WithCancelCause(s.ctx)
	sess.markDeleted = sync.OnceFunc(func() {
		close(sess.deleted)
		sess.cancel(errDeleted)
	})
	return sess
}

// start checks the key and returns the answer. Its errors are meant for the client. The client may
// never manage to connect, so it replaces a stream's source only once its media arrives.
func (sess *session) start(request *http.Request, r broadcast.Request, o *offer) (answer []byte, err error) {
	r.AwaitsMedia = true
	if sess.ingestSession, err = sess.peer.Open(sess.ctx, r); err != nil {
		return nil, openError(err)
	}
	if o.unsupported != nil {
		sess.ingestSession.Reject(*o.unsupported)
		return nil, httpError(http.StatusUnprocessableEntity, "the offer must include H.264, H.265 or AV1 for video, and Opus for audio")
	}
	answer, err = sess.negotiate(request, o)
	if errors.Is(err, webrtc.ErrUnreachable) {
		return nil, err
	}
	if err != nil {
		return nil, httpError(http.StatusBadRequest, "invalid offer: "+err.Error())
	}
	return answer, nil
}

// negotiate sets up the RTP receiver and the peer connection, and returns the SDP answer.
func (sess *session) negotiate(r *http.Request, o *offer) (answer []byte, err error) {
	var formats []format.Format
	for _, t := range o.tracks {
		formats = append(formats, t.format)
	}
	options := rtp.Options{ReorderDelay: o.reorderDelay(), OnKeyframeNeeded: sess.requestKeyframe}
	sess.receiver, err = rtp.NewReceiver(sess.ctx, sess.ingestSession, formats, options)
	if err != nil {
		return nil, err
	}
	for i, t := range o.tracks {
		if err := sess.addTrack(t, sess.receiver.Tracks[i]); err != nil {
			return nil, err
		}
	}
	if sess.pc, err = newConnection(sess.server.opts.Endpoint, o.tracks); err != nil {
		return nil, err
	}
	sess.input = make(chan trackPacket, inputQueueSize)
	sess.pc.OnTrack(sess.readTrack)
	sess.pc.OnConnectionStateChange(func(state pion.PeerConnectionState) {
		switch state {
		case pion.PeerConnectionStateDisconnected, pion.PeerConnectionStateFailed:
			sess.cancel(errLost)
		case pion.PeerConnectionStateClosed:
			sess.cancel(errClosed)
		}
	})
	if answer, err = sess.server.opts.Endpoint.Answer(r, sess.pc, o.description); err != nil {
		return nil, err
	}
	return addPreferences(answer)
}

// addTrack registers an offered track, or each of its simulcast layers. first is the receiver's
// existing track, which serves the first layer.
func (sess *session) addTrack(t offeredTrack, first *rtp.Track) error {
	if t.rids == nil {
		sess.tracks[trackID{kind: t.kind}] = &track{Track: first}
		return nil
	}
	sess.tracks[trackID{t.kind, t.rids[0]}] = &track{Track: first}
	for _, rid := range t.rids[1:] {
		layer, err := sess.receiver.AddLayer()
		if err != nil {
			return err
		}
		sess.tracks[trackID{t.kind, rid}] = &track{Track: layer}
	}
	return nil
}

// readTrack forwards a track's packets and sender reports until the connection closes.
func (sess *session) readTrack(remote *pion.TrackRemote, receiver *pion.RTPReceiver) {
	id := trackID{kind: remote.Kind(), rid: remote.RID()}
	var reports sync.WaitGroup
	defer reports.Wait()
	reports.Go(func() { sess.readSenderReports(id, remote, receiver) })
	for failures := 0; failures < maxReadFailures; failures++ {
		if packet, _, err := remote.ReadRTP(); err == nil {
			failures = 0
			sess.forward(trackPacket{track: id, packet: packet})
		}
	}
}

// readSenderReports forwards a track's sender reports until the connection closes.
func (sess *session) readSenderReports(id trackID, remote *pion.TrackRemote, receiver *pion.RTPReceiver) {
	readRTCP := receiver.ReadRTCP
	if id.rid != "" {
		readRTCP = func() ([]rtcp.Packet, interceptor.Attributes, error) { return receiver.ReadSimulcastRTCP(id.rid) }
	}
	for failures := 0; failures < maxReadFailures; {
		packets, _, err := readRTCP()
		if err != nil {
			failures++
		} else {
			failures = 0
		}
		for _, packet := range packets {
			if report, ok := packet.(*rtcp.SenderReport); ok && report.SSRC == uint32(remote.SSRC()) {
				sess.forward(trackPacket{track: id, report: report})
			}
		}
	}
}

// forward sets a packet's arrival time and queues it for receive. It blocks while the queue is full.
func (sess *session) forward(in trackPacket) {
	in.at = time.Now()
	select {
	case sess.input <- in:
	case <-sess.ctx.Done():
	}
}

// maxReadFailures consecutive errors end a reader. A single error may be a malformed packet.
const maxReadFailures = 100

// run receives media until the connection ends, and then closes the session.
func (sess *session) run() {
	err := sess.receive()
	// A DELETE that follows the closed connection shows that the encoder stopped on purpose.
	if errors.Is(err, errClosed) {
		select {
		case <-sess.deleted:
			err = errDeleted
		case <-time.After(deleteTimeout):
		}
	}
	switch {
	case errors.Is(err, errDeleted):
		sess.close(broadcast.CleanStop)
	case errors.Is(err, errLost), errors.Is(err, errClosed):
		sess.close(broadcast.Lost)
	case errors.Is(err, deferred.ErrRefused):
		sess.close(broadcast.Lost) // the client may reconnect, and then gets the reason
	default:
		if rejection, ok := rtp.Rejection(err); ok {
			sess.ingestSession.Reject(rejection)
		}
		sess.close(broadcast.Expelled)
	}
}

// receive passes media to the stream, and returns why it stopped.
func (sess *session) receive() error {
	ticker := time.NewTicker(keyframeInterval)
	defer ticker.Stop()
	for {
		select {
		case in := <-sess.input:
			if err := sess.write(in); err != nil {
				return err
			}
		case <-ticker.C:
			sess.requestKeyframe()
		case <-sess.ingestSession.Done():
			sess.writeQueued()
			return broadcast.ErrExpelled
		case <-sess.ctx.Done():
			sess.writeQueued()
			return context.Cause(sess.ctx)
		}
	}
}

// writeQueued passes on the packets that are queued when the session ends.
func (sess *session) writeQueued() {
	for range len(sess.input) {
		_ = sess.write(<-sess.input) // the session ends either way
	}
}

// write passes a packet or report to its track. It ignores packets whose SSRC differs from the SSRC
// of the track's first packet.
func (sess *session) write(in trackPacket) (err error) {
	defer func() {
		// A bug in a codec parser must end only this stream, not crash the node.
		if v := recover(); v != nil {
			err = fmt.Errorf("%w: %v", rtp.ErrMalformed, v)
		}
	}()
	t := sess.tracks[in.track]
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
	if err := sess.ingestSession.Received(in.packet.MarshalSize()); err != nil {
		return err
	}
	return t.WriteRTP(in.packet, in.at)
}

// requestKeyframe requests a keyframe on all simulcast layers at once, because renditions need
// aligned keyframes. It also repeats the bit rate limit, which senders apply on top of their own
// estimate.
func (sess *session) requestKeyframe() {
	packets := []rtcp.Packet{&rtcp.ReceiverReport{}} // a compound packet must start with a report
	bitRate := &rtcp.ReceiverEstimatedMaximumBitrate{Bitrate: bitRateShare * float32(sess.server.opts.MaxBitRate)}
	for id, t := range sess.tracks {
		if id.kind == pion.RTPCodecTypeVideo && t.seen {
			packets = append(packets, &rtcp.PictureLossIndication{MediaSSRC: t.ssrc})
			bitRate.SSRCs = append(bitRate.SSRCs, t.ssrc)
		}
	}
	if len(bitRate.SSRCs) > 0 {
		_ = sess.pc.WriteRTCP(append(packets, bitRate)) // a lost request is repeated
	}
}

// close releases whatever admit and start have set up.
func (sess *session) close(d broadcast.DisconnectReason) {
	// Record the outcome first, so that it is known by the time the client notices the disconnect.
	// A terminated session tells its client not to reconnect, which does not apply to a shutdown.
	terminated := d == broadcast.Expelled && sess.server.ctx.Err() == nil
	sess.server.removeSession(sess, terminated)
	sess.cancel(errLost)
	if sess.receiver != nil {
		sess.receiver.Close()
	}
	if sess.ingestSession != nil {
		sess.ingestSession.Close(d)
	}
	if sess.pc != nil {
		_ = sess.pc.GracefulClose()
	}
	sess.peer.Release()
	close(sess.closed)
	sess.server.running.Done()
}
