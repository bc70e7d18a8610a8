package app

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster/members"
	"shoal/federation/notices"
	"shoal/federation/rest"
	"shoal/federation/rest/shape"
	"shoal/ingest/ladder"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/jobs"
	"shoal/internal/media"
	"shoal/internal/sys/retry"
)

const (
	ladderSetting = "ladder"
	// overloadDelay is how long a rung stays dropped, so that players do not keep switching to it.
	overloadDelay = 5 * time.Minute
)

// setUpLadder creates the ladder, which every session feeds, and this node's worker.
func (n *Node) setUpLadder() {
	worker := ladder.NewWorker(n.sandbox, n.encoders)
	n.onClose(worker.Close)
	n.agent.Handle(ladder.Service, worker.Serve)
	n.ladder = ladder.New(ladder.Options{Worker: worker, Peers: n.transcodingPeers, Open: n.agent.Open})
	n.metrics.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "shoal_ladder_rungs", Help: "Renditions that this node is transcoding.",
	}, func() float64 { return float64(worker.Running()) }))
}

// transcodingPeers returns the other nodes of this site. A rung elsewhere would send the source
// over the link that sites exist to spare.
func (n *Node) transcodingPeers() (peers []string) {
	online, _ := n.agent.MediaNodes()
	self := slices.IndexFunc(online, func(m members.Node) bool { return m.ID == n.agent.ID() })
	for i, m := range online {
		if self >= 0 && i != self && !m.Draining && m.Site == online[self].Site {
			peers = append(peers, m.ID)
		}
	}
	return peers
}

// attachLadder lets a stream's owner add transcoded renditions. Each is a job of its own.
func attachLadder(n *Node) error {
	dropped := prometheus.NewCounter(prometheus.CounterOpts{
		Name: "shoal_ladder_overloads_total", Help: "Transcoded renditions that were dropped because they fell behind.",
	})
	n.metrics.MustRegister(dropped)
	jobs.Register(n.jobs, jobs.Spec[shape.LadderSetting]{
		Name: ladderSetting, OnIngestNode: true,
		Split: func(s shape.LadderSetting) map[string]shape.LadderSetting {
			rungs := map[string]shape.LadderSetting{}
			for _, size := range s.Sizes {
				rungs[fmt.Sprint(size, "p")] = shape.LadderSetting{Sizes: []int64{size}}
			}
			return rungs
		},
		Run: func(ctx context.Context, job *jobs.Job, s shape.LadderSetting) error {
			if job.Status().Reason == "overloaded" {
				_ = retry.Sleep(ctx, overloadDelay)
			}
			err := n.ladder.Run(ctx, job.Stream, int(s.Sizes[0]), job)
			if errors.Is(err, ladder.ErrOverloaded) {
				dropped.Inc()
				n.notifyDroppedRung(ctx, job.Stream)
			}
			return withReason(err, map[string]error{"overloaded": ladder.ErrOverloaded, "no_worker": ladder.ErrNoWorker})
		},
	})
	n.mountSetting(rest.Setting[shape.LadderSetting, shape.LadderSetting, shape.LadderSetting]{
		Name: ladderSetting, Summary: "transcoded renditions",
		Show: func(s shape.LadderSetting) shape.LadderSetting { return s },
		Save: func(_ context.Context, _ rest.SettingRequest, in shape.LadderSetting, _ *shape.LadderSetting) (shape.LadderSetting, error) {
			return shape.LadderSetting{Sizes: slices.Compact(slices.Sorted(slices.Values(in.Sizes)))}, nil
		},
	})
	return nil
}

func (n *Node) notifyDroppedRung(ctx context.Context, stream media.LiveID) {
	inbox := notices.New(n.cluster, n.cluster, n.cluster.Now)
	if err := inbox.AboutStream(ctx, string(stream), notices.RungDropped); err != nil && ctx.Err() == nil {
		n.log.Warn("failed to notify the owner of a dropped rendition", "stream", stream, "error", err)
	}
}

// tappedSink passes a normalizer's output to its broadcast and then to the ladder.
type tappedSink struct {
	*broadcast.Feed
	tap *ladder.Tap
}

func (s tappedSink) Begin(b media.Begin) error {
	err := s.Feed.Begin(b)
	if err == nil {
		s.tap.Begin(b)
	}
	return err
}

func (s tappedSink) Unit(u media.Unit) error {
	err := s.Feed.Unit(u)
	if err == nil {
		s.tap.Unit(u)
	}
	return err
}
