package notices

import (
	"fmt"
	"time"

	"shoal/cluster/state"
	"shoal/federation/activitypub"
)

// SQL triggers create the stored notifications. For example, inserting a comment also inserts a row
// into the notice table for the video's owner. This file defines the tables and generates those
// triggers. In a trigger, NEW is the inserted or updated row, and OLD is the row before the update.

// Limits on stored notifications, which take about 60 bytes each. They apply to each user, and
// separately to the notifications that all moderators share. Triggers enforce them, so changing a
// released limit requires a new schema step.
const (
	maxPerUser = 300
	maxPerHost = 100 // per remote host, so that one host cannot evict all others
	retention  = 90 * 24 * time.Hour
)

// Register adds the tables and commands. The tables of catalog, comments, follows and moderation
// must be registered first.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "notices", Steps: []string{tables + triggers, countLimitTrigger, audioBatchTrigger}})
	reg.Add(markRead{}, markAllRead{}, setDisabledKinds{})
	reg.AddSince(state.CommandSetStreamSettings, notifyStreamOwner{})
}

// tables is schema version 1. Times are Unix milliseconds. The notice_reader table holds each
// user's "read all" time, notice_read holds individual read marks, and notice_unwanted holds the
// disabled kinds. The triggers skip disabled kinds and blocked or muted actors, and enforce the
// limits.
//
//   - notice_spared cancels the insertion of a notification if its kind is disabled, or if its
//     actor or the actor's host is in moderation_block. There, owner 0 marks a block for the whole
//     instance, and any other owner is the user who has muted the actor.
//   - notice_come saves the new ID in the counter table, so that IDs are never reused. It then
//     deletes the user's notifications that exceed retention, maxPerUser or maxPerHost. "LIMIT -1
//     OFFSET n" selects all rows except the first n.
//   - notice_muted and notice_blocked delete the existing notifications from an actor or host that
//     has just been muted or blocked.
var tables = fmt.Sprintf(`
CREATE TABLE notice (
	id INTEGER PRIMARY KEY, -- it grows, and none is given twice
	user INTEGER REFERENCES user ON DELETE CASCADE, -- NULL for all moderators
	kind INTEGER NOT NULL,
	ref INTEGER NOT NULL,
	who TEXT NOT NULL, -- name, or name@host
	host TEXT AS (CASE instr(who, '@') WHEN 0 THEN '' ELSE substr(who, instr(who, '@') + 1) END) VIRTUAL,
	at INTEGER NOT NULL
) STRICT;
CREATE INDEX notice_user ON notice (user, id);

-- Up to when somebody has read everything, and what else they have read: by the number that others know, and when.
CREATE TABLE notice_reader (
	user INTEGER PRIMARY KEY REFERENCES user ON DELETE CASCADE,
	at INTEGER NOT NULL
) STRICT;
CREATE TABLE notice_read (
	user INTEGER NOT NULL REFERENCES user ON DELETE CASCADE,
	id INTEGER NOT NULL,
	at INTEGER NOT NULL,
	PRIMARY KEY (user, id)
) STRICT, WITHOUT ROWID;

-- The kinds that somebody does not want.
CREATE TABLE notice_unwanted (
	user INTEGER NOT NULL REFERENCES user ON DELETE CASCADE,
	kind INTEGER NOT NULL,
	PRIMARY KEY (user, kind)
) STRICT, WITHOUT ROWID;

CREATE TRIGGER notice_spared BEFORE INSERT ON notice
WHEN EXISTS (SELECT 1 FROM notice_unwanted WHERE user = NEW.user AND kind = NEW.kind)
	OR EXISTS (SELECT 1 FROM moderation_block WHERE (owner, account, host) IN
		(VALUES (0, NEW.who, ''), (0, '', NEW.host), (NEW.user, NEW.who, ''), (NEW.user, '', NEW.host))) BEGIN
	SELECT RAISE(IGNORE);
END;
CREATE TRIGGER notice_come AFTER INSERT ON notice BEGIN
	INSERT INTO counter (series, last) VALUES ('notice', NEW.id) ON CONFLICT (series) DO UPDATE SET last = excluded.last;
	DELETE FROM notice WHERE user IS NEW.user AND (at < NEW.at - %d
		OR id IN (SELECT id FROM notice WHERE user IS NEW.user ORDER BY id DESC LIMIT -1 OFFSET %d)
		OR NEW.host <> '' AND id IN (SELECT id FROM notice WHERE user IS NEW.user AND host = NEW.host ORDER BY id DESC LIMIT -1 OFFSET %d));
END;
-- Of whom is muted later is heard no more, either.
CREATE TRIGGER notice_muted AFTER INSERT ON moderation_block WHEN NEW.owner <> 0 BEGIN
	DELETE FROM notice WHERE user = NEW.owner AND (NEW.account <> '' AND NEW.account = who OR NEW.host <> '' AND host = NEW.host);
END;
CREATE TRIGGER notice_blocked AFTER INSERT ON moderation_block WHEN NEW.owner = 0 BEGIN
	DELETE FROM notice WHERE NEW.account <> '' AND NEW.account = who OR NEW.host <> '' AND host = NEW.host;
END;
`, retention.Milliseconds(), maxPerUser, maxPerHost)

