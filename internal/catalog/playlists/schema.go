package playlists

import "shoal/cluster/state"

// Register adds the tables and commands. The catalog must be registered first.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "playlists", Steps: []string{tables + changeLogTriggers}})
	reg.Add(create{}, change{}, drop{}, add{}, setTimes{}, remove{}, move{}, putRemote{}, dropRemote{})
	reg.AddSince(state.CommandSet040, addV2{}, addAll{}, removeAll{})
}

// tables is schema version 1. Times are Unix milliseconds. The UUID of a "Watch later" playlist is
// predictable, which is safe because only its account may see it.
const tables = `
CREATE TABLE playlist (
	id INTEGER PRIMARY KEY,
	uuid TEXT NOT NULL UNIQUE,
	account INTEGER NOT NULL REFERENCES account ON DELETE CASCADE,
	channel INTEGER REFERENCES channel ON DELETE SET NULL,
	later INTEGER NOT NULL, -- 1 for "Watch later"
	name TEXT NOT NULL,
	description TEXT NOT NULL,
	privacy INTEGER NOT NULL, -- 1 public, 2 unlisted, 3 private, 9 public on another instance
	created INTEGER NOT NULL,
	updated INTEGER NOT NULL
) STRICT;
CREATE INDEX playlist_account ON playlist (account, id);
CREATE INDEX playlist_channel ON playlist (channel, id);

CREATE TABLE playlist_video (
	id INTEGER PRIMARY KEY,
	playlist INTEGER NOT NULL REFERENCES playlist ON DELETE CASCADE,
	video INTEGER NOT NULL REFERENCES video ON DELETE CASCADE,
	place INTEGER NOT NULL, -- grows; gaps say nothing
	start INTEGER, -- seconds
	stop INTEGER
) STRICT;
CREATE TABLE playlist_elsewhere (
	playlist INTEGER PRIMARY KEY REFERENCES playlist ON DELETE CASCADE,
	url TEXT NOT NULL UNIQUE
) STRICT;
CREATE INDEX playlist_video_place ON playlist_video (playlist, place);
CREATE INDEX playlist_video_video ON playlist_video (video);

CREATE TRIGGER playlist_channel_gone AFTER UPDATE OF channel ON playlist WHEN NEW.channel IS NULL AND NEW.privacy = 1 BEGIN
	UPDATE playlist SET privacy = 3 WHERE id = NEW.id;
END;

CREATE TRIGGER playlist_later AFTER INSERT ON account WHEN NEW.user_id IS NOT NULL BEGIN
	INSERT INTO counter (series, last) VALUES ('playlist', 1) ON CONFLICT (series) DO UPDATE SET last = last + 1;
	INSERT INTO playlist (id, uuid, account, channel, later, name, description, privacy, created, updated)
		SELECT last, ` + watchLaterUUID + `, NEW.id, NULL, 1, 'Watch later', '', 3, NEW.created, NEW.created ` +
	`FROM counter WHERE series = 'playlist';
END;
INSERT INTO playlist (id, uuid, account, channel, later, name, description, privacy, created, updated)
	SELECT last, ` + watchLaterUUID + `, id, NULL, 1, 'Watch later', '', 3, created, created
	FROM (SELECT row_number() OVER (ORDER BY id) AS last, id, created FROM account WHERE user_id IS NOT NULL);
INSERT INTO counter (series, last) SELECT 'playlist', max(id) FROM playlist WHERE true HAVING max(id) > 0;
`

// ChangeKeyPrefix is the prefix of a playlist's key in the change log (see catalog.News). The full
// key is the prefix followed by the playlist's UUID, and equals the path of the playlist's
// ActivityPub ID.
const ChangeKeyPrefix = "video-playlists/"

// changeLogTriggers holds the triggers that add public playlists, and their removal, to the change
// log.
const changeLogTriggers = `
CREATE TRIGGER playlist_news_come AFTER INSERT ON playlist WHEN NEW.privacy = 1` + logChangeTrigger + `
CREATE TRIGGER playlist_news_changed AFTER UPDATE ON playlist WHEN NEW.privacy = 1` + logChangeTrigger + `
CREATE TRIGGER playlist_news_hidden AFTER UPDATE OF privacy ON playlist WHEN OLD.privacy = 1 AND NEW.privacy <> 1` + logRemovalTrigger + `
CREATE TRIGGER playlist_news_gone AFTER DELETE ON playlist WHEN OLD.privacy = 1` + logRemovalTrigger + `
CREATE TRIGGER playlist_news_less AFTER DELETE ON playlist_video BEGIN
	UPDATE news SET seq = (SELECT max(seq) + 1 FROM news) ` +
	`WHERE video = (SELECT '` + ChangeKeyPrefix + `' || uuid FROM playlist WHERE id = OLD.playlist) AND gone = 0;
END;
`

const (
	logChangeTrigger = ` BEGIN
	INSERT INTO news (video, seq, first, since, gone, account, channel)
		SELECT '` + ChangeKeyPrefix + `' || NEW.uuid, n, n, n, 0, a.name, c.name ` +
		`FROM (SELECT coalesce(max(seq), 0) + 1 AS n FROM news), account a, channel c
		WHERE a.id = NEW.account AND c.id = NEW.channel
		ON CONFLICT (video) DO UPDATE SET seq = excluded.seq, since = CASE gone WHEN 0 THEN since ELSE excluded.seq END, gone = 0,
			account = excluded.account, channel = excluded.channel;
END;`
	logRemovalTrigger = ` BEGIN
	UPDATE news SET seq = (SELECT max(seq) + 1 FROM news), gone = 1 WHERE video = '` + ChangeKeyPrefix + `' || OLD.uuid;
END;`
)

// The UUID of a "Watch later" playlist is derived from its ID, because a trigger cannot use random
// values. No other playlist may have this prefix, because a collision would block the creation of
// an account.
const (
	watchLaterPrefix = `00000000-0000-4000-8000-`
	watchLaterUUID   = `printf('` + watchLaterPrefix + `%012x', last)`
)
