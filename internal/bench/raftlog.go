package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/proc"
)

const day = 24 * time.Hour

// A running stream reserves its segment numbers in advance, with one Raft log entry each time.
// Package cluster/session reserves numbers for 512 segments of 2 s, and reserves again when 64 are
// left. maxReservationGap is the resulting interval between two such entries. A shorter measurement
// may see none of them, so perDay adds their cost.
const maxReservationGap = (512 - 64) * 2 * time.Second

// stateWrites measures a stream's writes to the Raft log and the replicated state. It measures a
// witness, which stores both but no media.
func (b *bench) stateWrites(ctx context.Context) error {
	clip, err := encoder.Demo()
	if err != nil {
		return err
	}
	return b.withCluster(ctx, clusterSpec{streamCount: 1, roles: []string{"media", "witness"}}, func(c *testCluster) error {
		termBefore, err := c.term(ctx)
		if err != nil {
			return err
		}
		cost, err := c.measureStreamWrites(ctx, clip)
		if err != nil {
			return err
		}
		termAfter, err := c.term(ctx)
		if err != nil {
			return err
		}
		note := fmt.Sprintf("witness node; start: %s; %v of streaming: %s; end: %s; extrapolated to 24 hours",
			cost.begin, b.opt.streamDuration, cost.during, cost.end)
		if b.opt.streamDuration < maxReservationGap {
			note += fmt.Sprintf(", plus one entry every %v", maxReservationGap)
		}
		if termAfter != termBefore {
			note += fmt.Sprintf("; %d new Raft terms", termAfter-termBefore)
		}
		// A figure's fields are its section, name, value, unit, upper limit (0 for none) and note.
		// "facts" is this benchmark's section name in the -sections flag.
		return b.report.add(
			figure{"facts", "log and state writes for a 24-hour stream", cost.perDay(b.opt.streamDuration) / 1e6, "MB", 8, note},
			figure{"facts", "log and state writes per entry", cost.perEntry() / 1000, "KB", 0, "mean of sequential entries"})
	})
}

// writeCost counts log entries and disk writes.
type writeCost struct {
	entries int64 // Raft log entries
	bytes   int64 // bytes written to one node's disk
}

func (c writeCost) String() string { return fmt.Sprintf("%d entries, %d KB", c.entries, c.bytes/1000) }

// streamCost is the cost of starting, running and ending a stream.
type streamCost struct{ begin, during, end writeCost }

// perEntry returns the average bytes written per log entry.
func (c streamCost) perEntry() float64 {
	entries := c.begin.entries + c.during.entries + c.end.entries
	if entries == 0 {
		return 0
	}
	return float64(c.begin.bytes+c.during.bytes+c.end.bytes) / float64(entries)
}

// perDay extrapolates the bytes written for a 24-hour stream from a stream that ran for the given
// duration.
func (c streamCost) perDay(duration time.Duration) float64 {
	totalBytes := float64(c.begin.bytes+c.end.bytes) + float64(c.during.bytes)*day.Seconds()/duration.Seconds()
	if duration < maxReservationGap {
		totalBytes += c.perEntry() * day.Seconds() / maxReservationGap.Seconds()
	}
	return totalBytes
}

// measureStreamWrites starts, runs and ends a stream, and measures each phase.
func (c *testCluster) measureStreamWrites(ctx context.Context, clip *encoder.Clip) (cost streamCost, err error) {
	var totals writeCost
	// phase waits for d and returns the cost since its previous call. The first call only records
	// the starting totals. The last node is the witness.
	phase := func(d time.Duration) (writeCost, error) {
		if err := sleep(ctx, d); err != nil {
			return writeCost{}, err
		}
		written, diskErr := proc.ReadBytesWritten(c.nodes[len(c.nodes)-1].pid)
		s, err := c.nodes[0].control().Status(ctx, false)
		if err := errors.Join(diskErr, err); err != nil {
			return writeCost{}, err
		}
		previous := totals
		// The applied index approximates the number of entries.
		totals = writeCost{int64(s.Applied), written}
		return writeCost{totals.entries - previous.entries, totals.bytes - previous.bytes}, nil
	}
	if err := c.awaitIdle(ctx); err != nil {
		return cost, err
	}
	if _, err := phase(0); err != nil {
		return cost, err
	}
	pub := publish(ctx, c.nodes[0], c.nodes[0].lives[0], clip)
	// The first and last phases wait for thumbnailDelay, the time that a node needs to create a
	// stream's thumbnail, so that delayed writes are counted too.
	var errs [3]error
	cost.begin, errs[0] = phase(thumbnailDelay)
	cost.during, errs[1] = phase(c.b.opt.streamDuration)
	stopErr := pub.stop()
	cost.end, errs[2] = phase(thumbnailDelay)
	if err := errors.Join(append(errs[:], stopErr)...); err != nil {
		return cost, err
	}
	if cost.begin.entries == 0 || cost.begin.bytes == 0 || cost.end.entries == 0 {
		return cost, fmt.Errorf("the stream wrote no replicated state: start %s, end %s", cost.begin, cost.end)
	}
	return cost, nil
}
