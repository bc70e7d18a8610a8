package comments

import "shoal/cluster/state"

// Register adds the tables and commands. The catalog must be registered first.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "remarks", Steps: []string{tables, formerAuthorTables}})
	reg.Add(putComment{}, approveComment{}, deleteComment{}, putRating{}, forgetActor{}, retract{})
}

// tables is schema version 1. Times are Unix milliseconds. A "remark" is a comment, a "letter" is a
// remote activity kept for forwarding, and "news" is the change log (see catalog.News). A comment's
// state is 0 (Visible), 1 (Held for approval) or 2 (Deleted). A video with privacy 1 is public. The
// table remark_undone holds the deletions that arrived before their comment or rating, and
// remark_tally holds each video's counts. A comment's key in the change log is VIDEO/comments/ID.
// The character "0" follows "/", so the range in remark_video_gone covers all keys that start with
// VIDEO/. The change log's newest row is never deleted, so that its sequence number is not reused.
var tables = `
CREATE TABLE remark (
	id INTEGER PRIMARY KEY,
	video TEXT NOT NULL, -- UUID
	thread INTEGER NOT NULL,
	reply_to INTEGER NOT NULL, -- 0 for the video
	state INTEGER NOT NULL,
	who TEXT NOT NULL, -- name of an account here, URL of an actor elsewhere; '' if deleted
	host TEXT NOT NULL, -- '' for ours
	name TEXT NOT NULL,
	display TEXT NOT NULL,
	url TEXT UNIQUE, -- NULL for ours
	approval TEXT NOT NULL,
	created INTEGER NOT NULL,
	updated INTEGER NOT NULL,
	text TEXT NOT NULL
) STRICT;
CREATE INDEX remark_thread ON remark (video, thread, id, state);
CREATE INDEX remark_answer ON remark (reply_to);
CREATE INDEX remark_who ON remark (who, video);
CREATE INDEX remark_host ON remark (host, video) WHERE host <> '';
CREATE INDEX remark_held ON remark (video) WHERE state = 1;
CREATE INDEX remark_oldest ON remark (updated) WHERE state = 2;

-- Activities of others that made comments, as they came: they are passed on.
CREATE TABLE remark_letter (
	remark INTEGER PRIMARY KEY REFERENCES remark ON DELETE CASCADE,
	body BLOB NOT NULL
) STRICT;

-- One that changes is news again.
CREATE TRIGGER remark_letter_changed AFTER UPDATE ON remark_letter WHEN OLD.body <> NEW.body BEGIN
	UPDATE news SET seq = (SELECT max(seq) + 1 FROM news)
		WHERE gone = 0 AND video = (SELECT r.video || '` + keySeparator + `' || r.id FROM remark r WHERE r.id = NEW.remark);
END;

CREATE TABLE remark_rating (
	id INTEGER PRIMARY KEY,
	video TEXT NOT NULL,
	who TEXT NOT NULL,
	host TEXT NOT NULL,
	value INTEGER NOT NULL, -- 1 for a like, -1 for a dislike
	UNIQUE (video, who)
) STRICT;
CREATE INDEX remark_rating_who ON remark_rating (who);
CREATE INDEX remark_rating_host ON remark_rating (host) WHERE host <> '';

-- What was taken back before it came.
CREATE TABLE remark_undone (
	id INTEGER PRIMARY KEY,
	who TEXT NOT NULL, -- URL of the actor that took it back
	host TEXT NOT NULL,
	what TEXT NOT NULL, -- id of a comment, or of the activity that rated
	at INTEGER NOT NULL,
	UNIQUE (what, who)
) STRICT;
CREATE INDEX remark_undone_host ON remark_undone (host, id);

-- How many there are of a video.
CREATE TABLE remark_tally (
	video TEXT PRIMARY KEY,
	comments INTEGER NOT NULL, -- that can be seen
	likes INTEGER NOT NULL,
	dislikes INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

CREATE TRIGGER remark_letter_come AFTER INSERT ON remark_letter BEGIN` + logChangeSQL("NEW.remark") + `END;
CREATE TRIGGER remark_come AFTER INSERT ON remark WHEN NEW.state = 0 BEGIN` + onVisibleSQL + `END;
CREATE TRIGGER remark_shown AFTER UPDATE OF state ON remark WHEN NEW.state = 0 AND OLD.state <> 0 BEGIN` + onVisibleSQL + `END;
CREATE TRIGGER remark_hidden AFTER UPDATE OF state ON remark WHEN NEW.state <> 0 AND OLD.state = 0 BEGIN` + onHiddenSQL + `END;
CREATE TRIGGER remark_deleted AFTER UPDATE OF state ON remark WHEN NEW.state = 2 AND OLD.state <> 2 BEGIN` + logDeletionSQL + `END;
CREATE TRIGGER remark_gone AFTER DELETE ON remark WHEN OLD.state = 0 BEGIN` + onHiddenSQL + logDeletionSQL + `END;
CREATE TRIGGER remark_swept AFTER DELETE ON remark WHEN OLD.state = 2 BEGIN
	DELETE FROM news WHERE video = OLD.video || '` + keySeparator + `' || OLD.id AND seq < (SELECT max(seq) FROM news);
END;

CREATE TRIGGER remark_rated AFTER INSERT ON remark_rating BEGIN
	INSERT INTO remark_tally (video, comments, likes, dislikes) VALUES (NEW.video, 0, NEW.value = 1, NEW.value = -1)
		ON CONFLICT (video) DO UPDATE SET likes = likes + excluded.likes, dislikes = dislikes + excluded.dislikes;
END;
CREATE TRIGGER remark_unrated AFTER DELETE ON remark_rating BEGIN
	UPDATE remark_tally SET likes = likes - (OLD.value = 1), dislikes = dislikes - (OLD.value = -1) WHERE video = OLD.video;
END;

-- What was said goes with its video. The latest of the news stays, since no number is given twice.
CREATE TRIGGER remark_video_gone AFTER DELETE ON video BEGIN
	DELETE FROM remark WHERE video = OLD.uuid;
	DELETE FROM remark_rating WHERE video = OLD.uuid;
	DELETE FROM remark_tally WHERE video = OLD.uuid;
	DELETE FROM news WHERE video > OLD.uuid || '/' AND video < OLD.uuid || '0' AND seq < (SELECT max(seq) FROM news);
END;
-- And with its account. An actor of another instance has a row there only while it has videos here.
CREATE TRIGGER remark_account_gone AFTER DELETE ON account WHEN instr(OLD.name, '@') = 0 BEGIN
	UPDATE remark SET ` + tombstoneSet + ` WHERE who = OLD.name;
	DELETE FROM remark_rating WHERE who = OLD.name;
END;
`

