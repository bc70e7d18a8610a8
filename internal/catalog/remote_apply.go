package catalog

import (
	"context"
	"slices"
	"time"

	"shoal/cluster/state"
)

// This file applies the Raft commands that PutElsewhere proposes. In table names, "elsewhere" means
// remote, and a "remark" is a comment. An actor is an account or a channel.

func (p putRemote) Apply(tx *state.Tx) (any, error) {
	return putRemoteVideos(tx, p.Videos, remoteLimits{perHost: maxRemoteVideos, searched: maxSearchedVideos})
}

func (p putRemoteV2) Apply(tx *state.Tx) (any, error) {
	hasCommentTable, err := state.HasTable(context.Background(), tx, "remark")
	if err != nil {
		return nil, err
	}
	return putRemoteVideos(tx, p.Videos, remoteLimits{perHost: p.MaxPerHost, searched: p.MaxSearched, keepCommented: hasCommentTable})
}

// putRemoteVideos returns the URLs of the videos that it has skipped.
func putRemoteVideos(tx *state.Tx, videos []remoteVideoData, limits remoteLimits) (any, error) {
	if err := requireStep(tx, remoteStep); err != nil {
		return nil, err
	}
	skipped := []string{}
	for _, e := range videos {
		ok, err := e.put(tx, limits)
		if err != nil {
			return nil, err
		}
		if !ok {
			skipped = append(skipped, e.URL)
		}
	}
	return skipped, nil
}

// put inserts or updates one video. It returns false if the video was skipped (see PutElsewhere).
func (d remoteVideoData) put(tx *state.Tx, limits remoteLimits) (ok bool, err error) {
	ctx := context.Background()
	stored, err := remoteVideoByURL(ctx, tx, d.URL)
	if err != nil && !isNotFound(err) {
		return false, err
	}
	// stored.ID is 0 if no video has this URL.
	if stored.ID != 0 && d.Updated < state.Millis(stored.Updated) {
		return true, nil // a newer version is already stored
	}
	// The video is new, or its instance now reports a different UUID for the same URL.
	if stored.UUID != d.UUID {
		// Skip the video if its UUID belongs to another video. In that case, err is nil.
		if _, err := videoByUUID(ctx, tx, d.UUID); !isNotFound(err) {
			return false, err
		}
		if stored.ID != 0 {
			if err := removeRemote(tx, stored.ID); err != nil {
				return false, err
			}
			stored = Video{}
		}
	}
	isNew := stored.ID == 0
	if isNew {
		hasRoom, err := d.makeRoom(tx, limits)
		if err != nil {
			return false, err
		}
		if !hasRoom {
			return false, nil
		}
	}
	v := d.toVideo(stored.ID, tx.Now())
	if err := d.writeRows(tx, &v); err != nil {
		return false, err
	}
	if err := d.markSearchOrigin(tx, v.ID, isNew); err != nil {
		return false, err
	}
	// d.Found means that the video is stored only because of a search. The number of such videos is
	// limited. If this one is evicted to keep that limit, it counts as skipped.
	if isNew && d.Found {
		evicted, err := limits.evictSearched(tx)
		return !slices.Contains(evicted, v.ID), err
	}
	keptActors := stored.Channel.ID == v.Channel.ID && stored.Channel.Account.ID == v.Channel.Account.ID
	if isNew || keptActors {
		return true, nil
	}
	// The video has moved, so its previous channel and account may have no videos left.
	return true, deleteUnusedActors(tx, stored.Channel.ID, stored.Channel.Account.ID)
}

// toVideo converts d to a Video without a channel. The id is 0 for a new video.
func (d remoteVideoData) toVideo(id int64, now time.Time) Video {
	return Video{
		ID:          id,
		UUID:        d.UUID,
		Name:        d.Name,
		Description: d.Description,
		Support:     d.Support,
		Category:    d.Category,
		Licence:     d.Licence,
		Language:    d.Language,
		Tags:        d.Tags,
		NSFW:        d.NSFW,
		Privacy:     RemotePublic,
		Comments:    d.Comments,
		Download:    d.Download,
		State:       d.State,
		IsLive:      d.IsLive,
		Duration:    time.Duration(d.Duration),
		Views:       d.Views,
		Aspect:      d.Aspect,
		Poster:      d.Poster,
		Created:     now,
		Updated:     state.Time(d.Updated),
		Published:   state.Time(d.Published),
		Original:    state.Time(d.Original),
	}
}

