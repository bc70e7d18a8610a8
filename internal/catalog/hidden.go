package catalog

import (
	"context"

	"shoal/cluster/state"
)

// hiddenVideoTable stores the privacy to which a moderator has restricted another user's video. No
// update may exceed it. A stream's next replays, and the parts of a replay, inherit it.
//
// Released commands call the functions below, so those do nothing until the table exists.
const hiddenVideoTable = `
CREATE TABLE hidden_video (
	video_id INTEGER PRIMARY KEY REFERENCES video ON DELETE CASCADE,
	privacy INTEGER NOT NULL
) STRICT;`

// ErrHidden refuses to give a video a wider audience than a moderator has left it.
var ErrHidden = &state.Refusal{
	Code: "hidden_by_moderator",
	Text: "A moderator has restricted this video. Only a moderator can show it to more people.",
}

// RegisterHiddenVideos adds the table and the commands for HideVideo. Register must be called first.
func RegisterHiddenVideos(reg *state.Registry) {
	reg.AddStep(state.StepHiddenVideos, hiddenVideoTable)
	reg.AddSince(state.CommandSet080, hideVideo{}, unhideVideo{})
}

// PrivacyLimit returns the widest privacy that a video may be given. It is Public unless HideVideo
// has set another.
func (c *Catalog) PrivacyLimit(ctx context.Context, video int64) (Privacy, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) (Privacy, error) { return privacyLimit(ctx, q, video) })
}

func privacyLimit(ctx context.Context, q state.Querier, video int64) (Privacy, error) {
	migrated, err := state.HasTable(ctx, q, "hidden_video")
	if !migrated {
		return Public, err
	}
	return state.Value[Privacy](ctx, q, "privacy limit",
		`SELECT coalesce((SELECT privacy FROM hidden_video WHERE video_id = ?), ?)`, video, Public)
}

// checkNotHidden returns ErrHidden if a change of privacy admits viewers beyond the video's limit.
func checkNotHidden(tx *state.Tx, video int64, from, to Privacy) error {
	if !to.MorePublicThan(from) {
		return nil
	}
	limit, err := privacyLimit(context.Background(), tx, video)
	return refuseIf(to.MorePublicThan(limit), ErrHidden, err)
}

// inheritPrivacyLimit applies one video's limit to another, which receives its media.
func inheritPrivacyLimit(tx *state.Tx, from, to int64) error {
	migrated, err := state.HasTable(context.Background(), tx, "hidden_video")
	if !migrated {
		return err
	}
	_, err = tx.Exec(`INSERT INTO hidden_video SELECT ?2, privacy FROM hidden_video WHERE video_id = ?1
		ON CONFLICT DO UPDATE SET privacy = ?3 WHERE privacy <> excluded.privacy`, from, to, Private)
	return err
}

// HideVideo sets a video's PrivacyLimit, but not its privacy. It returns state.ErrNotYet during a
// rolling upgrade.
func (c *Catalog) HideVideo(ctx context.Context, uuid string, limit Privacy) error {
	_, err := c.proposer.Propose(ctx, hideVideo{UUID: uuid, Privacy: limit})
	return err
}

type hideVideo struct {
	UUID    string  `json:"uuid"`
	Privacy Privacy `json:"privacy"`
}

func (hideVideo) Kind() string { return "catalog.video.hide/1" }

func (h hideVideo) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("hidden_video"); err != nil {
		return nil, err
	}
	_, err := tx.Exec(`INSERT OR REPLACE INTO hidden_video SELECT id, ? FROM video WHERE uuid = ?`, h.Privacy, h.UUID)
	return nil, err
}

// UnhideVideo undoes HideVideo.
func (c *Catalog) UnhideVideo(ctx context.Context, uuid string) error {
	_, err := c.proposer.Propose(ctx, unhideVideo{UUID: uuid})
	return err
}

type unhideVideo struct {
	UUID string `json:"uuid"`
}

func (unhideVideo) Kind() string { return "catalog.video.unhide/1" }

func (u unhideVideo) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("hidden_video"); err != nil {
		return nil, err
	}
	_, err := tx.Exec(`DELETE FROM hidden_video WHERE video_id = (SELECT id FROM video WHERE uuid = ?)`, u.UUID)
	return nil, err
}
