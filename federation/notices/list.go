package notices

import (
	"cmp"
	"context"
	"slices"
	"time"

	"shoal/cluster/state"
)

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
	slices.SortFunc(all, func(a, b Notice) int { return cmp.Or(b.At.Compare(a.At), cmp.Compare(b.ID, a.ID)) })
	return all, err
}

func queryNotices(ctx context.Context, q state.Querier, query string, args ...any) ([]Notice, error) {
	return state.List(ctx, q, "notifications", func(r state.Row) (notice Notice, err error) {
		var at int64
		err = r.Scan(&notice.ID, &notice.Kind, &notice.Read, &at,
			&notice.Who, &notice.Ref, &notice.State, &notice.Video, &notice.Thread, &notice.Name)
		notice.At = time.UnixMilli(at).UTC()
		return notice, err
	}, query, args...)
}

// The ID of a stored notification is 2 × its row ID, and that of a new-video notification is 2 ×
// the video's ID + 1. The even and odd IDs keep the two sources apart in one list.
//
// A notification is read if it is no newer than the user's time in notice_reader, or is listed in
// notice_read. The notice_unwanted table holds the kinds that a user has turned off.

// storedSQL selects the stored notifications whose subject still exists. An item that another
// moderator has handled counts as read. The numbers compared with n.kind are Kind values. The
// parameters are the user's ID, the user's name, whether the user is a moderator, and the oldest
// time to list.
//
// The joins find the subject: a comment (r), video (v), follow (f), report (m), registration
// request (q), host (h), user (u) or audit log entry (l). State 1 of a report, request or host is
// pending. Comment state 2 is deleted, and privacy 3 is private.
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

// publishedSQL selects the videos that appeared in a user's subscribed channels since the user
// subscribed. It omits the user's own videos and the videos of muted accounts. A remote video may
// be imported later than it was published, so the later of the two times is used. The numbers in
// the t.class list are the values of video.class for published videos that are public, internal or
// remote. The tally table says which of those classes a channel has (see the catalog's schema). The
// parameters are the user's ID, the oldest and newest publication times, and the maximum number of
// rows.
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
