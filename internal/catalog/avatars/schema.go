package avatars

import "shoal/cluster/state"

// Register adds the tables and commands. The catalog must be registered first.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "faces", Steps: []string{tables}})
	reg.Add(putImage{}, dropImage{})
}

// tables is schema version 1. Times are Unix milliseconds. A "face" is an avatar or banner, and
// "news" is the change log (see catalog.News).
var tables = `
CREATE TABLE face (
	id INTEGER PRIMARY KEY,
	whose INTEGER NOT NULL, -- 0 the instance, 1 an account, 2 a channel
	owner INTEGER NOT NULL, -- its number, 0 for the instance
	kind INTEGER NOT NULL, -- 0 an avatar, 1 a banner
	name TEXT NOT NULL UNIQUE, -- in links: another picture has another one
	updated INTEGER NOT NULL,
	UNIQUE (whose, owner, kind)
) STRICT;

-- Apart, so that whoever asks which pictures there are reads none.
CREATE TABLE face_file (
	face INTEGER NOT NULL REFERENCES face ON DELETE CASCADE,
	width INTEGER NOT NULL,
	body BLOB NOT NULL, -- JPEG
	PRIMARY KEY (face, width)
) STRICT;

CREATE TRIGGER face_account_gone AFTER DELETE ON account BEGIN
	DELETE FROM face WHERE whose = 1 AND owner = OLD.id;
	DELETE FROM news WHERE video = '` + accountKeyPrefix + `' || OLD.name AND seq < (SELECT max(seq) FROM news);
END;
CREATE TRIGGER face_channel_gone AFTER DELETE ON channel BEGIN
	DELETE FROM face WHERE whose = 2 AND owner = OLD.id;
	DELETE FROM news WHERE video = '` + channelKeyPrefix + `' || OLD.name AND seq < (SELECT max(seq) FROM news);
END;

CREATE TRIGGER face_come AFTER INSERT ON face BEGIN` + logOwner("NEW") + `END;
CREATE TRIGGER face_gone AFTER DELETE ON face BEGIN` + logOwner("OLD") + `END;

CREATE TRIGGER face_account_changed AFTER UPDATE OF display, description ON account
WHEN (OLD.display, OLD.description) <> (NEW.display, NEW.description) BEGIN` + logAccount + `a.id = NEW.id` + logUpsert + `END;
CREATE TRIGGER face_channel_changed AFTER UPDATE OF display, description, support ON channel
WHEN (OLD.display, OLD.description, OLD.support) <> (NEW.display, NEW.description, NEW.support) ` +
	`BEGIN` + logChannel + `c.id = NEW.id` + logUpsert + `END;
CREATE TRIGGER face_instance_set AFTER INSERT ON settings BEGIN` + logInstance + `1` + logUpsert + `END;
CREATE TRIGGER face_instance_changed AFTER UPDATE ON settings
WHEN (OLD.body ->> '$.Name', OLD.body ->> '$.Short') IS NOT (NEW.body ->> '$.Name', NEW.body ->> '$.Short') ` +
	`BEGIN` + logInstance + `1` + logUpsert + `END;
`

// Prefixes of actors' keys in the change log (see catalog.News). A key is the path of the actor's
// ActivityPub ID.
const (
	accountKeyPrefix = "accounts/"
	channelKeyPrefix = "video-channels/"
	// instanceKey is the key of the instance's own actor, as package activitypub names it.
	instanceKey = accountKeyPrefix + "peertube"
)

// SQL fragments that add a local actor to the change log. Followers already know the actor, so the
// columns "first" and "since" are 0.
const (
	logAccount = `
	INSERT INTO news (video, seq, first, since, gone, account, channel)
		SELECT '` + accountKeyPrefix + `' || a.name, (SELECT coalesce(max(seq), 0) + 1 FROM news), 0, 0, 0, a.name, '' ` +
		`FROM account a WHERE instr(a.name, '@') = 0 AND `
	logChannel = `
	INSERT INTO news (video, seq, first, since, gone, account, channel)
		SELECT '` + channelKeyPrefix + `' || c.name, (SELECT coalesce(max(seq), 0) + 1 FROM news), 0, 0, 0, a.name, c.name
		FROM channel c JOIN account a ON a.id = c.account_id WHERE instr(c.name, '@') = 0 AND `
	logInstance = `
	INSERT INTO news (video, seq, first, since, gone, account, channel)
		SELECT '` + instanceKey + `', (SELECT coalesce(max(seq), 0) + 1 FROM news), 0, 0, 0, '', '' WHERE `
	logUpsert = ` ON CONFLICT (video) DO UPDATE SET seq = excluded.seq;
`
)

// logOwner returns the SQL that adds an image's owner to the change log. row is NEW or OLD.
func logOwner(row string) string {
	return logInstance + row + `.whose = 0` + logUpsert + logAccount + row + `.whose = 1 AND a.id = ` + row + `.owner` + logUpsert +
		logChannel + row + `.whose = 2 AND c.id = ` + row + `.owner` + logUpsert
}
