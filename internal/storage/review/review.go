// Package review lists the replays that wait for a person because they may contain a refused talk, and
// finishes such a review in one step: it trims the replay, and publishes it or keeps it private.
//
// Package talks stores the suspicions, and package catalog keeps a marked video private. See
// docs/design/events.md#reviews.
package review

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/event/talks"
)

// waiting is a replay that is private only because of a suspicion.
type waiting struct {
	recording string
	video     string // UUID
	roomID    int64  // 0 if the room was deleted
	room      reviewedRoom
	ownTalk   string
}

// waitingQuery selects the recordings that have a suspicion to review and an audience to return to, if
// they are talks or would be public anyway. A condition on the video v and the suspicion x follows.
const waitingQuery = `SELECT x.recording, v.uuid, coalesce(x.room, 0), coalesce(room.uuid, ''), coalesce(room.name, t.room, ''), x.own_talk
	FROM replay_suspicion x CROSS JOIN withheld_audience a ON a.recording = x.recording
	CROSS JOIN recording r ON r.session = x.recording CROSS JOIN video v ON v.id = r.video_id
	LEFT JOIN video room ON room.id = x.room LEFT JOIN talk_replay t ON t.video_id = v.id
	WHERE NOT x.reviewed AND (a.only_suspected OR iif(x.room IS NULL, t.room IS NOT NULL, x.own_talk <> ''))
		AND NOT EXISTS (SELECT 1 FROM replay_suspicion WHERE recording = x.recording AND talk <> '' AND talk = own_talk AND NOT lifted)
		AND `

// listWaiting returns the waiting replays that meet an SQL condition, oldest first.
func listWaiting(ctx context.Context, q state.Querier, condition string, args ...any) ([]waiting, error) {
	candidates, err := state.List(ctx, q, "waiting replays", func(row state.Row) (w waiting, err error) {
		err = row.Scan(&w.recording, &w.video, &w.roomID, &w.room.UUID, &w.room.Name, &w.ownTalk)
		return w, err
	}, waitingQuery+condition+` GROUP BY x.recording ORDER BY r.made, v.original, v.id`, args...)
	if err != nil {
		return nil, err
	}
	// Leave out the parts of breaks, and of refused talks that have yet to be screened.
	var all []waiting
	for _, w := range candidates {
		refused, err := talks.Refused(ctx, q, w.roomID)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(refused, w.ownTalk) {
			all = append(all, w)
		}
	}
	return all, nil
}

// span is a recording's trim. An end of 0 is that of the recording.
type span struct{ start, end time.Duration }

func readSpan(ctx context.Context, q state.Querier, recording string) (span, error) {
	return state.One(ctx, q, "trim", nil, func(row state.Row) (s span, err error) {
		err = row.Scan(&s.start, &s.end)
		return s, err
	}, `SELECT start_at, end_at FROM trim WHERE session = ?`, recording)
}

// readVersion returns a digest of what a reviewer sees. It is part of a Raft command.
func readVersion(ctx context.Context, q state.Querier, recording string) (string, error) {
	basis, err := catalog.ReviewBasis(ctx, q, recording)
	if err != nil {
		return "", err
	}
	trimmed, err := readSpan(ctx, q, recording)
	text := fmt.Append(nil, recording, " ", basis, " ", int64(trimmed.start), " ", int64(trimmed.end))
	return fmt.Sprintf("%.12x", sha256.Sum256(text)), err
}
