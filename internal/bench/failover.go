package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"shoal/internal/simulate/encoder"
)

const (
	// leaderKills is how many times the leader is killed.
	leaderKills = 6
	// ingestKills is how many times the ingest node is killed.
	ingestKills = 3
	// reconnectDelay is the encoder's delay before it reconnects to another node.
	reconnectDelay = 500 * time.Millisecond
)

// failover measures failover times.
func (b *bench) failover(ctx context.Context) error {
	// This clip has a keyframe every two seconds, the usual setting of encoders.
	clip, err := encoder.Demo()
	if err != nil {
		return err
	}
	// The cluster has three nodes: the first, and one for each role.
	s := clusterSpec{streamCount: ingestKills, roles: []string{"media", "media"}}
	return b.withCluster(ctx, s, func(c *testCluster) error {
		clients, err := c.clients(ctx)
		if err != nil {
			return err
		}
		var elapsed []float64
		for i := range leaderKills {
			ms, err := c.killLeader(ctx, clients, i)
			if err != nil {
				return fmt.Errorf("kill the leader: %w", err)
			}
			elapsed = append(elapsed, ms/1000)
		}
		note := fmt.Sprintf("%d rounds of SIGKILL, over HTTP through a surviving node", leaderKills)
		// A figure's fields are its section, name, value, unit, upper limit and note. "lost" is
		// this benchmark's section name in the -sections flag.
		if err := b.report.add(
			figure{"lost", "leader killed to next write acknowledged, p50", quantile(elapsed, 0.5), "s", 1.5, note},
			figure{"lost", "leader killed to next write acknowledged, max", slices.Max(elapsed), "s", 3, formatValues("rounds", elapsed)},
		); err != nil {
			return err
		}
		var stalls []float64
		for i := range ingestKills {
			gaps, err := c.killIngestNode(ctx, i, clip)
			if err != nil {
				return fmt.Errorf("kill the ingest node: %w", err)
			}
			stalls = append(stalls, gaps...)
		}
		return b.report.add(figure{
			"lost", "ingest node killed: media gap on other nodes, max", slices.Max(stalls), "s", 4,
			fmt.Sprintf("encoder reconnects to another node after %v, keyframes every 2 s; %s", reconnectDelay,
				formatValues("viewers on 2 nodes; the killed node is the leader in every other round", stalls)),
		})
	})
}

// formatValues lists values for a note.
func formatValues(label string, values []float64) string {
	text := label + ":"
	for _, v := range values {
		text += " " + formatNumber(v)
	}
	return text
}

// killLeader kills the leader and returns the milliseconds until another node accepts a write.
func (c *testCluster) killLeader(ctx context.Context, clients []*client, round int) (float64, error) {
	i, err := c.leader(ctx)
	if err != nil {
		return 0, err
	}
	// The two surviving nodes take turns from round to round.
	survivor := clients[(i+1+round%2)%len(clients)]
	start := time.Now()
	if err := c.nodes[i].kill(); err != nil {
		return 0, err
	}
	name := fmt.Sprintf("root, round %d", round)
	rename := func(ctx context.Context) error { return survivor.rename(ctx, name) }
	if err := await(ctx, time.Minute, "a write is accepted", rename); err != nil {
		return 0, err
	}
	elapsed := time.Since(start)
	return elapsed.Seconds() * 1000, c.restart(ctx, i, clients)
}

// restart restarts a killed node and waits until it has caught up. The node gets a new port, so
// restart also updates the node's entry in clients, unless clients is nil.
func (c *testCluster) restart(ctx context.Context, i int, clients []*client) error {
	if err := c.b.boot(ctx, c.nodes[i]); err != nil {
		return err
	}
	if clients != nil {
		clients[i].base = "http://" + c.nodes[i].http
	}
	if err := c.awaitSameState(ctx); err != nil {
		return err
	}
	return sleep(ctx, settleDelay)
}

// killIngestNode kills a stream's ingest node and moves the encoder to another. It returns the
// longest media gap, in seconds, on each of the two surviving nodes.
func (c *testCluster) killIngestNode(ctx context.Context, round int, clip *encoder.Clip) (stalls []float64, err error) {
	leaderIndex, err := c.leader(ctx)
	if err != nil {
		return nil, err
	}
	// Kill a follower in even rounds, and the leader in odd rounds. An even round takes the node
	// after the leader. An odd round goes three nodes on, which among three is the leader itself.
	ingestIndex := (leaderIndex + 1 + round%2) % len(c.nodes)
	if round%2 == 1 {
		ingestIndex = (ingestIndex + 1) % len(c.nodes)
	}
	nextIndex := (ingestIndex + 1) % len(c.nodes)
	l := c.nodes[0].lives[round]
	firstPublisher := publish(ctx, c.nodes[ingestIndex], l, clip)
	defer func() { _ = firstPublisher.stop() }() // an error is expected, because its node is killed
	var survivors []*node
	for i, n := range c.nodes {
		if i != ingestIndex {
			survivors = append(survivors, n)
		}
	}
	observers, err := c.b.observeParts(ctx, l, survivors...)
	if err != nil {
		return nil, err
	}
	defer observers.end()
	if err := sleep(ctx, settleDelay); err != nil {
		return nil, err
	}
	observers.reset()
	if err := c.nodes[ingestIndex].kill(); err != nil {
		return nil, err
	}
	if err := sleep(ctx, reconnectDelay); err != nil {
		return nil, err
	}
	secondPublisher := publish(ctx, c.nodes[nextIndex], l, clip)
	err = sleep(ctx, 2*settleDelay)
	for _, o := range observers.observers {
		stalls = append(stalls, o.longestGap(time.Now()).Seconds())
	}
	observers.end()
	return stalls, errors.Join(err, secondPublisher.stop(), c.restart(ctx, ingestIndex, nil))
}