// countLimitTrigger is schema version 2. Its trigger no longer deletes notifications by age,
// because the clock may be wrong. Package expiry deletes them.
var countLimitTrigger = fmt.Sprintf(`
DROP TRIGGER notice_come;
CREATE TRIGGER notice_come AFTER INSERT ON notice BEGIN
	INSERT INTO counter (series, last) VALUES ('notice', NEW.id) ON CONFLICT (series) DO UPDATE SET last = excluded.last;
	DELETE FROM notice WHERE user IS NEW.user AND (id IN (SELECT id FROM notice WHERE user IS NEW.user ORDER BY id DESC LIMIT -1 OFFSET %d)
		OR NEW.host <> '' AND id IN (SELECT id FROM notice WHERE user IS NEW.user AND host = NEW.host ORDER BY id DESC LIMIT -1 OFFSET %d));
END;
`, maxPerUser, maxPerHost)

// audioBatchTrigger is schema version 3. Users upload music files by the thousand, and should not
// get a Ready notification for each. When an uploaded audio-only recording is added, the trigger
// looks for another one (r) that the same account uploaded in the preceding hour. If there is one,
// it deletes the new file's notification.
var audioBatchTrigger = fmt.Sprintf(`
CREATE TRIGGER notice_audio_batch AFTER INSERT ON recording
WHEN NEW.has_video = 0 AND EXISTS (SELECT 1 FROM upload WHERE video_id = NEW.video_id)
	AND EXISTS (SELECT 1 FROM recording r INDEXED BY recording_account CROSS JOIN upload u ON u.video_id = r.video_id
		WHERE r.account_id = NEW.account_id AND r.made BETWEEN NEW.made - %d AND NEW.made `+
	`AND r.has_video = 0 AND r.video_id <> NEW.video_id) BEGIN
	DELETE FROM notice WHERE user = (SELECT user_id FROM account WHERE id = NEW.account_id) AND kind = %d AND ref = NEW.video_id;
END;
`, time.Hour.Milliseconds(), Ready)

// triggerSpec describes a trigger that creates a notification. Its strings are SQL.
type triggerSpec struct {
	name, event string // the trigger's name and event
	kind        Kind
	ref, actor  string // expressions for Notice.Ref and Notice.Who
	timestamp   string
	recipients  string // FROM and WHERE text that selects recipients as "a"; "" for all moderators
}

