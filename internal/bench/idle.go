package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// idle measures the disk writes and network traffic of three idle nodes.
func (b *bench) idle(ctx context.Context) error {
	return b.together(ctx, shape{others: []string{"media", "media"}}, func(c *trio) error {
		if err := c.quiet(ctx); err != nil {
			return err
		}
		before, err := c.written()
		if err != nil {
			return err
		}
		files, err := c.changed()
		if err != nil {
			return err
		}
		said, err := c.said(ctx)
		if err != nil {
			return err
		}
		terms, err := c.term(ctx)
		if err != nil {
			return err
		}
		began, others := time.Now(), b.others()
		err = rest(ctx, b.opt.idle)
		foreign := others()
		if err != nil {
			return err
		}
		spoken, err := c.said(ctx)
		if err != nil {
			return err
		}
		rate := (spoken - said) / time.Since(began).Seconds() / 1000
		after, err := c.written()
		if err != nil {
			return err
		}
		newest, err := c.changed()
		if err != nil {
			return err
		}
		now, err := c.term(ctx)
		if err != nil {
			return err
		}
		with := fmt.Sprintf("in %v; no file changed", b.opt.idle)
		if newest.After(files) {
			with = fmt.Sprintf("in %v; a file changed after %v", b.opt.idle, newest.Sub(began).Round(time.Millisecond))
		}
		if now != terms {
			with += fmt.Sprintf("; %d new Raft terms", now-terms)
		}
		return b.addAll(
			figure{"idle", "disk writes of three idle nodes", float64(sum(after) - sum(before)), "B", none, with},
			figure{"idle", "total traffic of three idle nodes", rate, "KB/s", 20, fmt.Sprintf("UDP payload, over %v; other programs %.0f %%", b.opt.idle, 100*foreign)})
	})
}

// calm is how long files must stay unchanged before nodes count as idle. Nodes reread their last
// writes within a minute, and with relatime that updates the access time once per change.
const calm = 80 * time.Second

// quiet waits for the writes caused by joining to end. New nodes register themselves, sometimes
// more than once.
func (c *trio) quiet(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	last, since := time.Time{}, time.Now()
	for time.Since(since) < min(calm, c.b.opt.idle) {
		switch newest, err := c.changed(); {
		case err != nil:
			return err
		case !newest.Equal(last):
			last, since = newest, time.Now()
		}
		if err := rest(ctx, time.Second); err != nil {
			return fmt.Errorf("wait for disk writes to stop: %w", err)
		}
	}
	return nil
}

func sum(values []int64) (all int64) {
	for _, v := range values {
		all += v
	}
	return all
}

// changed returns the latest modification time of any node's files.
func (c *trio) changed() (newest time.Time, err error) {
	for _, n := range c.nodes {
		err = errors.Join(err, filepath.WalkDir(n.data, func(_ string, d fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			i, err := d.Info()
			if err == nil && i.ModTime().After(newest) {
				newest = i.ModTime()
			}
			return err
		}))
	}
	return newest, err
}

// said returns the total bytes that the nodes have sent to each other.
func (c *trio) said(ctx context.Context) (all float64, err error) {
	for _, n := range c.nodes {
		v, err := n.metric(ctx, "shoal_transport_peer_sent_bytes_total")
		if err != nil {
			return 0, err
		}
		all += v
	}
	return all, nil
}

// metric is the sum of a metric's samples.
func (n *node) metric(ctx context.Context, name string) (float64, error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.http+"/metrics", nil)
	if err != nil {
		return 0, err
	}
	res, err := http.DefaultClient.Do(q)
	if err != nil {
		return 0, err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err == nil && res.StatusCode != http.StatusOK {
		err = fmt.Errorf("status %d", res.StatusCode)
	}
	if err != nil {
		return 0, fmt.Errorf("read metrics: %w", err)
	}
	return sample(string(text), name)
}

// sample sums up the samples of a metric in the text format of Prometheus.
func sample(text, name string) (all float64, err error) {
	found := false
	for line := range strings.Lines(text) {
		rest, ok := strings.CutPrefix(line, name)
		if !ok || rest == "" || !slices.Contains([]byte(" {"), rest[0]) {
			continue
		}
		v, err := strconv.ParseFloat(strings.TrimSpace(rest[strings.LastIndexByte(rest, ' ')+1:]), 64)
		if line = strings.TrimSpace(line); err != nil {
			return 0, fmt.Errorf("read the metric %s: %q", name, line)
		}
		all, found = all+v, true
	}
	if !found {
		return 0, fmt.Errorf("the node has no metric %s", name)
	}
	return all, nil
}
