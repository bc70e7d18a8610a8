package catalog

import (
	"context"
	"math"
	"net/url"
	"strconv"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/state"
)

// This file keeps the links of a replay that was joined into another, and gives the replay back.

// JoinedReferenceTable exists once every node can give a joined replay back.
const JoinedReferenceTable = "joined_reference"

const joinedPlaceTables = `
-- Where a joined replay is in the untrimmed recording that has its media.
CREATE TABLE joined_place (
	uuid TEXT PRIMARY KEY,
	start_at INTEGER NOT NULL,
	end_at INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

-- The short links, comment threads and playlist entries that a joined replay had.
CREATE TABLE joined_reference (
	kind TEXT NOT NULL,
	name TEXT NOT NULL, -- its name or ID
	uuid TEXT NOT NULL,
	saved TEXT NOT NULL, -- JSON: the values that the join has changed
	PRIMARY KEY (kind, name)
) STRICT, WITHOUT ROWID;
CREATE INDEX joined_reference_uuid ON joined_reference (uuid);

CREATE TRIGGER joined_video_deleted AFTER DELETE ON joined_video BEGIN
	DELETE FROM joined_place WHERE uuid = OLD.uuid;
	DELETE FROM joined_reference WHERE uuid = OLD.uuid;
END;`

// RegisterJoinedPlaces adds the tables for PlaceJoinedTx. RegisterJoins must be called too.
func RegisterJoinedPlaces(reg *state.Registry) {
	reg.AddStep(state.StepJoinedPlaces, joinedPlaceTables)
}

// JoinedPlace says where a joined replay is in the untrimmed recording that has its media. It is part
// of a Raft command.
type JoinedPlace struct {
	Video string        `json:"video"`
	Start time.Duration `json:"start"`
	End   time.Duration `json:"end"`
}

// PlaceJoinedTx leads a joined replay's link to a place in the video into.
func PlaceJoinedTx(tx *state.Tx, p JoinedPlace, into int64) error {
	if _, err := tx.Exec(`UPDATE joined_video SET video_id = ? WHERE uuid = ?`, into, p.Video); err != nil {
		return err
	}
	_, err := tx.Exec(`INSERT OR REPLACE INTO joined_place SELECT uuid, ?, ? FROM joined_video WHERE uuid = ?`,
		int64(p.Start), int64(p.End), p.Video)
	return err
}

// JoinedPlaces lists the replays that were joined into a video. JoinedReferenceTable must exist.
func JoinedPlaces(ctx context.Context, q state.Querier, video string) ([]JoinedPlace, error) {
	return state.List(ctx, q, "joined replays", func(row state.Row) (p JoinedPlace, err error) {
		err = row.Scan(&p.Video, &p.Start, &p.End)
		return p, err
	}, `SELECT p.uuid, p.start_at, p.end_at FROM video v CROSS JOIN joined_video j ON j.video_id = v.id
		CROSS JOIN joined_place p ON p.uuid = j.uuid WHERE v.uuid = ? ORDER BY p.uuid`, video)
}

// ReplayDetails is what a joined replay gets back, apart from its title and description. It is part of
// a Raft command.
type ReplayDetails struct {
	Privacy   Privacy  `json:"privacy"`
	Support   string   `json:"support,omitempty"`
	Category  int64    `json:"category,omitempty"`
	Licence   int64    `json:"licence,omitempty"`
	Language  string   `json:"language,omitempty"`
	Tags      []string `json:"tags,omitempty"`
	NSFW      bool     `json:"nsfw,omitempty"`
	Comments  int      `json:"comments"`
	Published int64    `json:"published"` // Unix milliseconds
}

// ReplayDetails returns the video's.
func (v *Video) ReplayDetails() ReplayDetails {
	return ReplayDetails{
		Privacy:   v.Privacy,
		Support:   v.Support,
		Category:  v.Category,
		Licence:   v.Licence,
		Language:  v.Language,
		Tags:      v.Tags,
		NSFW:      v.NSFW,
		Comments:  v.Comments,
		Published: v.Published.UnixMilli(),
	}
}

