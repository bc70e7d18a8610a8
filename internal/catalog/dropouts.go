package catalog

import (
	"context"

	"shoal/cluster/state"
	"shoal/internal/sys/effect"
)

// A dropout is a time during a radio station's live show in which the presenter's source is missing, so
// that the station's fallback music plays instead. That music is recorded apart from the show.

// dropoutTable links the replay of that music to the show's session. The replay has no session row
// of its own, because the show's session was still open while the music played.
const dropoutTable = `
CREATE TABLE dropout_replay (
	video_id INTEGER PRIMARY KEY REFERENCES video ON DELETE CASCADE,
	session_id INTEGER NOT NULL REFERENCES session ON DELETE CASCADE
) STRICT;
CREATE INDEX dropout_replay_session ON dropout_replay (session_id);`

// RegisterDropouts adds the table and the command for SaveDropouts. Register must be called first.
func RegisterDropouts(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "dropouts", Steps: []string{dropoutTable}})
	reg.AddSince(state.CommandSet070, saveDropouts{})
}

// DropoutTable returns SQL for a WITH clause that defines the table dropout_replay. The real table
// exists only once every node is upgraded. Until then, the clause defines an empty one.
func DropoutTable(ctx context.Context, q state.Querier) (string, error) {
	exists, err := state.HasTable(ctx, q, "dropout_replay")
	if exists {
		return `dropout_replay AS NOT MATERIALIZED (SELECT * FROM main.dropout_replay)`, nil
	}
	return `dropout_replay (video_id, session_id) AS (SELECT 0, 0 WHERE 0)`, err
}

// SaveDropouts creates a private replay from r, the recording of the fallback music. show is the
// UUID of the show's session. It returns a nil video if r already has a video or was deleted. The
// error is ErrNotFound for an unknown show, and state.ErrNotYet during a rolling upgrade.
func (c *Catalog) SaveDropouts(ctx context.Context, show string, r Recording) (*Video, error) {
	cmd := saveDropouts{Show: show, Session: r.Session, Video: newUUID(), Recording: r.data()}
	return state.Do[*Video](ctx, state.TableProposer(c.proposer, c.reader, "dropout_replay"), cmd)
}

type saveDropouts struct {
	Show      string        `json:"show"`    // UUID of the show's session
	Session   string        `json:"session"` // UUID under which the music is stored
	Video     string        `json:"video"`   // UUID for the replay
	Recording recordingData `json:"recording"`
}

func (saveDropouts) Kind() string { return "catalog.dropouts.save/1" }

func (*saveDropouts) Declare() effect.Declaration {
	return effect.Online(effect.Recording, effect.Never)
}

func (cmd saveDropouts) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("dropout_replay"); err != nil {
		return nil, err
	}
	ctx := context.Background()
	status, err := recordingStatus(ctx, tx, cmd.Session)
	if err != nil {
		return nil, err
	}
	if status.State != RecordingUnknown { // it has a video already, or was deleted
		return (*Video)(nil), nil // the typed nil matches the result type
	}
	show, err := sessionBy(ctx, tx, `s.uuid = ?`, cmd.Show)
	if err != nil {
		return nil, err
	}
	v, err := videoByUUID(ctx, tx, show.Video)
	if err != nil {
		return nil, err
	}
	// Copy the stream without its ID, alias, views, access version and thumbnail.
	v.ID, v.UUID, v.Alias, v.Views, v.Access, v.Poster = 0, cmd.Video, "", 0, 0, 0
	v.Name, v.Created = datedName(v.Name, show.Start), tx.Now()
	// No session ends here. The command is built only for its methods that create a replay.
	end := endSession{At: max(state.Millis(show.End), state.Millis(show.Start)), Recording: &cmd.Recording}
	end.publishReplay(tx, &v, Private)
	if err := writeVideo(tx, &v); err != nil {
		return nil, err
	}
	if err := end.insertRecording(tx, &v, Session{UUID: cmd.Session}, nil); err != nil {
		return nil, err
	}
	_, err = tx.Exec(`INSERT INTO dropout_replay VALUES (?, ?)`, v.ID, show.ID)
	return &v, err
}
