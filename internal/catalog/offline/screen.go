package offline

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"shoal/cluster/state"
)

// A ScreenFunc returns a command that makes some of a stream's replays private, or nil if all of them may
// keep their audience.
type ScreenFunc func(ctx context.Context, q state.Querier, stream int64, now time.Time) (state.Command, error)

// screen judges the replays of a batch by what the cluster knows. It returns the encoded commands that must
// take effect with the batch.
func (q *Queue) screen(ctx context.Context, b batch) (commands []json.RawMessage, err error) {
	streams := b.streamsWithReplays()
	if q.Screen == nil || len(streams) == 0 || !q.isActive(new(screenedBatch)) {
		return nil, nil
	}
	if err := q.Node.Consistent(ctx); err != nil {
		return nil, err
	}
	b.Preview = true
	now := q.Node.Now()
	err = q.Node.Preview(b.oldestForm(), func(merged state.Querier, _ any, _ error) error {
		for _, uuid := range streams {
			id, err := videoID(merged, uuid)
			if err != nil {
				return err
			}
			if id == 0 {
				continue
			}
			c, err := q.Screen(ctx, merged, id, now)
			if err != nil {
				return err
			}
			if c == nil {
				continue
			}
			encoded, err := q.Registry.Encode(c, now)
			if err != nil {
				return err
			}
			commands = append(commands, encoded)
		}
		return nil
	})
	return commands, err
}

// streamsWithReplays lists the UUIDs of the streams in which the batch ends a session.
func (b *batch) streamsWithReplays() (streams []string) {
	for _, e := range b.Commands {
		if ended, _ := e.sessions(); ended != "" && !slices.Contains(streams, e.Video) {
			streams = append(streams, e.Video)
		}
	}
	return streams
}

// screenedBatch commits a queue, and withdraws what Queue.screen has found in the same transaction. The
// withdrawals come last, because the entries that edit those replays would conflict with them.
type screenedBatch struct {
	stagedBatch
	Withdrawals []json.RawMessage `json:"withdrawals"`

	withdrawals []state.Command // set by Unpack
}

func (*screenedBatch) Kind() string { return "offline.queue.commit/4" }

// Unpack implements state.Container.
func (s *screenedBatch) Unpack(reg *state.Registry) error {
	s.withdrawals = nil
	for _, encoded := range s.Withdrawals {
		c, _, err := reg.Decode(encoded)
		if err != nil {
			return err
		}
		s.withdrawals = append(s.withdrawals, c)
	}
	return s.stagedBatch.Unpack(reg)
}

func (s *screenedBatch) Apply(tx *state.Tx) (any, error) {
	outcomes, err := s.stagedBatch.Apply(tx)
	if err != nil {
		return nil, err
	}
	for _, c := range s.withdrawals {
		// A refusal must not drop the entries.
		if _, err := c.Apply(tx); err != nil && !state.IsRefusal(err) {
			return nil, err
		}
	}
	return outcomes, nil
}
