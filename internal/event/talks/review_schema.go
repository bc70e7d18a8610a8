package talks

import (
	"context"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// ReviewsTable exists once every node keeps the replays next to a refused talk for a review.
const ReviewsTable = "replay_review"

// reviewTables stores each Suspicion under the UUID of a recording (recording.session), so that it
// can be stored before the replay exists, and outlasts the room.
const reviewTables = `
CREATE TABLE replay_review (
	recording TEXT NOT NULL,
	talk TEXT NOT NULL,
	edge TEXT NOT NULL,
	reviewed INTEGER NOT NULL DEFAULT 0,
	PRIMARY KEY (recording, talk)
) STRICT, WITHOUT ROWID;`

// RegisterReviews adds the table of suspicions.
func RegisterReviews(reg *state.Registry) {
	reg.AddStep(state.StepReviews, reviewTables)
}

// Edge says where in a recording a refused talk may be.
type Edge string

// The values of an Edge are stored.
const (
	AtStart  Edge = "start"
	AtEnd    Edge = "end"
	Anywhere Edge = "anywhere" // at either edge or in between
)

// Suspicion says that a recording may contain a refused talk. It is included in a Raft command, so its
// encoding must not change.
type Suspicion struct {
	Recording string `json:"recording"` // UUID; that of its session, unless the replay was cut anew
	Talk      string `json:"talk"`      // the refused talk's ID, or "" if that is unknown
	Edge      Edge   `json:"edge"`
}

// suspectTx stores a suspicion as a step of a Raft command, and makes the recording's replay private,
// whether or not that exists yet. It does nothing if the suspicion is stored already, because a person
// may have published the replay since.
func suspectTx(tx *state.Tx, s Suspicion) error {
	ctx := context.Background()
	isStored, err := state.Value[bool](ctx, tx, "suspicion",
		`SELECT EXISTS (SELECT 1 FROM replay_review WHERE recording = ? AND talk = ? AND edge IN (?, 'anywhere'))`,
		s.Recording, s.Talk, s.Edge)
	if err != nil {
		return err
	}
	if isStored {
		return nil
	}
	_, err = tx.Exec(`INSERT INTO replay_review (recording, talk, edge) VALUES (?, ?, ?)
		ON CONFLICT DO UPDATE SET edge = 'anywhere', reviewed = 0`, s.Recording, s.Talk, s.Edge)
	if err != nil {
		return err
	}
	if err := catalog.WithholdReplayTx(tx, s.Recording); err != nil {
		return err
	}
	video, err := state.One(ctx, tx, "replay", nil, state.ScanColumn[string],
		`SELECT v.uuid FROM recording r CROSS JOIN video v ON v.id = r.video_id WHERE r.session = ?`, s.Recording)
	if err != nil {
		return err
	}
	if video == "" {
		return nil
	}
	return catalog.ReviseReplayTx(tx, video, catalog.ReplayRevision{Private: true})
}
