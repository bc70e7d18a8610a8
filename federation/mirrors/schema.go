package mirrors

import "shoal/cluster/state"

// Register adds the tables and commands. The tables of catalog, follows and moderation must be
// registered first.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "mirrors", Steps: []string{tables, offerTables, mp3ResetSQL}})
	reg.Add(putMirror{}, dropMirror{}, setRules{}, mirrorHost{}, writeOffers{})
}

// tables is schema version 1. Times are Unix milliseconds. The mirror table holds the mirrors that
// remote instances offer. The mirror_letter table holds their latest activities for forwarding, in
// numbered slots per video (see storeActivity). The news table is the catalog's change log.
//
// The triggers use numeric values from other packages. In the video table, state 1 is published
// (for a stream, live), and privacy 1, 2 and 9 are public, unlisted and remote. In the follow
// table, ours = 1 is an outgoing follow and state 1 is accepted. In moderation_block, owner 0 is an
// instance-wide block.
//
// The triggers on mirror_letter add a change log entry, which causes the forwarding. The other
// triggers delete a mirror when its video is deleted or hidden, when the broadcast ends, or when
// its host is blocked or no longer followed.
//
// The key (news.video) of a mirror's change log entry is "UUID/mirrors/SLOT". The range comparison
// in mirror_video_gone matches all slots of a video, because ':' is the character after '9'. That
// trigger spares the newest entry of the log, because the next sequence number is derived from it.
const tables = `
CREATE TABLE mirror (
	url TEXT PRIMARY KEY, -- id of the CacheFile
	video TEXT NOT NULL, -- UUID
	actor TEXT NOT NULL, -- URL of who offers it
	name TEXT NOT NULL COLLATE NOCASE, -- of it: name@host
	host TEXT NOT NULL,
	base TEXT NOT NULL,
	expires INTEGER NOT NULL -- 0: never
) STRICT, WITHOUT ROWID;
CREATE INDEX mirror_video ON mirror (video, url);
CREATE INDEX mirror_host ON mirror (host);
CREATE INDEX mirror_expires ON mirror (expires) WHERE expires > 0;

-- The latest activity about a mirror of a video of ours, as it came: it is passed on. A video has a number of places for them, so that
-- whoever comes and goes leaves no more news behind than those.
CREATE TABLE mirror_letter (
	video TEXT NOT NULL,
	place INTEGER NOT NULL,
	url TEXT NOT NULL UNIQUE,
	host TEXT NOT NULL, -- which has said it, and is not told
	undone INTEGER NOT NULL, -- 1: it takes the mirror back
	body BLOB NOT NULL,
	PRIMARY KEY (video, place)
) STRICT, WITHOUT ROWID;
CREATE TRIGGER mirror_letter_come AFTER INSERT ON mirror_letter BEGIN` + logChangeSQL + `END;
CREATE TRIGGER mirror_letter_changed AFTER UPDATE ON mirror_letter WHEN OLD.body <> NEW.body BEGIN` + logChangeSQL + `END;

CREATE TABLE mirror_rules (
	one INTEGER PRIMARY KEY CHECK (one = 1),
	accept TEXT NOT NULL,
	hosts TEXT NOT NULL -- JSON
) STRICT;

CREATE TRIGGER mirror_video_gone AFTER DELETE ON video BEGIN
	DELETE FROM mirror WHERE video = OLD.uuid;
	DELETE FROM mirror_letter WHERE video = OLD.uuid;
	DELETE FROM news WHERE video > OLD.uuid || '` + subjectSeparator +
	`' AND video < OLD.uuid || '` + subjectSeparator + `:' AND seq < (SELECT max(seq) FROM news);
END;
-- What was copied is over with its broadcast, whether the live waits for another one or has become its replay.
CREATE TRIGGER mirror_live_ended AFTER UPDATE OF state, is_live ON video
WHEN OLD.is_live = 1 AND OLD.state = 1 AND (NEW.is_live = 0 OR NEW.state <> 1) BEGIN
	DELETE FROM mirror WHERE video = NEW.uuid;
END;
CREATE TRIGGER mirror_video_hidden AFTER UPDATE OF privacy ON video WHEN NEW.privacy NOT IN (1, 2, 9) BEGIN
	DELETE FROM mirror WHERE video = NEW.uuid;
END;

CREATE TRIGGER mirror_blocked AFTER INSERT ON moderation_block WHEN NEW.owner = 0 BEGIN
	DELETE FROM mirror WHERE host = NEW.host OR name = NEW.account;
END;
CREATE TRIGGER mirror_unfollowed AFTER DELETE ON follow WHEN OLD.ours = 1 BEGIN` + dropUnfollowedSQL + `END;
CREATE TRIGGER mirror_refused AFTER UPDATE OF state ON follow WHEN OLD.ours = 1 AND NEW.state <> 1 BEGIN` + dropUnfollowedSQL + `END;
`

