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
	"shoal/internal/catalog"
	"shoal/internal/sys/proc"
)

const (
	// videosPerHost is the number of videos per remote instance. A node keeps up to 10,000.
	videosPerHost = 5000
	// activityCount is the number of activities sent to the node, and senderCount is how many
	// are sent concurrently.
	activityCount, senderCount = 2000, 8
	// deliveryTimeout is the timeout for delivering everything to all followers.
	deliveryTimeout = 15 * time.Minute
)

// fediverse measures a node with many remote videos and many followers.
func (b *bench) fediverse(ctx context.Context) error {
	p, err := newPeers(b.dir, b.opt.peers)
	if err != nil {
		return err
	}
	defer p.stop()
	s := nodeSpec{
		streamCount: 1 + repetitions, // one for measureDelivery, and the rest for measureNotification
		prepare:     func(data string) error { return withState(ctx, data, b.storeRemoteVideos, catalog.Register) },
		args: []string{
			"--public-url", "https://" + publicHost, "--federation.private", "127.0.0.0/8", "--federation.roots", p.certFile,
		},
	}
	return b.withNode(ctx, s, func(n *node) error {
		steps := []func(context.Context, *node, *peers) error{
			b.measureRemoteSearch, b.measureNotification, b.measureVerification, b.measureDelivery,
		}
		for _, step := range steps {
			if err := step(ctx, n, p); err != nil {
				return err
			}
		}
		return nil
	})
}

