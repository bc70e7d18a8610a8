// Package streammon monitors the broadcasts that a node ingests. It adds what the node knows about
// their delivery to their findings (package vitals), and stores each broadcast's problems with it.
// On a venue's board, it also tests the line to the public server and follows the upload of replays.
package streammon

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"shoal/cluster/agent"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/event/talks"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/deadair"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
	"shoal/internal/network/nodes"
	"shoal/internal/network/uplink"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/replica"
	"shoal/internal/sys/retry"
	"shoal/relay/peer"
)

const (
	sampleInterval = time.Second
	// settleTime is how long viewers may still report the freeze that an interruption caused.
	settleTime = 25 * time.Second
)

// Options holds the dependencies of a Monitor. Its functions answer from memory.
type Options struct {
	Self     string
	Lives    *broadcast.Lives
	Catalog  *catalog.Catalog
	Talks    *talks.Store
	Replicas *replica.Manager
	Proposer state.Proposer
	Reader   state.Reader
	DataDir  string
	Disk     func() blob.Disk
	Now      func() time.Time // the cluster's time

	// Audience counts a stream's viewers on all nodes.
	Audience func(media.LiveID) (viewers, freezing int)
	DeadAir  *deadair.Monitor
	Program  Program

	Nodes *nodes.Board
	Agent *agent.Agent
	// Uplink schedules the streams that this node sends to others.
	Uplink      *uplink.Scheduler
	Relay       *peer.Relay // nil on a standalone node
	OnSpareLine func() bool

	Log *slog.Logger
}

// Program knows the rooms' talks.
type Program interface {
	// ExpectsSilence reports whether a stream's program has a break, or is between two talks.
	ExpectsSilence(context.Context, media.LiveID) bool
}

// Monitor follows the broadcasts that are open on this node.
type Monitor struct {
	o        Options
	started  time.Time
	problems *problemLog

	server   atomic.Pointer[string] // the public server's ID, or ""
	measured atomic.Pointer[lineRate]
	testing  atomic.Bool

	// Only Run uses these.
	receptions map[media.LiveID]*reception
	traffic    []counter // the latest readings of the bytes sent to the server
}

// New returns a Monitor. The caller registers Serve and ServeTest with the cluster's transport.
func New(o Options) *Monitor {
	m := &Monitor{o: o, started: time.Now(), problems: openProblemLog(o)}
	m.loadServer()
	return m
}

// Run monitors until ctx ends.
func (m *Monitor) Run(ctx context.Context) error {
	var saving sync.WaitGroup
	saving.Go(func() { // saving can wait for quorum, and the status must not
		for range retry.Every(ctx, sampleInterval) {
			m.resumeSaving(ctx)
			m.problems.save(ctx)
		}
	})
	for range retry.Every(ctx, sampleInterval) {
		m.sample(ctx)
	}
	saving.Wait()
	// The node is stopping. Write the unsaved problems to a file, so that the next run saves them.
	m.problems.update(m.o.Lives.Local(), m.o.Lives.Get)
	m.problems.writeFile()
	return nil
}

// sample records the problems of the broadcasts that are open on this node, and tells each
// broadcast how it is being delivered: whether it is silent, how many viewers see it freeze, and
// how much of it reaches the public server.
func (m *Monitor) sample(ctx context.Context) {
	server := m.findServer()
	open := m.o.Lives.Local()
	m.problems.update(open, m.o.Lives.Get)
	sentRate := m.sampleTraffic(server)
	receptions := map[media.LiveID]*reception{} // rebuilt each time, which drops the ended streams
	for i := range open {
		s := &open[i]
		d := vitals.Delivery{DeadAir: m.o.DeadAir.Active()[s.ID] == deadair.Silence, IngestLost: lostNode(s, m.o.Self) != ""}
		d.OnBreak = m.isOnBreak(ctx, s)
		// Just after a start or an interruption, the viewers' reports of freezes are not
		// meaningful.
		if s.State == broadcast.Running && time.Since(s.Since) > settleTime {
			d.Viewers, d.Freezing = m.o.Audience(s.ID)
		}
		// If the node that received the source is lost, there is no media whose delivery could be
		// judged.
		if server != "" && !d.IngestLost {
			receptions[s.ID] = m.receptions[s.ID]
			if receptions[s.ID] == nil {
				receptions[s.ID] = &reception{followedAt: time.Now()}
			}
			d.Internet = m.internet(ctx, s, server, receptions[s.ID])
			d.Internet.SentRate = sentRate
		}
		m.o.Lives.Observe(s.ID, d)
	}
	m.receptions = receptions
}

// isOnBreak reports whether a broadcast, or the rehearsal that fills its break, may be silent.
func (m *Monitor) isOnBreak(ctx context.Context, s *broadcast.Status) bool {
	if s.RehearsalOf != "" {
		return m.o.Lives.IsPaused(s.RehearsalOf)
	}
	// The program is read only when it can matter.
	isSilent := s.Vitals.Silence > time.Second || slices.ContainsFunc(s.Vitals.Findings, isAboutSilence)
	return isSilent && m.o.Program.ExpectsSilence(ctx, s.ID)
}

func isAboutSilence(f vitals.Finding) bool { return f.Code == vitals.AudioSilent }

// lostNode returns the ID of a local broadcast's ingest node if that is another node, and otherwise
// "". A broadcast of another node is open here only while that node is unreachable.
func lostNode(s *broadcast.Status, self string) string {
	if s.Node == self {
		return ""
	}
	return s.Node
}
