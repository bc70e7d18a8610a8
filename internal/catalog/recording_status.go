package catalog

import (
	"context"
	"math"

	"shoal/cluster/state"
)

// lifecycleTables is schema version 15, which records what must happen to media that no video uses.
// Triggers write each decision in the transaction that makes it, so a crash cannot separate them.
// Decisions never expire, because a disk can return after years.
//
//   - deleted_recording lists the sessions whose media must be erased. Its first INSERT recognizes
//     earlier deletions by their error texts.
//   - In the trigger replay_pending, a replay_privacy of 0 means the stream's own privacy.
//   - A session is "untracked" if a restore or a promotion ended it. untrackedErrors lists the error
//     texts of such sessions.
//   - session_continuation lists the rollovers. A rollover ends one session of a broadcast and begins
//     the next. The column "exact" is 1 if the earlier session's replay ends exactly there.
const lifecycleTables = `
CREATE TABLE deleted_recording (session TEXT PRIMARY KEY) STRICT, WITHOUT ROWID;
-- Earlier releases left a trace only of retention, and of deleting a replay that had rolled over.
INSERT INTO deleted_recording SELECT uuid FROM session WHERE end_at <> 0 AND save_replay AND replay = '' AND (
	uuid IN (SELECT previous FROM session_continuation) OR instr(error, 'the replay was older than') = 1 OR error IN (
		'the replays of this instance took more room than they may', ` +
	`'replays exceeded this instance''s storage limit', 'the disk was nearly full'));
CREATE TRIGGER recording_deleted AFTER DELETE ON recording BEGIN
	INSERT INTO deleted_recording VALUES (OLD.session) ON CONFLICT DO NOTHING;
END;
CREATE TRIGGER session_deleted AFTER DELETE ON session WHEN NOT EXISTS (SELECT 1 FROM recording WHERE session = OLD.uuid) BEGIN
	INSERT INTO deleted_recording VALUES (OLD.uuid) ON CONFLICT DO NOTHING;
END;
CREATE TRIGGER upload_deleted AFTER DELETE ON upload BEGIN
	INSERT INTO deleted_recording VALUES (OLD.session) ON CONFLICT DO NOTHING;
END;
CREATE TRIGGER upload_replaced AFTER UPDATE OF session ON upload WHEN OLD.session <> NEW.session BEGIN
	INSERT INTO deleted_recording VALUES (OLD.session) ON CONFLICT DO NOTHING;
END;

-- The audience that a broadcast's replay would have had, if its media was unavailable at the end.
CREATE TABLE pending_replay (
	session TEXT PRIMARY KEY REFERENCES session (uuid) ON DELETE CASCADE,
	privacy INTEGER NOT NULL,
	access INTEGER NOT NULL -- video.access of the stream
) STRICT, WITHOUT ROWID;
CREATE TRIGGER replay_pending AFTER UPDATE OF end_at ON session
WHEN OLD.end_at = 0 AND NEW.end_at <> 0 AND NEW.save_replay AND NEW.replay = '' AND NEW.error NOT IN ` + untrackedErrors + ` BEGIN
	INSERT INTO pending_replay SELECT NEW.uuid, CASE NEW.replay_privacy WHEN 0 THEN privacy ELSE NEW.replay_privacy END, access
		FROM video WHERE id = NEW.video_id;
END;

-- Sessions whose real end this catalog has not seen, because it comes from a backup or a lagging node.
CREATE TABLE untracked_session (session TEXT PRIMARY KEY, end_segment INTEGER) STRICT, WITHOUT ROWID;
INSERT INTO untracked_session (session) SELECT uuid FROM session WHERE error IN ` + untrackedErrors + `;
CREATE TRIGGER session_untracked AFTER UPDATE OF end_at ON session WHEN NEW.error IN ` + untrackedErrors + ` BEGIN
	INSERT INTO untracked_session (session) VALUES (NEW.uuid) ON CONFLICT DO NOTHING;
END;

-- Recovered videos that the admin has not noticed yet. Changing one of them acknowledges all.
CREATE TABLE recovered_video (video_id INTEGER PRIMARY KEY) STRICT;
CREATE TRIGGER recovered_video_edited AFTER UPDATE OF name, description, privacy, channel_id ON video
WHEN (OLD.name, OLD.description, OLD.privacy, OLD.channel_id) <> (NEW.name, NEW.description, NEW.privacy, NEW.channel_id)
	AND OLD.id IN recovered_video BEGIN
	DELETE FROM recovered_video;
END;
CREATE TRIGGER recovered_video_deleted AFTER DELETE ON video WHEN OLD.id IN recovered_video BEGIN
	DELETE FROM recovered_video;
END;

-- A replay from an earlier release may extend past its rollover, and must keep that length.
ALTER TABLE session_continuation ADD COLUMN exact INTEGER NOT NULL DEFAULT 1;
UPDATE session_continuation SET exact = 0;
`

