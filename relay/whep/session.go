package whep

import (
	"context"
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
	// position of the live edge when playback started.
	startedAt           time.Time
	startPTS, startEdge time.Duration
}

// negotiate creates the peer connection and its tracks, and returns the SDP answer to the offer.
func (v *session) negotiate(ctx context.Context, offer *sdp.SessionDescription) (answer []byte, err error) {
	if v.pc, err = v.server.api.NewPeerConnection(pion.Configuration{}); err != nil {
		return nil, err
	}
	v.connected, v.frames = make(chan struct{}), make(chan *frame, queueFrames)
	connected := sync.OnceFunc(func() { close(v.connected) })
	v.pc.OnConnectionStateChange(func(state pion.PeerConnectionState) {
		switch state {
		case pion.PeerConnectionStateConnected:
			connected()
		case pion.PeerConnectionStateFailed, pion.PeerConnectionStateClosed:
			v.cancel()
		}
	})
	if v.kinds.video {
		if v.video, err = newTrack(v.pc, media.Video, &v.server.metrics); err != nil {
			return nil, err
		}
	}
	if v.kinds.audio {
		if v.audio, err = newTrack(v.pc, media.Audio, &v.server.metrics); err != nil {
			return nil, err
		}
	}
	return v.server.opts.Endpoint.Answer(ctx, v.pc, offer)
}

func (v *session) track(kind media.Kind) *track {
	if kind == media.Video {
		return v.video
	}
	return v.audio
}

func (v *session) run() {
	defer v.close()
	select {
	case <-v.connected:
	case <-time.After(connectTimeout):
		return
	case <-v.ctx.Done():
		return
	}
	if onViewer := v.server.opts.Source.OnViewer; onViewer != nil && v.request.Transport != "" {
		defer onViewer(v.request)()
	}
	for _, t := range []*track{v.video, v.audio} {
		if t != nil {
			v.readers.Go(t.readFeedback)
		}
	}
	gop := v.feed.join(v)
	defer v.feed.removeSession(v)
	// The buffered video may belong to an earlier, private broadcast.
	if len(gop) > 0 && v.server.opts.Source.Gate.AdmitEpoch(v.request.Stream, gop[0].epoch, false) {
		v.startedAt, v.startPTS, v.startEdge = time.Now(), gop[0].pts, gop[len(gop)-1].pts
		for _, f := range gop {
			v.send(f)
		}
	}
	reports := time.NewTicker(reportInterval)
	defer reports.Stop()
	for {
		select {
		case f := <-v.frames:
			v.send(f)
		case <-reports.C:
			v.sendReports()
		case <-v.ctx.Done():
			return
		}
	}
}

// checkActive reports whether the session is still open. It first ends the session if the viewer
// has lost access to the stream.
func (v *session) checkActive() bool {
	if v.server.opts.Source.Authorize(v.request) != nil {
		v.cancel()
	}
	return v.ctx.Err() == nil
}

// send writes a frame. Until the session reaches the live edge, it skips audio and speeds up video,
// both on the wire and in its timestamps, so that the receiver sees no jitter and does not grow its
// buffer.
func (v *session) send(f *frame) {
	if v.startedAt.IsZero() {
		v.startedAt, v.startPTS, v.startEdge = time.Now(), f.pts, f.pts
	}
	at := f.pts
	if elapsed := (f.pts - v.startPTS) / catchUpSpeed; v.startEdge+elapsed > at {
		if f.kind == media.Audio {
			return
		}
		at = v.startEdge + elapsed
		_ = retry.Sleep(v.ctx, time.Until(v.startedAt.Add(elapsed)))
	}
	if v.checkActive() {
		v.track(f.kind).write(f, at)
	}
}

// sendReports sends RTCP sender reports, which tie both tracks to one clock (RFC 3550, section
// 6.4.1).
func (v *session) sendReports() {
	if !v.checkActive() || v.startedAt.IsZero() {
		return
	}
	elapsed := time.Since(v.startedAt) // unaffected if the system clock is stepped
	for _, t := range []*track{v.video, v.audio} {
		if t != nil {
			report := t.senderReport(v.startedAt.Add(elapsed), v.startEdge+elapsed)
			_ = v.pc.WriteRTCP([]rtcp.Packet{report, rtcp.NewCNAMESourceDescription(report.SSRC, streamID)})
		}
	}
}

func (v *session) close() {
	v.cancel()
	if v.pc != nil {
		_ = v.pc.GracefulClose()
	}
	v.readers.Wait()
	v.server.release(v)
	close(v.closed)
}
