package talks

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"sync/atomic"
	"time"

	"shoal/cluster/state"
	"shoal/internal/media"
)

// screenInterval is how often a live room is screened while nothing changes, because time alone can
// bring its recording next to a refused talk. A failed screening is repeated as often.
const screenInterval = 10 * time.Second

// Screener calls Store.Screen whenever a room changes, whether by a press, an edit, a merge or a restore.
// Every node runs one, because a node without quorum has changes that no other knows.
type Screener struct {
	Starter *Starter
	Now     func() time.Time // the time with which sessions are dated
	Log     *slog.Logger

	failure atomic.Pointer[error] // of the last round
}

// roomState changes whenever the result of screening a room may have, except with time.
type roomState struct {
	stream  int64
	uuid    string
	version string
	isLive  bool
}

// Run screens the rooms until ctx ends.
func (s *Screener) Run(ctx context.Context) {
	store := s.Starter.opts.Store
	changes := state.Changes(ctx, store.reader)
	screened := map[int64]roomState{}
	var timer <-chan time.Time
	for {
		rooms, err := store.roomStates(ctx)
		if err != nil && ctx.Err() == nil {
			s.Log.Warn("failed to list the rooms to screen", "error", err)
		}
		failure, hasLiveRoom := err, false
		for _, r := range rooms {
			hasLiveRoom = hasLiveRoom || r.isLive
			if screened[r.stream] == r {
				continue
			}
			err := s.screen(ctx, r)
			if ctx.Err() != nil {
				return
			}
			if err != nil {
				s.Log.Warn("failed to screen the replays of a room", "live", r.uuid, "error", err)
				failure = errors.Join(failure, err)
				continue
			}
			screened[r.stream] = r
		}
		s.failure.Store(&failure)
		if timer == nil && (failure != nil || hasLiveRoom || changes == nil) {
			timer = time.After(screenInterval)
		}
		select {
		case <-ctx.Done():
			return
		case <-changes:
		case <-timer:
			timer = nil
			maps.DeleteFunc(screened, func(_ int64, r roomState) bool { return r.isLive })
		}
	}
}

func (s *Screener) screen(ctx context.Context, r roomState) error {
	if err := s.Starter.opts.Store.Screen(ctx, r.stream, s.Now()); err != nil {
		return err
	}
	if r.isLive && !s.Starter.opts.Lives.IsLocal(media.LiveID(r.uuid)) {
		return nil
	}
	return s.Starter.resumeInBreak(ctx, media.LiveID(r.uuid))
}

// roomStates lists the streams that have a program.
func (s *Store) roomStates(ctx context.Context) ([]roomState, error) {
	return state.Get(ctx, state.TableReader(s.reader, beforeReviewsTable), func(q state.Querier) ([]roomState, error) {
		hasConsents, err := state.HasTable(ctx, q, consentTable)
		if err != nil {
			return nil, err
		}
		unclear := `NULL`
		if hasConsents {
			unclear = `(SELECT group_concat(talk) FROM talk_unclear_consent WHERE video_id = v.id AND NOT allowed)`
		}
		return state.List(ctx, q, "rooms to screen", func(row state.Row) (r roomState, err error) {
			err = row.Scan(&r.stream, &r.uuid, &r.version, &r.isLive)
			return r, err
		}, `SELECT v.id, v.uuid, concat_ws('/', p.revision, `+unclear+`,
				(SELECT max(number) FROM talk_mark WHERE video_id = v.id),
				(SELECT max(id) FROM session WHERE video_id = v.id),
				(SELECT count(*) FROM talk_refusal WHERE channel_id = v.channel_id),
				(SELECT count(*) FROM talk_doubt WHERE video_id = v.id AND NOT settled),
				(SELECT count(*) FROM talk_break WHERE video_id = v.id),
				(SELECT group_concat(recording) FROM session s CROSS JOIN replay_part ON session = s.uuid WHERE s.video_id = v.id)),
			EXISTS (SELECT 1 FROM session WHERE video_id = v.id AND end_at = 0)
			FROM talk_program p CROSS JOIN video v ON v.id = p.video_id`)
	})
}
