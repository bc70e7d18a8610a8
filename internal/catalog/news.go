package catalog

import (
	"context"

	"shoal/cluster/state"
)

// newsTables are version 2. The news are written by triggers: whatever changes a video, now or in a command that is yet to
// come, tells of it. A number is never given twice, since no row goes away.
//
// The names stand in the row because a video may go with its account, which is gone before the video is.
const newsTables = `
CREATE TABLE news (
	video TEXT PRIMARY KEY, -- UUID
	seq INTEGER NOT NULL UNIQUE,
	first INTEGER NOT NULL, -- the number with which others could see it at all
	since INTEGER NOT NULL, -- likewise, after it was gone
	gone INTEGER NOT NULL,
	account TEXT NOT NULL,
	channel TEXT NOT NULL
) STRICT, WITHOUT ROWID;

CREATE TRIGGER news_come AFTER INSERT ON video WHEN NEW.privacy = 1` + tellOf + `
CREATE TRIGGER news_changed AFTER UPDATE OF ` + newsworthy + ` ON video
WHEN NEW.privacy = 1 AND (` + newsworthyOld + `) <> (` + newsworthyNew + `)` + tellOf + `

CREATE TRIGGER news_hidden AFTER UPDATE OF privacy ON video WHEN OLD.privacy = 1 AND NEW.privacy <> 1` + tellNoMore + `
CREATE TRIGGER news_gone AFTER DELETE ON video WHEN OLD.privacy = 1` + tellNoMore + `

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

// The columns of a video that other instances show. How often it was seen is told by viewsTables, and that it was changed
// is no change.
const (
	newsworthy = `privacy, state, is_live, nsfw, channel_id, account_id, published, original, duration, category, licence, language,
	comments, download, aspect, poster, name, tags, support, description`
	newsworthyOld = `OLD.privacy, OLD.state, OLD.is_live, OLD.nsfw, OLD.channel_id, OLD.account_id, OLD.published, OLD.original, OLD.duration,
	OLD.category, OLD.licence, OLD.language, OLD.comments, OLD.download, OLD.aspect, OLD.poster, OLD.name, OLD.tags, OLD.support, OLD.description`
	newsworthyNew = `NEW.privacy, NEW.state, NEW.is_live, NEW.nsfw, NEW.channel_id, NEW.account_id, NEW.published, NEW.original, NEW.duration,
	NEW.category, NEW.licence, NEW.language, NEW.comments, NEW.download, NEW.aspect, NEW.poster, NEW.name, NEW.tags, NEW.support, NEW.description`
)

// viewsTables are version 9. That a recording was watched is news when the first digit of its views changes, so some fifty times on the
// way to a million; others count its ratings anew, too. Those of a live go with its end.
const viewsTables = `
CREATE TRIGGER news_viewed AFTER UPDATE OF views ON video WHEN NEW.privacy = 1 AND NOT NEW.is_live
	AND (length(OLD.views), substr(OLD.views, 1, 1)) <> (length(NEW.views), substr(NEW.views, 1, 1)) BEGIN
	UPDATE news SET seq = (SELECT max(seq) + 1 FROM news) WHERE video = NEW.uuid AND gone = 0;
END;
`

// tellOf gives a video that others may know of the next number.
const tellOf = ` BEGIN
	INSERT INTO news (video, seq, first, since, gone, account, channel)
		SELECT NEW.uuid, n, n, n, 0, a.name, c.name FROM (SELECT coalesce(max(seq), 0) + 1 AS n FROM news), account a, channel c
		WHERE a.id = NEW.account_id AND c.id = NEW.channel_id
		ON CONFLICT (video) DO UPDATE SET seq = excluded.seq, since = CASE gone WHEN 0 THEN since ELSE excluded.seq END, gone = 0,
			account = excluded.account, channel = excluded.channel;
END;`

// tellNoMore gives one that they may know of no more the next number.
const tellNoMore = ` BEGIN
	UPDATE news SET seq = (SELECT max(seq) + 1 FROM news), gone = 1 WHERE video = OLD.uuid;
END;`

// News is what other instances are to know of a video that is, or was, Public. There is one for each such video: a change gives
// it a new Seq, so that whoever knows all up to a Seq lacks what comes after it, and nothing else.
type News struct {
	Seq   int64  // from 1; grows with each change
	Video string // UUID
	// Since is the Seq at which others could first see it: who knows less has not heard of the video. Of one that was gone
	// and came back it is that of its return; of one that is gone it is the very first, since whoever was away meanwhile may
	// know it from then.
	Since   int64
	Gone    bool   // they may not any more: it is deleted, or not Public
	Account string // names of who has it, or had it last
	Channel string
	// First is the Seq at which others could see it for the first time. Less than Since, it was gone and came back: who has missed
	// that knows the video as it was.
	First int64
}

// News lists up to limit news after a Seq, by Seq.
func (c *Catalog) News(ctx context.Context, after int64, limit int) ([]News, error) {
	return read(ctx, c, func(q state.Querier) ([]News, error) {
		if ok, err := hasNews(ctx, q); err != nil || !ok {
			return nil, err
		}
		return list(ctx, q, "video activities", scanNews, `SELECT seq, video, CASE gone WHEN 0 THEN since ELSE first END, gone, account, channel, first
			FROM news WHERE seq > ? ORDER BY seq LIMIT ?`, after, limit)
	})
}

func scanNews(s scanner) (n News, err error) {
	err = s.Scan(&n.Seq, &n.Video, &n.Since, &n.Gone, &n.Account, &n.Channel, &n.First)
	return n, err
}

// LastNews is the Seq of the latest news, 0 if there are none.
func (c *Catalog) LastNews(ctx context.Context) (int64, error) {
	return read(ctx, c, func(q state.Querier) (int64, error) {
		if ok, err := hasNews(ctx, q); err != nil || !ok {
			return 0, err
		}
		return one(ctx, q, "latest video activity", value[int64], `SELECT coalesce(max(seq), 0) FROM news`)
	})
}

func hasNews(ctx context.Context, q state.Querier) (bool, error) {
	return state.HasTable(ctx, q, "news")
}

// Withdrawn says whether others knew of a video that they may know of no more: it is deleted, or not Public.
func (c *Catalog) Withdrawn(ctx context.Context, uuid string) (bool, error) {
	return read(ctx, c, func(q state.Querier) (bool, error) {
		if ok, err := hasNews(ctx, q); err != nil || !ok {
			return false, err
		}
		return one(ctx, q, "video activity", value[bool], `SELECT EXISTS (SELECT 1 FROM news WHERE video = ? AND gone <> 0)`, uuid)
	})
}
