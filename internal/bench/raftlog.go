package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"shoal/internal/bench/proc"
	"shoal/internal/live/encoder"
)

const day = 24 * time.Hour

// reserving is the longest interval between a running stream's sequence number reservations:
// cluster/session reserves 512 segments of 2 s and renews when 64 are left. A shorter measurement
// may miss that write, so the extrapolation adds it.
const reserving = (512 - 64) * 2 * time.Second

// facts measures a stream's writes to the Raft log and the replicated state. It measures a witness,
// which stores both but no media.
func (b *bench) facts(ctx context.Context) error {
	clip, err := encoder.Demo()
	if err != nil {
		return err
	}
	return b.together(ctx, shape{lives: 1, others: []string{"media", "witness"}}, func(c *trio) error {
		terms, err := c.term(ctx)
		if err != nil {
			return err
		}
		l, err := c.observe(ctx, clip)
		if err != nil {
			return err
		}
		now, err := c.term(ctx)
		if err != nil {
			return err
		}
		with := fmt.Sprintf("witness node; start: %s; %v of streaming: %s; end: %s; extrapolated to 24 hours",
			l.begin, b.opt.onAir, l.during, l.end)
		if b.opt.onAir < reserving {
			with += fmt.Sprintf(", plus one entry every %v", reserving)
		}
		if now != terms {
			with += fmt.Sprintf("; %d new Raft terms", now-terms)
		}
		return b.report.add(
			figure{"facts", "log and state writes for a 24-hour stream", l.perDay(b.opt.onAir) / 1e6, "MB", 8, with},
			figure{"facts", "log and state writes per entry", l.perEntry() / 1000, "KB", 0, "mean of sequential entries"})
	})
}

// cost counts log entries and disk writes.
type cost struct {
	entries int64 // of the log
	bytes   int64 // on one disk
}

func (c cost) String() string { return fmt.Sprintf("%d entries, %d KB", c.entries, c.bytes/1000) }

// life is the cost of starting, running and ending a stream.
type life struct{ begin, during, end cost }

// perEntry is what an entry costs on average, in bytes.
func (l life) perEntry() float64 {
	entries := l.begin.entries + l.during.entries + l.end.entries
	if entries == 0 {
		return 0
	}
	return float64(l.begin.bytes+l.during.bytes+l.end.bytes) / float64(entries)
}

// perDay extrapolates the bytes written for a 24-hour stream from one that ran for onAir.
func (l life) perDay(onAir time.Duration) float64 {
	all := float64(l.begin.bytes+l.end.bytes) + float64(l.during.bytes)*day.Seconds()/onAir.Seconds()
	if onAir < reserving {
		all += l.perEntry() * day.Seconds() / reserving.Seconds()
	}
	return all
}

// observe starts, runs and ends a stream, and measures each phase.
func (c *trio) observe(ctx context.Context, clip *encoder.Clip) (l life, err error) {
	var at cost
	phase := func(d time.Duration) (cost, error) {
		if err := rest(ctx, d); err != nil {
			return cost{}, err
		}
		written, diskErr := proc.ReadWritten(c.nodes[len(c.nodes)-1].pid)
		s, err := c.nodes[0].control().Status(ctx, false)
		if err := errors.Join(diskErr, err); err != nil {
			return cost{}, err
		}
		was := at
		at = cost{int64(s.Applied), written} // the applied index approximates the number of entries
		return cost{at.entries - was.entries, at.bytes - was.bytes}, nil
	}
	if err := c.quiet(ctx); err != nil {
		return l, err
	}
	if _, err := phase(0); err != nil {
		return l, err
	}
	in := publish(ctx, c.nodes[0], c.nodes[0].lives[0], clip)
	var errs [3]error
	l.begin, errs[0] = phase(pictured)
	l.during, errs[1] = phase(c.b.opt.onAir)
	stopped := in.stop()
	l.end, errs[2] = phase(pictured)
	if err := errors.Join(append(errs[:], stopped)...); err != nil {
		return l, err
	}
	if l.begin.entries == 0 || l.begin.bytes == 0 || l.end.entries == 0 {
		return l, fmt.Errorf("the stream wrote no replicated state: start %s, end %s", l.begin, l.end)
	}
	return l, nil
}
