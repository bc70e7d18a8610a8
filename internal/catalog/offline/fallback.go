package offline

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"time"

	"shoal/cluster/state"
	"shoal/internal/sys/effect"
	"shoal/internal/sys/effect/precondition"
)

// A venue's node (a board) queues commands as entries while it has no quorum, and the cluster later
// applies them in a merge. The merge refuses an entry that conflicts with the cluster's changes. If
// that entry takes something away (a withdrawal, such as turning off a restream), that part must
// still apply. The command that applies only that part is called the restriction.
//
// While any node runs an older release, the queue must use that release's commands, and for some of
// them the merge applies no restriction. Such an entry therefore also carries the newer command
// that it replaces. If the merge refuses the entry, the withdrawal is "lost", and the board applies
// the newer command's restriction itself: at once in its local view of the state (the preview), and
// in the cluster before it sends any media.

// A Newer command is one that Shoal 0.5.0 lacks, and whose withdrawals must apply even if it is
// refused. It also implements effect.Restrictor, whose method Restrict applies them.
type Newer interface {
	state.Command
	successor
	// Restriction returns an older command for what Restrict would do to the given state, or nil if
	// nothing is left to withdraw. The result is refused if that state has changed.
	Restriction(state.Querier) (state.Command, error)
}

// A successor is a command that has replaced one of an earlier release.
type successor interface {
	// Older returns that release's command, which does the same unless there is a conflict.
	Older() state.Command
}

// activeForm returns the newest form of a command that every node knows, or else its oldest.
func (q *Queue) activeForm(c state.Command) state.Command {
	for {
		s, hasOlder := c.(successor)
		if !hasOlder || q.isActive(c) {
			return c
		}
		c = s.Older()
	}
}

// attachableForm returns the newest form of c that may be attached to an entry (see attach). Unlike
// the result of activeForm, it may be unknown to a node with Shoal 0.5.0, which ignores attached
// commands. Shoal 0.6.0 decodes them, and could not commit a queue with an unknown one. A later
// command is therefore replaced by an older form until every node knows it.
func (q *Queue) attachableForm(c state.Command) state.Command {
	for !q.isActive(c) && q.Registry.Since(c.Kind()) > state.CommandSet060 {
		s, hasOlder := c.(successor)
		if !hasOlder {
			break
		}
		c = s.Older()
	}
	return c
}

// newerField holds the encoded Newer command, beside the fields of the older one's encoding. Shoal
// 0.5.0 ignores it there, but keeps it in its files and in its copy of another board's queue.
const newerField = "newer"

// withNewer adapts r, the rule of an older command that is queued in place of c. The result
// remembers c, and uses the declaration of c to decide whether the change is a withdrawal.
func (r rule) withNewer(c Newer) rule {
	newer, _ := ruleOf(c)
	r.newer, r.Find, r.withdraws = c, newer.Find, newer.withdraws
	return r
}

// attach adds a newer command to an entry.
func (e *entry) attach(reg *state.Registry, c Newer) (err error) {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(e.Command, &fields); err != nil {
		return err
	}
	// The encoded time is only a placeholder, which attached ignores.
	fields[newerField], err = reg.Encode(c, time.UnixMilli(0))
	if err != nil {
		return err
	}
	e.Command, err = json.Marshal(fields)
	return err
}

// attached decodes the newer command that attach has added to an entry. It returns nil if there is
// none, or if the command names by ID a video that no longer exists in q.
func (e *entry) attached(reg *state.Registry, q state.Querier) (Newer, error) {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(e.Command, &fields); err != nil {
		return nil, err
	}
	if fields[newerField] == nil {
		return nil, nil
	}
	c, _, err := reg.Decode(fields[newerField])
	if err != nil {
		return nil, err
	}
	// If the command names its video by a numeric ID, look that up again. A new stream gets its
	// final ID only when it is committed.
	if id := effect.Of(c).Offline.Target.ID; id != nil {
		*id, err = videoID(q, e.Video)
		if err != nil {
			return nil, err
		}
		if *id == 0 {
			return nil, nil // the video no longer exists
		}
	}
	newer, _ := c.(Newer)
	return newer, nil
}

// lostWithdrawals returns the newer commands of the entries that a merge has refused. The state records
// refusals only by video and label, so a similar entry that was accepted counts too.
func (b *batch) lostWithdrawals(ctx context.Context, reg *state.Registry, q state.Querier) (all []Newer, err error) {
	type change struct{ video, label string }
	refused := map[change]bool{}
	err = state.Each(ctx, q, "dropped changes", func(r state.Row) error {
		var c change
		err := r.Scan(&c.video, &c.label)
		refused[c] = true
		return err
	}, `SELECT video, label FROM offline_dropped WHERE queue = ?`, b.Queue)
	if err != nil {
		return nil, err
	}
	for _, e := range b.Commands {
		if !refused[change{e.Video, e.Label}] {
			continue
		}
		c, err := e.attached(reg, q)
		if err != nil {
			return nil, err
		}
		if c != nil {
			all = append(all, c)
		}
	}
	return all, nil
}

// previewLostWithdrawals does to a preview what repeatLostWithdrawals will do to the cluster.
func (b *batch) previewLostWithdrawals(tx *state.Tx) error {
	lost, err := b.lostWithdrawals(context.Background(), b.registry, tx)
	if err != nil {
		return err
	}
	for _, c := range lost {
		restriction, err := c.Restriction(tx)
		if err == nil && restriction != nil {
			_, err = restriction.Apply(tx)
		}
		if err != nil && !state.IsRefusal(err) {
			return err
		}
	}
	return nil
}

// repeatLostWithdrawals proposes the restriction of each refused entry, after b has been committed.
// A restriction that the cluster refuses too is only logged. The entries stay in the queue until
// this function has succeeded, which keeps media from leaving the venue.
func (q *Queue) repeatLostWithdrawals(ctx context.Context, b *batch) error {
	lost, err := state.Get(ctx, state.TableReader(q.Node, "offline_dropped"), func(db state.Querier) ([]Newer, error) {
		return b.lostWithdrawals(ctx, q.Registry, db)
	})
	if err != nil {
		return err
	}
	// The preconditions of the request in ctx must not apply to these commands.
	ctx = precondition.Without(ctx) // any user's request can cause the commit
	for _, c := range lost {
		err := q.restrict(ctx, c)
		if state.IsRefusal(err) {
			q.store.log.Error("failed to repeat a withdrawal made without quorum", "kind", c.Kind(), "error", err)
		} else if err != nil {
			return fmt.Errorf("repeat a withdrawal made without quorum: %w", err)
		}
	}
	return nil
}

// restrict proposes a command's restriction, and tries again if another change has come first.
func (q *Queue) restrict(ctx context.Context, c Newer) error {
	var refused state.Command
	for {
		restriction, err := state.Get(ctx, q.Node, c.Restriction)
		if err != nil {
			return err
		}
		if restriction == nil {
			return nil
		}
		_, err = q.Node.Propose(ctx, q.activeForm(restriction))
		// Stop on success, on any other error, or once the same restriction has been refused twice.
		if !state.IsRefusal(err) || reflect.DeepEqual(restriction, refused) {
			return err
		}
		refused = restriction
	}
}