// lifecycleStep is the schema version that added lifecycleTables.
const lifecycleStep = 15

// RecordingState says what the catalog expects of a session's media.
type RecordingState int

// The states of a recording.
const (
	RecordingUnknown   RecordingState = iota // the catalog has never seen the session
	RecordingOpen                            // its broadcast is running
	RecordingUploading                       // its upload is being processed, or has failed
	RecordingAwaited                         // its broadcast has ended and still lacks its replay
	RecordingSaved                           // a video uses it
	RecordingDiscarded                       // it was deleted, or was not to be saved
)

// NoEndSegment is the RecordingStatus.EndSegment of a session that did not roll over.
const NoEndSegment uint64 = math.MaxUint64

// RecordingStatus is what the catalog knows about a session's media.
type RecordingStatus struct {
	State      RecordingState
	Recording  Recording // set for RecordingSaved
	UploadNode string    // set for RecordingUploading
	// EndSegment is the first media sequence number that belongs to the next session.
	EndSegment uint64
	// Untracked is true if the session may have rolled over without the catalog's knowledge.
	Untracked bool
	// TracksDeletions is false during a rolling upgrade, when a deleted session is RecordingUnknown.
	TracksDeletions bool
}

// RecordingStatus returns the status of any session's media.
func (c *Catalog) RecordingStatus(ctx context.Context, session string) (RecordingStatus, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) (RecordingStatus, error) { return recordingStatus(ctx, q, session) })
}

func recordingStatus(ctx context.Context, q state.Querier, session string) (RecordingStatus, error) {
	status := RecordingStatus{EndSegment: NoEndSegment}
	migrated, err := state.HasTable(ctx, q, "deleted_recording")
	if err != nil {
		return status, err
	}
	var deleted bool
	status.TracksDeletions = migrated
	if migrated {
		// The columns say whether the media was deleted, which node is processing its upload, at which
		// segment it rolled over (NULL if it did not), and whether the catalog missed its end.
		var end *uint64
		err := q.QueryRowContext(ctx, `SELECT ?1 IN deleted_recording, coalesce((SELECT node FROM upload WHERE session = ?1), ''),
			coalesce((SELECT segment FROM session_continuation WHERE previous = ?1 AND exact),
			(SELECT end_segment FROM untracked_session WHERE session = ?1)),
			EXISTS (SELECT 1 FROM untracked_session WHERE session = ?1)`, session).
			Scan(&deleted, &status.UploadNode, &end, &status.Untracked)
		if err != nil {
			return status, state.RowError(err, "the status of a recording", ErrNotFound)
		}
		setIfPresent(&status.EndSegment, end)
	}
	status.Recording, err = recordingOf(ctx, q, session)
	// A video uses the recording, unless the query has failed, in which case err says so.
	if !isNotFound(err) {
		status.State = RecordingSaved
		return status, err
	}
	if !migrated {
		// Until the table untracked_session exists, the session's outcome has that information.
		outcome, err := ReadOutcome(ctx, q, session)
		if err != nil {
			return status, err
		}
		status.Untracked = outcome.Fault == FaultUntracked
	}
	// A deletion or an upload decides the state without the session, so err is tested after those.
	s, err := sessionBy(ctx, q, `s.uuid = ?`, session)
	switch {
	case deleted:
		status.State = RecordingDiscarded
	case status.UploadNode != "":
		status.State = RecordingUploading
	case isNotFound(err): // the state stays RecordingUnknown
	case err != nil:
		return status, err
	case s.End.IsZero():
		status.State = RecordingOpen
	case s.SaveReplay && s.Replay == "":
		status.State = RecordingAwaited
	default:
		status.State = RecordingDiscarded
	}
	return status, nil
}

// EachTrackedSession calls visit for every session of which the catalog would have seen a rollover,
// including deleted ones. It returns state.ErrNotYet during a rolling upgrade.
func (c *Catalog) EachTrackedSession(ctx context.Context, visit func(session string)) error {
	return c.reader.Read(ctx, func(q state.Querier) error {
		migrated, err := state.HasTable(ctx, q, "untracked_session")
		if err != nil {
			return err
		}
		if !migrated {
			return state.ErrNotYet
		}
		return state.Each(ctx, q, "sessions", func(r state.Row) error {
			session, err := state.ScanColumn[string](r)
			if err == nil {
				visit(session)
			}
			return err
		}, `SELECT uuid FROM (SELECT uuid FROM session UNION ALL SELECT session FROM deleted_recording)
			WHERE uuid NOT IN (SELECT session FROM untracked_session)`)
	})
}
