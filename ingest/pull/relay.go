package pull

import (
	"context"
	"errors"
	"time"

	"shoal/ingest"
	"shoal/ingest/internal/remote"
	"shoal/ingest/limit"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/jobs"
	"shoal/internal/media"
	"shoal/internal/media/mpegaudio"
	"shoal/internal/sys/retry"
)

// maxPollInterval is the longest pause between two requests for a stream that has not started.
const maxPollInterval = 5 * time.Second

// relay is the state of a job that pulls another server's stream. It outlasts the job's attempts.
type relay struct {
	source    *remote.Source
	broadcast string // the ID (Status.Session) of the last broadcast that the job fed
}

// relayOf returns a job's state, which is kept until ctx ends.
func (p *Puller) relayOf(ctx context.Context, job *jobs.Job, s Setting) *relay {
	if r, ok := p.relays.Load(job); ok {
		return r.(*relay)
	}
	o := remote.Options{
		URL: s.url(), Username: s.Username, Password: s.Password, TLS: tlsConfig(s.Host(), s.Fingerprint),
		AllowPrivate: job.Admin, MaxHeight: s.MaxHeight, Mute: s.Mute, Converter: p.Converter,
	}
	if n := p.node; n != nil {
		o.MaxBitRate, o.Sandbox, o.IsOwn = n.maxBitRate(ctx), n.Sandbox, n.isOwn
		o.Memory = n.Memory
		o.Format = func(ctx context.Context) mpegaudio.Format { return n.StationFormat(ctx, job.Stream) }
	}
	r := &relay{source: remote.New(o)}
	p.relays.Store(job, r)
	context.AfterFunc(ctx, func() { p.relays.Delete(job) })
	return r
}

// runRelay waits for another server's stream, and publishes it until it stops.
func (p *Puller) runRelay(ctx context.Context, job *jobs.Job, s Setting) error {
	r := p.relayOf(ctx, job, s)
	for poll := (retry.Backoff{Min: time.Second, Max: maxPollInterval}); ; {
		out := &publisher{Puller: p, relay: r, job: job, mute: s.Mute}
		err := out.run(ctx)
		// The origin has withdrawn its video. End the broadcast that it fed so that viewers cannot
		// rewind it, unless another source or a fallback continues that broadcast.
		if errors.Is(err, remote.ErrNotPublic) && p.node != nil {
			p.node.endBroadcast(ctx, job.Stream, r.broadcast)
		}
		if !errors.Is(err, remote.ErrOffline) && !errors.Is(err, remote.ErrEnded) {
			return err
		}
		// If the stream was published before it stopped, this attempt has succeeded. Returning nil
		// resets the job's retry delay. Otherwise keep polling until the stream starts.
		if out.session != nil {
			return nil
		}
		job.Waiting()
		if err := poll.Wait(ctx); err != nil {
			return err
		}
	}
}

// publisher is a remote.Sink that opens an ingest session at the first packet.
type publisher struct {
	*Puller
	*relay
	ctx  context.Context
	stop context.CancelCauseFunc
	job  *jobs.Job
	mute bool

	announcement ingest.Announcement
	title        string
	warning      error
	peer         *limit.Peer
	session      *limit.Session
}

// run reads the remote stream until it stops, and then closes the session if one was opened. The
// close is a clean stop if the origin has ended its broadcast or the user has removed the URL.
// Otherwise the source counts as lost, and the broadcast waits for it to return.
func (p *publisher) run(ctx context.Context) error {
	p.ctx, p.stop = context.WithCancelCause(ctx)
	// If something has stopped the source, that first cause is kept instead of Run's error.
	p.stop(p.source.Run(p.ctx, p))
	err := context.Cause(p.ctx)
	if p.session == nil {
		return err
	}
	defer p.peer.Release()
	if p.node != nil {
		status, _ := p.node.Lives.Get(p.job.Stream)
		p.broadcast = status.Session
	}
	if errors.Is(err, remote.ErrEnded) || !p.Enabled(p.job.Stream) {
		p.session.Close(broadcast.CleanStop)
	} else {
		p.session.Close(broadcast.Lost)
	}
	return err
}

// muted reports whether audio is left out. A stream without video is never muted.
func (p *publisher) muted() bool { return p.mute && p.announcement.Video }

func (p *publisher) Announce(a ingest.Announcement) {
	p.announcement = a
	a.Audio = a.Audio && !p.muted()
	if p.session != nil {
		p.session.Announce(a)
	}
}

func (p *publisher) SetTitle(title string) {
	p.title = title
	if p.session != nil && p.node != nil {
		p.node.SetTitle(p.job.Stream, title)
	}
}

func (p *publisher) Packet(packet ingest.Packet) error {
	if packet.Kind == media.Audio && p.muted() {
		return nil
	}
	if p.session == nil {
		if err := p.start(); err != nil {
			return err
		}
	}
	if warning := p.source.Warning(); warning != p.warning {
		p.warning = warning
		p.job.Degraded(warning) // nil clears it
	}
	if err := p.session.Packet(packet); err != nil {
		return jobs.NewError("refused", err)
	}
	return nil
}

// start opens the session, and passes it the announcement and the title that have arrived so far.
func (p *publisher) start() (err error) {
	p.peer, p.session, err = p.open(p.ctx, p.job, p.source.Addr(), "Stream URL", func() { p.stop(remote.ErrOffline) })
	if err != nil {
		return err
	}
	go func() { // ends with run
		select {
		case <-p.session.Done():
			p.stop(jobs.NewError("refused", broadcast.ErrExpelled))
		case <-p.ctx.Done():
		}
	}()
	p.Announce(p.announcement)
	if p.title != "" {
		p.SetTitle(p.title)
	}
	p.job.Running()
	return nil
}
