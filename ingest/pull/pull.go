// Package pull fetches a stream from an IP camera or another server and publishes it. It speaks
// RTSP itself, and leaves other URLs to ingest/internal/remote.
//
// A Puller makes one attempt. Package jobs retries it, and moves it to another node if this one
// fails.
package pull

import (
	"context"
	"errors"
	"net/netip"
	"path"
	"sync"
	"time"

	"github.com/bluenviron/gortsplib/v4/pkg/headers"
	"github.com/pion/rtcp"
	pion "github.com/pion/rtp"

	"shoal/ingest/convert"
	"shoal/ingest/limit"
	"shoal/ingest/rtp"
	"shoal/ingest/rtsp"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/jobs"
	"shoal/internal/media"
	"shoal/internal/network/fetch"
)

// Name is the name of the per-stream setting.
const Name = "pull"

// Puller publishes the streams of cameras and other servers.
type Puller struct {
	Limiter   *limit.Limiter
	Converter *convert.Converter
	// Enabled reports whether a stream still has a camera. Removing the camera ends the broadcast
	// at once. If the pull stops for any other reason, the broadcast stays open for the next
	// attempt or node.
	Enabled func(media.LiveID) bool

	node   *Node    // nil if the API accepts only cameras
	relays sync.Map // *relay by *jobs.Job
}

// Run pulls until ctx ends or the source fails. Its error contains no secrets.
func (p *Puller) Run(ctx context.Context, job *jobs.Job, s Setting) error {
	if !s.isCamera() {
		return p.runRelay(ctx, job, s)
	}
	return p.run(ctx, fetch.Dialer(job.Admin), job, s)
}

func (p *Puller) run(ctx context.Context, dialer dialer, job *jobs.Job, s Setting) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	c, err := connect(ctx, dialer, s)
	if err != nil {
		return userError(err)
	}
	a := &attempt{Puller: p, ctx: ctx, stop: stop, job: job, setting: s, camera: c, opened: make(chan struct{})}
	err = a.run()
	stop(nil)
	a.listening.Wait()
	c.close() // no callback runs after this
	if a.feed != nil {
		departure := broadcast.Lost
		if !p.Enabled(job.Stream) {
			departure = broadcast.CleanStop
		}
		a.feed.Close(departure)
	}
	if a.peer != nil {
		a.peer.Release()
	}
	return err
}

// open opens a job's ingest session. The caller must close the session and release the peer, which
// is the connection's entry in the Limiter. The Limiter calls onIdle to end the connection, as when
// its media stops.
func (p *Puller) open(
	ctx context.Context,
	job *jobs.Job,
	from netip.AddrPort,
	encoder string,
	onIdle func(),
) (*limit.Peer, *limit.Session, error) {
	peer, err := p.Limiter.Admit(from, onIdle)
	if err != nil {
		return nil, nil, jobs.NewError("refused", err)
	}
	session, err := peer.Open(ctx, broadcast.Request{Key: job.StreamKey(ctx), Encoder: encoder})
	if err != nil {
		peer.Release()
		label, text := limit.Reason(err)
		if label != "key_in_use" {
			label = "refused"
		}
		return nil, nil, jobs.NewError(label, errors.New(text))
	}
	return peer, session, nil
}

// attempt is one connection to a camera.
type attempt struct {
	*Puller
	ctx     context.Context
	stop    context.CancelCauseFunc
	job     *jobs.Job
	setting Setting
	camera  *camera
	tracks  []rtp.Selection
	rtpInfo headers.RTPInfo

	openOnce sync.Once
	opened   chan struct{} // closed when feed is set
	peer     *limit.Peer
	feed     *rtsp.Feed

	dubber    *dubber        // set with feed, if a sound card provides the audio
	listening sync.WaitGroup // the goroutine that reads the sound card
}

// run plays the camera's stream until the camera, the session or the context ends.
func (a *attempt) run() (err error) {
	kinds := []media.Kind{media.Video, media.Audio}
	if a.setting.Mute || a.setting.usesSoundCard() {
		kinds = kinds[:1] // video only
	}
	if a.tracks, err = rtp.Select(a.camera.description, kinds...); err == nil && len(a.tracks) == 0 {
		err = rtsp.ErrNoTracks
	}
	if err != nil {
		return mediaError(err)
	}
	if err := a.play(); err != nil {
		return userError(err)
	}
	go func() { a.stop(userError(a.camera.Wait())) }() // ends when Run closes the camera
	select {
	case <-a.opened:
	case <-a.ctx.Done():
		return context.Cause(a.ctx)
	case <-time.After(cameraTimeout):
		return userError(errNoMedia)
	}
	a.setStartTimes()
	a.job.Running()
	if a.dubber != nil {
		a.listening.Go(a.listen)
	}
	// If the attempt was stopped, the error is the cause of that, and is not about the media.
	if err = a.feed.Wait(a.ctx); a.ctx.Err() != nil {
		return err
	}
	return mediaError(err)
}

