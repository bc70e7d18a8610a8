package catalog

import (
	"context"

	"shoal/cluster/state"
)

// changeLogTables is schema version 2. The news table is the change log from which federation
// notifies remote instances. It has one row for each video that is or was public (privacy 1). The
// fields of News describe the columns. Later schema versions and other packages add rows for
// actors, comments and playlists.
//
// Triggers maintain the table, so every command that changes a video is covered, including future
// ones. The row with the highest sequence number is never deleted, so a number is never reused. A
// row stores the account and channel names, because deleting an account removes the account's row
// before its videos. In the SQL, the column "first" is the sequence number at which the video first
// became public, and "since" is the one at which it last became public. The column "gone" is 1 once
// the video is deleted or no longer public. The final INSERT adds the videos that were public
// before this version.
const changeLogTables = `
CREATE TABLE news (
	video TEXT PRIMARY KEY, -- UUID
	seq INTEGER NOT NULL UNIQUE,
	first INTEGER NOT NULL, -- the number with which others could see it at all
	since INTEGER NOT NULL, -- likewise, after it was gone
	gone INTEGER NOT NULL,
	account TEXT NOT NULL,
	channel TEXT NOT NULL
) STRICT, WITHOUT ROWID;

CREATE TRIGGER news_come AFTER INSERT ON video WHEN NEW.privacy = 1` + logChangeTrigger + `
CREATE TRIGGER news_changed AFTER UPDATE OF ` + federatedColumns + ` ON video
WHEN NEW.privacy = 1 AND (` + federatedOld + `) <> (` + federatedNew + `)` + logChangeTrigger + `

CREATE TRIGGER news_hidden AFTER UPDATE OF privacy ON video WHEN OLD.privacy = 1 AND NEW.privacy <> 1` + logRemovalTrigger + `
CREATE TRIGGER news_gone AFTER DELETE ON video WHEN OLD.privacy = 1` + logRemovalTrigger + `

CREATE TRIGGER news_live AFTER UPDATE OF permanent, save_replay, latency ON live
WHEN (OLD.permanent, OLD.save_replay, OLD.latency) <> (NEW.permanent, NEW.save_replay, NEW.latency) BEGIN
	UPDATE news SET seq = (SELECT max(seq) + 1 FROM news)
		WHERE video = (SELECT uuid FROM video WHERE id = NEW.video_id) AND gone = 0;
END;

INSERT INTO news (video, seq, first, since, gone, account, channel)
	SELECT uuid, n, n, n, 0, account, channel FROM (
		SELECT v.uuid, row_number() OVER (ORDER BY v.published, v.id) AS n, a.name AS account, c.name AS channel
		FROM video v JOIN account a ON a.id = v.account_id JOIN channel c ON c.id = v.channel_id WHERE v.privacy = 1);
`

// The video columns that remote instances display. View counts are handled by viewsTables, and a
// new update time alone is not a change.
const (
	federatedColumns = `privacy, state, is_live, nsfw, channel_id, account_id, published, original, duration, category, licence, language,
	comments, download, aspect, poster, name, tags, support, description`
	federatedOld = `OLD.privacy, OLD.state, OLD.is_live, OLD.nsfw, OLD.channel_id, OLD.account_id, ` +
		`OLD.published, OLD.original, OLD.duration,
	OLD.category, OLD.licence, OLD.language, OLD.comments, OLD.download, OLD.aspect, ` +
		`OLD.poster, OLD.name, OLD.tags, OLD.support, OLD.description`
	federatedNew = `NEW.privacy, NEW.state, NEW.is_live, NEW.nsfw, NEW.channel_id, NEW.account_id, ` +
		`NEW.published, NEW.original, NEW.duration,
	NEW.category, NEW.licence, NEW.language, NEW.comments, NEW.download, NEW.aspect, ` +
		`NEW.poster, NEW.name, NEW.tags, NEW.support, NEW.description`
)

// viewsTables is schema version 9. It logs a change to a recorded video whenever the leading digit
// or the number of digits of its view count changes, about fifty times on the way to a million. The
// resulting Update also makes remote instances recount the video's ratings. A live stream's views
// are announced when it ends.
const viewsTables = `
CREATE TRIGGER news_viewed AFTER UPDATE OF views ON video WHEN NEW.privacy = 1 AND NOT NEW.is_live
	AND (length(OLD.views), substr(OLD.views, 1, 1)) <> (length(NEW.views), substr(NEW.views, 1, 1)) BEGIN
	UPDATE news SET seq = (SELECT max(seq) + 1 FROM news) WHERE video = NEW.uuid AND gone = 0;
END;
`

