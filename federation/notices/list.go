package notices

import (
	"cmp"
	"context"
	"slices"
	"time"

	"shoal/cluster/state"
)

// A user's list of notifications is merged from two sources:
//
//   - Stored notifications are rows of the notice table, such as "someone commented on your video".
//     storedSQL reads them.
//   - New-video notifications are not stored. publishedSQL computes them from the user's
//     subscriptions each time that the list is read.
//
// The ID of a stored notification is 2 × its row ID, and that of a new-video notification is 2 ×
// the video's ID + 1. The even and odd IDs keep the two sources apart in one list.

// Limits on the number and age of new-video notifications.
const (
	maxVideos   = 200
	maxVideoAge = 30 * 24 * time.Hour
)

// Filter selects the notifications to list.
type Filter struct {
	Read  *bool  // nil for both read and unread
	Kinds []Kind // empty for all
	Old   bool   // oldest first instead of newest first
	Start int    // number of matches to skip
	Count int    // page size
}

// List returns a page of a user's notifications and the total number of matches.
func (n *Notices) List(ctx context.Context, user Reader, f Filter) (page []Notice, total int, err error) {
	all, err := n.listAll(ctx, user)
	if err != nil {
		return nil, 0, err
	}
	all = slices.DeleteFunc(all, func(notice Notice) bool {
		wrongReadState := f.Read != nil && *f.Read != notice.Read
		wrongKind := len(f.Kinds) > 0 && !slices.Contains(f.Kinds, notice.Kind)
		return wrongReadState || wrongKind
	})
	if f.Old {
		slices.Reverse(all)
	}
	start := min(max(f.Start, 0), len(all))
	end := min(start+max(f.Count, 0), len(all))
	return all[start:end], len(all), nil
}

// listAll returns all of a user's notifications, newest first.
func (n *Notices) listAll(ctx context.Context, user Reader) (all []Notice, err error) {
	now := n.now()
	err = n.reader.Read(ctx, func(q state.Querier) error {
		stored, err := queryNotices(ctx, q, storedSQL, user.User, user.Name, user.Moderates, now.Add(-retention).UnixMilli())
		if err != nil {
			return err
		}
		// New-video notifications are derived from subscriptions, so skip them while that table
		// does not exist.
		exists, err := state.HasTable(ctx, q, "subscription")
		if err != nil {
			all = stored
			return err
		}
		if !exists {
			all = stored
			return nil
		}
		videos, err := queryNotices(ctx, q, publishedSQL, user.User, now.Add(-maxVideoAge).UnixMilli(), now.UnixMilli(), maxVideos)
		all = append(stored, videos...)
		return err
	})
	// Sort by time and then by ID, both descending. If a query failed, the caller gets the error
	// and must ignore the list.
	slices.SortFunc(all, func(a, b Notice) int { return cmp.Or(b.At.Compare(a.At), cmp.Compare(b.ID, a.ID)) })
	return all, err
}

// queryNotices runs storedSQL or publishedSQL. Both return the same ten columns, in the order in
// which they are scanned here.
func queryNotices(ctx context.Context, q state.Querier, query string, args ...any) ([]Notice, error) {
	return state.List(ctx, q, "notifications", func(r state.Row) (notice Notice, err error) {
		var at int64
		err = r.Scan(&notice.ID, &notice.Kind, &notice.Read, &at,
			&notice.Who, &notice.Ref, &notice.State, &notice.Video, &notice.Thread, &notice.Name)
		notice.At = time.UnixMilli(at).UTC()
		return notice, err
	}, query, args...)
}

// Both queries use three tables of per-user state:
//
//   - notice_reader holds the time at which the user last marked everything as read. A notification
//     that is no newer than that time is read.
//   - notice_read holds the IDs of the notifications that the user has marked as read one by one.
//   - notice_unwanted holds the kinds that the user has turned off. They are not listed.

