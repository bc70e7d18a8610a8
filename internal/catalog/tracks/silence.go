package tracks

import (
	"context"
	"time"

	"shoal/cluster/state"
)

// Silence is how much can be left out of a track. It is zero unless it was measured.
type Silence struct {
	Leading, Trailing time.Duration
	Pauses            []Pause // in order
}

// IsZero reports whether nothing can be left out.
func (s Silence) IsZero() bool { return s.Leading == 0 && s.Trailing == 0 && len(s.Pauses) == 0 }

// RegisterSilence adds the table and the command for Silence. The catalog must be registered first.
func RegisterSilence(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "silence", Steps: []string{silenceTable}})
	reg.AddSince(state.CommandSet050, setSilence{})
}

const silenceTable = `
CREATE TABLE silence (
	video_id INTEGER PRIMARY KEY REFERENCES video ON DELETE CASCADE,
	leading INTEGER NOT NULL, -- nanoseconds
	trailing INTEGER NOT NULL
) STRICT;`

// setSilence is the Raft command behind Store.SetSilence.
type setSilence struct {
	Video    string `json:"video"`
	Leading  int64  `json:"leading"`
	Trailing int64  `json:"trailing"`
}

func (setSilence) Kind() string { return "tracks.silence.set/1" }

func (c setSilence) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("silence"); err != nil {
		return nil, err
	}
	_, err := tx.Exec(`INSERT OR REPLACE INTO silence SELECT id, ?, ? FROM video WHERE uuid = ?`, c.Leading, c.Trailing, c.Video)
	return nil, err
}

// SetSilence stores an upload's silence. It returns state.ErrNotYet until all nodes are upgraded.
func (s *Store) SetSilence(ctx context.Context, video string, silence Silence) error {
	_, err := s.proposer.Propose(ctx, setSilence{Video: video, Leading: int64(silence.Leading), Trailing: int64(silence.Trailing)})
	if err == nil && len(silence.Pauses) > 0 {
		_, err = s.proposer.Propose(ctx, setPauses{Video: video, Pauses: silence.Pauses})
	}
	return err
}

// isMeasured is the SQL condition that joins a video v to its silence s. It excludes a trimmed
// video, which is shorter than its recording: the silence was measured at the original ends, so
// skipping it would cut audio off the trimmed video.
const isMeasured = `s.video_id = v.id AND v.duration >= (SELECT sum(duration) FROM recording WHERE video_id = s.video_id)`

// Silence returns the silence of a video.
func (s *Store) Silence(ctx context.Context, video int64) (silence Silence, err error) {
	scan := func(r state.Row) error { return r.Scan(&silence.Leading, &silence.Trailing) }
	err = state.TableReader(s.reader, "silence").Read(ctx, func(q state.Querier) error {
		pauses, err := readPauses(ctx, q, `s.video_id = ?`, video)
		if err != nil {
			return err
		}
		silence.Pauses = pauses[video]
		return state.Each(ctx, q, "silence", scan,
			`SELECT leading, trailing FROM video v JOIN silence s ON `+isMeasured+` WHERE v.id = ?`, video)
	})
	return silence, err
}

// silenceJoin returns the SQL that joins videos v to their silence s, even before the table exists.
func silenceJoin(ctx context.Context, q state.Querier) (string, error) {
	exists, err := state.HasTable(ctx, q, "silence")
	if !exists {
		return ` LEFT JOIN (SELECT 0 AS leading, 0 AS trailing) s`, err
	}
	return ` LEFT JOIN silence s ON ` + isMeasured, err
}
