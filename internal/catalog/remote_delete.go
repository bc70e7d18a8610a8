package catalog

import (
	"context"
	"slices"
	"strings"

	"shoal/cluster/state"
)

// removeRemote deletes remote videos. It uses one statement for all of them, because preparing a
// statement costs as much as a deletion.
func removeRemote(tx *state.Tx, ids ...int64) error {
	if len(ids) == 0 {
		return nil
	}
	whereClause := ` WHERE id IN (` + placeholders(len(ids)) + `)`
	type owner struct{ channel, account int64 }
	owners, err := list(context.Background(), tx, "owners of videos to delete", func(s scanner) (o owner, err error) {
		err = s.Scan(&o.channel, &o.account)
		return o, err
	}, `SELECT DISTINCT channel_id, account_id FROM video`+whereClause+` ORDER BY channel_id, account_id`, toArgs(ids)...)
	if err != nil {
		return err
	}
	if _, err := tx.Exec(`DELETE FROM video`+whereClause, toArgs(ids)...); err != nil {
		return err
	}
	for _, o := range owners {
		if err := deleteUnusedActors(tx, o.channel, o.account); err != nil {
			return err
		}
	}
	return nil
}

// deleteUnusedActors deletes a remote channel and account if they have no videos left.
func deleteUnusedActors(tx *state.Tx, channel, account int64) error {
	if _, err := tx.Exec(`DELETE FROM channel WHERE id = ?1 AND NOT EXISTS (SELECT 1 FROM video WHERE channel_id = ?1)`,
		channel); err != nil {
		return err
	}
	_, err := tx.Exec(`DELETE FROM account WHERE id = ?1 AND NOT EXISTS (SELECT 1 FROM channel WHERE account_id = ?1)`, account)
	return err
}

// dropRemote deletes remote videos.
type dropRemote struct {
	URLs []string `json:"urls"`
}

func (dropRemote) Kind() string { return "catalog.elsewhere.drop/1" }

// DropElsewhere deletes the remote videos with the given ActivityPub IDs, and returns how many
// existed. The caller must check that the deletion is authorized.
func (c *Catalog) DropElsewhere(ctx context.Context, urls ...string) (deleted int, err error) {
	stored, err := state.Get(ctx, c.reader, func(q state.Querier) ([]string, error) { return storedRemoteURLs(ctx, q, urls) })
	if err != nil {
		return 0, err
	}
	for batch := range slices.Chunk(stored, deleteBatchSize) {
		removed, err := state.Do[int](ctx, c.proposer, dropRemote{batch})
		deleted += removed
		if err != nil {
			return deleted, err
		}
	}
	return deleted, nil
}

