package replaylanguages

import (
	"context"

	"shoal/cluster/state"
	"shoal/internal/sys/effect"
)

const table = "deleted_language"

// Register adds the table and the command. The catalog and package trim must be registered first.
func Register(reg *state.Registry) {
	// A row outlives its recording, whose files may still be merged into one that has replaced it.
	const schema = `CREATE TABLE deleted_language (
		session TEXT NOT NULL,
		code TEXT NOT NULL,
		PRIMARY KEY (session, code)
	) STRICT, WITHOUT ROWID;`
	reg.AddSchema(state.Schema{Package: "replay_languages", Steps: []string{schema}})
	reg.AddSince(state.CommandSet070, deleteLanguage{})
}

// deleteLanguage is the Raft command that deletes a language from a recording.
type deleteLanguage struct {
	Session string `json:"session"`
	Code    string `json:"code"`
	Bytes   int64  `json:"bytes,omitempty"` // by which the recording shrinks
	// Video is the UUID of the replay. If an edit of the timeline has given it another recording
	// since the request, the language is deleted from that recording too.
	Video string `json:"video,omitempty"`
}

func (deleteLanguage) Kind() string { return "replaylanguages.delete/1" }

func (c *deleteLanguage) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Video, Withdraws: effect.Always, Offline: &effect.Offline{
		Target:    effect.Target{UUID: &c.Video},
		Unguarded: true,
	}}
}

func (c deleteLanguage) Apply(tx *state.Tx) (any, error) { return nil, c.Restrict(tx) }

// Restrict implements effect.Restrictor. An offline board may commit the command long after the
// request, so it also covers the recordings that edits have created meanwhile.
func (c deleteLanguage) Restrict(tx *state.Tx) error {
	if err := tx.RequireTable(table); err != nil {
		return err
	}
	successors, err := c.successors(tx)
	if err != nil {
		return err
	}
	if err := c.deleteFrom(tx, c.Session, c.Bytes); err != nil {
		return err
	}
	current, err := state.List(context.Background(), tx, "recordings", state.ScanColumn[string],
		`SELECT session FROM recording WHERE video_id = (SELECT id FROM video WHERE uuid = ?) ORDER BY position`, c.Video)
	if err != nil {
		return err
	}
	for _, session := range append(current, successors...) {
		if err := c.deleteFrom(tx, session, 0); err != nil {
			return err
		}
	}
	return nil
}

// successors lists the session and the recordings into which edits have copied its language. Such
// edits can happen while the command waits in an offline board's queue. The search stops at a
// recording whose language is already deleted, because later edits have not copied that language.
func (c deleteLanguage) successors(tx *state.Tx) ([]string, error) {
	ctx := context.Background()
	hasEdits, err := state.HasTable(ctx, tx, "replacement")
	if err != nil {
		return nil, err
	}
	if !hasEdits {
		return nil, nil
	}
	return state.List(ctx, tx, "successors", state.ScanColumn[string], `WITH RECURSIVE copy (session) AS (
			SELECT ?1 UNION SELECT r.successor FROM copy c CROSS JOIN replacement r ON r.session = c.session
			WHERE NOT EXISTS (SELECT 1 FROM deleted_language WHERE session = c.session AND code = ?2)
		) SELECT session FROM copy ORDER BY session`, c.Session, c.Code)
}

func (c deleteLanguage) deleteFrom(tx *state.Tx, session string, bytes int64) error {
	added, err := tx.Exec(`INSERT OR IGNORE INTO deleted_language VALUES (?, ?)`, session, c.Code)
	if err != nil {
		return err
	}
	if added == 0 { // it was deleted before
		return nil
	}
	if _, err := tx.Exec(`UPDATE recording SET bytes = max(bytes - ?, 0) WHERE session = ?`, bytes, session); err != nil {
		return err
	}
	// The trim's modification time is the version of what a recording shows. Raising it gives the
	// downloads a new version. It also makes the cluster refuse a pending edit whose new recordings
	// were copied with the language.
	_, err = tx.Exec(`INSERT INTO trim (session, section, modified, start_at, end_at, duration, description, description_start)
		SELECT session, '{}', ?2, 0, 0, duration, '', 0 FROM recording WHERE session = ?1
		ON CONFLICT (session) DO UPDATE SET modified = max(?2, modified + 1000)`, session, tx.Now().UnixMilli())
	return err
}
