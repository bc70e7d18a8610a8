package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"shoal/cluster"
	"shoal/federation/activitypub"
	"shoal/internal/bench/proc"
	"shoal/internal/catalog"
)

const (
	// ofHost is the number of videos per remote instance. A node keeps up to 10,000.
	ofHost = 5000
	// verified is the number of activities sent to the node, and senders their concurrency.
	verified, senders = 2000, 8
	// spread is the timeout for delivering everything to all followers.
	spread = 15 * time.Minute
)

// fediverse measures a node with many remote videos and many followers.
func (b *bench) fediverse(ctx context.Context) error {
	p, err := newPeers(b.dir, b.opt.peers)
	if err != nil {
		return err
	}
	defer p.stop()
	s := spec{
		lives:   1 + tries,
		prepare: func(data string) error { return withState(ctx, data, b.discover, catalog.Register) },
		args:    []string{"--public-url", "https://" + home, "--federation.private", "127.0.0.0/8", "--federation.roots", p.cert},
	}
	return b.withNode(ctx, s, func(n *node) error {
		for _, part := range []func(context.Context, *node, *peers) error{b.search, b.tell, b.verify, b.deliver} {
			if err := part(ctx, n, p); err != nil {
				return err
			}
		}
		return nil
	})
}

// discover stores remote videos in a node's state.
func (b *bench) discover(ctx context.Context, n *cluster.Node) error {
	began := time.Now()
	cat := catalog.New(n, n)
	all := make([]catalog.Video, b.opt.shelf)
	for i := range all {
		all[i] = foreign(i)
	}
	// Concurrent writes share an fsync.
	writing, stop := errgroup.WithContext(ctx)
	writing.SetLimit(senders)
	for some := range slices.Chunk(all, 1000) {
		writing.Go(func() error {
			if left, err := cat.PutElsewhere(stop, some); err != nil || len(left) > 0 {
				return fmt.Errorf("store remote videos (%d rejected): %w", len(left), err)
			}
			return nil
		})
	}
	if err := writing.Wait(); err != nil {
		return err
	}
	b.progress("stored %d remote videos in %v", b.opt.shelf, time.Since(began).Round(time.Second))
	return nil
}

// foreign returns the ith remote video. Each account has fifty.
func foreign(i int) catalog.Video {
	host := fmt.Sprintf("tube%d.example", i/ofHost)
	at, who, id := "https://"+host, fmt.Sprint("person", i/50), uuid.NewString()
	published := time.Date(2026, 1, 1, 0, i, 0, 0, time.UTC)
	return catalog.Video{
		UUID: id, Name: fmt.Sprintf("Evening %d of the season", i), Description: strings.Repeat("About this evening. ", 10), Tags: []string{"evening"},
		Comments: activitypub.CommentsOn, Download: true, State: catalog.Published, Duration: time.Hour, Published: published, Updated: published,
		Channel: catalog.Channel{
			Name: who + "_channel@" + host, DisplayName: "The channel of " + who, URL: at + "/video-channels/" + who + "_channel",
			Account: catalog.Account{Name: who + "@" + host, DisplayName: who, URL: at + "/accounts/" + who},
		},
		Remote: &catalog.Remote{
			URL: at + "/videos/watch/" + id, Host: host, Page: at + "/w/" + id, Playlist: at + "/hls/" + id + "/master.m3u8",
			Thumbnail: at + "/thumbnails/" + id + ".jpg", Preview: at + "/previews/" + id + ".jpg", Fetched: published,
		},
	}
}

// search measures keyword searches.
func (b *bench) search(ctx context.Context, n *node, _ *peers) error {
	c := n.client()
	var found videoPage
	if err := c.call(ctx, http.MethodGet, "/api/v1/videos?isLocal=false", nil, &found); err != nil {
		return err
	}
	if found.Total < b.opt.shelf {
		return fmt.Errorf("%d of %d videos are listed", found.Total, b.opt.shelf)
	}
	took, err := timed(func(i int) error {
		words := []string{"evening+", "season", "Evening+1", "nothing+of+the+kind+"}[i%4]
		return c.call(ctx, http.MethodGet, "/api/v1/search/videos?count=20&search="+words+strconv.Itoa(i), nil, nil)
	})
	if err != nil {
		return err
	}
	anon, _, err := n.memoryMB()
	if err != nil {
		return err
	}
	with := fmt.Sprintf("%d remote videos", b.opt.shelf)
	return b.report.add(
		figure{"fediverse", "search, p95", quantile(took, 0.95), "ms", 50, with + fmt.Sprintf(", over HTTP; median %s ms", number(quantile(took, 0.5)))},
		figure{"fediverse", "RssAnon", anon, "MB", 120, with + ", after the searches"})
}

