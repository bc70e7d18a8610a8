package app

import (
	"context"
	"path/filepath"

	"shoal/internal/catalog/expiry"
	"shoal/internal/catalog/redate"
	"shoal/internal/sys/clock"
)

// setUpClock makes dates follow corrections of the clock.
func (n *Node) setUpClock(context.Context) error {
	earliest := n.cluster.StoredTime()
	if len(n.cluster.Servers()) > 1 { // the stored state may be empty or stale
		earliest = n.cluster.Now()
	}
	n.dates = redate.New(n.cluster, n.clock, earliest, n.log)
	return nil
}

// openAges opens a file of ages in the data directory. Data from before the file existed is trusted
// up to its last change.
func (n *Node) openAges(name string) *clock.Ages {
	return clock.OpenAges(filepath.Join(n.cfg.Data, name), n.clock, n.cluster.StoredTime())
}

// expireRecords deletes old notifications and moderation records until ctx ends.
func (n *Node) expireRecords(ctx context.Context) error {
	job := expiry.Job{Proposer: n.cluster, Reader: n.cluster, Leads: n.cluster.Leads, Ages: n.openAges("record-ages.json"), Log: n.log}
	return job.Run(ctx)
}