// storedRemoteURLs returns those of the ActivityPub IDs that belong to a stored video.
func storedRemoteURLs(ctx context.Context, q state.Querier, urls []string) (stored []string, err error) {
	hasRemote, err := hasRemoteVideos(ctx, q)
	if err != nil {
		return nil, err
	}
	if !hasRemote {
		return nil, nil
	}
	for _, u := range urls {
		_, err := remoteVideoByURL(ctx, q, u)
		if isNotFound(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		stored = append(stored, u)
	}
	return stored, nil
}

func (cmd dropRemote) Apply(tx *state.Tx) (any, error) {
	if err := requireStep(tx, remoteStep); err != nil {
		return nil, err
	}
	if len(cmd.URLs) == 0 {
		return 0, nil
	}
	ids, err := list(context.Background(), tx, "videos to delete", state.ScanColumn[int64],
		`SELECT video_id FROM elsewhere_video WHERE url IN (`+placeholders(len(cmd.URLs))+`) ORDER BY video_id`, toArgs(cmd.URLs)...)
	if err != nil {
		return nil, err
	}
	return len(ids), removeRemote(tx, ids...)
}

// pruneRemote is the Raft command that deletes one batch of remote videos. It selects the videos of
// an account or channel if Actor is set, and the videos of Host otherwise.
type pruneRemote struct {
	Host  string `json:"host,omitempty"`
	Actor string `json:"actor,omitempty"` // ActivityPub ID
	Most  int    `json:"most"`            // maximum number of videos to delete
	// But lists exceptions: the ActivityPub IDs of accounts and channels whose videos are kept.
	But []string `json:"but,omitempty"`
}

// selectIDs returns the IDs of the videos to delete, oldest first.
func (cmd pruneRemote) selectIDs(ctx context.Context, q state.Querier) ([]int64, error) {
	// videosOf returns SQL for the videos of the accounts and channels whose URLs fill the given
	// placeholders. The tables named elsewhere_* hold the fields of remote rows.
	videosOf := func(actors string) string {
		return `SELECT id FROM video WHERE account_id IN (SELECT account_id FROM elsewhere_account WHERE url IN (` + actors + `))
			UNION SELECT id FROM video WHERE channel_id IN (SELECT channel_id FROM elsewhere_channel WHERE url IN (` + actors + `))`
	}
	exceptSQL := ""
	if len(cmd.But) > 0 {
		exceptSQL = ` AND id NOT IN (` + videosOf(placeholders(len(cmd.But))) + `)`
	}
	query := `SELECT id FROM (SELECT video_id AS id, published FROM elsewhere_video WHERE host = ?)
		WHERE 1` + exceptSQL + ` ORDER BY published, id LIMIT ?`
	selectionArgs := []any{cmd.Host}
	if cmd.Actor != "" {
		query = `SELECT id FROM (` + videosOf("?") + `) WHERE 1` + exceptSQL + ` ORDER BY id LIMIT ?`
		selectionArgs = []any{cmd.Actor, cmd.Actor}
	}
	// videosOf uses its placeholders twice, so the actor and the exceptions are passed twice.
	args := slices.Concat(selectionArgs, toArgs(cmd.But), toArgs(cmd.But), []any{cmd.Most})
	return list(ctx, q, "videos to delete", state.ScanColumn[int64], query, args...)
}

func (pruneRemote) Kind() string { return "catalog.elsewhere.forget/1" }

// ForgetElsewhere deletes a remote host's videos, along with their channels and accounts, and
// returns how many videos it deleted. The except argument lists the ActivityPub IDs of accounts and
// channels whose videos are kept. It works in batches, so other commands can run in between.
func (c *Catalog) ForgetElsewhere(ctx context.Context, host string, except ...string) (n int, err error) {
	return c.prune(ctx, pruneRemote{Host: strings.ToLower(host), Most: deleteBatchSize, But: except})
}

// ForgetActorElsewhere is like ForgetElsewhere, but deletes the videos of one remote account or
// channel, identified by its ActivityPub ID.
func (c *Catalog) ForgetActorElsewhere(ctx context.Context, url string, except ...string) (n int, err error) {
	return c.prune(ctx, pruneRemote{Actor: url, Most: deleteBatchSize, But: except})
}

// prune proposes the command repeatedly until it matches no more videos, and returns how many
// videos were deleted.
func (c *Catalog) prune(ctx context.Context, cmd pruneRemote) (deleted int, err error) {
	for {
		remaining, err := state.Get(ctx, c.reader, func(q state.Querier) ([]int64, error) {
			hasRemote, err := hasRemoteVideos(ctx, q)
			if err != nil {
				return nil, err
			}
			if !hasRemote {
				return nil, nil
			}
			return cmd.selectIDs(ctx, q)
		})
		if err != nil {
			return deleted, err
		}
		if len(remaining) == 0 {
			return deleted, nil
		}
		removed, err := state.Do[int](ctx, c.proposer, cmd)
		deleted += removed
		if err != nil {
			return deleted, err
		}
	}
}

func (cmd pruneRemote) Apply(tx *state.Tx) (any, error) {
	if err := requireStep(tx, remoteStep); err != nil {
		return nil, err
	}
	ids, err := cmd.selectIDs(context.Background(), tx)
	if err != nil {
		return nil, err
	}
	return len(ids), removeRemote(tx, ids...)
}