// triggers holds the SQL triggers that create the notifications. Each entry lists the fields of a
// triggerSpec in order: name, event, kind, ref, actor, timestamp and recipients.
//
// The SQL uses tables and numeric values from other packages:
//
//   - The remark table holds comments. A comment's state is 0 if it is visible and 1 if it awaits
//     approval.
//   - A follow has ours = 0 if it is incoming and ours = 1 if it is outgoing. Its state is 2 if it
//     was rejected.
//   - A video's state is 1 if it is published and 7 if processing failed. Its privacy is 9 if it is
//     remote.
//   - State 1 of a report, registration request or host is pending.
//   - Role 2 is a regular user, and lower roles are moderators and admins.
//   - The moderation_log table is the audit log, in which "deed" is the action.
var triggers = func() (all string) {
	for _, spec := range []triggerSpec{
		{
			"comment", `INSERT ON remark`, NewComment, `NEW.id`, `NEW.name`, `NEW.created`,
			`video v JOIN account a ON a.id = v.account_id WHERE v.uuid = NEW.video AND a.name <> NEW.name`,
		},
		{
			"comment_held", `UPDATE OF state ON remark WHEN OLD.state = 0 AND NEW.state = 1`,
			NewComment, `NEW.id`, `NEW.name`, `NEW.updated`,
			`video v JOIN account a ON a.id = v.account_id WHERE v.uuid = NEW.video`,
		},
		{"answer", `INSERT ON remark WHEN NEW.state = 0`, Answer, `NEW.id`, `NEW.name`, `NEW.created`, addresseesSQL},
		{
			"answer_shown", `UPDATE OF state ON remark WHEN OLD.state = 1 AND NEW.state = 0`,
			Answer, `NEW.id`, `NEW.name`, `NEW.updated`, addresseesSQL,
		},

		{
			"follower", `INSERT ON follow WHEN NEW.ours = 0 AND NEW.state <> 2`,
			NewFollower, `NEW.id`, `NEW.name || '@' || NEW.host`, `NEW.created`,
			`account a WHERE a.id = coalesce((SELECT id FROM account WHERE name = NEW.local), ` +
				`(SELECT account_id FROM channel WHERE name = NEW.local))`,
		},
		{
			"instance", `INSERT ON follow WHEN NEW.ours = 0 AND NEW.state <> 2 AND NEW.local = '` + activitypub.InstanceName + `'`,
			NewInstance, `NEW.id`, `NEW.name || '@' || NEW.host`, `NEW.created`, ``,
		},
		// An outgoing follow counts as an automatic follow-back if the same remote actor began to
		// follow this instance within the last minute (60000 ms).
		{
			"followed_back", `INSERT ON follow WHEN NEW.ours = 1 AND NEW.local = '` + activitypub.InstanceName + `'
				AND EXISTS (SELECT 1 FROM follow WHERE remote = NEW.remote AND local = NEW.local AND ours = 0 ` +
				`AND created > NEW.created - 60000)`,
			FollowedBack, `NEW.id`, `NEW.name || '@' || NEW.host`, `NEW.created`, ``,
		},

		{
			"replay", `INSERT ON video WHEN NEW.state = 1 AND NEW.is_live = 0 AND NEW.privacy <> 9`,
			Ready, `NEW.id`, `''`, `NEW.updated`, ownerSQL,
		},
		{
			"ready", `UPDATE OF state, is_live ON video WHEN NEW.state = 1 AND NEW.is_live = 0 AND NEW.privacy <> 9 ` +
				`AND (OLD.state <> 1 OR OLD.is_live <> 0)`,
			Ready, `NEW.id`, `''`, `NEW.updated`, ownerSQL,
		},
		{"failed", `UPDATE OF state ON video WHEN NEW.state = 7 AND OLD.state <> 7`, Failed, `NEW.id`, `''`, `NEW.updated`, ownerSQL},
		{
			// A broadcast has ended with an error and without a replay.
			"unsaved", `UPDATE OF end_at ON session WHEN OLD.end_at = 0 AND NEW.end_at <> 0 AND NEW.replay = '' AND NEW.error <> ''`,
			Failed, `NEW.video_id`, `''`, `NEW.end_at`, `video v JOIN account a ON a.id = v.account_id WHERE v.id = NEW.video_id`,
		},

		{
			"removed", `INSERT ON moderation_log WHEN NEW.deed = 'deleteVideo' AND NEW.account <> ''`, Removed, `NEW.id`, `''`, `NEW.at`,
			`account a WHERE a.name = NEW.account`,
		},
		{"report", `INSERT ON moderation_report`, NewReport, `NEW.id`, `NEW.reporter`, `NEW.created`, ``},
		// Moderators are not notified of decisions on their own reports.
		{
			"judged", `UPDATE OF state ON moderation_report WHEN NEW.state <> OLD.state AND NEW.state <> 1`,
			ReportJudged, `NEW.id`, `''`, `NEW.updated`,
			`account a JOIN user u ON u.id = a.user_id WHERE a.name = NEW.reporter AND u.role > 1`,
		},
		{
			"message", `INSERT ON moderation_message WHEN NEW.moderator = 1`, ReportMessage, `NEW.report_id`, `NEW.writer`, `NEW.created`,
			`moderation_report r JOIN account a ON a.name = r.reporter WHERE r.id = NEW.report_id AND a.name <> NEW.writer`,
		},
		{"reply", `INSERT ON moderation_message WHEN NEW.moderator = 0`, ReportMessage, `NEW.report_id`, `NEW.writer`, `NEW.created`, ``},
		{"request", `INSERT ON moderation_request`, NewRequest, `NEW.id`, `''`, `NEW.created`, ``},
		// Notify only about users who registered on their own. A user that an admin created must
		// change the password (must_change), and a user that a moderator is approving still has a
		// pending request.
		{
			"user", `INSERT ON user WHEN NEW.role = 2 AND NEW.must_change = 0 ` +
				`AND NOT EXISTS (SELECT 1 FROM moderation_request WHERE state = 1 AND name = NEW.name)`,
			NewUser, `NEW.id`, `NEW.name`, `NEW.created`, ``,
		},
		// The actor is "@" and the host name, from which the notice table derives its host column.
		{"host", `INSERT ON moderation_host WHEN NEW.state = 1`, HostWaiting, `0`, `'@' || NEW.host`, `NEW.created`, ``},
	} {
		all += spec.sql()
	}
	return all
}()

