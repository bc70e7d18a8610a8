package catalog

import (
	"context"
	"encoding/json"
	"errors"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/sys/effect"
)

// A restore that cannot know what was withdrawn since its backup makes every video and stream private,
// and remembers its audience. Such a video is "unconfirmed". Nobody has withdrawn it, so it keeps its
// dates, and other sites keep their copies. Released commands call this file, so it does nothing until
// its table exists.

const unconfirmedTable = "unconfirmed_video"

// unconfirmedSchema ends the wait of a video that gets another audience or other media. If the video
// then is not public, other sites are told to delete it. Privacy 1 is Public, and 3 is Private.
const unconfirmedSchema = `
CREATE TABLE unconfirmed_video (
	video_id INTEGER PRIMARY KEY REFERENCES video ON DELETE CASCADE,
	uuid TEXT NOT NULL,
	privacy INTEGER NOT NULL,
	passwords TEXT NOT NULL -- hashes as JSON
) STRICT;

CREATE TRIGGER unconfirmed_changed AFTER UPDATE OF privacy, is_live ON video WHEN NEW.privacy <> 3 OR NEW.is_live <> OLD.is_live BEGIN
	DELETE FROM unconfirmed_video WHERE video_id = NEW.id;
END;
CREATE TRIGGER unconfirmed_recut AFTER UPDATE OF session ON recording WHEN NEW.session <> OLD.session BEGIN
	DELETE FROM unconfirmed_video WHERE video_id = NEW.video_id;
END;
CREATE TRIGGER unconfirmed_withdrawn AFTER DELETE ON unconfirmed_video
WHEN OLD.privacy = 1 AND NOT EXISTS (SELECT 1 FROM video WHERE id = OLD.video_id AND privacy = 1) BEGIN
	UPDATE news SET seq = (SELECT max(seq) + 1 FROM news), gone = 1 WHERE video = OLD.uuid;
END;`

// confirmBatchSize limits the videos per command.
const confirmBatchSize = 250

// RegisterUnconfirmed adds the table and the commands. RegisterWithheld must be called too.
func RegisterUnconfirmed(reg *state.Registry) {
	reg.AddStep(state.StepUnconfirmedVideos, unconfirmedSchema)
	reg.AddSince(state.CommandSet080, hideUnconfirmed{}, confirmVideos{})
}

// UnconfirmedVideo is a video or stream that is private until a restore has been reviewed.
type UnconfirmedVideo struct {
	UUID, Name string
	Viewers    // those whom a confirmation admits
}

// UnconfirmedQuery returns a query for the video_id, uuid, privacy and passwords of the unconfirmed videos.
func UnconfirmedQuery(ctx context.Context, q state.Querier) (string, error) {
	migrated, err := state.HasTable(ctx, q, unconfirmedTable)
	if !migrated {
		return `SELECT 0 AS video_id, '' AS uuid, 0 AS privacy, '' AS passwords WHERE 0`, err
	}
	return `SELECT * FROM unconfirmed_video`, nil
}

// CountUnconfirmed returns the number of unconfirmed videos.
func CountUnconfirmed(ctx context.Context, q state.Querier) (int, error) {
	all, err := UnconfirmedQuery(ctx, q)
	if err != nil {
		return 0, err
	}
	return state.Value[int](ctx, q, "unconfirmed videos", `SELECT count(*) FROM (`+all+`)`)
}

// UnconfirmedVideos lists the unconfirmed videos, newest first.
func (c *Catalog) UnconfirmedVideos(ctx context.Context) ([]UnconfirmedVideo, error) {
	return state.Get(ctx, state.TableReader(c.reader, unconfirmedTable), func(q state.Querier) ([]UnconfirmedVideo, error) {
		return list(ctx, q, "unconfirmed videos", scanUnconfirmed, selectUnconfirmed+` ORDER BY v.published DESC, v.id DESC`)
	})
}

// ReadUnconfirmed returns an unconfirmed video, or nil for any other.
func ReadUnconfirmed(ctx context.Context, q state.Querier, video string) (*UnconfirmedVideo, error) {
	migrated, err := state.HasTable(ctx, q, unconfirmedTable)
	if !migrated {
		return nil, err
	}
	v, err := queryOne(ctx, q, "an unconfirmed video", scanUnconfirmed, selectUnconfirmed+` WHERE v.uuid = ?`, video)
	if err != nil {
		return nil, IgnoreNotFound(err)
	}
	return &v, nil
}

const selectUnconfirmed = `SELECT v.uuid, v.name, u.privacy, u.passwords FROM unconfirmed_video u JOIN video v ON v.id = u.video_id`

func scanUnconfirmed(s scanner) (v UnconfirmedVideo, err error) {
	var passwords []byte
	if err := s.Scan(&v.UUID, &v.Name, &v.Privacy, &passwords); err != nil {
		return v, err
	}
	return v, json.Unmarshal(passwords, &v.Passwords)
}

// isOfUnconfirmedStream reports whether a session's stream is unconfirmed, and with it the audience of its replays.
func isOfUnconfirmedStream(ctx context.Context, q state.Querier, session string) (bool, error) {
	migrated, err := state.HasTable(ctx, q, unconfirmedTable)
	if !migrated {
		return false, err
	}
	return state.Value[bool](ctx, q, "an unconfirmed stream",
		`SELECT EXISTS (SELECT 1 FROM session s JOIN unconfirmed_video u USING (video_id) WHERE s.uuid = ?)`, session)
}

