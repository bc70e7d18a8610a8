package talks

import (
	"context"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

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

// StoredSuspicion is a Suspicion with what has become of it.
type StoredSuspicion struct {
	Suspicion
	Reviewed bool
	Lifted   bool // the talk is no longer refused
	Marks    bool // it is a reason for catalog.Video.MayContainRefusedTalk
}

// Suspicions lists those of a recording, by talk.
func Suspicions(ctx context.Context, q state.Querier, recording string) ([]StoredSuspicion, error) {
	return listSuspicions(ctx, q, `recording = ?`, recording)
}

func listSuspicions(ctx context.Context, q state.Querier, condition string, arg any) ([]StoredSuspicion, error) {
	migrated, err := state.HasTable(ctx, q, ReviewsTable)
	if !migrated {
		return nil, err
	}
	return state.List(ctx, q, "suspicions", func(row state.Row) (s StoredSuspicion, err error) {
		err = row.Scan(&s.Recording, &s.Talk, &s.Edge, &s.Reviewed, &s.Lifted, &s.Marks)
		return s, err
	}, `SELECT recording, talk, edge, reviewed, lifted, marks FROM replay_suspicion WHERE `+condition+` ORDER BY recording, talk`, arg)
}

// addSuspicions replaces what a stream's parts say about refused talks with their suspicions, once those
// are stored.
func addSuspicions(ctx context.Context, q state.Querier, stream int64, parts []Part) error {
	migrated, err := state.HasTable(ctx, q, ReviewsTable)
	if !migrated {
		return err
	}
	all, err := listSuspicions(ctx, q, `room = ? AND NOT lifted`, stream)
	byRecording := map[string][]StoredSuspicion{}
	for _, s := range all {
		byRecording[s.Recording] = append(byRecording[s.Recording], s)
	}
	for i := range parts {
		p := &parts[i]
		suspicions := byRecording[p.Recording]
		if p.Video == "" {
			suspicions = byRecording[p.Session]
		} else {
			p.Unrecorded = nil
		}
		for _, s := range suspicions {
			if !s.Marks {
				p.Reviewed = append(p.Reviewed, s.Talk)
			} else if !slices.Contains(p.Unrecorded, s.Talk) {
				p.Unrecorded = append(p.Unrecorded, s.Talk)
			}
		}
	}
	return err
}

// The functions below are steps of Raft commands, so their effects must not change once released.

// suspectTx stores a suspicion, and makes the recording's replay private, whether or not that exists
// yet. It does nothing if the suspicion is stored already, because a person may have published the
// replay since. Otherwise it also suspects the recordings that have been made from this one.
func suspectTx(tx *state.Tx, s Suspicion) error {
	isStored, err := state.Value[bool](context.Background(), tx, "suspicion",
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
	if err := catalog.SuspendReplayTx(tx, s.Recording); err != nil {
		return err
	}
	return suspectCopies(tx, s)
}

// copyQueries find the recordings that have media of recording ?1, and whether they share its place on
// the timeline. They come from an edit, a split by codec, or a station's episode.
var copyQueries = []struct{ table, query string }{
	{"replacement", `SELECT successor, 0 FROM replacement WHERE session = ?1 ORDER BY 1`},
	{"trim", `SELECT session, 1 FROM trim WHERE instr(section, '"origin":') AND section ->> 'origin' = ?1 ORDER BY 1`},
	{"excerpt_source", `SELECT DISTINCT u.session, 0 FROM excerpt_source e CROSS JOIN upload u ON u.video_id = e.video_id
		WHERE e.session = ?1 ORDER BY 1`},
}

func suspectCopies(tx *state.Tx, s Suspicion) error {
	ctx := context.Background()
	type copied struct {
		recording  string
		isSplitOff bool
	}
	var copies []copied
	for _, source := range copyQueries {
		exists, err := state.HasTable(ctx, tx, source.table)
		if err != nil {
			return err
		}
		if !exists {
			continue
		}
		found, err := state.List(ctx, tx, "copies of a recording", func(row state.Row) (c copied, err error) {
			err = row.Scan(&c.recording, &c.isSplitOff)
			return c, err
		}, source.query, s.Recording)
		if err != nil {
			return err
		}
		copies = append(copies, found...)
	}
	for _, c := range copies {
		if err := suspectTx(tx, Suspicion{Recording: c.recording, Talk: s.Talk, Edge: s.Edge}); err != nil {
			return err
		}
		_, err := tx.Exec(`UPDATE replay_review SET origin = ? WHERE recording = ? AND ?`, s.Recording, c.recording, c.isSplitOff)
		if err != nil {
			return err
		}
	}
	return nil
}

// ReplaceSuspicionsTx sets the suspicions of a recording that an edit has made or changed. It makes the
// video private if one of them is not reviewed.
func ReplaceSuspicionsTx(tx *state.Tx, recording string, all []StoredSuspicion) error {
	migrated, err := state.HasTable(context.Background(), tx, ReviewsTable)
	if !migrated {
		return err
	}
	if _, err := tx.Exec(`DELETE FROM replay_review WHERE recording = ?`, recording); err != nil {
		return err
	}
	for _, s := range all {
		_, err := tx.Exec(`INSERT INTO replay_review (recording, talk, edge, reviewed) VALUES (?, ?, ?, ?)`,
			recording, s.Talk, s.Edge, s.Reviewed)
		if err != nil {
			return err
		}
	}
	if !slices.ContainsFunc(all, func(s StoredSuspicion) bool { return !s.Reviewed }) {
		return nil
	}
	return catalog.SuspendReplayTx(tx, recording)
}

// ShareSuspicionsTx gives a recording that was split off by codec the suspicions and the withheld audience
// of its origin.
func ShareSuspicionsTx(tx *state.Tx, origin, recording string) error {
	migrated, err := state.HasTable(context.Background(), tx, ReviewsTable)
	if !migrated {
		return err
	}
	_, err = tx.Exec(`INSERT OR REPLACE INTO replay_review
		SELECT ?2, talk, edge, reviewed, coalesce(origin, ?1) FROM replay_review WHERE recording = ?1`, origin, recording)
	if err != nil {
		return err
	}
	audience, err := catalog.ReadWithheldAudience(context.Background(), tx, origin)
	if err != nil {
		return err
	}
	return catalog.SetWithheldAudienceTx(tx, recording, audience)
}