const (
	// ownerSQL selects the account that owns the video NEW.
	ownerSQL = `account a WHERE a.id = NEW.account_id`
	// addresseesSQL selects the parent comment's author and the mentioned accounts. It omits the
	// video's owner, who gets NewComment instead.
	addresseesSQL = `account a JOIN video v ON v.uuid = NEW.video
		WHERE a.name IN (SELECT who FROM remark WHERE id = NEW.reply_to AND host = '' UNION ALL SELECT * FROM (` + mentionedSQL + `))
		AND a.name <> NEW.name AND a.id <> v.account_id`

	// mentionedSQL selects up to ten names of local accounts that a comment mentions.
	//
	// SQLite has no split function, so the text is split at each @ by turning it into a JSON array.
	// For each piece ("said"), "before" and "after" are the neighbouring pieces. The name
	// characters at the start of a piece are the mentioned name, without any trailing dots.
	//
	// The piece before must not end in a name character, which rules out e-mail addresses. The CASE
	// then tells two forms apart. A plain @name counts only in a local comment (NEW.host is empty).
	// In @name@host, the name fills the whole piece, and the next piece must start with this
	// instance's domain.
	mentionedSQL = `SELECT rtrim(substr(said, 1, length(said) - length(ltrim(said, ` + nameChars + ` || '.'))), '.')
		FROM (SELECT value AS said, lag(value) OVER parts AS before, lead(value) OVER parts AS after
			FROM json_each('[' || replace(json_quote(lower(NEW.text)), '@', '","') || ']') WINDOW parts AS (ORDER BY key))
		WHERE before = rtrim(before, ` + nameChars + `) AND CASE
			WHEN after IS NULL OR ltrim(said, ` + nameChars + ` || '.') <> '' THEN NEW.host = ''
			ELSE rtrim(substr(after, 1, length(after) - length(ltrim(after, ` + nameChars + ` || '.:'))), '.:') ` +
		`= (SELECT host FROM follow_domain) END
		LIMIT 10`
	nameChars = `'abcdefghijklmnopqrstuvwxyz0123456789_-'`
)

// sql returns the CREATE TRIGGER statement.
func (t triggerSpec) sql() string {
	// Without recipients, the trigger adds one notification with a NULL user, which all moderators
	// share. Otherwise it adds one per recipient, dated no earlier than that user's previous
	// notification and after that user's "read all" time, so that it starts unread.
	// The event's own time is not enough, because a comment may arrive late, and the end of a
	// broadcast may be recorded long afterwards.
	user, at, from, order := `NULL`, t.timestamp, ``, ``
	if t.recipients != `` {
		user, order = `a.user_id`, `ORDER BY a.id`
		at = `max(` + t.timestamp + `, coalesce((SELECT at FROM notice WHERE user = a.user_id ORDER BY id DESC LIMIT 1), 0),
			1 + coalesce((SELECT at FROM notice_reader WHERE user = a.user_id), 0))`
		from = `
		FROM ` + t.recipients + ` AND a.user_id IS NOT NULL`
	}
	return fmt.Sprintf(`
CREATE TRIGGER notice_of_%s AFTER %s BEGIN
	INSERT INTO notice (id, user, kind, ref, who, at)
		SELECT row_number() OVER (%s) + coalesce((SELECT last FROM counter WHERE series = 'notice'), 0), %s, %d, %s, %s, %s%s;
END;
`, t.name, t.event, order, user, t.kind, t.ref, t.actor, at, from)
}
