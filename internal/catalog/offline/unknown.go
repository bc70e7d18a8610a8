package offline

import (
	"cmp"
	"context"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// A venue's node (a board) can record sessions while it is cut off from the cluster. It queues its
// commands as entries, and the cluster later applies them in a merge. If the merge refuses the
// entry that begins a session, the session is "unknown": the catalog has no row for it. The board
// later finds the session's media on its disk and recovers it as a private video.
//
// This file carries over to that video what the user did on the board: the replay's title, or its
// deletion.
//
// Media that continues a session after a rollover is normally treated as part of that session if
// the catalog has missed the rollover. Marking the earlier session as "untracked" prevents that, so
// that the later media is recovered as a video of its own.

// titleTables gives a recovered video the title that its replay had on the board. The table holds
// the title until the recovery inserts the session's row in the table upload. The trigger then
// renames the video and forgets the title.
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

// keepUnknown is called after the merge has refused an entry. If the entry ends a session, it saves
// the title for the video that will be recovered. If the entry changes a replay, it applies the
// change to that future video. It returns the refusal to show to the user, and err if the database
// has failed.
func (m *merge) keepUnknown(e entry, refusal error) (reported, err error) {
	// The table offline_title is created together with stagedTable, once every node runs Shoal
	// 0.6.0 or later. Until then, do nothing, as the older nodes do.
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
		// The replay's title is the one that the command names, or else the stream's title.
		r, _ := ruleOf(e.command)
		if err := m.saveTitle(ended, cmp.Or(r.ReplayName, e.Title)); err != nil {
			return nil, err
		}
	}
	if ended != "" && begun != "" {
		// The entry is a rollover. The query tests whether the ended session's recording was
		// deleted, or whether the session has ended (end_at <> 0) without saving a replay. If so,
		// mark the session as untracked, so that the next session's media is not discarded with it.
		_, err = m.tx.Exec(`INSERT INTO untracked_session (session) SELECT ?1 WHERE ?1 IN deleted_recording
			OR EXISTS (SELECT 1 FROM session WHERE uuid = ?1 AND end_at <> 0 AND NOT save_replay) ON CONFLICT DO NOTHING`, ended)
	}
	if err != nil {
		return refusal, err
	}
	// Keep the original refusal in two cases: the entry begins no session, or another node has
	// taken over the broadcast, which errTakenOver already explains. Otherwise the cluster has
	// refused the start of a session, so tell the user where its recording will be.
	if begun == "" || refusal == errTakenOver {
		return refusal, nil
	}
	return errKeptPrivate, nil
}

// followReplay handles a refused change to a replay that the cluster may not have. If the user has
// deleted the replay, it discards the media. Otherwise it updates the saved title, if there is one.
// It does nothing if the entry's video has no recording.
func (m *merge) followReplay(e entry) error {
	session := e.Basis.Session
	if session == "" {
		return nil
	}
	// The limits are the audiences that the command has left on the board. They include a deletion.
	for _, limit := range e.Basis.Limits {
		if limit.Deleted && limit.Session == session {
			return m.discard(session)
		}
	}
	_, err := m.tx.Exec(`UPDATE offline_title SET title = ?2 WHERE session = ?1 AND ?2 <> ''`, session, e.Title)
	return err
}

// discard records that the media of an unknown session must be erased, and forgets its title. It
// also marks the session as untracked, so that the media of the following sessions is kept.
func (m *merge) discard(session string) error {
	if _, err := m.tx.Exec(`DELETE FROM offline_title WHERE session = ?`, session); err != nil {
		return err
	}
	if err := catalog.UntrackSessionTx(m.tx, session); err != nil {
		return err
	}
	return catalog.DiscardSessionTx(m.tx, session)
}

// saveTitle stores the title for the video that will be recovered from a session. It does nothing
// if the title is empty, or if the session is not unknown: the catalog has the session or its
// recording, or knows that the recording was deleted.
func (m *merge) saveTitle(session, title string) error {
	_, err := m.tx.Exec(`INSERT OR REPLACE INTO offline_title SELECT ?1, ?2 WHERE ?2 <> ''
		AND ?1 NOT IN (SELECT uuid FROM session)
		AND ?1 NOT IN (SELECT session FROM recording) AND ?1 NOT IN deleted_recording`,
		session, title)
	return err
}
