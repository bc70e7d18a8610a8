package offline

import (
	"cmp"
	"context"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// A session that the cluster refuses stays unknown to the catalog, and its node recovers the media as
// a private video. This file has what a merge does for that media once no node is older than 0.6.0.

// titleTables gives a recovered video the title that its replay had on the board.
const titleTables = `
CREATE TABLE offline_title (session TEXT PRIMARY KEY, title TEXT NOT NULL) STRICT, WITHOUT ROWID;
CREATE TRIGGER offline_title_used AFTER INSERT ON upload WHEN NEW.session IN (SELECT session FROM offline_title) BEGIN
	UPDATE video SET name = (SELECT title FROM offline_title WHERE session = NEW.session) WHERE id = NEW.video_id;
	DELETE FROM offline_title WHERE session = NEW.session;
END;`

var errKeptPrivate = &state.Refusal{
	Code: "constraint",
	Text: "The stream was changed or deleted on another server. " +
		"The recording is kept as a private video in the first administrator's channel.",
}

// keepUnknown is called after an entry was refused. It keeps the title of the recording that the
// node will recover, or applies a later change to it. It returns the refusal to show to the user.
func (m *merge) keepUnknown(e entry, refusal error) (reported, err error) {
	upgraded, err := state.HasTable(context.Background(), m.tx, stagedTable)
	if err != nil {
		return refusal, err
	}
	if !upgraded {
		return refusal, nil
	}
	ended, begun := e.sessions()
	// An entry that neither ends nor begins a session may have changed the session's replay.
	if ended == "" && begun == "" {
		return refusal, m.followReplay(e)
	}
	if ended != "" {
		r, _ := ruleOf(e.command)
		if err := m.saveTitle(ended, cmp.Or(r.ReplayName, e.Title)); err != nil {
			return nil, err
		}
	}
	if ended != "" && begun != "" {
		// The entry is a rollover. If the ended session has no replay, mark it as untracked, so
		// that the next session's media is recovered on its own instead of being discarded with it.
		_, err = m.tx.Exec(`INSERT INTO untracked_session (session) SELECT ?1 WHERE ?1 IN deleted_recording
			OR EXISTS (SELECT 1 FROM session WHERE uuid = ?1 AND end_at <> 0 AND NOT save_replay) ON CONFLICT DO NOTHING`, ended)
	}
	if err != nil {
		return refusal, err
	}
	// If the cluster has refused the start of a session, tell the user where its recording will be.
	if begun == "" || refusal == errTakenOver {
		return refusal, nil
	}
	return errKeptPrivate, nil
}

// followReplay applies the deletion or the new title of a replay that the cluster does not have.
func (m *merge) followReplay(e entry) error {
	session := e.Basis.Session
	if session == "" {
		return nil
	}
	for _, limit := range e.Basis.Limits {
		if limit.Deleted && limit.Session == session {
			return m.discard(session)
		}
	}
	_, err := m.tx.Exec(`UPDATE offline_title SET title = ?2 WHERE session = ?1 AND ?2 <> ''`, session, e.Title)
	return err
}

// discard erases the media of an unknown session, but not that of the sessions that follow it.
func (m *merge) discard(session string) error {
	if _, err := m.tx.Exec(`DELETE FROM offline_title WHERE session = ?`, session); err != nil {
		return err
	}
	if err := catalog.UntrackSessionTx(m.tx, session); err != nil {
		return err
	}
	return catalog.DiscardSessionTx(m.tx, session)
}

func (m *merge) saveTitle(session, title string) error {
	_, err := m.tx.Exec(`INSERT OR REPLACE INTO offline_title SELECT ?1, ?2 WHERE ?2 <> ''
		AND ?1 NOT IN (SELECT uuid FROM session)
		AND ?1 NOT IN (SELECT session FROM recording) AND ?1 NOT IN deleted_recording`,
		session, title)
	return err
}
