package tracks

import (
	"context"
	"time"

	"shoal/cluster/state"
)

// Pause is a silent stretch inside a track that can be left out.
type Pause struct {
	Start time.Duration `json:"start"`
	Stop  time.Duration `json:"stop"`
}

// RegisterPauses adds the table and the command for Silence.Pauses. The catalog must be registered
// first.
func RegisterPauses(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "pauses", Steps: []string{pauseTable}})
	reg.AddSince(state.CommandSet060, setPauses{})
}

const pauseTable = `
CREATE TABLE track_pause (
	video_id INTEGER NOT NULL REFERENCES video ON DELETE CASCADE,
	start INTEGER NOT NULL, -- nanoseconds
	stop INTEGER NOT NULL,
	PRIMARY KEY (video_id, start)
) STRICT;`

// setPauses is the Raft command that stores the pauses for Store.SetSilence.
type setPauses struct {
	Video  string  `json:"video"`
	Pauses []Pause `json:"pauses"`
}

func (setPauses) Kind() string { return "tracks.pauses.set/1" }

func (c setPauses) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("track_pause"); err != nil {
		return nil, err
	}
	if _, err := tx.Exec(`DELETE FROM track_pause WHERE video_id = (SELECT id FROM video WHERE uuid = ?)`, c.Video); err != nil {
		return nil, err
	}
	for _, p := range c.Pauses {
		_, err := tx.Exec(`INSERT OR REPLACE INTO track_pause SELECT id, ?, ? FROM video WHERE uuid = ?`,
			int64(p.Start), int64(p.Stop), c.Video)
		if err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// readPauses returns the pauses of the videos v that meet a condition, by video and in order.
func readPauses(ctx context.Context, q state.Querier, condition string, arg int64) (map[int64][]Pause, error) {
	// The table is missing until all nodes are upgraded. If HasTable fails, exists is false too.
	if exists, err := state.HasTable(ctx, q, "track_pause"); !exists {
		return nil, err
	}
	pauses := map[int64][]Pause{}
	scan := func(r state.Row) error {
		var video int64
		var p Pause
		err := r.Scan(&video, &p.Start, &p.Stop)
		pauses[video] = append(pauses[video], p)
		return err
	}
	return pauses, state.Each(ctx, q, "pauses", scan, `SELECT v.id, s.start, s.stop
		FROM track_pause s CROSS JOIN video v ON `+isMeasured+` WHERE `+condition+` ORDER BY s.video_id, s.start`, arg)
}
