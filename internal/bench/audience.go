package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"shoal/internal/simulate/viewer"
	"shoal/internal/simulate/viewer/stats"
	"shoal/internal/sys/proc"
)

// observation holds the viewers' statistics, the resource usage of the server and of the load
// generator (this process), and the latencies of frames and of simulated players.
type observation struct {
	counts        *viewer.Counters
	server        proc.Usage
	generator     proc.Usage
	frameLatency  stats.Summary
	playerLatency stats.Summary
}

// cpuPer1000Requests is the server's CPU time in seconds for a thousand requests.
func (o *observation) cpuPer1000Requests() float64 {
	return o.server.CPU.Seconds() / (float64(o.counts.Requests.Load()) / 1000)
}

// note describes the conditions of the measurement.
func (o *observation) note() string {
	wall := o.server.Wall.Seconds()
	text := fmt.Sprintf("%.0f requests/s, %.0f Mbit/s, node %.0f %% of a core, load generator %.0f %%, other programs %.0f %%",
		float64(o.counts.Requests.Load())/wall, float64(o.counts.Bytes.Load())*8/1e6/wall,
		100*o.server.Cores(), 100*o.generator.Cores(), 100*o.server.OtherCPU)
	if n := o.counts.Errors.Load(); n > 0 {
		text += fmt.Sprintf(", %d errors %v", n, o.counts.ErrorCauses())
	}
	return text
}

const (
	joinRate      = 200             // viewers joining per second
	warmupDelay   = 3 * time.Second // delay from the last join until the measurement
	timingViewers = 50              // about this many viewers read the send times in the frames
)

// measureViewers runs viewers of a stream and measures them for the duration of the -window flag.
// If onBody is not nil, it receives the response bodies of the first viewer.
func (b *bench) measureViewers(ctx context.Context, n *node, l live, viewers int, onBody func(bool, []byte)) (*observation, error) {
	awaitCtx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	if _, err := viewer.WaitForMedia(awaitCtx, n.http, l.playlist()); err != nil {
		return nil, err
	}
	result := &observation{counts: &viewer.Counters{}}
	watchCtx, stopViewers := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stopViewers()
	start := time.Now()
	for i := range viewers {
		// Only an evenly spread sample of the viewers reads the send times embedded in the frames.
		o := viewer.Options{
			Addr:           n.http,
			Playlist:       l.playlist(),
			UsePreloadHint: b.opt.hint,
			ReadMarks:      i%max(1, viewers/timingViewers) == 0,
		}
		if i == 0 {
			o.OnBody = onBody
		}
		v, err := viewer.New(watchCtx, o, result.counts)
		if err != nil {
			return nil, err
		}
		if err := sleep(ctx, time.Until(start.Add(time.Duration(i)*time.Second/joinRate))); err != nil {
			return nil, err
		}
		wg.Go(func() { v.Run(watchCtx) })
	}
	if err := sleep(ctx, warmupDelay); err != nil {
		return nil, err
	}
	var err error
	result.server, result.generator, err = b.measureWindow(ctx, n.pid, result.counts)
	if err != nil {
		return nil, err
	}
	stopViewers()
	wg.Wait()
	result.frameLatency, result.playerLatency = result.counts.FrameLatency.Summary(), result.counts.PlayerLatency.Summary()
	if result.counts.Requests.Load() == 0 {
		return nil, errors.New("the viewers made no request")
	}
	return result, nil
}

// measureWindow enables the counters for one measurement window, and returns the resource usage of
// the server and of this process.
func (b *bench) measureWindow(ctx context.Context, pid int, c *viewer.Counters) (server, load proc.Usage, err error) {
	// The server is a child of this process, so the load generator's sampler must exclude it.
	loadSampler, serverSampler := proc.Start(os.Getpid(), pid), proc.Start(pid)
	c.On()
	err = sleep(ctx, b.opt.window)
	server, load = serverSampler.Stop(), loadSampler.Stop()
	c.Off()
	// The report warns if unrelated programs were busy during any measurement, so keep the peak.
	b.report.otherCPU = max(b.report.otherCPU, server.OtherCPU)
	return server, load, err
}

// measureOtherCPU starts measuring the CPU use of unrelated programs. The returned function stops
// measuring and returns the result as a fraction of one core.
func (b *bench) measureOtherCPU() (stop func() float64) {
	s := proc.Start(os.Getpid())
	return func() float64 {
		u := s.Stop()
		b.report.otherCPU = max(b.report.otherCPU, u.OtherCPU)
		return u.OtherCPU
	}
}

// viewerCount returns the -viewers flag if it is set, and fallback otherwise.
func (b *bench) viewerCount(fallback int) int {
	if b.opt.viewers > 0 {
		return b.opt.viewers
	}
	return fallback
}

// withAudience measures viewers of one stream on a new node and passes the result to f.
func (b *bench) withAudience(ctx context.Context, viewers int, onBody func(bool, []byte), f func(*observation) error) error {
	return b.withStreams(ctx, 1, func(n *node) (err error) {
		pub := b.publish(ctx, n, n.lives[0])
		defer func() { err = errors.Join(err, pub.stop()) }()
		s, err := b.measureViewers(ctx, n, n.lives[0], viewers, onBody)
		if err != nil {
			return err
		}
		return f(s)
	})
}