// writeRows stores a video with its account, channel, tags and files. It sets the IDs of the video,
// the account and the channel in v.
func (d remoteVideoData) writeRows(tx *state.Tx, v *Video) (err error) {
	if v.Channel.Account.ID, err = d.Account.put(tx, noParentAccount); err != nil {
		return err
	}
	if v.Channel.ID, err = d.Channel.put(tx, v.Channel.Account.ID); err != nil {
		return err
	}
	if err := writeVideo(tx, v); err != nil {
		return err
	}
	if err := writeTags(tx, v); err != nil {
		return err
	}
	if _, err := tx.Exec(`INSERT INTO elsewhere_video
		(video_id, url, host, published, fetched, permanent, page, playlist, thumbnail, preview)
		VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)
		ON CONFLICT (video_id) DO UPDATE SET published = excluded.published, fetched = excluded.fetched,
		permanent = excluded.permanent, page = excluded.page, playlist = excluded.playlist,
		thumbnail = excluded.thumbnail, preview = excluded.preview`,
		v.ID, d.URL, d.Host, d.Published, d.Fetched, d.Permanent, d.Page, d.Playlist, d.Thumbnail, d.Preview); err != nil {
		return err
	}
	return writeFiles(tx, v.ID, d.Files)
}

// noParentAccount is the accountID argument for an actor that is an account itself.
const noParentAccount = 0

// put inserts or updates an actor and returns its ID. For a channel, accountID is the account that
// owns it.
func (a remoteActorData) put(tx *state.Tx, accountID int64) (id int64, err error) {
	// The SQL condition tests whether the stored row already has these values. An account has no
	// support text or parent, but its condition still uses ?3 and ?4, so that both queries take the
	// same arguments.
	table, unchangedSQL := "account", `display = ?1 AND description = ?2 AND ?3 = '' AND ?4 = 0`
	if accountID != noParentAccount {
		table, unchangedSQL = "channel", `display = ?1 AND description = ?2 AND support = ?3 AND account_id = ?4`
	}
	now := tx.Now().UnixMilli()
	var unchanged bool
	id, err = queryOne(context.Background(), tx, "the "+table, func(s scanner) (id int64, err error) {
		err = s.Scan(&id, &unchanged)
		return id, err
	}, `SELECT id, `+unchangedSQL+` FROM `+table+` WHERE name = ?5`, a.Display, a.Description, a.Support, accountID, a.Name)
	switch {
	case isNotFound(err):
		if id, err = tx.NextID(table); err != nil {
			return 0, err
		}
		err = a.insert(tx, id, accountID, now)
	case err != nil:
		return 0, err
	case !unchanged:
		err = a.update(tx, id, accountID, now)
	}
	if err != nil {
		return 0, err
	}
	_, err = tx.Exec(`INSERT INTO elsewhere_`+table+` (`+table+`_id, url, avatar, banner) VALUES (?, ?, ?, ?)
		ON CONFLICT DO UPDATE SET url = excluded.url, avatar = excluded.avatar, banner = excluded.banner
			WHERE (url, avatar, banner) <> (excluded.url, excluded.avatar, excluded.banner)`, id, a.URL, a.Avatar, a.Banner)
	return id, err
}

// insert adds the row of an account or a channel.
func (a remoteActorData) insert(tx *state.Tx, id, accountID, nowMillis int64) error {
	if accountID == noParentAccount {
		_, err := tx.Exec(`INSERT INTO account (id, name, display, description, user_id, created, updated)
				VALUES (?, ?, ?, ?, NULL, ?, ?)`,
			id, a.Name, a.Display, a.Description, nowMillis, nowMillis)
		return err
	}
	_, err := tx.Exec(`INSERT INTO channel (id, name, display, description, support, account_id, created, updated)
				VALUES (?, ?, ?, ?, ?, ?, ?, ?)`,
		id, a.Name, a.Display, a.Description, a.Support, accountID, nowMillis, nowMillis)
	return err
}

// update changes the row of an account or a channel.
func (a remoteActorData) update(tx *state.Tx, id, accountID, nowMillis int64) error {
	if accountID == noParentAccount {
		_, err := tx.Exec(`UPDATE account SET display = ?, description = ?, updated = ? WHERE id = ?`,
			a.Display, a.Description, nowMillis, id)
		return err
	}
	_, err := tx.Exec(`UPDATE channel SET display = ?, description = ?, support = ?, account_id = ?, updated = ? WHERE id = ?`,
		a.Display, a.Description, a.Support, accountID, nowMillis, id)
	if err != nil {
		return err
	}
	// The channel may have moved to another account, and its videos move with it.
	_, err = tx.Exec(`UPDATE video SET account_id = ?1 WHERE channel_id = ?2 AND account_id <> ?1`, accountID, id)
	return err
}
