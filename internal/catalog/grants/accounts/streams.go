package accounts

import (
	"context"
	"errors"
	"fmt"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
)

// StreamKeys declares the streams' keys.
var StreamKeys = &grants.Kind{
	Name:           "stream key",
	IsStreamSecret: true,
	List:           listStreamKeys,
	Revoke:         replaceStreamKey,

	CrewLeft: grants.Revoke,
	// The owners decide, because every encoder of every user would need a new key.
	AdminLeft: grants.AskOwner,
	Theft:     grants.Revoke,
	Restore:   grants.Revoke,

	AdviceIfRevoked: grants.Advice{Item: "encoders", Text: "Give the encoders their new stream keys."},
	AdviceIfKept:    grants.Advice{Item: "streamKeys", Text: "Reset each stream key. Until then, the thief can broadcast."},
}

// listStreamKeys lists the keys of streams, and of ended streams that can continue (saved_stream).
// The query's columns are those that grants.VideoRows expects; the last one is Place.Ended.
func listStreamKeys(ctx context.Context, v grants.View) (all []grants.Grant, err error) {
	keys, err := grants.VideoRows(ctx, v, "live", `SELECT video_id, '', key, 0, 0 FROM live WHERE key <> ''
		UNION SELECT video_id, '', key, 0, 1 FROM saved_stream WHERE key <> ''`)
	for _, key := range keys {
		all = append(all, key.Grant("", key.Value))
	}
	return all, err
}

func replaceStreamKey(ctx context.Context, r grants.Revocation) error {
	var err error
	if r.Event.Type == grants.CrewLeft {
		err = r.Catalog.RetireKey(ctx, r.Grant.Subject) // a connected encoder stays on the air
	} else {
		_, err = r.Catalog.RotateKey(ctx, r.Grant.Subject)
	}
	if errors.Is(err, catalog.ErrDeclared) || errors.Is(err, state.ErrNotYet) {
		return fmt.Errorf("%w: %w", grants.ErrKept, err)
	}
	return err
}

// VideoPasswords declares the passwords and the access link of each protected video. Revoking them
// makes the video private.
var VideoPasswords = &grants.Kind{
	Name:   "video password",
	List:   listVideoPasswords,
	Revoke: makePrivate,

	// The owner decides, because a new password would shut out the whole audience.
	CrewLeft:  grants.AskOwner,
	AdminLeft: grants.AskOwner,
	Theft:     grants.AskOwner,
	Restore:   grants.Keep("a restore narrows each video's audience, which includes its passwords"),
}

func listVideoPasswords(ctx context.Context, v grants.View) (all []grants.Grant, err error) {
	videos, err := grants.VideoRows(ctx, v, "video_password", `SELECT video_id, '', json_group_array(hash ORDER BY position), 0, 0
		FROM video_password JOIN video ON id = video_id WHERE privacy = ? GROUP BY video_id`, catalog.PasswordProtected)
	for _, video := range videos {
		all = append(all, video.Grant("", video.Value))
	}
	return all, err
}

func makePrivate(ctx context.Context, r grants.Revocation) error {
	_, err := r.Catalog.UpdateVideo(ctx, r.Grant.Subject, catalog.VideoChange{Privacy: new(catalog.Private)})
	return err
}
