package catalog

import (
	"context"
	"strings"

	"shoal/cluster/state"
)

// deletedActorTables is schema version 6. It records the deletion of a local account or channel in
// the news table (see changeLogTables), so that followers of the instance or of the actor are
// notified no matter how long they were offline. If the name is reused, the new owner is a
// different actor, and the deletion is no longer announced.
//
// It also records the last 20 broadcasts of a stream that is deleted or stops being public. Each of
// those broadcasts was announced to followers with an ActivityPub post, and the post must be
// deleted too.
// In the SQL, privacy 1 is Public, and a name without "@" is local.
const deletedActorTables = `
CREATE TABLE withdrawn_broadcast (
	video TEXT NOT NULL, -- UUID, as the other
	session TEXT NOT NULL,
	PRIMARY KEY (video, session)
) STRICT, WITHOUT ROWID;
CREATE TRIGGER broadcast_hidden BEFORE UPDATE OF privacy ON video WHEN OLD.privacy = 1 AND NEW.privacy <> 1` + withdrawBroadcasts + `
CREATE TRIGGER broadcast_gone BEFORE DELETE ON video WHEN OLD.privacy = 1` + withdrawBroadcasts + `

CREATE TRIGGER news_account_departed AFTER DELETE ON account WHEN instr(OLD.name, '@') = 0 BEGIN
	INSERT INTO news (video, seq, first, since, gone, account, channel)
		SELECT '` + actorKeyPrefix + `' || lower(OLD.name), n, 0, 0, 1, OLD.name, '' ` +
	`FROM (SELECT coalesce(max(seq), 0) + 1 AS n FROM news) WHERE true` + deletedActorUpsert + `
END;
CREATE TRIGGER news_channel_departed AFTER DELETE ON channel WHEN instr(OLD.name, '@') = 0 BEGIN
	INSERT INTO news (video, seq, first, since, gone, account, channel)
		SELECT '` + actorKeyPrefix + `' || lower(OLD.name), n, 0, 0, 1, '', OLD.name ` +
	`FROM (SELECT coalesce(max(seq), 0) + 1 AS n FROM news) WHERE true` + deletedActorUpsert + `
END;
CREATE TRIGGER news_account_named AFTER INSERT ON account WHEN instr(NEW.name, '@') = 0 BEGIN
	UPDATE news SET gone = 0 WHERE video = '` + actorKeyPrefix + `' || lower(NEW.name);
END;
CREATE TRIGGER news_channel_named AFTER INSERT ON channel WHEN instr(NEW.name, '@') = 0 BEGIN
	UPDATE news SET gone = 0 WHERE video = '` + actorKeyPrefix + `' || lower(NEW.name);
END;
`

// withdrawBroadcasts is a trigger body. It must run before the video's row changes, because
// deleting a video deletes its sessions.
const withdrawBroadcasts = ` BEGIN
	INSERT INTO withdrawn_broadcast SELECT OLD.uuid, uuid FROM session WHERE video_id = OLD.id ` +
	`ORDER BY start_at DESC LIMIT 20 ON CONFLICT DO NOTHING;
END;`

const (
	// actorKeyPrefix is the prefix of an actor's key in the news table. The full key is the prefix
	// followed by the actor's name in lower case.
	actorKeyPrefix = "actor/"
	// deletedActorUpsert is the SQL clause that updates an actor's row if the row already exists.
	deletedActorUpsert = ` ON CONFLICT (video) DO UPDATE SET seq = excluded.seq, gone = 1, ` +
		`account = excluded.account, channel = excluded.channel;`
)

// IsActor reports whether n is about an account or a channel instead of a video. The actor's name
// is then in Account or Channel.
func (n *News) IsActor() bool { return strings.HasPrefix(n.Video, actorKeyPrefix) }

// HasDeparted reports whether a local account or channel with the given name was deleted, and the
// name has not been reused since.
func (c *Catalog) HasDeparted(ctx context.Context, name string) (bool, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) (bool, error) {
		migrated, err := hasChangeLog(ctx, q)
		if err != nil {
			return false, err
		}
		if !migrated {
			return false, nil
		}
		return queryOne(ctx, q, "actor activities", state.ScanColumn[bool],
			`SELECT EXISTS (SELECT 1 FROM news WHERE video = ? || lower(?) AND gone <> 0)`, actorKeyPrefix, name)
	})
}

// WithdrawnBroadcasts returns the UUIDs of the last broadcasts of a stream that was deleted or is
// no longer public (see Withdrawn).
func (c *Catalog) WithdrawnBroadcasts(ctx context.Context, uuid string) ([]string, error) {
	return state.Get(ctx, state.TableReader(c.reader, "withdrawn_broadcast"), func(q state.Querier) ([]string, error) {
		return list(ctx, q, "broadcasts of deleted video", state.ScanColumn[string],
			`SELECT session FROM withdrawn_broadcast WHERE video = ? ORDER BY session`, uuid)
	})
}
