package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/internal/sys/proc"
)

// idle measures the CPU time, disk writes and network traffic of three idle nodes.
func (b *bench) idle(ctx context.Context) error {
	return b.withCluster(ctx, clusterSpec{roles: []string{"media", "media"}}, func(c *testCluster) error {
		if err := c.awaitIdle(ctx); err != nil {
			return err
		}
		before, err := c.activity(ctx)
		if err != nil {
			return err
		}
		start, stopOtherCPU := time.Now(), b.measureOtherCPU()
		var samplers []*proc.Sampler
		for _, n := range c.nodes {
			samplers = append(samplers, proc.Start(n.pid))
		}
		err = sleep(ctx, b.opt.idle)
		var cpu []float64
		for _, s := range samplers {
			cpu = append(cpu, 100*s.Stop().Cores())
		}
		otherCPU := stopOtherCPU()
		if err != nil {
			return err
		}
		after, err := c.activity(ctx)
		if err != nil {
			return err
		}
		rate := (after.sentBytes - before.sentBytes) / time.Since(start).Seconds() / 1000
		note := fmt.Sprintf("in %v; no file changed", b.opt.idle)
		if after.modifiedAt.After(before.modifiedAt) {
			note = fmt.Sprintf("in %v; a file changed after %v", b.opt.idle, after.modifiedAt.Sub(start).Round(time.Millisecond))
		}
		if after.term != before.term {
			note += fmt.Sprintf("; %d new Raft terms", after.term-before.term)
		}
		// A figure's fields are its section, name, value, unit, upper limit and note. zeroTarget
		// stands for a limit of zero, because a plain 0 would mean no limit.
		return b.report.add(
			figure{"idle", "CPU of the busiest idle node", slices.Max(cpu), "% of a core", 1, formatValues("nodes", cpu)},
			figure{"idle", "disk writes of three idle nodes", float64(after.writtenBytes - before.writtenBytes), "B", zeroTarget, note},
			figure{
				"idle", "total traffic of three idle nodes", rate, "KB/s", 20,
				fmt.Sprintf("UDP payload, over %v; other programs %.0f %%", b.opt.idle, 100*otherCPU),
			})
	})
}

// idlePeriod is how long files must stay unchanged before nodes count as idle. It is longer than a
// minute, because nodes reread their last writes within that time. With the relatime mount option,
// the first read after a change updates the file's access time, which is one more disk write.
const idlePeriod = 80 * time.Second

// awaitIdle waits for the writes caused by joining to end. New nodes register themselves, sometimes
// more than once.
func (c *testCluster) awaitIdle(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	// last is the newest modification time seen so far, and since is when it was first seen. A
	// short -idle flag also shortens the wait.
	last, since := time.Time{}, time.Now()
	for time.Since(since) < min(idlePeriod, c.b.opt.idle) {
		switch newest, err := c.lastModified(); {
		case err != nil:
			return err
		case !newest.Equal(last):
			last, since = newest, time.Now()
		}
		if err := sleep(ctx, time.Second); err != nil {
			return fmt.Errorf("wait for disk writes to stop: %w", err)
		}
	}
	return nil
}

// lastModified returns the latest modification time of any node's files.
func (c *testCluster) lastModified() (newest time.Time, err error) {
	for _, n := range c.nodes {
		err = errors.Join(err, filepath.WalkDir(n.data, func(_ string, d fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			i, err := d.Info()
			if errors.Is(err, fs.ErrNotExist) {
				newest = time.Now() // a temporary file has just been renamed
				return nil
			}
			if err == nil && i.ModTime().After(newest) {
				newest = i.ModTime()
			}
			return err
		}))
	}
	return newest, err
}

// activity holds the total disk writes and network traffic of all nodes since they started.
type activity struct {
	writtenBytes int64   // bytes, to storage
	sentBytes    float64 // bytes, to each other
	modifiedAt   time.Time
	term         int64
}

func (c *testCluster) activity(ctx context.Context) (a activity, err error) {
	for _, n := range c.nodes {
		written, diskErr := proc.ReadBytesWritten(n.pid)
		sent, netErr := n.metric(ctx, "shoal_transport_peer_sent_bytes_total")
		if err := errors.Join(diskErr, netErr); err != nil {
			return a, err
		}
		a.writtenBytes += written
		a.sentBytes += sent
	}
	if a.modifiedAt, err = c.lastModified(); err == nil {
		a.term, err = c.term(ctx)
	}
	return a, err
}

// metric fetches the node's metrics and returns the sum of the named metric's samples.
func (n *node) metric(ctx context.Context, name string) (float64, error) {
	var text []byte
	if err := n.client().call(ctx, http.MethodGet, "/metrics", nil, &text); err != nil {
		return 0, fmt.Errorf("read metrics: %w", err)
	}
	return sumSamples(string(text), name)
}

// sumSamples sums up the samples of a metric in the text format of Prometheus.
func sumSamples(text, name string) (sum float64, err error) {
	found := false
	for line := range strings.Lines(text) {
		rest, ok := strings.CutPrefix(line, name)
		// A space or "{" must follow, or the line belongs to a metric with a longer name.
		if !ok || rest == "" || !slices.Contains([]byte(" {"), rest[0]) {
			continue
		}
		v, err := strconv.ParseFloat(strings.TrimSpace(rest[strings.LastIndexByte(rest, ' ')+1:]), 64)
		if err != nil {
			return 0, fmt.Errorf("read the metric %s: %q", name, strings.TrimSpace(line))
		}
		sum, found = sum+v, true
	}
	if !found {
		return 0, fmt.Errorf("the node has no metric %s", name)
	}
	return sum, nil
}