// tombstoneSet is the SET clause that turns a comment into a tombstone.
const tombstoneSet = `state = 2, who = '', host = '', name = '', display = '', text = '', approval = ''`

// onVisibleSQL is trigger SQL that counts a comment that has become visible and adds it to the
// change log.
var onVisibleSQL = `
	INSERT INTO remark_tally (video, comments, likes, dislikes) VALUES (NEW.video, 1, 0, 0)
		ON CONFLICT (video) DO UPDATE SET comments = comments + 1;
` + logChangeSQL("NEW.id")

// logChangeSQL returns trigger SQL that adds a visible comment on a public local video to the
// change log. A remote comment is added only if its activity is stored for forwarding. If a
// comment's creation is not logged, its deletion is not logged either, so such comments cause no
// federation traffic.
func logChangeSQL(id string) string {
	return `
	INSERT INTO news (video, seq, first, since, gone, account, channel)
		SELECT v.uuid || '` + keySeparator + `' || r.id, n, n, n, 0, a.name, c.name
		FROM (SELECT coalesce(max(seq), 0) + 1 AS n FROM news), remark r, video v, account a, channel c
		WHERE r.id = ` + id + ` AND r.state = 0 AND (r.host = '' OR EXISTS (SELECT 1 FROM remark_letter WHERE remark = r.id))
			AND v.uuid = r.video AND v.privacy = 1 AND a.id = v.account_id AND c.id = v.channel_id
		ON CONFLICT (video) DO UPDATE SET seq = excluded.seq;
`
}

// onHiddenSQL is trigger SQL that stops counting a comment that is no longer visible. It does not
// notify remote instances, so they keep their copy. The comment may just be awaiting approval again
// after an edit, and they have not seen the new text.
const onHiddenSQL = `
	UPDATE remark_tally SET comments = comments - 1 WHERE video = OLD.video;
`

// logDeletionSQL is trigger SQL that marks a comment as deleted in the change log, if it is there.
const logDeletionSQL = `
	UPDATE news SET seq = (SELECT max(seq) + 1 FROM news), gone = 1 WHERE video = OLD.video || '` + keySeparator + `' || OLD.id;
`
