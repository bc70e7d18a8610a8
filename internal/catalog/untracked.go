package catalog

import (
	"context"
	"slices"
	"time"

	"shoal/cluster/state"
)

// After a restore, or the forced promotion of a node that lags, the catalog is older than the media on
// the disks. Its open sessions are "untracked": they may have been restricted or rolled over without its
// knowledge. They end with FaultUntracked, so their media is recovered as private, and nothing is merged
// into it. They also get a fixed error text, because a node may have to be promoted in the middle of an
// upgrade.

// EndRestoredSessions ends, as untracked, the broadcasts that were running when a restored backup was
// made. They must not resume: the next rollover would take the UUID, and so the media, of a session
// that this catalog has missed.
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

// EndPromotedSessions is like EndRestoredSessions, for the forced promotion of a node that may lag.
// The event may still be running, so a one-time stream waits for its encoder again, unless its session
// is among those that finished without quorum or the command set is older than 3. EndPromotedSessions
// can be called again after an error.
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

// rehearseIfOnBreak is like RehearseAfterBreak, but needs only command set 6.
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
