// Package expiry deletes old notifications, unanswered registration requests and moderation log
// entries. It uses elapsed time as measured by the node (see clock.Ages) instead of the stored
// dates, so that a wrong clock deletes nothing early.
package expiry

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/internal/sys/clock"
	"shoal/internal/sys/retry"
)

const (
	interval = 10 * time.Minute
	day      = 24 * time.Hour
)

// table describes rows that expire. Their IDs only grow.
type table struct {
	name, dateColumn string // names of the table and of its timestamp column
	filter           string // SQL condition; the remove command uses it, so it must not change
	maxAge           time.Duration
}

var tables = []table{
	{"notice", "at", "TRUE", 90 * day},
	{"moderation_request", "created", "state = 1", 90 * day}, // state 1 is an unanswered request
	{"moderation_log", "at", "TRUE", 5 * 365 * day},
}

// Register adds the package's command.
func Register(reg *state.Registry) { reg.AddSince(state.CommandSet030, remove{}) }

// remove is the Raft command that deletes a table's expiring rows whose IDs are at most Through.
type remove struct {
	Table   string `json:"table"`
	Through int64  `json:"through"`
}

func (remove) Kind() string { return "expiry.remove/1" }

func (c remove) Apply(tx *state.Tx) (any, error) {
	i := slices.IndexFunc(tables, func(t table) bool { return t.name == c.Table })
	if i < 0 {
		return nil, state.ErrNotYet // this release does not know the table
	}
	return tx.Exec(`DELETE FROM `+tables[i].name+` WHERE id <= ? AND `+tables[i].filter, c.Through)
}

// Job deletes expired rows. It tracks the rows' ages on every node, but only the leader proposes
// deletions.
type Job struct {
	Proposer state.Proposer
	Reader   state.Reader
	IsLeader func() bool
	Ages     *clock.Ages
	Log      *slog.Logger
}

// Run deletes expired rows periodically until ctx ends.
func (j *Job) Run(ctx context.Context) error {
	for range retry.Poll(ctx, interval) {
		if err := j.expire(ctx); err != nil && ctx.Err() == nil && !errors.Is(err, state.ErrNotYet) {
			j.Log.Warn("failed to delete expired notifications and moderation records; retrying", "error", err)
		}
	}
	if err := j.Ages.Save(); err != nil {
		j.Log.Warn("failed to save the age of notifications and moderation records", "error", err)
	}
	return nil
}

// group holds the rows of one table that were written on one day. They all expire when the newest
// row in the group expires.
type group struct {
	table
	lastID int64
	newest time.Time
}

// expire updates the ages of all groups. On the leader, it also deletes the groups that have
// expired.
func (j *Job) expire(ctx context.Context) error {
	groups, err := j.groups(ctx)
	if err != nil {
		return err
	}
	keys := slices.Sorted(maps.Keys(groups))
	existing := make(map[string]bool, len(keys))
	for _, key := range keys {
		existing[key] = true
	}
	// An error here does not stop the deletions. It is returned after them.
	err = j.Ages.Update(existing)
	for _, key := range keys {
		if g := groups[key]; j.Ages.Age(key) > g.maxAge && j.IsLeader() {
			if _, err := j.Proposer.Propose(ctx, remove{g.name, g.lastID}); err != nil {
				return err
			}
		}
	}
	return err
}

// groups returns the groups of all tables by their key in Ages.
func (j *Job) groups(ctx context.Context) (map[string]group, error) {
	groups := map[string]group{}
	err := j.Reader.Read(ctx, func(q state.Querier) error {
		for _, t := range tables {
			migrated, err := state.HasTable(ctx, q, t.name)
			if err != nil {
				return err
			}
			if !migrated {
				return nil
			}
			query := fmt.Sprintf(`SELECT max(id), max(%[2]s) FROM %[1]s WHERE %[3]s GROUP BY %[2]s / ?`, t.name, t.dateColumn, t.filter)
			found, err := state.List(ctx, q, "expiring rows", func(row state.Row) (g group, err error) {
				var newestMillis int64
				err = row.Scan(&g.lastID, &newestMillis)
				g.table, g.newest = t, time.UnixMilli(newestMillis)
				return g, err
			}, query, day.Milliseconds())
			if err != nil {
				return err
			}
			for _, g := range found {
				// The key changes when a row joins the group, so the group's age then starts again.
				groups[fmt.Sprintf("%s/%d/%d", t.name, g.lastID, g.newest.Unix())] = g
			}
		}
		return nil
	})
	return groups, err
}
