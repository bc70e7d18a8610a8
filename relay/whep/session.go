package whep

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/pion/rtcp"
	"github.com/pion/sdp/v3"
	pion "github.com/pion/webrtc/v4"

	"shoal/internal/media"
	"shoal/internal/sys/retry"
	"shoal/relay"
)

const (
	connectTimeout = 10 * time.Second
	// reportInterval is short because receivers need two sender reports to synchronize the tracks,
	// and because the player uses them to tell a paused encoder from a broken connection.
	reportInterval = 500 * time.Millisecond
	// queueFrames is the capacity of a session's queue, about ten seconds of frames.
	queueFrames = 1024
	// catchUpSpeed is the multiple of real time at which a new viewer plays from the latest
	// keyframe to the live edge.
	catchUpSpeed = 4
)

// session is one viewer's connection.
type session struct {
	server  *Server
	id      string
	request relay.Request
	kinds   kinds
	feed    *feed
	ctx     context.Context
	cancel  context.CancelFunc
	closed  chan struct{}

	releaseCPU func()

	pc           *pion.PeerConnection
	video, audio *track // nil unless negotiated
	connected    chan struct{}
	frames       chan *frame
	readers      sync.WaitGroup

	// Owned by run. startPTS is the presentation time of the first frame, and startEdge is the
	// position of the live edge when playback started. Without video, sendToListeners owns them.
	nextReport          time.Time
	startedAt           time.Time
	startPTS, startEdge time.Duration
}

// negotiate creates the peer connection and its tracks, and returns the SDP answer to the offer.
func (sess *session) negotiate(r *http.Request, offer *sdp.SessionDescription) (answer []byte, err error) {
	if sess.pc, err = sess.server.api().NewPeerConnection(pion.Configuration{}); err != nil {
		return nil, err
	}
	sess.connected = make(chan struct{})
	connected := sync.OnceFunc(func() { close(sess.connected) })
	sess.pc.OnConnectionStateChange(func(state pion.PeerConnectionState) {
		switch state {
		case pion.PeerConnectionStateConnected:
			connected()
		case pion.PeerConnectionStateFailed, pion.PeerConnectionStateClosed:
			sess.cancel()
		}
	})
	if sess.kinds.video {
		sess.frames = make(chan *frame, queueFrames)
		if sess.video, err = newTrack(sess.pc, media.Video, &sess.server.metrics, sess.countSent); err != nil {
			return nil, err
		}
	}
	if sess.kinds.audio {
		if sess.audio, err = newTrack(sess.pc, media.Audio, &sess.server.metrics, sess.countSent); err != nil {
			return nil, err
		}
	}
	return sess.server.opts.Endpoint.Answer(r, sess.pc, offer)
}

func (sess *session) track(kind media.Kind) *track {
	if kind == media.Video {
		return sess.video
	}
	return sess.audio
}

// run waits for the viewer to connect, and sends the feed's frames until the session ends. A viewer
// with video first catches up from the latest keyframe.
func (sess *session) run() {
	defer sess.close()
	select {
	case <-sess.connected:
	case <-time.After(connectTimeout):
		return
	case <-sess.ctx.Done():
		return
	}
	// Shoal's own player is counted by its heartbeats, so viewerRequest gives it no Transport.
	needsCounting := sess.request.Transport != ""
	if onViewer := sess.server.opts.Source.OnViewer; onViewer != nil && needsCounting {
		leave := onViewer(sess.request)
		defer leave()
	}
	for _, t := range []*track{sess.video, sess.audio} {
		if t != nil {
			sess.readers.Go(t.readFeedback)
		}
	}
	gop := sess.feed.join(sess) // the video since the latest keyframe
	defer sess.feed.removeSession(sess)
	if !sess.kinds.video {
		// sendToListeners sends the audio of sessions without video, so this goroutine only waits.
		for sess.checkActive() { // ends a session that loses access while no audio arrives
			_ = retry.Sleep(sess.ctx, listenerReportInterval)
		}
		return
	}
	sess.sendFrames(gop)
}