// HideUnconfirmed makes every local video and stream unconfirmed, unless it and its replays are private.
func (c *Catalog) HideUnconfirmed(ctx context.Context) error {
	_, err := c.proposer.Propose(ctx, hideUnconfirmed{})
	return err
}

type hideUnconfirmed struct{}

func (hideUnconfirmed) Kind() string { return "catalog.unconfirmed.hide/1" }

func (*hideUnconfirmed) Declare() effect.Declaration {
	return effect.Online(effect.Video, effect.Always)
}

func (hideUnconfirmed) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable(unconfirmedTable); err != nil {
		return nil, err
	}
	type entry struct{ video, newsSeq int64 }
	scan := func(s scanner) (e entry, err error) {
		err = s.Scan(&e.video, &e.newsSeq)
		return e, err
	}
	all, err := list(context.Background(), tx, "videos to hide", scan, `SELECT v.id, coalesce(n.seq, 0)
		FROM video v LEFT JOIN live l ON l.video_id = v.id LEFT JOIN news n ON n.video = v.uuid AND NOT n.gone
		WHERE v.privacy <> ?1 AND (v.privacy <> ?2 OR l.save_replay AND l.replay_privacy NOT IN (0, ?2))
			AND v.id NOT IN (SELECT video_id FROM unconfirmed_video) ORDER BY v.id`, RemotePublic, Private)
	if err != nil {
		return nil, err
	}
	for _, e := range all {
		if err := makeUnconfirmed(tx, e.video, e.newsSeq); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// makeUnconfirmed makes one video unconfirmed. newsSeq is its place in the change log, or 0.
func makeUnconfirmed(tx *state.Tx, id, newsSeq int64) error {
	_, err := tx.Exec(`INSERT INTO unconfirmed_video SELECT id, uuid, privacy,
		(SELECT json_group_array(hash ORDER BY position) FROM video_password WHERE video_id = ?1) FROM video WHERE id = ?1`, id)
	if err != nil {
		return err
	}
	if err := hideKeepingRestreams(tx, id); err != nil {
		return err
	}
	// Take back the deletion that a trigger has logged, because other sites cannot undo it.
	_, err = tx.Exec(`UPDATE news SET seq = ?1, gone = 0 WHERE ?1 <> 0 AND video = (SELECT uuid FROM video WHERE id = ?2)`, newsSeq, id)
	if err != nil {
		return err
	}
	return writePasswords(tx, id, nil)
}

// hideKeepingRestreams makes a video private, and undoes the pause that a trigger then puts on its
// restreams. Those wait for the same review, which must be able to start them.
func hideKeepingRestreams(tx *state.Tx, id int64) error {
	ctx := context.Background()
	var settings []string
	hasSettings, err := state.HasTable(ctx, tx, "stream_config")
	if hasSettings {
		settings, err = list(ctx, tx, "restreams", state.ScanColumn[string],
			`SELECT value FROM stream_config WHERE video_id = ? AND name = 'restream'`, id)
	}
	if err != nil {
		return err
	}
	if _, err := tx.Exec(`UPDATE video SET privacy = ?, access = access + 1 WHERE id = ?`, Private, id); err != nil {
		return err
	}
	if len(settings) > 0 {
		_, err = tx.Exec(`UPDATE stream_config SET value = ? WHERE video_id = ? AND name = 'restream'`, settings[0], id)
	}
	return err
}

// ConfirmVideos gives unconfirmed videos their audiences back. It ignores any other video.
func (c *Catalog) ConfirmVideos(ctx context.Context, videos []string) error {
	for batch := range slices.Chunk(videos, confirmBatchSize) {
		if _, err := c.proposer.Propose(ctx, confirmVideos{batch}); err != nil {
			return err
		}
	}
	return nil
}

type confirmVideos struct {
	Videos []string `json:"videos"`
}

func (confirmVideos) Kind() string { return "catalog.unconfirmed.confirm/1" }

func (*confirmVideos) Declare() effect.Declaration { return effect.Online(effect.Video, effect.Never) }

func (c confirmVideos) Apply(tx *state.Tx) (any, error) {
	for _, video := range c.Videos {
		if err := confirmVideo(tx, video); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// confirmVideo undoes makeUnconfirmed. A command that sets a privacy calls it first, so that keeping an
// unconfirmed video private has all the effects of making it private.
func confirmVideo(tx *state.Tx, video string) error {
	ctx := context.Background()
	unconfirmed, err := ReadUnconfirmed(ctx, tx, video)
	if unconfirmed == nil {
		return err
	}
	v, err := videoByUUID(ctx, tx, video)
	if err != nil {
		return err
	}
	_, updateErr := tx.Exec(`UPDATE video SET privacy = ?, access = access - 1 WHERE id = ?`, unconfirmed.Privacy, v.ID)
	_, deleteErr := tx.Exec(`DELETE FROM unconfirmed_video WHERE video_id = ?`, v.ID)
	if err := errors.Join(updateErr, deleteErr, writePasswords(tx, v.ID, unconfirmed.Passwords)); err != nil {
		return err
	}
	// A talk may have been refused while the video was private.
	for _, r := range v.Recordings {
		isSuspected, err := awaitsReview(ctx, tx, r.Session)
		if isSuspected {
			err = SuspendReplayTx(tx, r.Session)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// confirmIfChosen calls confirmVideo if the update sets a privacy.
func (u updateVideo) confirmIfChosen(tx *state.Tx) error {
	if u.Privacy == nil {
		return nil
	}
	return confirmVideo(tx, u.UUID)
}
