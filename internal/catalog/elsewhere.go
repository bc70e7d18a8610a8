package catalog

import (
	"cmp"
	"context"
	"strings"
	"time"

	"shoal/cluster/state"
)

// elsewhereTables are version 3: what videos, accounts and channels of other instances have beside the rows of ours. An account or
// a channel is here for as long as it has a video here.
const elsewhereTables = `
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
	// maxElsewhere is how many videos of one host are kept: the newest. Most take one to four kilobytes, on every node.
	maxElsewhere = 10_000
	// maxElsewhereText is what is kept of a description, in UTF-16 code units: PeerTube's limit.
	maxElsewhereText = 10_000
	// putAtOnce and forgetAtOnce bound what one command does: others wait for it.
	putAtOnce    = 25
	forgetAtOnce = 100
	// confirmAfter is how old the note of when a video was fetched is at least before it alone is written anew.
	confirmAfter = 24 * time.Hour
)

// isElsewhere says whether the name of an account or a channel is one of another instance.
func isElsewhere(name string) bool { return strings.Contains(name, "@") }

// ours is isElsewhere's opposite as a condition on a column. It is that of the indexes account_ours and channel_ours.
func ours(column string) string { return `instr(` + column + `, '@') = 0` }

// ownVideo reads a video that is to be changed. ErrElsewhere if it is not this instance's.
func ownVideo(tx *state.Tx, uuid string) (Video, error) {
	v, err := videoByUUID(context.Background(), tx, uuid)
	if err == nil && v.Privacy == Elsewhere {
		err = ErrElsewhere
	}
	return v, err
}

// ownChannel reads a channel that is to have a video. ErrNotFound too if it is not this instance's.
func ownChannel(tx *state.Tx, id int64) (Channel, error) {
	ch, err := channelByID(context.Background(), tx, id)
	if err == nil && isElsewhere(ch.Name) {
		err = ErrNotFound
	}
	return ch, err
}

// yield takes away a video of another instance that has the UUID of a new one of ours: nobody elsewhere can keep a UUID from us.
func yield(tx *state.Tx, uuid string) error {
	id, err := one(context.Background(), tx, "owner of UUID", value[int64], `SELECT id FROM video WHERE uuid = ? AND privacy = ?`, uuid, Elsewhere)
	if isNotFound(err) {
		return nil
	}
	if err != nil {
		return err
	}
	return removeElsewhere(tx, id)
}

// elsewhereStep is the version of the schema with which the tables came.
const elsewhereStep = 3

// errNotYet refuses what needs the tables of a step while nodes with an older program keep them away.
func errNotYet(tx *state.Tx, step int) error {
	if tx.Versions().Schemas["catalog"] < step {
		return state.ErrNotYet
	}
	return nil
}

// locate adds to videos what those of other instances have beside. The tables are looked at only if there are some: before
// that they may be missing.
func locate(ctx context.Context, q state.Querier, videos []Video) error {
	at := map[int64]*Video{}
	for i := range videos {
		if videos[i].Privacy == Elsewhere {
			at[videos[i].ID] = &videos[i]
		}
	}
	if len(at) == 0 {
		return nil
	}
	numbers := make([]any, 0, len(at))
	for i := range videos {
		if videos[i].Privacy == Elsewhere {
			numbers = append(numbers, videos[i].ID)
		}
	}
	_, err := list(ctx, q, "remote video URLs", func(s scanner) (none struct{}, err error) {
		var id, fetched int64
		var r Remote
		var account, channel elsewhereActor
		if err := s.Scan(&id, &r.URL, &r.Host, &fetched, &r.Permanent, &r.Page, &r.Playlist, &r.Thumbnail, &r.Preview,
			&account.URL, &account.Avatar, &channel.URL, &channel.Avatar, &channel.Banner); err != nil {
			return none, err
		}
		r.Fetched = moment(fetched)
		at[id].Remote = &r
		channel.locate(&at[id].Channel)
		at[id].Channel.Account.URL, at[id].Channel.Account.Avatar = account.URL, account.Avatar
		return none, nil
	}, `SELECT e.video_id, e.url, e.host, e.fetched, e.permanent, e.page, e.playlist, e.thumbnail, e.preview, a.url, a.avatar, c.url, c.avatar, c.banner
		FROM elsewhere_video e CROSS JOIN video v ON v.id = e.video_id CROSS JOIN elsewhere_account a ON a.account_id = v.account_id
		CROSS JOIN elsewhere_channel c ON c.channel_id = v.channel_id WHERE e.video_id IN (`+marks(len(numbers))+`)`, numbers...)
	if err != nil {
		return err
	}
	return readFiles(ctx, q, at, numbers)
}

// locateChannels is locate for channels.
func locateChannels(ctx context.Context, q state.Querier, channels []Channel) (err error) {
	for i := range channels {
		ch := &channels[i]
		if !isElsewhere(ch.Name) {
			continue
		}
		there, err := elsewhereByID(ctx, q, "channel", ch.ID)
		if err != nil {
			return err
		}
		there.locate(ch)
		if err := locateAccount(ctx, q, &ch.Account); err != nil {
			return err
		}
	}
	return nil
}

// locate adds to a channel what one of another instance has beside.
func (a *elsewhereActor) locate(ch *Channel) {
	ch.URL, ch.Avatar, ch.Banner = a.URL, a.Avatar, a.Banner
}

// locateAccount is locate for an account.
func locateAccount(ctx context.Context, q state.Querier, a *Account) error {
	if !isElsewhere(a.Name) {
		return nil
	}
	there, err := elsewhereByID(ctx, q, "account", a.ID)
	a.URL, a.Avatar = there.URL, there.Avatar
	return err
}

// elsewhereByID gives where an "account" or a "channel" of another instance is, and its pictures.
func elsewhereByID(ctx context.Context, q state.Querier, kind string, id int64) (elsewhereActor, error) {
	return one(ctx, q, "remote "+kind, func(s scanner) (a elsewhereActor, err error) {
		err = s.Scan(&a.URL, &a.Avatar, &a.Banner)
		return a, err
	}, `SELECT url, avatar, banner FROM elsewhere_`+kind+` WHERE `+kind+`_id = ?`, id)
}

// VideoElsewhere reads a video of another instance by its id there. ErrNotFound.
func (c *Catalog) VideoElsewhere(ctx context.Context, url string) (Video, error) {
	return read(ctx, c, func(q state.Querier) (Video, error) {
		if some, err := anyElsewhere(ctx, q); err != nil || !some {
			return Video{}, cmp.Or(err, error(ErrNotFound))
		}
		v, err := elsewhereByURL(ctx, q, url)
		if err == nil {
			v.Remote.Found, err = isFound(ctx, q, v.ID)
		}
		return v, err
	})
}

// VideoOfElsewhere reads some video of an account or a channel of another instance, by its id there. ErrNotFound.
func (c *Catalog) VideoOfElsewhere(ctx context.Context, actor string) (Video, error) {
	return read(ctx, c, func(q state.Querier) (Video, error) {
		if some, err := anyElsewhere(ctx, q); err != nil || !some {
			return Video{}, cmp.Or(err, error(ErrNotFound))
		}
		ids, err := forgetElsewhere{Actor: actor, Most: 1}.which(ctx, q)
		if err != nil || len(ids) == 0 {
			return Video{}, cmp.Or(err, error(ErrNotFound))
		}
		return videoBy(ctx, q, `v.id = ?`, ids[0])
	})
}

// anyElsewhere says whether there are videos of other instances: before that, the tables may be missing.
func anyElsewhere(ctx context.Context, q state.Querier) (some bool, err error) {
	return one(ctx, q, "video IDs", value[bool], `SELECT EXISTS (SELECT 1 FROM tally WHERE kind = 0 AND of = 0 AND class >= ?)`, Elsewhere*256)
}

func elsewhereByURL(ctx context.Context, q state.Querier, url string) (Video, error) {
	return videoBy(ctx, q, `v.id = (SELECT video_id FROM elsewhere_video WHERE url = ?)`, url)
}
