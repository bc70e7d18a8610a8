package catalog

import (
	"context"
	"strings"
	"time"

	"shoal/cluster/state"
)

// remoteTables is schema version 3. These tables hold the extra fields of videos, accounts and
// channels from remote instances ("elsewhere" means remote). Their main rows are in the same tables
// as the local rows. A remote account or channel is kept only while at least one of its videos is
// stored.
const remoteTables = `
CREATE TABLE elsewhere_account (
	account_id INTEGER PRIMARY KEY REFERENCES account ON DELETE CASCADE,
	url TEXT NOT NULL,
	avatar TEXT NOT NULL, -- URL
	banner TEXT NOT NULL -- likewise; '' of all accounts
) STRICT;
CREATE TABLE elsewhere_channel (
	channel_id INTEGER PRIMARY KEY REFERENCES channel ON DELETE CASCADE,
	url TEXT NOT NULL,
	avatar TEXT NOT NULL,
	banner TEXT NOT NULL
) STRICT;
CREATE TABLE elsewhere_video (
	video_id INTEGER PRIMARY KEY REFERENCES video ON DELETE CASCADE,
	url TEXT NOT NULL UNIQUE,
	host TEXT NOT NULL,
	published INTEGER NOT NULL, -- the video's
	fetched INTEGER NOT NULL,
	permanent INTEGER NOT NULL,
	page TEXT NOT NULL,
	playlist TEXT NOT NULL,
	thumbnail TEXT NOT NULL,
	preview TEXT NOT NULL
) STRICT;
CREATE INDEX elsewhere_host ON elsewhere_video (host, published, video_id);
CREATE INDEX elsewhere_account_url ON elsewhere_account (url);
CREATE INDEX elsewhere_channel_url ON elsewhere_channel (url);
CREATE INDEX account_ours ON account (id) WHERE instr(name, '@') = 0;
CREATE INDEX channel_ours ON channel (id) WHERE instr(name, '@') = 0;
`

const (
	// maxRemoteVideos limits the videos kept per remote host; the newest are kept. Most videos use
	// 1 to 4 kB on every node.
	maxRemoteVideos = 10_000
	// maxRemoteText is the length at which remote descriptions are truncated, in UTF-16 code units.
	// It is PeerTube's limit.
	maxRemoteText = 10_000
	// putBatchSize and deleteBatchSize limit the videos per command, because a long command delays
	// all other commands.
	putBatchSize    = 25
	deleteBatchSize = 100
	// fetchTimeMaxAge limits how stale a video's stored fetch time can get. Fetching an unchanged
	// video causes a write only if the stored fetch time is at least this old.
	fetchTimeMaxAge = 24 * time.Hour
)

// isRemote reports whether an account or channel name is remote.
func isRemote(name string) bool { return strings.Contains(name, "@") }

// localCondition returns the SQL condition that the name in a column is local. It must match the
// condition of the partial indexes account_ours and channel_ours.
func localCondition(column string) string { return `instr(` + column + `, '@') = 0` }

// localVideo reads a video in order to change it. It returns ErrRemote for a remote video.
func localVideo(tx *state.Tx, uuid string) (Video, error) {
	v, err := videoByUUID(context.Background(), tx, uuid)
	if err == nil && v.Privacy == RemotePublic {
		err = ErrRemote
	}
	return v, err
}

// localChannel reads a channel in order to add a video to it. It returns ErrNotFound for a remote
// channel too.
func localChannel(tx *state.Tx, id int64) (Channel, error) {
	ch, err := channelByID(context.Background(), tx, id)
	if err == nil && isRemote(ch.Name) {
		err = ErrNotFound
	}
	return ch, err
}

// evictRemoteUUID deletes any remote video that has the UUID of a new local one, so that a remote
// instance cannot block a UUID.
func evictRemoteUUID(tx *state.Tx, uuid string) error {
	id, err := queryOne(context.Background(), tx, "owner of UUID", state.ScanColumn[int64],
		`SELECT id FROM video WHERE uuid = ? AND privacy = ?`, uuid, RemotePublic)
	if isNotFound(err) {
		return nil
	}
	if err != nil {
		return err
	}
	return removeRemote(tx, id)
}

// remoteStep is the schema version that added remoteTables.
const remoteStep = 3

// requireStep returns state.ErrNotYet if the catalog's schema has not reached the given version
// ("step"). That is the case while some nodes still run an older release.
func requireStep(tx *state.Tx, step int) error {
	if tx.Versions().Schemas["catalog"] < step {
		return state.ErrNotYet
	}
	return nil
}

