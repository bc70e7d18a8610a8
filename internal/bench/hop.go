package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

const (
	// inflows is the number of streams ingested during the writes: 20 Mbit/s.
	inflows = 8
	// between is the pause between writes.
	between = 50 * time.Millisecond
)

// hop measures the latency that relaying adds, and the effect of ingest on write latency.
func (b *bench) hop(ctx context.Context) error {
	s := shape{lives: 1 + inflows, others: []string{"media", "media"}}
	return b.together(ctx, s, func(c *trio) error {
		if err := c.follow(ctx); err != nil {
			return err
		}
		return c.changes(ctx)
	})
}

// follow compares a stream's latency on its ingest node and on the other nodes.
func (c *trio) follow(ctx context.Context) (err error) {
	b, l := c.b, c.nodes[0].lives[0]
	in := b.publish(ctx, c.nodes[0], l)
	defer func() { err = errors.Join(err, in.stop()) }()
	a, err := b.lookOn(ctx, l, c.nodes...)
	if err != nil {
		return err
	}
	defer a.end()
	if err := rest(ctx, settling); err != nil {
		return err
	}
	a.reset()
	others := b.others()
	err = rest(ctx, b.opt.window)
	foreign := others()
	if err != nil {
		return err
	}
	a.end()
	var later []float64
	for _, o := range a.all[1:] {
		later = append(later, o.behind(a.all[0])...)
	}
	if len(later) == 0 {
		return errors.New("no part was received from two nodes")
	}
	with := fmt.Sprintf("%d complete 210 ms parts fetched over HTTP from two relay nodes; other programs %.0f %%", len(later), 100*foreign)
	return b.report.add(
		figure{"hop", "added relay latency, p50", quantile(later, 0.5), "ms", 10, with},
		figure{"hop", "added relay latency, p99", quantile(later, 0.99), "ms", 60, fmt.Sprintf("max %.1f ms", slices.Max(later))})
}

// changes measures writes through all nodes, first without ingest and then with it.
func (c *trio) changes(ctx context.Context) (err error) {
	b := c.b
	people, err := c.people(ctx)
	if err != nil {
		return err
	}
	calm, _, err := c.change(ctx, people)
	if err != nil {
		return err
	}
	clip, err := b.loadClip(ctx, inputVideo)
	if err != nil {
		return err
	}
	sent, stop := publishAll(ctx, c.nodes, c.nodes[0].lives[1:], clip)
	defer func() { err = errors.Join(err, stop()) }()
	if err := rest(ctx, settle); err != nil {
		return err
	}
	before, began := sent(), time.Now()
	took, foreign, err := c.change(ctx, people)
	if err != nil {
		return err
	}
	mbit := float64(sent()-before) * 8 / 1e6 / time.Since(began).Seconds()
	with := fmt.Sprintf("%d writes spread over all nodes; %d streams, %.1f Mbit/s in total, each recorded on two nodes; other programs %.0f %%",
		len(took), inflows, mbit, 100*foreign)
	return b.report.add(
		figure{"hop", "HTTP write latency during ingest, p50", quantile(took, 0.5), "ms", 15, with},
		figure{"hop", "HTTP write latency during ingest, p95", quantile(took, 0.95), "ms", 0, fmt.Sprintf("without ingest: p50 %s ms, p95 %s ms",
			number(quantile(calm, 0.5)), number(quantile(calm, 0.95)))})
}

// change makes sequential writes for one window and returns their durations in milliseconds.
// foreign is the fraction of a core that other programs used.
func (c *trio) change(ctx context.Context, people []*client) (took []float64, foreign float64, err error) {
	others := c.b.others()
	defer func() { foreign = others() }()
	for end := time.Now().Add(c.b.opt.window); time.Now().Before(end) || len(took) == 0; {
		i := len(took)
		began := time.Now()
		if err := people[i%len(people)].rename(ctx, fmt.Sprint("root, change ", i)); err != nil {
			return nil, 0, err
		}
		took = append(took, float64(time.Since(began).Microseconds())/1000)
		if err := rest(ctx, between); err != nil {
			return nil, 0, err
		}
	}
	return took, 0, nil
}
