package catalog

import (
	"context"

	"shoal/cluster/state"
)

// deletionTables records why a video is gone. Its rows never expire.
//   - deleted_video lists the local videos that a person has deleted (privacy 9 is a remote video).
//   - freed_recording lists the replays that were deleted only to free space.
//   - spared_session lists the sessions that had no replay yet when their stream was deleted.
//     Deleting a session normally adds it to deleted_recording, so that its media is erased. The
//     trigger session_deleted skips the spared ones.
const deletionTables = `
CREATE TABLE deleted_video (uuid TEXT PRIMARY KEY) STRICT, WITHOUT ROWID;
CREATE TRIGGER video_deleted AFTER DELETE ON video WHEN OLD.privacy <> 9 BEGIN
	INSERT INTO deleted_video VALUES (OLD.uuid) ON CONFLICT DO NOTHING;
END;

CREATE TABLE freed_recording (
	session TEXT PRIMARY KEY,
	video TEXT NOT NULL -- UUID
) STRICT, WITHOUT ROWID;
CREATE INDEX freed_recording_video ON freed_recording (video);

-- Broadcasts that still awaited a replay of their own when their stream was deleted. They become
-- unknown, so their media is recovered as private. Deleting a channel or a user spares nothing.
CREATE TABLE spared_session (session TEXT PRIMARY KEY) STRICT, WITHOUT ROWID;
CREATE TRIGGER sessions_spared BEFORE DELETE ON video
WHEN EXISTS (SELECT 1 FROM channel WHERE id = OLD.channel_id) AND EXISTS (SELECT 1 FROM account WHERE id = OLD.account_id) BEGIN
	INSERT INTO spared_session SELECT uuid FROM session
		WHERE video_id = OLD.id AND save_replay AND replay = '' AND uuid NOT IN deleted_recording
			AND (id < (SELECT max(id) FROM session WHERE video_id = OLD.id) OR (SELECT permanent FROM live WHERE video_id = OLD.id))
		ON CONFLICT DO NOTHING;
	-- Their rollovers are forgotten with the stream, and must not be taken for uncommitted ones.
	INSERT INTO untracked_session SELECT k.previous, iif(k.exact, k.segment, NULL)
		FROM session s CROSS JOIN session_continuation k ON k.session = s.uuid
		WHERE s.video_id = OLD.id AND (k.session IN spared_session OR k.previous IN spared_session)
		ON CONFLICT DO NOTHING;
END;
DROP TRIGGER session_deleted;
CREATE TRIGGER session_deleted AFTER DELETE ON session
WHEN NOT EXISTS (SELECT 1 FROM recording WHERE session = OLD.uuid) AND OLD.uuid NOT IN spared_session BEGIN
	INSERT INTO deleted_recording VALUES (OLD.uuid) ON CONFLICT DO NOTHING;
END;`

// RegisterDeletions adds the records of deletions. Register must be called first.
func RegisterDeletions(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "deletions", Steps: []string{deletionTables}})
	reg.AddSince(state.CommandSet060, dropRecordingV2{})
}

// DeletionTables returns SQL for a WITH clause that defines the tables deleted_video and
// freed_recording. The real tables exist only once every node is upgraded. Until then, the clause
// defines empty ones, so that the same query works in both cases.
func DeletionTables(ctx context.Context, q state.Querier) (string, error) {
	exists, err := state.HasTable(ctx, q, "deleted_video")
	if exists {
		return `deleted_video AS NOT MATERIALIZED (SELECT * FROM main.deleted_video),
			freed_recording AS NOT MATERIALIZED (SELECT * FROM main.freed_recording)`, nil
	}
	return `deleted_video (uuid) AS (SELECT '' WHERE 0), freed_recording (session, video) AS (SELECT '', '' WHERE 0)`, err
}

// dropRecordingV2 deletes a replay to free space, like dropRecording. It also lists the replay in
// freed_recording, so that the deletion is not mistaken for a person's decision.
type dropRecordingV2 struct{ dropRecording }

func (dropRecordingV2) Kind() string { return "catalog.recording.drop/2" }

func (cmd dropRecordingV2) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("freed_recording"); err != nil {
		return nil, err
	}
	_, err := tx.Exec(`INSERT OR REPLACE INTO freed_recording
		SELECT r.session, v.uuid FROM video v CROSS JOIN recording r ON r.video_id = v.id WHERE v.uuid = ? AND NOT v.is_live`, cmd.UUID)
	if err != nil {
		return nil, err
	}
	if _, err := cmd.dropRecording.Apply(tx); err != nil {
		return nil, err
	}
	// The trigger video_deleted has just recorded the replay as deleted by a person. Undo that.
	_, err = tx.Exec(`DELETE FROM deleted_video WHERE uuid = ?1 AND uuid IN (SELECT video FROM freed_recording WHERE video = ?1)`, cmd.UUID)
	return nil, err
}

// FreeReplayTx is Catalog.DropRecording as a step of a Raft command.
func FreeReplayTx(tx *state.Tx, video string) error {
	_, err := dropRecordingV2{dropRecording{UUID: video}}.Apply(tx)
	return err
}