// loadRemoteFields fills in the extra fields of the remote videos in the slice. It queries the
// remote tables only if there is such a video, because the tables may not exist otherwise.
func loadRemoteFields(ctx context.Context, q state.Querier, videos []Video) error {
	byID := map[int64]*Video{}
	for i := range videos {
		if videos[i].Privacy == RemotePublic {
			byID[videos[i].ID] = &videos[i]
		}
	}
	if len(byID) == 0 {
		return nil
	}
	idArgs := make([]any, 0, len(byID))
	for i := range videos {
		if videos[i].Privacy == RemotePublic {
			idArgs = append(idArgs, videos[i].ID)
		}
	}
	// The scan function fills in the videos directly, so the list itself is not needed.
	_, err := list(ctx, q, "remote video URLs", func(s scanner) (none struct{}, err error) {
		var id, fetched int64
		var r Remote
		var account, channel remoteActorData
		if err := s.Scan(&id, &r.URL, &r.Host, &fetched, &r.Permanent, &r.Page, &r.Playlist, &r.Thumbnail, &r.Preview,
			&account.URL, &account.Avatar, &channel.URL, &channel.Avatar, &channel.Banner); err != nil {
			return none, err
		}
		r.Fetched = state.Time(fetched)
		byID[id].Remote = &r
		channel.copyURLs(&byID[id].Channel)
		byID[id].Channel.Account.URL, byID[id].Channel.Account.Avatar = account.URL, account.Avatar
		return none, nil
	}, `SELECT e.video_id, e.url, e.host, e.fetched, e.permanent, e.page,
		e.playlist, e.thumbnail, e.preview, a.url, a.avatar, c.url, c.avatar, c.banner
		FROM elsewhere_video e CROSS JOIN video v ON v.id = e.video_id CROSS JOIN elsewhere_account a ON a.account_id = v.account_id
		CROSS JOIN elsewhere_channel c ON c.channel_id = v.channel_id WHERE e.video_id IN (`+placeholders(len(idArgs))+`)`, idArgs...)
	if err != nil {
		return err
	}
	return readFiles(ctx, q, byID, idArgs)
}

// loadChannelURLs fills in the URLs of the remote channels in the slice.
func loadChannelURLs(ctx context.Context, q state.Querier, channels []Channel) (err error) {
	for i := range channels {
		ch := &channels[i]
		if !isRemote(ch.Name) {
			continue
		}
		remote, err := remoteByID(ctx, q, "channel", ch.ID)
		if err != nil {
			return err
		}
		remote.copyURLs(ch)
		if err := loadAccountURLs(ctx, q, &ch.Account); err != nil {
			return err
		}
	}
	return nil
}

// copyURLs copies a remote channel's URLs to ch.
func (a *remoteActorData) copyURLs(ch *Channel) {
	ch.URL, ch.Avatar, ch.Banner = a.URL, a.Avatar, a.Banner
}

// loadAccountURLs fills in the URLs of an account, if it is remote.
func loadAccountURLs(ctx context.Context, q state.Querier, a *Account) error {
	if !isRemote(a.Name) {
		return nil
	}
	remote, err := remoteByID(ctx, q, "account", a.ID)
	a.URL, a.Avatar = remote.URL, remote.Avatar
	return err
}

// remoteByID returns the URL and image URLs of a remote actor. The kind argument is "account" or
// "channel".
func remoteByID(ctx context.Context, q state.Querier, kind string, id int64) (remoteActorData, error) {
	return queryOne(ctx, q, "remote "+kind, func(s scanner) (a remoteActorData, err error) {
		err = s.Scan(&a.URL, &a.Avatar, &a.Banner)
		return a, err
	}, `SELECT url, avatar, banner FROM elsewhere_`+kind+` WHERE `+kind+`_id = ?`, id)
}

// VideoElsewhere returns the remote video with the given ActivityPub ID, or ErrNotFound.
func (c *Catalog) VideoElsewhere(ctx context.Context, url string) (Video, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) (Video, error) {
		hasRemote, err := hasRemoteVideos(ctx, q)
		if err != nil {
			return Video{}, err
		}
		if !hasRemote {
			return Video{}, ErrNotFound
		}
		v, err := remoteVideoByURL(ctx, q, url)
		if err == nil {
			v.Remote.Found, err = isFromSearch(ctx, q, v.ID)
		}
		return v, err
	})
}

// VideoOfElsewhere returns an arbitrary video of a remote account or channel, or ErrNotFound. The
// actor argument is the ActivityPub ID of the account or channel.
func (c *Catalog) VideoOfElsewhere(ctx context.Context, actor string) (Video, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) (Video, error) {
		hasRemote, err := hasRemoteVideos(ctx, q)
		if err != nil {
			return Video{}, err
		}
		if !hasRemote {
			return Video{}, ErrNotFound
		}
		// This only borrows the command's query, and deletes nothing.
		ids, err := pruneRemote{Actor: actor, Most: 1}.selectIDs(ctx, q)
		if err != nil {
			return Video{}, err
		}
		if len(ids) == 0 {
			return Video{}, ErrNotFound
		}
		return videoBy(ctx, q, `v.id = ?`, ids[0])
	})
}

// hasRemoteVideos reports whether there are any remote videos. If there are none, the remote tables
// may not exist yet, so callers check this before they query those tables.
func hasRemoteVideos(ctx context.Context, q state.Querier) (exists bool, err error) {
	// The rows of tally with kind 0 count all videos by class. A class starts at privacy * 256 (see
	// tables), and RemotePublic is the highest privacy.
	return queryOne(ctx, q, "video IDs", state.ScanColumn[bool],
		`SELECT EXISTS (SELECT 1 FROM tally WHERE kind = 0 AND of = 0 AND class >= ?)`, RemotePublic*256)
}

func remoteVideoByURL(ctx context.Context, q state.Querier, url string) (Video, error) {
	return videoBy(ctx, q, `v.id = (SELECT video_id FROM elsewhere_video WHERE url = ?)`, url)
}
