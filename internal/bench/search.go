package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"shoal/cluster"
	"shoal/federation/search"
	"shoal/internal/catalog/siteconfig"
)

// searchesPerClass is how many different queries of each class are timed.
const searchesPerClass = 60

// queryClass is a kind of search whose latency is reported separately.
type queryClass struct {
	name  string
	query func(*corpus) string
}

// In queryClasses, c.query(n, first, last) searches for n words whose frequency ranks are in
// [first, last). Rank 0 is the most common word.
var queryClasses = []queryClass{
	{"one common word", func(c *corpus) string { return c.query(1, 0, 20) }},
	{"two common words", func(c *corpus) string { return c.query(2, 0, 20) }},
	{"two frequent words", func(c *corpus) string { return c.query(2, 20, 200) }},
	{"one rare word", func(c *corpus) string { return c.query(1, 1000, 50_000) }},
	{"one to four words of typical text", func(c *corpus) string { return "search=" + url.QueryEscape(c.text(1+c.IntN(4))) }},
	{"a common word with filters", func(c *corpus) string {
		filters := []string{
			"languageOneOf=de", "categoryOneOf=15&licenceOneOf=2", "durationMin=600&durationMax=3600", "isLive=true",
			"host=" + corpusHost(0), "startDate=2020-01-01&endDate=2020-12-31", "blockedHosts=" + corpusHost(1),
		}
		return c.query(1, 0, 20) + "&" + filters[c.IntN(len(filters))]
	}},
	{"a common word, by views or date, or page 40", func(c *corpus) string {
		return c.query(1, 0, 20) + []string{"&sort=-views", "&sort=-publishedAt", "&sort=publishedAt", "&start=780"}[c.IntN(4)]
	}},
}

// searchIndex measures a node that hosts a large search index.
func (b *bench) searchIndex(ctx context.Context) (err error) {
	dir, hosts, err := b.cachedIndex(ctx)
	if err != nil {
		return err
	}
	n, err := b.launch(ctx, nodeSpec{streamCount: 1, prepare: func(data string) error {
		return errors.Join(enableIndex(ctx, data, hosts), os.Symlink(dir, filepath.Join(data, "search")))
	}})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, n.stop()) }()
	c := &client{base: "http://" + n.http + search.Prefix}
	if err := waitForIndex(ctx, c, b.opt.indexed); err != nil {
		return errors.Join(err, n.logTail())
	}
	var allElapsed, cpu []float64
	var figures []figure
	var peakAnonMB float64
	// The seed is fixed, so that every run sends the same queries.
	words := newCorpus(rand.NewPCG(2, 0))
	for _, class := range queryClasses {
		var elapsed []float64
		results := 0
		for range searchesPerClass {
			var page struct{ Total int }
			before := n.cpuTime()
			path, start := "/api/v1/search/videos?count=20&nsfw=false&"+class.query(words), time.Now()
			if err := c.call(ctx, http.MethodGet, path, nil, &page); err != nil {
				return err
			}
			elapsed, results = append(elapsed, time.Since(start).Seconds()*1000), results+page.Total
			cpu = append(cpu, (n.cpuTime()-before).Seconds()*1000)
		}
		anon, _, err := n.memoryMB()
		if err != nil {
			return err
		}
		allElapsed, peakAnonMB = append(allElapsed, elapsed...), max(peakAnonMB, anon)
		slices.Sort(elapsed)
		// A figure's fields are its section, name, value, unit, upper limit (0 for none) and note.
		note := fmt.Sprintf("median %s ms; mean total %d", formatNumber(quantile(elapsed, 0.5)), results/searchesPerClass)
		figures = append(figures, figure{"search", "p95, " + class.name, quantile(elapsed, 0.95), "ms", 100, note})
	}
	slices.Sort(allElapsed)
	slices.Sort(cpu)
	file, err := os.Stat(filepath.Join(dir, "index.db"))
	if err != nil {
		return err
	}
	size := fmt.Sprintf("%d videos", b.opt.indexed)
	return b.report.add(append(figures,
		figure{
			"search", "p95, all queries", quantile(allElapsed, 0.95), "ms", 100,
			fmt.Sprintf("%s, over HTTP; slowest %s ms", size, formatNumber(allElapsed[len(allElapsed)-1])),
		},
		figure{"search", "p95 of the node's CPU time", quantile(cpu, 0.95), "ms", 0, "median " + formatNumber(quantile(cpu, 0.5)) + " ms"},
		figure{"search", "RssAnon", peakAnonMB, "MB", 150, size + ", highest after each class of queries"},
		figure{"search", "index file", mb(file.Size()), "MB", 0, size})...)
}

// cpuTime returns the node's CPU time so far, or 0 if it has ended. The clock ID is computed as in
// clock_getcpuclockid(3).
func (n *node) cpuTime() time.Duration {
	var t unix.Timespec
	// Linux encodes a process's CPU clock as the inverted PID, followed by three bits for the kind
	// of clock. Kind 2 is the scheduler's exact clock.
	_ = unix.ClockGettime(int32(^n.pid<<3|2), &t)
	return time.Duration(t.Nano())
}

// enableIndex turns on the search index in a stopped node's settings. It must run before the node
// starts, because a node deletes its index if the index is turned off.
func enableIndex(ctx context.Context, data string, hosts []string) error {
	settings := search.Settings{Mode: search.ModeIndex, Instances: strings.Join(hosts, "\n"), IntervalHours: 24}
	return withState(ctx, data, func(ctx context.Context, n *cluster.Node) error {
		return siteconfig.New(n, n).Set(ctx, search.SettingName, settings)
	}, siteconfig.Register)
}

// waitForIndex waits until the node has opened the index, and checks that all videos are in it.
func waitForIndex(ctx context.Context, c *client, want int) error {
	var list struct{ Data []search.Listing }
	if err := await(ctx, 30*time.Second, "the index is open", func(ctx context.Context) error {
		return c.call(ctx, http.MethodGet, "/api/v1/instances/hosts", nil, &list)
	}); err != nil {
		return err
	}
	videos := 0
	for _, listing := range list.Data {
		videos += listing.Videos
	}
	if videos != want {
		return fmt.Errorf("the index has %d videos, want %d", videos, want)
	}
	return nil
}