// logChangeSQL adds a change log entry for a mirror activity if the video is public. All followers
// get the new activity, whether or not they knew the mirror.
// The value n is the next sequence number. It fills seq, first and since, and gone is 0. If the
// slot already has an entry, that entry moves to the end of the log.
const logChangeSQL = `
	INSERT INTO news (video, seq, first, since, gone, account, channel)
		SELECT NEW.video || '` + subjectSeparator + `' || NEW.place, n, n, n, 0, a.name, c.name
		FROM (SELECT coalesce(max(seq), 0) + 1 AS n FROM news), video v, account a, channel c
		WHERE v.uuid = NEW.video AND v.privacy = 1 AND a.id = v.account_id AND c.id = v.channel_id
		ON CONFLICT (video) DO UPDATE SET seq = excluded.seq;
`

// dropUnfollowedSQL removes the mirrors of a host that was accepted only because it was followed.
const dropUnfollowedSQL = `
	DELETE FROM mirror WHERE host = OLD.host AND (SELECT accept FROM mirror_rules) = 'followings'
		AND host NOT IN (SELECT host FROM follow WHERE ours = 1 AND state = 1);
`

// offerTables is schema version 2, for mirroring remote instances. The mirror_helped table lists
// the mirrored hosts, and mirror_offer holds this instance's offers (see offer).
const offerTables = `
CREATE TABLE mirror_helped (
	host TEXT PRIMARY KEY -- whose videos are carried
) STRICT, WITHOUT ROWID;
CREATE TABLE mirror_offer (
	url TEXT PRIMARY KEY, -- id of the CacheFile
	video TEXT NOT NULL, -- UUID
	id TEXT NOT NULL, -- the video's, on its instance
	account TEXT NOT NULL, -- its owner's
	inbox TEXT NOT NULL, -- of its instance
	playlist TEXT NOT NULL,
	live INTEGER NOT NULL,
	since INTEGER NOT NULL, -- when it was published
	told INTEGER NOT NULL -- when its instance was told last; 0: not yet
) STRICT, WITHOUT ROWID;
CREATE TRIGGER mirror_helped_unfollowed AFTER DELETE ON follow WHEN OLD.ours = 1 BEGIN` + stopMirroringSQL + `END;
CREATE TRIGGER mirror_helped_refused AFTER UPDATE OF state ON follow WHEN OLD.ours = 1 AND NEW.state <> 1 BEGIN` + stopMirroringSQL + `END;
CREATE TRIGGER mirror_helped_blocked AFTER INSERT ON moderation_block WHEN NEW.owner = 0 BEGIN
	DELETE FROM mirror_helped WHERE host = NEW.host;
END;
`

// mp3ResetSQL is schema version 3, a one-time migration. Earlier releases listed MP3 replays as
// MP4, so remote instances must download their mirrors of those replays again. The step runs only
// after every node has been upgraded to list these replays as MPEG-TS.
//
// It adds a change log entry with slot 0 for each public audio-only replay that has a mirror. For
// slot 0, Exchange.Tell asks remote instances to discard their copies of the video. The mirror
// table lacks the mirrors that this instance did not accept, so the step also adds entries for the
// newest 100 public audio-only replays. More entries would delay the announcements of live streams.
//
// In the SQL, "age" ranks the replays from the newest (1) to the oldest, and n is the sequence
// number of each new entry.
const mp3ResetSQL = `
INSERT INTO news (video, seq, first, since, gone, account, channel)
	SELECT uuid || '` + subjectSeparator + `0', n, n, n, 0, account, channel FROM (
		SELECT uuid, account, channel, (SELECT coalesce(max(seq), 0) FROM news) + row_number() OVER (ORDER BY age DESC) AS n FROM (
			SELECT v.uuid, a.name AS account, c.name AS channel, row_number() OVER (ORDER BY v.published DESC, v.id DESC) AS age
			FROM video v JOIN account a ON a.id = v.account_id JOIN channel c ON c.id = v.channel_id
			WHERE v.privacy = 1 AND v.is_live = 0 AND (SELECT max(has_video) FROM recording WHERE video_id = v.id) = 0)
		WHERE age <= 100 OR uuid IN (SELECT video FROM mirror));
`

// stopMirroringSQL stops mirroring a host that is no longer followed.
const stopMirroringSQL = `
	DELETE FROM mirror_helped WHERE host = OLD.host ` +
	`AND host NOT IN (SELECT host FROM follow WHERE ours = 1 AND state = 1 AND type = 'Application');
`
