package catalog

import (
	"context"
	"time"

	"shoal/cluster/state"
)

// On a stream's timeline, a user can split, join and cut its replays anew. Package trim has the Raft
// command for that edit, and calls this file's functions whose names end in Tx to change the catalog.
// Their effects must therefore not change once they are released.

// joinedTable remembers the replays that were joined into another, so that their links keep working.
const joinedTable = `
CREATE TABLE joined_video (
	uuid TEXT PRIMARY KEY, -- of a video that no longer exists
	video_id INTEGER NOT NULL REFERENCES video ON DELETE CASCADE, -- where its media went
	privacy INTEGER NOT NULL -- that it had
) STRICT, WITHOUT ROWID;
CREATE INDEX joined_video_target ON joined_video (video_id);`

// RegisterJoins adds the table for JoinReplayTx.
func RegisterJoins(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "joined", Steps: []string{joinedTable}})
}

// DatedName returns the default name of a stream's replay that starts at a time.
func DatedName(stream string, start time.Time) string { return datedName(stream, start.UTC()) }

// ReplayRevision is a change that can only narrow a replay's audience.
type ReplayRevision struct {
	Name, Description *string
	Original          *int64 // Unix milliseconds
	Private           bool
	NoDownload        bool
}

// ReviseReplayTx changes a replay.
func ReviseReplayTx(tx *state.Tx, video string, r ReplayRevision) error {
	update := updateVideo{UUID: video, Description: r.Description, Original: r.Original}
	if r.Name != nil {
		update.Name = new(truncateUTF16(*r.Name, maxVideoName))
	}
	if r.Private {
		update.Privacy = new(Private)
	}
	if r.NoDownload {
		update.Download = new(false)
	}
	_, err := update.Apply(tx)
	return err
}

// VideoOfRecordingTx is like Catalog.VideoOfRecording.
func VideoOfRecordingTx(tx *state.Tx, session string) (Video, error) {
	return videoOfRecording(context.Background(), tx, session)
}

// CopyReplayTx creates a private video with a replay's details and no recording, and returns its ID.
func CopyReplayTx(tx *state.Tx, replay Video, video string) (int64, error) {
	v := replay
	v.ID, v.UUID, v.Alias, v.Views, v.Access, v.Poster = 0, video, "", 0, 0, 0
	v.Privacy, v.Created, v.Updated = Private, tx.Now(), tx.Now()
	if err := writeVideo(tx, &v); err != nil {
		return 0, err
	}
	if err := inheritPrivacyLimit(tx, replay.ID, v.ID); err != nil {
		return 0, err
	}
	return v.ID, writeTags(tx, &v)
}

// AddRecordingTx gives a video the recording r, which was copied together from source recordings.
// firstSource is the session of the first source. r inherits that source's creation time, so that
// an edit does not postpone the deletion of old replays.
func AddRecordingTx(tx *state.Tx, video int64, r Recording, firstSource string) error {
	_, err := tx.Exec(`INSERT INTO recording
		(session, video_id, account_id, position, made, duration, bytes, width, height, rate, has_video, has_audio)
		SELECT ?, v.id, v.account_id, 0, r.made, ?, ?, ?, ?, ?, ?, ? FROM video v, recording r WHERE v.id = ? AND r.session = ?`,
		r.Session, int64(r.Duration), r.Bytes, r.Width, r.Height, r.Rate, r.HasVideo, r.HasAudio, video, firstSource)
	if err != nil {
		return err
	}
	_, err = tx.Exec(`UPDATE video SET aspect = ? WHERE id = ?`, r.aspect(), video)
	return err
}

// JoinReplayTx deletes the replay from, whose media has moved to the replay into. The latter takes
// over the deleted replay's views, sessions and URL.
func JoinReplayTx(tx *state.Tx, from, into *Video) error {
	for _, statement := range []string{
		`UPDATE video SET views = views + (SELECT views FROM video WHERE id = ?1) WHERE id = ?2`,
		`UPDATE session SET replay = (SELECT uuid FROM video WHERE id = ?2)
			WHERE replay = (SELECT uuid FROM video WHERE id = ?1) AND replay <> ''`,
		`UPDATE joined_video SET video_id = ?2 WHERE video_id = ?1`,
		`INSERT OR REPLACE INTO joined_video SELECT uuid, ?2, privacy FROM video WHERE id = ?1`,
	} {
		if _, err := tx.Exec(statement, from.ID, into.ID); err != nil {
			return err
		}
	}
	if err := inheritPrivacyLimit(tx, from.ID, into.ID); err != nil {
		return err
	}
	return removeVideo(tx, from, "")
}