// play sets up the tracks and sends PLAY. The first RTP packet opens the ingest session.
func (a *attempt) play() error {
	cam := a.camera
	offered := a.tracks
	reports := make([]rtcp.Packet, len(offered)) // sender reports that arrive before any media
	a.tracks = nil                               // refilled with the tracks whose SETUP succeeds
	for _, t := range offered {
		// A back channel carries audio to the camera's speaker. A track that is marked as one may be
		// mislabeled, so SETUP is tried anyway. The camera's refusal is no error if another track
		// has been set up.
		optional := t.Media.IsBackChannel && len(a.tracks) > 0
		t.Media.IsBackChannel = false
		response, err := cam.Setup(cam.description.BaseURL, t.Media, 0, 0) // TCP needs no UDP ports
		if optional && statusOf(err) != 0 {
			continue
		} else if err != nil {
			return err
		}
		i := len(a.tracks)
		a.tracks = append(a.tracks, t)
		onRTP := func(p *pion.Packet) { a.receiveRTP(i, p, reports) }
		onRTCP := func(p rtcp.Packet) { a.receiveRTCP(i, p, reports) }
		cam.routeTrack(t.Media, response, onRTP, onRTCP)
	}
	cam.startDiverting()
	response, err := cam.Play(nil)
	if err == nil {
		_ = a.rtpInfo.Unmarshal(response.Header["RTP-Info"]) // optional
	}
	return err
}

// receiveRTP passes a track's packet to the feed. The first packet opens the session, so a camera
// without media never goes live.
func (a *attempt) receiveRTP(track int, p *pion.Packet, earlyReports []rtcp.Packet) {
	a.openOnce.Do(func() {
		if err := a.openSession(earlyReports[:len(a.tracks)]); err != nil {
			a.stop(err)
		}
	})
	if a.feed != nil {
		a.feed.WriteRTP(track, p, time.Now())
	}
}

// receiveRTCP passes a track's RTCP packet to the feed. Until there is a feed, it keeps the track's
// latest sender report in earlyReports.
func (a *attempt) receiveRTCP(track int, p rtcp.Packet, earlyReports []rtcp.Packet) {
	if a.feed != nil {
		a.feed.WriteRTCP(track, p)
	} else if _, ok := p.(*rtcp.SenderReport); ok {
		earlyReports[track] = p
	}
}

// setStartTimes passes each track's start timestamp from the RTP-Info header to the feed. That
// synchronizes the tracks until the first sender reports, which can take 10 s.
func (a *attempt) setStartTimes() {
	for _, entry := range a.rtpInfo {
		for i, t := range a.tracks {
			if entry.Timestamp != nil && path.Base(entry.URL) == path.Base(t.Media.Control) {
				a.feed.SetStart(i, *entry.Timestamp)
			}
		}
	}
}

// openSession opens the ingest session, and passes it the sender reports that arrived earlier.
func (a *attempt) openSession(reports []rtcp.Packet) (err error) {
	var session *limit.Session
	onIdle := func() { a.stop(userError(errNoMedia)) }
	a.peer, session, err = a.open(a.ctx, a.job, limit.AddrPort(a.camera.conn.RemoteAddr()), "RTSP camera", onIdle)
	if err != nil {
		return err
	}
	if a.setting.usesSoundCard() {
		a.dubber = newDubber(session.Session, time.Now(), time.Duration(a.setting.Sound.Offset)*time.Millisecond)
		session.Session = a.dubber
	}
	// The converter outlives the attempt, so that Close can flush it.
	if a.feed, err = rtsp.NewFeed(context.WithoutCancel(a.ctx), session, a.tracks, rtp.Options{Converter: a.Converter}); err != nil {
		return mediaError(err)
	}
	for i, report := range reports {
		a.feed.WriteRTCP(i, report)
	}
	a.camera.conn.batch.StartBatching()
	close(a.opened)
	return nil
}

// mediaError classifies an error about the camera's media.
func mediaError(err error) error {
	unsupported, _ := errors.AsType[*rtp.UnsupportedError](err)
	parameters, _ := errors.AsType[*rtp.ParametersError](err)
	switch {
	case unsupported != nil:
		return jobs.NewError(unsupported.Kind.String(), err)
	case parameters != nil:
		return jobs.NewError(parameters.Kind.String(), err)
	case errors.Is(err, rtsp.ErrNoTracks), errors.Is(err, rtp.ErrMalformed):
		return jobs.NewError("video", err)
	}
	return jobs.NewError("refused", err)
}