// storeRemoteVideos stores remote videos in a node's state.
func (b *bench) storeRemoteVideos(ctx context.Context, n *cluster.Node) error {
	start := time.Now()
	cat := catalog.New(n, n)
	videos := make([]catalog.Video, b.opt.videos)
	for i := range videos {
		videos[i] = remoteVideo(i)
	}
	// Concurrent writes share an fsync.
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(senderCount)
	for batch := range slices.Chunk(videos, 1000) {
		group.Go(func() error {
			rejected, err := cat.PutElsewhere(groupCtx, batch)
			if err != nil {
				return fmt.Errorf("store remote videos (%d rejected): %w", len(rejected), err)
			}
			if len(rejected) > 0 {
				return fmt.Errorf("store remote videos: %d rejected", len(rejected))
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	b.progress("stored %d remote videos in %v", b.opt.videos, time.Since(start).Round(time.Second))
	return nil
}

// remoteVideo returns the ith remote video. Each account has fifty videos.
func remoteVideo(i int) catalog.Video {
	host := fmt.Sprintf("tube%d.example", i/videosPerHost)
	baseURL, username, id := "https://"+host, fmt.Sprint("person", i/50), uuid.NewString()
	published := time.Date(2026, 1, 1, 0, i, 0, 0, time.UTC)
	return catalog.Video{
		UUID:        id,
		Name:        fmt.Sprintf("Evening %d of the season", i),
		Description: strings.Repeat("About this evening. ", 10),
		Tags:        []string{"evening"},
		Comments:    activitypub.CommentsOn,
		Download:    true,
		State:       catalog.Published,
		Duration:    time.Hour,
		Published:   published,
		Updated:     published,
		Channel: catalog.Channel{
			Name:        username + "_channel@" + host,
			DisplayName: "The channel of " + username,
			URL:         baseURL + "/video-channels/" + username + "_channel",
			Account:     catalog.Account{Name: username + "@" + host, DisplayName: username, URL: baseURL + "/accounts/" + username},
		},
		Remote: &catalog.Remote{
			URL: baseURL + "/videos/watch/" + id, Host: host, Page: baseURL + "/w/" + id, Playlist: baseURL + "/hls/" + id + "/master.m3u8",
			Thumbnail: baseURL + "/thumbnails/" + id + ".jpg", Preview: baseURL + "/previews/" + id + ".jpg", Fetched: published,
		},
	}
}

// measureRemoteSearch measures keyword searches.
func (b *bench) measureRemoteSearch(ctx context.Context, n *node, _ *peers) error {
	c := n.client()
	var found videoPage
	if err := c.call(ctx, http.MethodGet, "/api/v1/videos?isLocal=false", nil, &found); err != nil {
		return err
	}
	if found.Total < b.opt.videos {
		return fmt.Errorf("%d of %d videos are listed", found.Total, b.opt.videos)
	}
	elapsed, err := timeRequests(func(i int) error {
		// The queries take turns, and "+" is a space in a URL. Appending i makes each query unique.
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
	note := fmt.Sprintf("%d remote videos", b.opt.videos)
	return b.report.add(
		figure{
			// A figure's fields are its section, name, value, unit, upper limit and note.
			"fediverse", "search, p95", quantile(elapsed, 0.95), "ms", 50,
			note + fmt.Sprintf(", over HTTP; median %s ms", formatNumber(quantile(elapsed, 0.5))),
		},
		figure{"fediverse", "RssAnon", anon, "MB", 120, note + ", after the searches"})
}

// measureNotification measures how soon a follower is notified that a stream has started or ended.
func (b *bench) measureNotification(ctx context.Context, n *node, p *peers) error {
	// A peer is a simulated remote instance, and follow takes a range of their indexes.
	// Only the first peer follows for now. It gets one Update when a stream starts, and a second
	// when the stream ends. The first stream is left for measureDelivery.
	if err := p.follow(ctx, n, 0, 1); err != nil {
		return err
	}
	for _, l := range n.lives[1:] {
		updatePrefix := activitypub.TypeUpdate + " https://" + publicHost + "/videos/watch/" + l.id
		pub := b.publish(ctx, n, l)
		err := p.awaitDeliveries(ctx, updatePrefix, 1, time.Minute)
		if err := errors.Join(err, pub.stop()); err != nil {
			return err
		}
		if err := p.awaitDeliveries(ctx, updatePrefix, 2, 2*time.Minute); err != nil {
			return err
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	var starts, ends []float64
	for _, u := range p.updates {
		if ms := u.delay.Seconds() * 1000; u.isStart {
			starts = append(starts, ms)
		} else {
			ends = append(ends, ms)
		}
	}
	if len(starts) == 0 || len(ends) == 0 {
		return fmt.Errorf("the follower received %d starts and %d ends", len(starts), len(ends))
	}
	medianFigure := func(change string, delays []float64, target float64) figure {
		return figure{
			"fediverse", "stream " + change + " to Update received by a follower, median", quantile(delays, 0.5), "ms", target,
			fmt.Sprintf("%d changes, max %s ms", len(delays), formatNumber(slices.Max(delays))),
		}
	}
	// The target for a start is as high as 10 s, because the node announces a stream only once
	// four segments of 2 s are listed.
	return b.report.add(medianFigure("start", starts, 10_000), medianFigure("end", ends, 1000))
}

// measureVerification measures the CPU cost of receiving signed activities.
func (b *bench) measureVerification(ctx context.Context, n *node, p *peers) error {
	// Following also makes the node cache the peers' public keys.
	// The first peer has been following since measureNotification, so start with the second.
	if err := p.follow(ctx, n, 1, len(p.hosts)); err != nil {
		return err
	}
	requests := make([]*http.Request, activityCount)
	for i := range requests {
		builder, err := p.builder(i % len(p.hosts))
		if err != nil {
			return err
		}
		view := builder.ViewCount("https://"+publicHost+"/videos/watch/"+n.lives[0].id, "1", strconv.Itoa(i), activitypub.Public)
		if requests[i], err = p.signedRequest(ctx, n, i, view); err != nil {
			return err
		}
	}
	s := proc.Start(n.pid)
	var senders errgroup.Group
	senders.SetLimit(senderCount)
	for _, r := range requests {
		senders.Go(func() error { return postActivity(r) })
	}
	err := senders.Wait()
	u := s.Stop()
	if err != nil {
		return err
	}
	return b.report.add(figure{
		"fediverse", "CPU per 1,000 verified activities", u.CPU.Seconds() / activityCount * 1000, "s", 5,
		fmt.Sprintf("%d instances; %.0f per second, node %.0f %% of a core",
			len(p.hosts), activityCount/u.Wall.Seconds(), 100*u.Cores()),
	})
}

// measureDelivery measures the time to announce many streams to many followers, and its effect on
// viewers' latency.
func (b *bench) measureDelivery(ctx context.Context, n *node, p *peers) (err error) {
	pub := b.publish(ctx, n, n.lives[0])
	defer func() { err = errors.Join(err, pub.stop()) }()
	update := activitypub.TypeUpdate + " https://" + publicHost + "/videos/watch/" + n.lives[0].id
	// Wait until every follower has been told of this stream's start, so that the baseline is
	// measured without deliveries.
	if err := p.awaitDeliveries(ctx, update, len(p.hosts), deliveryTimeout); err != nil {
		return err
	}
	baseline, err := b.measureViewers(ctx, n, n.lives[0], probeViewers, nil)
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
	// Each new stream is announced to every host. Create enough streams to reach the -deliveries
	// flag's total. Privacy 1 means public.
	streamCount := max(b.opt.deliveries/len(p.hosts), 1)
	announcePrefix := activitypub.TypeAnnounce + " "
	before, start := p.delivered(announcePrefix), time.Now()
	for i := range streamCount {
		body := map[string]any{"name": fmt.Sprint("Live number ", i), "channelId": me.Channels[0].ID, "privacy": 1}
		if err := c.call(ctx, http.MethodPost, "/api/v1/videos/live", body, nil); err != nil {
			return err
		}
	}
	loaded, err := b.measureViewers(ctx, n, n.lives[0], probeViewers, nil)
	if err != nil {
		return err
	}
	deliveredSoFar := p.delivered(announcePrefix) - before
	if err := p.awaitDeliveries(ctx, announcePrefix, before+streamCount*len(p.hosts), deliveryTimeout); err != nil {
		return err
	}
	elapsed := time.Since(start)
	return b.report.add(
		figure{
			"fediverse", "time to deliver all new streams to all followers", elapsed.Seconds(), "s", 300,
			fmt.Sprintf("%d deliveries to %d hosts; node %.0f %% of a core, other programs %.0f %%",
				streamCount*len(p.hosts), len(p.hosts), 100*loaded.server.Cores(), 100*loaded.server.OtherCPU),
		},
		figure{
			"fediverse", "added frame latency during delivery, p95", loaded.frameLatency.P95 - baseline.frameLatency.P95, "ms", 20,
			fmt.Sprintf("%d viewers; %.0f ms before; %d deliveries by the end of the measurement",
				probeViewers, baseline.frameLatency.P95, deliveredSoFar),
		})
}