// storedSQL selects a user's stored notifications. Its parameters are the user's ID (?1), the
// user's name (?2), whether the user is a moderator (?3), and the oldest time to list (?4).
//
// Each notification (n) has a subject, such as a comment, whose ID is in n.ref. The kind of the
// notification decides which join finds the subject. The numbers are Kind values:
//
//   - r, a comment (table remark), unless its state is 2 (deleted): 2 NewComment and 11 Answer.
//   - v, a video: 6 Ready, 8 Failed, and 101 to 107, which are warnings for the video's owner, such
//     as NoSource. For a comment, v is the video that was commented on.
//   - f, a follow: 10 NewFollower, 13 NewInstance and 14 FollowedBack.
//   - m, an abuse report: 3 NewReport, 15 ReportJudged and 16 ReportMessage.
//   - q, a registration request: 20 NewRequest.
//   - h, a remote host that awaits review, found by its name: 100 HostWaiting.
//   - u, a user: 9 NewUser.
//   - l, the audit log entry about a deleted video: 4 Removed.
//
// The columns are the fields of Notice. Each coalesce takes its value from whichever join matched:
//
//   - ID and Kind.
//   - Read, which spans the three conditions joined by OR. The third makes a new report, request or
//     host count as read once any moderator has decided it, so that its state is no longer 1
//     (pending).
//   - At, Who and Ref.
//   - State, the state of the subject. For a user, it says whether the user is blocked.
//   - Video, a UUID. A deleted video has no row, so its UUID is taken from l.about, which has the
//     form "video UUID". The UUID starts at the seventh character.
//   - Thread, the comment's thread.
//   - Name: the followed local actor, the requested username, the host, the new user's name or the
//     deleted video's title.
//
// The WHERE clause has these conditions, in order:
//
//   - The notification is addressed to this user, or to all moderators (n.user is NULL). A
//     moderator does not see the shared notifications that they caused themselves.
//   - It is newer than ?4, and the user has not turned its kind off.
//   - Its subject still exists, which means that one of the joins matched.
//   - It is not an Answer (11) on a private video (privacy 3).
const storedSQL = `SELECT n.id * 2, n.kind, n.at <= coalesce((SELECT at FROM notice_reader WHERE user = ?1), 0)
		OR EXISTS (SELECT 1 FROM notice_read WHERE user = ?1 AND id = n.id * 2)
		OR n.kind IN (3, 20, 100) AND coalesce(m.state, q.state, h.state) <> 1,
		n.at, n.who, n.ref, coalesce(r.state, f.state, m.state, q.state, h.state, v.state, u.blocked, 0),
		coalesce(v.uuid, substr(l.about, 7), ''), coalesce(r.thread, 0),
		coalesce(f.local, q.name, h.host, u.name, l.text, '')
	FROM notice n
	LEFT JOIN remark r ON n.kind IN (2, 11) AND r.id = n.ref AND r.state <> 2
	LEFT JOIN video v ON v.id = CASE WHEN n.kind IN (6, 8, 101, 102, 103, 104, 105, 106, 107) THEN n.ref
		ELSE (SELECT id FROM video WHERE uuid = r.video) END
	LEFT JOIN follow f ON n.kind IN (10, 13, 14) AND f.id = n.ref
	LEFT JOIN moderation_report m ON n.kind IN (3, 15, 16) AND m.id = n.ref
	LEFT JOIN moderation_request q ON n.kind = 20 AND q.id = n.ref
	LEFT JOIN moderation_host h ON n.kind = 100 AND h.host = n.host
	LEFT JOIN user u ON n.kind = 9 AND u.id = n.ref
	LEFT JOIN moderation_log l ON n.kind = 4 AND l.id = n.ref -- about "video " and its UUID
	WHERE (n.user = ?1 OR n.user IS NULL AND ?3 AND n.who <> ?2) AND n.at > ?4
		AND n.kind NOT IN (SELECT kind FROM notice_unwanted WHERE user = ?1)
		AND coalesce(v.id, f.id, m.id, q.id, h.created, u.id, l.id) IS NOT NULL
		AND (n.kind <> 11 OR v.privacy <> 3)`

// publishedSQL computes a user's new-video notifications: one for each video that was published in
// a subscribed channel after the user subscribed. Its parameters are the user's ID (?1), the oldest
// and newest publication times (?2 and ?3), and the maximum number of rows (?4).
//
// The inner query, named "new", goes from each subscription (s) to its channel (c), the channel's
// account (a) and the channel's videos (v). In SQLite, CROSS JOIN is an ordinary join that fixes
// this order.
//
//   - The kind is 1 (NewVideo), or 21 (NewLive) for a live stream.
//   - The time is the later of v.published and v.created, because a remote video may be imported
//     long after it was published.
//   - video.class packs four columns into one number: privacy*256 + state*4 + is_live*2 + nsfw. The
//     listed classes are those of published videos (state 1) that are public (260 to 263), internal
//     (1028 to 1031) or remote (2308 to 2311).
//   - The tally table (t) counts videos per class. Its rows with kind 2 belong to the channel whose
//     ID is in t.of. Joining it means that the index of videos is searched only for the classes
//     that occur in the channel.
//   - The WHERE clause omits the user's own videos, the kinds that the user has turned off, and the
//     videos of an account or host that the user has muted in moderation_block. The host is the
//     part of the account's name after the @. A local account has none, so '@' is used, which
//     matches no host.
//   - ORDER BY 3 DESC, 1 DESC sorts by time and then by ID, so that the limit keeps the newest.
//
// The outer query adds the Read column, and 0 as the Thread. A mark in notice_read (r) counts only
// if it is no older than the notification. A stream keeps its ID when it goes live again, and its
// notification must then be unread again.
const publishedSQL = `SELECT id, kind, at <= coalesce((SELECT at FROM notice_reader WHERE user = ?1), 0)
		OR EXISTS (SELECT 1 FROM notice_read r WHERE r.user = ?1 AND r.id = new.id AND r.at >= new.at),
		at, who, ref, state, uuid, 0, channel
	FROM (SELECT v.id * 2 + 1 AS id, CASE v.is_live WHEN 0 THEN 1 ELSE 21 END AS kind,
		max(v.published, v.created) AS at, a.name AS who, v.id AS ref,
			v.state AS state, v.uuid AS uuid, c.name AS channel
		FROM subscription s CROSS JOIN channel c ON c.name = s.channel CROSS JOIN account a ON a.id = c.account_id
		CROSS JOIN tally t ON t.kind = 2 AND t.of = c.id AND t.class IN (260, 261, 262, 263, 1028, 1029, 1030, 1031, 2308, 2309, 2310, 2311)
		CROSS JOIN video v INDEXED BY video_channel ON v.channel_id = c.id AND v.class = t.class
			AND v.published > max(s.since, ?2) AND v.published <= ?3
		WHERE s.user = ?1 AND a.user_id IS NOT ?1
			AND CASE v.is_live WHEN 0 THEN 1 ELSE 21 END NOT IN (SELECT kind FROM notice_unwanted WHERE user = ?1)
			AND NOT EXISTS (SELECT 1 FROM moderation_block WHERE (owner, account, host) IN
				(VALUES (?1, a.name, ''),
					(?1, '', CASE instr(a.name, '@') WHEN 0 THEN '@' ELSE substr(a.name, instr(a.name, '@') + 1) END)))
		ORDER BY 3 DESC, 1 DESC LIMIT ?4) new`
