package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"shoal/internal/simulate/viewer"
	"shoal/internal/sys/proc"
)

// repetitions is how many times a short measurement is repeated to find its median.
const repetitions = 5

// median sorts values in place and returns the middle one.
func median(values []float64) float64 {
	slices.Sort(values)
	return values[len(values)/2]
}

// medianStartup returns the time from exec until a new node listens, in milliseconds.
func (b *bench) medianStartup(ctx context.Context) (float64, error) {
	var listening []float64
	for range repetitions {
		err := b.withStreams(ctx, 1, func(n *node) error {
			listening = append(listening, n.startup.Seconds()*1000)
			return nil
		})
		if err != nil {
			return 0, err
		}
	}
	return median(listening), nil
}

// startup measures start-up time and idle memory.
func (b *bench) startup(ctx context.Context) error {
	startup, err := b.medianStartup(ctx)
	if err != nil {
		return err
	}
	// A figure's fields are its section, name, value, unit, upper limit (0 for none) and note.
	err = b.report.add(figure{"start", "start-up time", startup, "ms", 300, fmt.Sprintf("median of %d", repetitions)})
	if err != nil {
		return err
	}
	return b.withStreams(ctx, 1, func(n *node) error {
		if err := sleep(ctx, 5*time.Second); err != nil {
			return err
		}
		anon, rss, err := n.memoryMB()
		if err != nil {
			return err
		}
		return b.report.add(
			figure{"start", "RssAnon, idle", anon, "MB", 25, "5 s after start-up"},
			figure{"start", "RSS, idle", rss, "MB", 0, "including the mapped binary"})
	})
}

// timeToFirstPart measures how soon a stream becomes playable.
func (b *bench) timeToFirstPart(ctx context.Context) error {
	var elapsed []float64
	err := b.withStreams(ctx, repetitions, func(n *node) error {
		for _, l := range n.lives {
			ms, err := b.firstPart(ctx, n, l)
			if err != nil {
				return err
			}
			elapsed = append(elapsed, ms)
		}
		return nil
	})
	if err != nil {
		return err
	}
	middle := median(elapsed) // also sorts elapsed, so its last value is the worst
	return b.report.add(figure{
		"first", "first keyframe sent to first part listed", middle, "ms", 400,
		fmt.Sprintf("median of %d, worst %.0f ms; polled every 5 ms", repetitions, elapsed[len(elapsed)-1]),
	})
}

// firstPart returns the milliseconds from a stream's first keyframe to its first listed part.
func (b *bench) firstPart(ctx context.Context, n *node, l live) (ms float64, err error) {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	pub := b.publish(ctx, n, l)
	defer func() { err = errors.Join(err, pub.stop()) }()
	at, err := viewer.WaitForMedia(ctx, n.http, l.playlist())
	if err != nil {
		return 0, err
	}
	return float64(at.UnixNano()-pub.firstKeyframeAt.Load()) / 1e6, nil
}

// frameLatency measures frame latency.
func (b *bench) frameLatency(ctx context.Context) error {
	viewers := b.viewerCount(50)
	return b.withAudience(ctx, viewers, nil, func(s *observation) error {
		note := fmt.Sprintf("%d viewers, %s", viewers, s.note())
		return b.report.add(
			figure{"delay", "frame sent to part received, p50", s.frameLatency.P50, "ms", 130, note},
			figure{
				"delay", "frame sent to part received, p95", s.frameLatency.P95, "ms", 250,
				fmt.Sprintf("%d frames sampled", s.frameLatency.N),
			},
			figure{
				"delay", "frame sent to part received, p99", s.frameLatency.P99, "ms", 0,
				fmt.Sprintf("max %.0f ms", s.frameLatency.Max),
			},
			figure{"delay", "simulated player latency, p50", s.playerLatency.P50, "ms", 0, s.stallNote()})
	})
}

func (o *observation) stallNote() string {
	return fmt.Sprintf("%d stalls totalling %v, %d skips", o.counts.Stalls.Load(),
		time.Duration(o.counts.StallTime.Load()).Round(time.Millisecond), o.counts.Skips.Load())
}

// requestCost measures CPU time per request.
func (b *bench) requestCost(ctx context.Context) error {
	viewers := b.viewerCount(200)
	return b.withAudience(ctx, viewers, nil, func(s *observation) error {
		return b.report.add(
			figure{"cost", "CPU per 1,000 requests", s.cpuPer1000Requests(), "s", 0.08, fmt.Sprintf("%d viewers, %s", viewers, s.note())},
			figure{"cost", "frame sent to part received, p95", s.frameLatency.P95, "ms", 0, s.stallNote()})
	})
}

