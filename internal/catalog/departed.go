package catalog

import (
	"context"
	"strings"

	"shoal/cluster/state"
)

// departedTables are version 6. That an account or a channel of ours is gone is news as that of its videos: whoever follows this instance, or
// it, is told, however long they were away. Whoever gets its name later is somebody else, and nothing is told of the one before.
//
// The broadcasts of a live that others may see no more are remembered, the last of them: each was a post for who reads posts.
const departedTables = `
CREATE TABLE withdrawn_broadcast (
	video TEXT NOT NULL, -- UUID, as the other
	session TEXT NOT NULL,
	PRIMARY KEY (video, session)
) STRICT, WITHOUT ROWID;
CREATE TRIGGER broadcast_hidden BEFORE UPDATE OF privacy ON video WHEN OLD.privacy = 1 AND NEW.privacy <> 1` + withdrawBroadcasts + `
CREATE TRIGGER broadcast_gone BEFORE DELETE ON video WHEN OLD.privacy = 1` + withdrawBroadcasts + `

CREATE TRIGGER news_account_departed AFTER DELETE ON account WHEN instr(OLD.name, '@') = 0 BEGIN
	INSERT INTO news (video, seq, first, since, gone, account, channel)
		SELECT '` + departed + `' || lower(OLD.name), n, 0, 0, 1, OLD.name, '' FROM (SELECT coalesce(max(seq), 0) + 1 AS n FROM news) WHERE true` + departsAgain + `
END;
CREATE TRIGGER news_channel_departed AFTER DELETE ON channel WHEN instr(OLD.name, '@') = 0 BEGIN
	INSERT INTO news (video, seq, first, since, gone, account, channel)
		SELECT '` + departed + `' || lower(OLD.name), n, 0, 0, 1, '', OLD.name FROM (SELECT coalesce(max(seq), 0) + 1 AS n FROM news) WHERE true` + departsAgain + `
END;
CREATE TRIGGER news_account_named AFTER INSERT ON account WHEN instr(NEW.name, '@') = 0 BEGIN
	UPDATE news SET gone = 0 WHERE video = '` + departed + `' || lower(NEW.name);
END;
CREATE TRIGGER news_channel_named AFTER INSERT ON channel WHEN instr(NEW.name, '@') = 0 BEGIN
	UPDATE news SET gone = 0 WHERE video = '` + departed + `' || lower(NEW.name);
END;
`

// withdrawBroadcasts comes before the video's row changes: its broadcasts go with it.
const withdrawBroadcasts = ` BEGIN
	INSERT INTO withdrawn_broadcast SELECT OLD.uuid, uuid FROM session WHERE video_id = OLD.id ORDER BY start_at DESC LIMIT 20 ON CONFLICT DO NOTHING;
END;`

const (
	// departed is how the names of such news begin, before the actor's.
	departed     = "actor/"
	departsAgain = ` ON CONFLICT (video) DO UPDATE SET seq = excluded.seq, gone = 1, account = excluded.account, channel = excluded.channel;`
)

// Departed says whether news are of an account or a channel, and not of a video. It stands in one of the two names.
func (n *News) Departed() bool { return strings.HasPrefix(n.Video, departed) }

// HasDeparted says whether there was an account or a channel of ours of a name, and is none any more.
func (c *Catalog) HasDeparted(ctx context.Context, name string) (bool, error) {
	return read(ctx, c, func(q state.Querier) (bool, error) {
		if ok, err := hasNews(ctx, q); err != nil || !ok {
			return false, err
		}
		return one(ctx, q, "actor activities", value[bool], `SELECT EXISTS (SELECT 1 FROM news WHERE video = ? || lower(?) AND gone <> 0)`, departed, name)
	})
}

// WithdrawnBroadcasts lists the UUIDs of the last broadcasts of a live that is Withdrawn.
func (c *Catalog) WithdrawnBroadcasts(ctx context.Context, uuid string) ([]string, error) {
	return read(ctx, c, func(q state.Querier) ([]string, error) {
		if ok, err := state.HasTable(ctx, q, "withdrawn_broadcast"); err != nil || !ok {
			return nil, err
		}
		return list(ctx, q, "broadcasts of deleted video", value[string], `SELECT session FROM withdrawn_broadcast WHERE video = ? ORDER BY session`, uuid)
	})
}
