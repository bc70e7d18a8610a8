package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

const (
	// ingestStreams is the number of streams ingested during the writes. Together they send 20
	// Mbit/s.
	ingestStreams = 8
	// writePause is the pause between writes.
	writePause = 50 * time.Millisecond
)

// relayHop measures the latency that relaying adds, and the effect of ingest on write latency.
func (b *bench) relayHop(ctx context.Context) error {
	s := clusterSpec{streamCount: 1 + ingestStreams, roles: []string{"media", "media"}}
	return b.withCluster(ctx, s, func(c *testCluster) error {
		if err := c.measureRelayLatency(ctx); err != nil {
			return err
		}
		return c.measureWriteLatency(ctx)
	})
}

// measureRelayLatency compares a stream's latency on its ingest node and on the other nodes.
func (c *testCluster) measureRelayLatency(ctx context.Context) (err error) {
	b, l := c.b, c.nodes[0].lives[0]
	pub := b.publish(ctx, c.nodes[0], l)
	defer func() { err = errors.Join(err, pub.stop()) }()
	observers, err := b.observeParts(ctx, l, c.nodes...)
	if err != nil {
		return err
	}
	defer observers.end()
	if err := sleep(ctx, warmupDelay); err != nil {
		return err
	}
	observers.reset()
	stopOtherCPU := b.measureOtherCPU()
	err = sleep(ctx, b.opt.window)
	otherCPU := stopOtherCPU()
	if err != nil {
		return err
	}
	observers.end()
	// The first observer watches the ingest node. Compare each relay node's observer with it.
	var lagsMs []float64
	for _, o := range observers.observers[1:] {
		lagsMs = append(lagsMs, o.lagBehind(observers.observers[0])...)
	}
	if len(lagsMs) == 0 {
		return errors.New("no part was received from two nodes")
	}
	note := fmt.Sprintf("%d complete 210 ms parts fetched over HTTP from two relay nodes; other programs %.0f %%",
		len(lagsMs), 100*otherCPU)
	// A figure's fields are its section, name, value, unit, upper limit (0 for none) and note.
	return b.report.add(
		figure{"hop", "added relay latency, p50", quantile(lagsMs, 0.5), "ms", 10, note},
		figure{"hop", "added relay latency, p99", quantile(lagsMs, 0.99), "ms", 60, fmt.Sprintf("max %.1f ms", slices.Max(lagsMs))})
}

// measureWriteLatency measures writes through all nodes, first without ingest and then with it.
func (c *testCluster) measureWriteLatency(ctx context.Context) (err error) {
	b := c.b
	clients, err := c.clients(ctx)
	if err != nil {
		return err
	}
	baseline, _, err := c.timeWrites(ctx, clients)
	if err != nil {
		return err
	}
	clip, err := b.loadClip(ctx, inputVideoKbps)
	if err != nil {
		return err
	}
	// The first stream was used by measureRelayLatency, so publish the remaining ones.
	sent, stop := publishAll(ctx, c.nodes, c.nodes[0].lives[1:], clip)
	defer func() { err = errors.Join(err, stop()) }()
	if err := sleep(ctx, settleDelay); err != nil {
		return err
	}
	before, start := sent(), time.Now()
	elapsed, otherCPU, err := c.timeWrites(ctx, clients)
	if err != nil {
		return err
	}
	mbit := float64(sent()-before) * 8 / 1e6 / time.Since(start).Seconds()
	note := fmt.Sprintf("%d writes spread over all nodes; "+
		"%d streams, %.1f Mbit/s in total, each recorded on two nodes; other programs %.0f %%",
		len(elapsed), ingestStreams, mbit, 100*otherCPU)
	baselineNote := fmt.Sprintf("without ingest: p50 %s ms, p95 %s ms",
		formatNumber(quantile(baseline, 0.5)), formatNumber(quantile(baseline, 0.95)))
	return b.report.add(
		figure{"hop", "HTTP write latency during ingest, p50", quantile(elapsed, 0.5), "ms", 15, note},
		figure{"hop", "HTTP write latency during ingest, p95", quantile(elapsed, 0.95), "ms", 0, baselineNote})
}

// timeWrites makes sequential writes for one window and returns their durations in milliseconds.
// otherCPU is the fraction of a core that other programs used.
func (c *testCluster) timeWrites(ctx context.Context, clients []*client) (elapsed []float64, otherCPU float64, err error) {
	stopOtherCPU := c.b.measureOtherCPU()
	defer func() { otherCPU = stopOtherCPU() }()
	for end := time.Now().Add(c.b.opt.window); time.Now().Before(end) || len(elapsed) == 0; {
		i := len(elapsed)
		start := time.Now()
		if err := clients[i%len(clients)].rename(ctx, fmt.Sprint("root, change ", i)); err != nil {
			return nil, 0, err
		}
		elapsed = append(elapsed, float64(time.Since(start).Microseconds())/1000)
		if err := sleep(ctx, writePause); err != nil {
			return nil, 0, err
		}
	}
	return elapsed, 0, nil // the deferred function sets otherCPU
}