// logChangeTrigger is a trigger body that gives a public video the next sequence number.
const logChangeTrigger = ` BEGIN
	INSERT INTO news (video, seq, first, since, gone, account, channel)
		SELECT NEW.uuid, n, n, n, 0, a.name, c.name FROM (SELECT coalesce(max(seq), 0) + 1 AS n FROM news), account a, channel c
		WHERE a.id = NEW.account_id AND c.id = NEW.channel_id
		ON CONFLICT (video) DO UPDATE SET seq = excluded.seq, since = CASE gone WHEN 0 THEN since ELSE excluded.seq END, gone = 0,
			account = excluded.account, channel = excluded.channel;
END;`

// logRemovalTrigger is a trigger body that marks a video as gone and gives it the next sequence
// number.
const logRemovalTrigger = ` BEGIN
	UPDATE news SET seq = (SELECT max(seq) + 1 FROM news), gone = 1 WHERE video = OLD.uuid;
END;`

// News is an entry in the change log for remote instances. Each video that is or was Public has one
// entry, which gets a new Seq on every change. To catch up, a follower therefore needs only the
// entries whose Seq is greater than the last Seq that it received. Accounts and channels can have
// entries too; see IsActor.
type News struct {
	Seq   int64  // starts at 1 and increases with each change
	Video string // UUID, or an internal key if IsActor is true
	// Since is the Seq at which the video became public. A follower that has not reached this Seq
	// does not know the video. If the video was withdrawn and later made public again, Since is the
	// Seq at which it became public again. If the video is currently gone, Since equals First,
	// because a follower that was offline may still have the video from its first publication.
	Since   int64
	Gone    bool   // deleted, or no longer Public
	Account string // name of the current or last owner
	Channel string
	// First is the Seq at which the video first became public. If it is less than Since, the video
	// was withdrawn and later made public again. A follower that missed both changes still has the
	// old version.
	First int64

	formerAccounts, formerChannels string // names separated by spaces; see Accounts and Channels
}

// News returns up to limit change log entries whose Seq is greater than afterSeq, in order.
func (c *Catalog) News(ctx context.Context, afterSeq int64, limit int) ([]News, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) ([]News, error) {
		migrated, err := hasChangeLog(ctx, q)
		if err != nil {
			return nil, err
		}
		if !migrated {
			return nil, nil
		}
		// former is the SQL for the last two columns: the accounts and channels that owned the
		// video before.
		former, err := formerOwnersColumns(ctx, q)
		if err != nil {
			return nil, err
		}
		return list(ctx, q, "video activities", scanChange,
			`SELECT seq, video, CASE gone WHEN 0 THEN since ELSE first END, gone, account, channel, first,
			`+former+` FROM news WHERE seq > ? ORDER BY seq LIMIT ?`, afterSeq, limit)
	})
}

func scanChange(s scanner) (n News, err error) {
	err = s.Scan(&n.Seq, &n.Video, &n.Since, &n.Gone, &n.Account, &n.Channel, &n.First, &n.formerAccounts, &n.formerChannels)
	return n, err
}

// LastNews returns the latest Seq in the change log, or 0 if there are no entries.
func (c *Catalog) LastNews(ctx context.Context) (int64, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) (int64, error) {
		migrated, err := hasChangeLog(ctx, q)
		if err != nil {
			return 0, err
		}
		if !migrated {
			return 0, nil
		}
		return queryOne(ctx, q, "latest video activity", state.ScanColumn[int64], `SELECT coalesce(max(seq), 0) FROM news`)
	})
}

func hasChangeLog(ctx context.Context, q state.Querier) (bool, error) {
	return state.HasTable(ctx, q, "news")
}

// Withdrawn reports whether a video that was once Public has been deleted or is no longer Public.
func (c *Catalog) Withdrawn(ctx context.Context, uuid string) (bool, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) (bool, error) {
		migrated, err := hasChangeLog(ctx, q)
		if err != nil {
			return false, err
		}
		if !migrated {
			return false, nil
		}
		return queryOne(ctx, q, "video activity", state.ScanColumn[bool],
			`SELECT EXISTS (SELECT 1 FROM news WHERE video = ? AND gone <> 0)`, uuid)
	})
}