// ReturnReplayTx completes the return of a joined replay, for which CopyReplayTx has created the private
// video v. It stays private if it may contain a refused talk, or if a moderator has hidden its media.
func ReturnReplayTx(tx *state.Tx, v *Video, d ReplayDetails) error {
	limit, err := privacyLimit(context.Background(), tx, v.ID)
	if err != nil {
		return err
	}
	update := updateVideo{
		UUID:     v.UUID,
		Support:  &d.Support,
		Category: &d.Category,
		Licence:  &d.Licence,
		Language: &d.Language,
		Tags:     &d.Tags,
		NSFW:     new(d.NSFW || v.NSFW),
		Comments: &d.Comments,
	}
	if d.Privacy != Private && !v.MayContainRefusedTalk && !d.Privacy.MorePublicThan(limit) {
		update.Privacy = &d.Privacy
	}
	if _, err := update.Apply(tx); err != nil {
		return err
	}
	if _, err := tx.Exec(`UPDATE video SET published = ? WHERE id = ?`, d.Published, v.ID); err != nil {
		return err
	}
	if _, err := tx.Exec(`DELETE FROM joined_video WHERE uuid = ?`, v.UUID); err != nil {
		return err
	}
	recordsDeletions, err := state.HasTable(context.Background(), tx, "deleted_video")
	if recordsDeletions {
		_, err = tx.Exec(`DELETE FROM deleted_video WHERE uuid = ?`, v.UUID)
	}
	return err
}

// JoinedInto returns the video into which a replay was joined, given that replay's UUID or short
// UUID, and the JoinedStart. An old link must not reveal a video to a new audience, so the video must be
// public, or have the same privacy as the replay had and not be private. Otherwise the error is
// ErrNotFound.
func (c *Catalog) JoinedInto(ctx context.Context, ref string) (v Video, start time.Duration, err error) {
	id, err := ParseShortUUID(ref)
	if full, fullErr := uuid.Parse(ref); fullErr == nil {
		id, err = full.String(), nil
	}
	if err != nil {
		return Video{}, 0, ErrNotFound
	}
	v, err = state.Find(ctx, state.TableReader(c.reader, "joined_video"), ErrNotFound, func(q state.Querier) (Video, error) {
		if start, err = JoinedStart(ctx, q, id); err != nil {
			return Video{}, err
		}
		return videoBy(ctx, q, `v.id = (SELECT target.id FROM joined_video j CROSS JOIN video target ON target.id = j.video_id
			WHERE j.uuid = ? AND (target.privacy = ? OR target.privacy = j.privacy AND j.privacy <> ?))`, id, Public, Private)
	})
	return v, start, err
}

// JoinedStart returns the time at which a joined replay begins in the video that has its media, or 0
// if that is unknown. It returns ErrNotFound if a trim hides all of the replay.
func JoinedStart(ctx context.Context, q state.Querier, video string) (time.Duration, error) {
	migrated, err := state.HasTable(ctx, q, JoinedReferenceTable)
	if !migrated {
		return 0, err
	}
	return state.One(ctx, q, "start of a joined replay", nil, func(row state.Row) (time.Duration, error) {
		var start, end, trimStart, trimEnd time.Duration
		if err := row.Scan(&start, &end, &trimStart, &trimEnd); err != nil {
			return 0, err
		}
		if end <= trimStart || trimEnd > 0 && trimEnd <= start {
			return 0, ErrNotFound
		}
		return max(start-trimStart, 0), nil
	}, `SELECT p.start_at, p.end_at, coalesce(t.start_at, 0), coalesce(t.end_at, 0)
		FROM joined_place p CROSS JOIN joined_video j ON j.uuid = p.uuid CROSS JOIN recording r ON r.video_id = j.video_id
		LEFT JOIN trim t ON t.session = r.session WHERE p.uuid = ?`, video)
}

// JoinedQuery returns the query of a joined replay's link for the video that has its media. A time
// in the link counts from the JoinedStart.
func JoinedQuery(link *url.URL, start time.Duration) string {
	if start == 0 {
		return link.RawQuery
	}
	query := link.Query()
	if !query.Has("start") {
		query.Set("start", "0")
	}
	for _, name := range []string{"start", "stop"} {
		at, err := time.ParseDuration(query.Get(name))
		if err != nil {
			at, err = time.ParseDuration(query.Get(name) + "s")
		}
		if err == nil {
			query.Set(name, strconv.Itoa(int(math.Ceil((start + at).Seconds()))))
		}
	}
	return query.Encode()
}