// sendFrames sends the buffered video since the latest keyframe, and then the feed's frames and the
// sender reports, until the session ends.
func (sess *session) sendFrames(gop []*frame) {
	// If the buffered video must not be sent, the video starts at the next keyframe.
	if len(gop) > 0 && sess.maySendBuffered(gop[0]) {
		sess.startedAt = time.Now()
		sess.startPTS, sess.startEdge = gop[0].pts, gop[len(gop)-1].pts
		for _, f := range gop {
			sess.send(f)
		}
	}
	reports := time.NewTicker(reportInterval)
	defer reports.Stop()
	for {
		select {
		case f := <-sess.frames:
			sess.send(f)
		case <-reports.C:
			sess.sendReports()
		case <-sess.ctx.Done():
			return
		}
	}
}

// maySendBuffered reports whether the viewer may get the buffered video that starts at a keyframe.
// That video may have been meant for a smaller audience, so the gate (the stream's access control)
// can withhold it in two ways: by segment number, for an earlier part of this broadcast, and by
// epoch, for an earlier broadcast. The epoch increases each time a node accepts the stream's source.
func (sess *session) maySendBuffered(keyframe *frame) bool {
	gate, stream := sess.server.opts.Source.Gate, sess.request.Stream
	first, _ := relay.FirstSegment(gate, stream)
	const streamHasEnded = false
	return keyframe.segment >= first && gate.AdmitEpoch(stream, keyframe.epoch, streamHasEnded)
}

// checkActive reports whether the session is still open. It first ends the session if the viewer
// has lost access to the stream.
func (sess *session) checkActive() bool {
	if sess.server.opts.Source.Authorize(sess.request) != nil {
		sess.cancel()
	}
	return sess.ctx.Err() == nil
}

// send writes a frame. Until the session reaches the live edge, it skips audio and speeds up video,
// both on the wire and in its timestamps, so that the receiver sees no jitter and does not grow its
// buffer.
func (sess *session) send(f *frame) {
	if sess.startedAt.IsZero() {
		sess.startedAt, sess.startPTS, sess.startEdge = time.Now(), f.pts, f.pts
	}
	// At the higher speed, the frame is due when elapsed has passed since playback started. The live
	// edge (the stream's newest time) moves on by the same amount meanwhile.
	elapsed := (f.pts - sess.startPTS) / catchUpSpeed
	liveEdge := sess.startEdge + elapsed
	at := f.pts // the timestamp with which the frame is sent
	if f.pts < liveEdge {
		if f.kind == media.Audio {
			return
		}
		at = liveEdge
		_ = retry.Sleep(sess.ctx, time.Until(sess.startedAt.Add(elapsed)))
	}
	if sess.checkActive() {
		sess.track(f.kind).write(f, at)
	}
}

// sendReports sends RTCP sender reports, which tie both tracks to one clock (RFC 3550, section
// 6.4.1).
func (sess *session) sendReports() {
	if !sess.checkActive() || sess.startedAt.IsZero() {
		return
	}
	elapsed := time.Since(sess.startedAt) // unaffected if the system clock is stepped
	for _, t := range []*track{sess.video, sess.audio} {
		if t != nil {
			report := t.senderReport(sess.startedAt.Add(elapsed), sess.startEdge+elapsed)
			_ = sess.pc.WriteRTCP([]rtcp.Packet{report, rtcp.NewCNAMESourceDescription(report.SSRC, streamID)})
		}
	}
}

func (sess *session) close() {
	sess.cancel()
	if sess.pc != nil {
		_ = sess.pc.GracefulClose()
	}
	sess.readers.Wait()
	sess.server.release(sess)
	close(sess.closed)
}

func (sess *session) countSent(bytes int) {
	sess.server.opts.Source.Capacity.CountSentTo(sess.request.From, bytes)
}