// compareStatic compares CPU time per request with nginx serving the same bytes from files, at the
// same client count and request rate.
func (b *bench) compareStatic(ctx context.Context) error {
	viewers := b.viewerCount(400)
	responses, err := newResponseLog(b.dir)
	if err != nil {
		return err
	}
	var shoal *observation
	err = b.withAudience(ctx, viewers, responses.record, func(s *observation) error {
		shoal = s
		return responses.err
	})
	if err != nil {
		return err
	}
	nginx, err := b.replayWithNginx(ctx, responses, viewers, shoal)
	if err != nil {
		return err
	}
	return b.report.add(
		figure{
			"static", "CPU per 1,000 requests, node", shoal.cpuPer1000Requests(), "s", 0,
			fmt.Sprintf("%d viewers, %s", viewers, shoal.note()),
		},
		figure{
			"static", "CPU per 1,000 requests, nginx", nginx.cpuPer1000Requests(), "s", 0,
			fmt.Sprintf("%d clients, %s", viewers, nginx.note()),
		},
		figure{
			"static", "ratio of node to nginx", shoal.cpuPer1000Requests() / nginx.cpuPer1000Requests(), "times", 1.5,
			"same bytes, clients and request rate, one run",
		})
}

// fullLoad measures latency at the target viewer count for one core.
func (b *bench) fullLoad(ctx context.Context) error {
	return b.withAudience(ctx, b.opt.crowdViewers, nil, func(s *observation) error {
		note := fmt.Sprintf("%d viewers of %.1f Mbit/s, %s", b.opt.crowdViewers, b.clipMbit(), s.note())
		return b.report.add(
			figure{"crowd", "frame sent to part received, p95", s.frameLatency.P95, "ms", 350, note},
			figure{"crowd", "frame sent to part received, p50", s.frameLatency.P50, "ms", 0, s.stallNote()},
			figure{"crowd", "peak RssAnon", mb(s.server.AnonPeak), "MB", 0, ""})
	})
}

const (
	// publisherCount is the number of concurrent streams in the inputs section.
	publisherCount = 20
	// thumbnailDelay is the time until every stream has its thumbnail. Measurements wait that long,
	// because creating a thumbnail costs as much CPU as half a minute of ingest.
	thumbnailDelay = 30 * time.Second
)

// inputs measures the cost of streams without viewers.
func (b *bench) inputs(ctx context.Context) error {
	clip, err := b.loadClip(ctx, inputVideoKbps)
	if err != nil {
		return err
	}
	return b.withStreams(ctx, publisherCount, func(n *node) (err error) {
		sent, stop := publishAll(ctx, []*node{n}, n.lives, clip)
		defer func() { err = errors.Join(err, stop()) }()
		if err := sleep(ctx, thumbnailDelay); err != nil {
			return err
		}
		before := sent()
		server, load, err := b.measureWindow(ctx, n.pid, &viewer.Counters{})
		if err != nil {
			return err
		}
		mbit := float64(sent()-before) * 8 / 1e6 / server.Wall.Seconds()
		return b.report.add(
			figure{
				"inputs", "CPU per 2.5 Mbit/s input", 100 * server.Cores() / mbit * 2.5, "% of a core", 0.5,
				fmt.Sprintf("%d streams, %.1f Mbit/s in total, load generator %.0f %%, other programs %.0f %%",
					publisherCount, mbit, 100*load.Cores(), 100*server.OtherCPU),
			},
			figure{"inputs", "peak RssAnon", mb(server.AnonPeak), "MB", 0, fmt.Sprintf("%d streams", publisherCount)})
	})
}

// windowFillTime is the time to fill a stream's in-memory window: 12 MB at 2 Mbit/s.
const windowFillTime = 50 * time.Second

// memory measures the memory use with one stream.
func (b *bench) memory(ctx context.Context) error {
	return b.withStreams(ctx, 1, func(n *node) (err error) {
		pub := b.publish(ctx, n, n.lives[0])
		defer func() { err = errors.Join(err, pub.stop()) }()
		s := proc.Start(n.pid)
		err = sleep(ctx, windowFillTime)
		u := s.Stop()
		if err != nil {
			return err
		}
		anon, rss, err := n.memoryMB()
		if err != nil {
			return err
		}
		return b.report.add(
			figure{
				"memory", "RssAnon, one stream", anon, "MB", 40,
				fmt.Sprintf("after %v; peak %.1f MB, mean %.1f MB", windowFillTime, mb(u.AnonPeak), mb(u.AnonMean)),
			},
			figure{"memory", "RSS, one stream", rss, "MB", 0, "including the mapped binary"})
	})
}
