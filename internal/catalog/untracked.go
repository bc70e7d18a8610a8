package catalog

import (
	"context"
	"slices"
	"time"

	"shoal/cluster/state"
)

// After a restore, or after a node that lags behind is forced to take over the cluster (a
// promotion), the catalog is older than the media on the disks. The sessions that it still lists as
// open are "untracked": the catalog may have missed a change of their audience, or a rollover, in
// which one session of a broadcast ends and the next begins.
//
// This file ends such sessions with FaultUntracked. Their media is then recovered as private, and
// later media is not merged into it. The sessions also get a fixed error text. In the middle of an
// upgrade only that text is stored, and releasedOutcomes derives the fault from it.

// EndRestoredSessions ends, as untracked, the broadcasts that were running when a restored backup
// was made. They must not resume. Their next rollover would reuse the UUID of a session that began
// after the backup, and so take over that session's media.
func (c *Catalog) EndRestoredSessions(ctx context.Context) error {
	return c.eachOpenSession(ctx, func(s *Session) error {
		_, err := c.EndSession(ctx, EndSession{
			UUID:    s.UUID,
			At:      s.Start, // the real end is unknown
			Outcome: Outcome{Reason: EndRestore, Fault: FaultUntracked},
			Error:   restoredSessionError,
		})
		return err
	})
}

// EndPromotedSessions is like EndRestoredSessions, for a promotion. It can be called again after an
// error.
//
// The event may still be running, so even a one-time stream waits for its encoder again. There are
// two exceptions. One is a session in finished, which lists the sessions that have really ended
// while there was no quorum. The other is a cluster too old for state.CommandSetEmptySessions.
func (c *Catalog) EndPromotedSessions(ctx context.Context, now time.Time, finished []string) error {
	return c.eachOpenSession(ctx, func(s *Session) error {
		end := EndSession{
			UUID:    s.UUID,
			At:      now,
			Outcome: Outcome{Reason: EndPromotion, Fault: FaultUntracked},
			Error:   promotedSessionError,
			// Ending a session as empty makes its stream wait for an encoder again.
			Empty: !slices.Contains(finished, s.UUID),
		}
		// The clock may have been set back, and a session must not end before its start.
		if now.Before(s.Start) {
			end.At = s.Start
		}
		if end.Empty {
			if err := c.rehearseIfOnBreak(ctx, s); err != nil {
				return err
			}
		}
		_, err := c.EndSession(ctx, end)
		return err
	})
}

func (c *Catalog) eachOpenSession(ctx context.Context, visit func(*Session) error) error {
	open, err := c.OpenSessions(ctx)
	for i := 0; err == nil && i < len(open); i++ {
		err = visit(&open[i])
	}
	return err
}

// rehearseIfOnBreak puts a stream into rehearsal if its session is on a break. The break ends with
// the session, and the rehearsal then keeps the media private until the owner presses Go live.
// Unlike RehearseAfterBreak, it uses a command that older nodes know (command set 6).
func (c *Catalog) rehearseIfOnBreak(ctx context.Context, s *Session) error {
	onBreak, err := state.Get(ctx, state.TableReader(c.reader, "stream_config"), func(q state.Querier) (bool, error) {
		return state.Value[bool](ctx, q, "the break", `SELECT EXISTS (SELECT 1`+breakOfSession+`)`, s.UUID)
	})
	if err != nil {
		return err
	}
	if !onBreak {
		return nil
	}
	return c.UpdateEvent(ctx, s.Video, EventChange{Rehearsal: new(true), Released: new(false)})
}
