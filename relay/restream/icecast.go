package restream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"strings"
	"sync"
	"time"

	"shoal/internal/live"
	"shoal/internal/live/jobs"
	"shoal/internal/media"
	"shoal/internal/sys/retry"
	"shoal/relay"
	"shoal/relay/icecast"
)

const (
	// Titles are checked every titleInterval, and a refused one is sent again after titleRetryDelay.
	titleInterval   = 500 * time.Millisecond
	titleRetryDelay = 5 * time.Second
	// drainDelay lets the last audio of a broadcast reach the target.
	drainDelay = time.Second
)

// publishIcecast sends a stream's audio and titles to an Icecast server, until the stream or the
// connection ends.
func (f *Forwarder) publishIcecast(ctx context.Context, job *jobs.Job, stream *live.Stream, u *url.URL, t Target) error {
	track := stream.Info().Init.Track(media.Audio)
	if track == nil || f.opts.Radio == nil {
		return jobs.NewError(reasonAudio, errors.New("the stream has no audio"))
	}
	mp3Only := strings.HasSuffix(strings.ToLower(u.Path), ".mp3")
	// The tap supplies the stream's audio in a format for Icecast, and its current title.
	tap, err := f.opts.Radio.Tap(job.Stream, track.Codec, mp3Only)
	if err != nil {
		return jobs.NewError(reasonAudio, err)
	}
	defer tap.Close()
	client := icecastClient{url: u, password: t.Key, allowPrivate: t.Admin}
	delivered := &delivery{job: job} // reports to the job how far the target is behind
	conn, err := client.openSource(ctx, tap, delivered)
	if err != nil {
		return err
	}
	f.connections.Inc()
	defer f.connections.Dec()

	var tasks sync.WaitGroup
	defer tasks.Wait()
	// Sending does not end directly with ctx. The first task below stops it, after drainDelay if the
	// broadcast has ended.
	sending, stop := context.WithCancelCause(context.WithoutCancel(ctx))
	defer stop(nil)
	tasks.Go(func() {
		defer conn.Close()
		select {
		case <-sending.Done():
		case <-ctx.Done():
			if stream.Info().Ended {
				_ = retry.Sleep(sending, drainDelay)
			}
			stop(nil)
		}
	})
	tasks.Go(func() {
		refusal := conn.awaitClose()
		stop(cmp.Or(refusal, jobs.NewError(reasonLost, errors.New("the server closed the connection"))))
	})
	tasks.Go(func() { f.sendTitles(sending, job, client, tap) })
	err = f.sendAudio(sending, job, conn, tap, delivered)
	if jobs.Reason(err) == reasonLost {
		// A write can fail before the server's refusal is read. Wait for the refusal, which explains
		// the failure better.
		_ = retry.Sleep(sending, finalStatusTimeout)
	}
	stop(err)
	// The cause is the first reason for which sending was stopped. The broadcast's end is no failure.
	cause := context.Cause(sending)
	if errors.Is(cause, relay.ErrNotLive) {
		return nil
	}
	return cause
}

func (f *Forwarder) sendAudio(ctx context.Context, job *jobs.Job, conn net.Conn, tap *icecast.Tap, delivered *delivery) error {
	for {
		audio, err := tap.Next(ctx)
		if errors.Is(err, icecast.ErrSlow) {
			return jobs.NewError(reasonSlow, err)
		} else if err != nil {
			return jobs.NewError(reasonAudio, err)
		}
		if err := job.Authorize(ctx); err != nil {
			return err
		}
		_ = conn.SetWriteDeadline(time.Now().Add(icecastTimeout))
		n, err := conn.Write(audio)
		f.countSent(n)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return jobs.NewError(reasonSlow, err)
		} else if err != nil {
			return jobs.NewError(reasonLost, err)
		}
		delivered.wrote(n)
	}
}

// sendTitles sends each new title and reports the job's status, until ctx ends.
func (f *Forwarder) sendTitles(ctx context.Context, job *jobs.Job, client icecastClient, tap *icecast.Tap) {
	sent := ""
	for range retry.Every(ctx, titleInterval) {
		if title := tap.Title(); title != sent {
			if job.Authorize(ctx) != nil {
				return // sendAudio fails too, and reports the error
			}
			if err := client.setTitle(ctx, title); err != nil {
				job.Degraded(redact(jobs.NewError(reasonTitles, fmt.Errorf("send the title: %w", err)), client.password))
				_ = retry.Sleep(ctx, titleRetryDelay)
				continue
			}
			sent = title
		}
		stream, ok := f.streams.Stream(job.Stream)
		hasRecentMedia := ok && time.Since(stream.Info().Updated) < fillDelay
		if hasRecentMedia || f.isPaused(ctx, job.Stream) {
			job.Running()
		} else {
			job.Waiting()
		}
	}
}
