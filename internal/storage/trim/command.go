package trim

import (
	"database/sql"
	"errors"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// Register adds the table and the commands. The catalog must be registered first.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "trim", Steps: []string{tables}})
	reg.AddSince(state.CommandSetSecondRelease, setTrim{})
	reg.AddSince(state.CommandSet030, splitReplay{})
	reg.AddSince(state.CommandSet040, moveCut{})
}

// tables is the schema. A row is kept when its trim is undone, so that the video's modification
// time never decreases.
//
// The catalog updates a video's duration when a longer replica is found. For a trimmed video, where
// start_at + end_at > 0, the trigger sets the duration back to the trimmed one.
// Splitter.followGrowth later computes the new trimmed duration.
const tables = `
CREATE TABLE trim (
	session TEXT PRIMARY KEY REFERENCES recording ON DELETE CASCADE,
	section TEXT NOT NULL, -- JSON
	modified INTEGER NOT NULL,
	start_at INTEGER NOT NULL,
	end_at INTEGER NOT NULL,
	duration INTEGER NOT NULL,
	description TEXT NOT NULL,
	description_start INTEGER NOT NULL
) STRICT;

CREATE TRIGGER trim_duration AFTER UPDATE OF duration ON video WHEN NEW.duration <> OLD.duration BEGIN
	UPDATE video SET duration = t.duration FROM recording r JOIN trim t ON t.session = r.session
		WHERE video.id = NEW.id AND r.video_id = NEW.id AND t.start_at + t.end_at > 0 AND t.duration <> NEW.duration;
END;`

// setTrim is the Raft command that stores a trim, and updates everything in the catalog that
// depends on it.
type setTrim struct {
	Session  string        `json:"session"`
	Section  string        `json:"section"`
	Start    time.Duration `json:"start"`
	End      time.Duration `json:"end"`
	Duration time.Duration `json:"duration"`

	// The video's description is set to NewDescription only if it still equals OldDescription.
	// BaseDescription and BaseStart are stored for Trim.base.
	OldDescription  string        `json:"oldDescription"`
	NewDescription  string        `json:"newDescription"`
	BaseDescription string        `json:"baseDescription"`
	BaseStart       time.Duration `json:"baseStart"`

	// DropThumbnails are the thumbnails to replace, as pairs of video ID and version.
	DropThumbnails [][2]int64 `json:"dropThumbnails,omitempty"`
}

func (setTrim) Kind() string { return "trim.set/1" }

// Apply stores the trim. If the video then shows what a reviewer has cut away, it waits for a review again.
func (c setTrim) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("trim"); err != nil {
		return nil, err
	}
	var old setTrim
	err := tx.QueryRow(`SELECT start_at, end_at FROM trim WHERE session = ?`, c.Session).Scan(&old.Start, &old.End)
	if err := state.RowError(err, "trim", nil); err != nil {
		return nil, err
	}
	if err := c.store(tx); err != nil {
		return nil, err
	}
	return nil, catalog.ReopenReviewTx(tx, c.Session, c.Start < old.Start, endsEarlier(old.End, c.End))
}

// endsEarlier compares the ends of two trims. An end of 0 is that of the recording.
func endsEarlier(end, other time.Duration) bool { return end > 0 && (other == 0 || end < other) }

// Change is a planned trim that another package's Raft command applies.
type Change struct{ setTrim }

// HidesMoreThan reports whether the change hides anything that a trim from start to end shows.
func (c Change) HidesMoreThan(start, end time.Duration) bool {
	return c.Start > start || endsEarlier(c.End, end)
}

func (c setTrim) store(tx *state.Tx) error {
	if err := tx.RequireTable("trim"); err != nil {
		return err
	}
	var video int64
	if err := tx.QueryRow(`SELECT video_id FROM recording WHERE session = ?`, c.Session).Scan(&video); errors.Is(err, sql.ErrNoRows) {
		return catalog.ErrNotFound
	} else if err != nil {
		return err
	}
	now := tx.Now().UnixMilli()
	var err error
	// exec does nothing once a statement has failed.
	exec := func(query string, args ...any) {
		if err == nil {
			_, err = tx.Exec(query, args...)
		}
	}
	// The column modified also serves as the trim's version, so each change adds at least a second
	// to it.
	exec(`INSERT OR REPLACE INTO trim (session, section, modified, start_at, end_at, duration, description, description_start)
		VALUES (?1, ?2, max(?3, coalesce((SELECT modified + 1000 FROM trim WHERE session = ?1), 0)), ?4, ?5, ?6, ?7, ?8)`,
		c.Session, c.Section, now, int64(c.Start), int64(c.End), int64(c.Duration), c.BaseDescription, int64(c.BaseStart))
	exec(`UPDATE video SET duration = ?, updated = ?, description = CASE description WHEN ? THEN ? ELSE description END WHERE id = ?`,
		int64(c.Duration), now, c.OldDescription, c.NewDescription, video)
	for _, t := range c.DropThumbnails {
		exec(`UPDATE video SET poster = 0 WHERE id = ? AND poster = ?`, t[0], t[1])
	}
	// Make remote instances fetch the video and its captions again, even if the duration is the
	// same. The news table is the log of changes that are sent to remote instances, and the highest
	// seq moves the video to its end. gone = 0 leaves out the entries of removed videos.
	exec(`UPDATE caption SET updated = ? WHERE video_id = ?`, now, video)
	exec(`UPDATE news SET seq = (SELECT max(seq) + 1 FROM news) WHERE gone = 0 AND video = (SELECT uuid FROM video WHERE id = ?)`, video)
	// Nodes may still hold the end of the broadcast in memory, including media that was just
	// trimmed away. That media is served only while broadcast_end.access matches the video's access
	// version (see catalog.Cutoff). No video has version -1, so this update withholds the media
	// without revoking any token.
	exec(`UPDATE broadcast_end SET access = -1 WHERE video_id = (SELECT s.video_id FROM session s WHERE s.uuid = ?
		AND NOT EXISTS (SELECT 1 FROM session later WHERE later.video_id = s.video_id AND later.id > s.id))`, c.Session)
	return err
}