// tell measures how soon a follower is notified that a stream has started or ended.
func (b *bench) tell(ctx context.Context, n *node, p *peers) error {
	if err := p.follow(ctx, n, 0, 1); err != nil {
		return err
	}
	for _, l := range n.lives[1:] {
		what := activitypub.TypeUpdate + " https://" + home + "/videos/watch/" + l.id
		in := b.publish(ctx, n, l)
		err := p.hear(ctx, what, 1, time.Minute)
		if err := errors.Join(err, in.stop()); err != nil {
			return err
		}
		if err := p.hear(ctx, what, 2, 2*time.Minute); err != nil {
			return err
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	var starts, ends []float64
	for _, u := range p.late {
		if ms := u.delay.Seconds() * 1000; u.start {
			starts = append(starts, ms)
		} else {
			ends = append(ends, ms)
		}
	}
	if len(starts) == 0 || len(ends) == 0 {
		return fmt.Errorf("the follower received %d starts and %d ends", len(starts), len(ends))
	}
	median := func(change string, delays []float64, target float64) figure {
		return figure{
			"fediverse", "stream " + change + " to Update received by a follower, median", quantile(delays, 0.5), "ms", target,
			fmt.Sprintf("%d changes, max %s ms", len(delays), number(slices.Max(delays))),
		}
	}
	// A start is announced once four segments of 2 s are listed.
	return b.report.add(median("start", starts, 10_000), median("end", ends, 1000))
}

// verify measures the CPU cost of receiving signed activities.
func (b *bench) verify(ctx context.Context, n *node, p *peers) error {
	// this also caches their keys on the node
	if err := p.follow(ctx, n, 1, len(p.hosts)); err != nil {
		return err
	}
	requests := make([]*http.Request, verified)
	for i := range requests {
		says, err := p.says(i % len(p.hosts))
		if err != nil {
			return err
		}
		view := says.ViewCount("https://"+home+"/videos/watch/"+n.lives[0].id, "1", strconv.Itoa(i), activitypub.Public)
		if requests[i], err = p.letter(ctx, n, i, view); err != nil {
			return err
		}
	}
	s := proc.Start(n.pid)
	var all errgroup.Group
	all.SetLimit(senders)
	for _, r := range requests {
		all.Go(func() error { return post(r) })
	}
	err := all.Wait()
	u := s.Stop()
	if err != nil {
		return err
	}
	return b.report.add(figure{
		"fediverse", "CPU per 1,000 verified activities", u.CPU.Seconds() / verified * 1000, "s", 5,
		fmt.Sprintf("%d instances; %.0f per second, node %.0f %% of a core", len(p.hosts), verified/u.Wall.Seconds(), 100*u.Cores()),
	})
}

// deliver measures the time to announce many streams to many followers, and its effect on viewers'
// latency.
func (b *bench) deliver(ctx context.Context, n *node, p *peers) (err error) {
	in := b.publish(ctx, n, n.lives[0])
	defer func() { err = errors.Join(err, in.stop()) }()
	if err := p.hear(ctx, activitypub.TypeUpdate+" https://"+home+"/videos/watch/"+n.lives[0].id, len(p.hosts), spread); err != nil {
		return err
	}
	calm, err := b.watch(ctx, n, n.lives[0], bystanders, nil)
	if err != nil {
		return err
	}
	c := n.client()
	if err := c.logIn(ctx); err != nil {
		return err
	}
	var me struct {
		Channels []struct {
			ID int64 `json:"id"`
		} `json:"videoChannels"`
	}
	if err := c.call(ctx, http.MethodGet, "/api/v1/users/me", nil, &me); err != nil {
		return err
	}
	if len(me.Channels) == 0 {
		return errors.New("root has no channel")
	}
	lives := max(b.opt.told/len(p.hosts), 1)
	shares := activitypub.TypeAnnounce + " "
	before, began := p.heard(shares), time.Now()
	for i := range lives {
		if err := c.call(ctx, http.MethodPost, "/api/v1/videos/live", map[string]any{"name": fmt.Sprint("Live number ", i), "channelId": me.Channels[0].ID, "privacy": 1}, nil); err != nil {
			return err
		}
	}
	storm, err := b.watch(ctx, n, n.lives[0], bystanders, nil)
	if err != nil {
		return err
	}
	meanwhile := p.heard(shares) - before
	if err := p.hear(ctx, shares, before+lives*len(p.hosts), spread); err != nil {
		return err
	}
	took := time.Since(began)
	return b.report.add(
		figure{
			"fediverse", "time to deliver all new streams to all followers", took.Seconds(), "s", 300,
			fmt.Sprintf("%d deliveries to %d hosts; node %.0f %% of a core, other programs %.0f %%", lives*len(p.hosts), len(p.hosts), 100*storm.server.Cores(), 100*storm.server.Foreign),
		},
		figure{
			"fediverse", "added frame latency during delivery, p95", storm.frame.P95 - calm.frame.P95, "ms", 20,
			fmt.Sprintf("%d viewers; %.0f ms before; %d deliveries by the end of the measurement", bystanders, calm.frame.P95, meanwhile),
		})
}
