package comments

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/cluster/state"
	"shoal/internal/sys/memo"
)

// Viewer identifies who is reading comments. Held comments are visible only to their author and to
// those who may approve them.
type Viewer struct {
	Name      string // local account name; "" if not logged in
	Moderates bool   // the video's owner, or a moderator
}

// visibleCondition is the SQL condition that the viewer may see comment r. It takes
// Viewer.Moderates as ?2 and Viewer.Name as ?3.
//
// In this file's SQL, a "remark" is a comment. Its state is 0 (Visible), 1 (Held for approval) or 2
// (Deleted), and "who" is its author. A video with privacy 9 is remote.
const visibleCondition = `(r.state = 0 OR r.state = 1 AND (?2 OR r.who = ?3 AND ?3 <> ''))`

const (
	defaultCount = 15
	maxCount     = 100
	// maxThreadComments limits the comments shown in one thread.
	maxThreadComments = 500
)

// Order is a sort order for threads.
type Order int

// The orders.
const (
	Newest Order = iota
	Oldest
	MostReplies
)

// Threads returns a page of a video's top-level comments, and their total number. A deleted comment
// is included as long as its thread has visible replies.
func (s *Store) Threads(
	ctx context.Context,
	video string,
	viewer Viewer,
	order Order,
	start, count int,
) (all []Comment, total int, err error) {
	if count <= 0 {
		count = defaultCount
	}
	query := threadsQuery{video: video, viewer: viewer, order: order, start: max(start, 0), count: min(count, maxCount)}
	page, err := memo.Load(s.threads, s.reader.Index(), query, func() (threadsPage, error) { return s.readThreads(ctx, query) })
	return slices.Clone(page.comments), page.total, err
}

type threadsQuery struct {
	video        string
	viewer       Viewer
	order        Order
	start, count int
}

type threadsPage struct {
	comments []Comment
	total    int
}

func (s *Store) readThreads(ctx context.Context, t threadsQuery) (page threadsPage, err error) {
	// A top-level comment r is its own thread. A deleted one is listed if its thread has a visible
	// reply a.
	const from = ` FROM remark r WHERE r.video = ?1 AND r.id = r.thread AND (` + visibleCondition + `
		OR r.state = 2 AND EXISTS (SELECT 1 FROM remark a WHERE a.video = r.video AND a.thread = r.id AND a.state = 0))`
	err = s.reader.Read(ctx, func(q state.Querier) (err error) {
		page.total, err = state.Value[int](ctx, q, "comments and ratings",
			`SELECT count(*)`+from, t.video, t.viewer.Moderates, t.viewer.Name)
		if err != nil {
			return err
		}
		if page.total == 0 {
			return nil
		}
		page.comments, err = queryComments(ctx, q, `SELECT `+columns+replyCountColumns+from+map[Order]string{
			Newest: ` ORDER BY r.id DESC`, Oldest: ` ORDER BY r.id`, MostReplies: ` ORDER BY replies DESC, r.id DESC`,
		}[t.order]+` LIMIT ?4 OFFSET ?5`, t.video, t.viewer.Moderates, t.viewer.Name, t.count, t.start)
		return err
	})
	return page, err
}

// Thread returns the comments of a thread, starting with the top-level comment. Every reply comes
// after its parent. Tombstones are included so that their replies have a parent. It returns
// ErrNotFound if the thread does not exist.
func (s *Store) Thread(ctx context.Context, video string, thread int64, viewer Viewer) (all []Comment, err error) {
	// Read skips the callback while the table does not exist, and this error then remains.
	err = ErrNotFound
	if readErr := s.reader.Read(ctx, func(q state.Querier) error {
		all, err = queryComments(ctx, q,
			`SELECT `+columns+replyCountColumns+` FROM remark r
			WHERE r.video = ?1 AND (`+visibleCondition+` OR r.state = 2) AND r.thread = ?4
			ORDER BY r.id LIMIT ?5`, video, viewer.Moderates, viewer.Name, thread, maxThreadComments)
		return nil
	}); readErr != nil {
		return nil, readErr
	}
	// The first comment must be the top-level one. It is missing if the viewer may not see it.
	if err == nil && (len(all) == 0 || all[0].ID != thread) {
		return nil, ErrNotFound
	}
	return all, err
}

// Filter selects the comments to list. Empty and nil fields match every comment. Start is the
// number of matches to skip.
type Filter struct {
	Owner       string // name of the account that owns the video
	Video       string // UUID
	Channel     string // name
	LocalAuthor *bool  // whether the author is local
	LocalVideo  *bool  // whether the video is local
	Held        *bool
	Search      string // substring of the text, the author's name or the video's name
	Author      string // substring of the author's name or display name
	Title       string // substring of the video's name
	OldestFirst bool   // the default is newest first
	Start       int
	Count       int // 1 to 100; 0 means the default of 15
}

// ListItem is a comment with details of its video.
type ListItem struct {
	Comment
	VideoID     int64
	VideoName   string
	RemoteVideo bool
}

// List returns a page of comments for moderation, and the total number of matches. It omits deleted
// comments.
func (s *Store) List(ctx context.Context, f Filter) (all []ListItem, total int, err error) {
	conditions, args := []string{`r.state <> 2`}, []any{}
	// add appends a condition if it is wanted. It numbers the placeholders, so that a condition can
	// use its one argument several times.
	add := func(wanted bool, condition string, arg any) {
		if wanted {
			args = append(args, arg)
			conditions = append(conditions, strings.ReplaceAll(condition, "?", fmt.Sprintf("?%d", len(args))))
		}
	}
	add(f.Owner != "", `v.account_id = (SELECT id FROM account WHERE name = ?)`, f.Owner)
	add(f.Video != "", `r.video = ?`, f.Video)
	add(f.Channel != "", `v.channel_id = (SELECT id FROM channel WHERE name = ?)`, f.Channel)
	add(f.LocalAuthor != nil, `(r.host = '') = ?`, f.LocalAuthor)
	add(f.LocalVideo != nil, `(v.privacy <> 9) = ?`, f.LocalVideo)
	add(f.Held != nil, `(r.state = 1) = ?`, f.Held)
	add(f.Search != "", `(instr(search_fold(r.text), search_fold(?)) > 0
		OR instr(search_fold(r.name), search_fold(?)) > 0
		OR instr(search_fold(v.name), search_fold(?)) > 0)`, f.Search)
	add(f.Author != "", `(instr(search_fold(r.name), search_fold(?)) > 0 OR instr(search_fold(r.display), search_fold(?)) > 0)`, f.Author)
	add(f.Title != "", `instr(search_fold(v.name), search_fold(?)) > 0`, f.Title)
	from := ` FROM remark r JOIN video v ON v.uuid = r.video WHERE ` + strings.Join(conditions, " AND ")
	order := ` ORDER BY r.id DESC`
	if f.OldestFirst {
		order = ` ORDER BY r.id`
	}
	if f.Count <= 0 {
		f.Count = defaultCount
	}
	err = s.reader.Read(ctx, func(q state.Querier) (err error) {
		if total, err = state.Value[int](ctx, q, "comments and ratings", `SELECT count(*)`+from, args...); err != nil {
			return err
		}
		limit := fmt.Sprintf(` LIMIT %d OFFSET %d`, min(f.Count, maxCount), max(f.Start, 0))
		// The two zeros take the place of the reply counts, which this list does not need.
		all, err = queryRows(ctx, q, func(row scanner) (l ListItem, err error) {
			l.Comment, err = scanComment(row, &l.VideoID, &l.VideoName, &l.RemoteVideo)
			return l, err
		}, `SELECT `+columns+`, 0, 0, v.id, v.name, v.privacy = 9`+from+order+limit, args...)
		return err
	})
	return all, total, err
}

// Comment returns the comment with an ID, even if it is deleted, or ErrNotFound.
func (s *Store) Comment(ctx context.Context, id int64) (Comment, error) {
	return s.queryOne(ctx, `id = ?`, id)
}

// CommentByURL returns the remote comment with an ActivityPub ID, or ErrNotFound.
func (s *Store) CommentByURL(ctx context.Context, url string) (Comment, error) {
	return s.queryOne(ctx, `url = ?`, url)
}

func (s *Store) queryOne(ctx context.Context, where string, arg any) (Comment, error) {
	return state.Find(ctx, s.reader, ErrNotFound, func(q state.Querier) (Comment, error) {
		return queryComment(ctx, q, where, arg)
	})
}

// Public returns a page of a video's visible comments, oldest first, and their total number.
func (s *Store) Public(ctx context.Context, video string, start, count int) (all []Comment, total int, err error) {
	err = s.reader.Read(ctx, func(q state.Querier) (err error) {
		if total, err = state.Value[int](ctx, q, "comments and ratings",
			`SELECT count(*) FROM remark WHERE video = ? AND state = 0`, video); err != nil {
			return err
		}
		all, err = queryComments(ctx, q,
			// The two zeros take the place of the reply counts, which this list does not need.
			`SELECT `+columns+`, 0, 0 FROM remark r WHERE r.video = ? AND r.state = 0 ORDER BY r.id LIMIT ? OFFSET ?`,
			video, min(count, maxCount), max(start, 0))
		return err
	})
	return all, total, err
}

// Letter returns the raw ActivityPub activity that created a remote comment, exactly as received,
// or nil if it is not stored.
func (s *Store) Letter(ctx context.Context, id int64) (body []byte, err error) {
	err = s.reader.Read(ctx, func(q state.Querier) error {
		err := q.QueryRowContext(ctx, `SELECT body FROM remark_letter WHERE remark = ?`, id).Scan(&body)
		return state.RowError(err, "comment activity", nil)
	})
	return body, err
}

// columns are scanned by scanComment, which also expects the two reply counts. A local comment has
// an empty host, and its author's display name and ID come from the account o. For a remote
// comment, r.who is the author's URL.
const columns = `r.id, r.video, r.thread, r.reply_to, r.state, r.name, CASE r.host WHEN '' THEN '' ELSE r.who END,
	coalesce((SELECT o.display FROM account o WHERE r.host = '' AND o.name = r.name), r.display),
	coalesce(r.url, ''), r.approval, r.created, r.updated, r.text,
	coalesce((SELECT o.id FROM account o WHERE r.host = '' AND o.name = r.name), 0)`

// replyCountColumns selects Replies and OwnerReplies, which are 0 except for a top-level comment.
// Both count the visible replies a in the thread of r. The second counts only those by the account
// o that owns the video.
const replyCountColumns = `, CASE r.thread WHEN r.id THEN (SELECT count(*) FROM remark a
	WHERE a.video = r.video AND a.thread = r.id AND a.id <> r.id AND a.state = 0) ELSE 0 END AS replies,
	CASE r.thread WHEN r.id THEN (SELECT count(*) FROM remark a WHERE a.video = r.video AND a.thread = r.id AND a.id <> r.id AND a.state = 0
		AND a.name = (SELECT o.name FROM video v JOIN account o ON o.id = v.account_id WHERE v.uuid = r.video)) ELSE 0 END`

// scanner is a row to scan.
type scanner = state.Row

// scanComment scans columns and the reply counts, followed by any extra columns.
func scanComment(s scanner, extra ...any) (c Comment, err error) {
	var created, updated int64
	err = s.Scan(append([]any{
		&c.ID, &c.Video, &c.Thread, &c.ReplyTo, &c.State, &c.Author.Name, &c.Author.URL, &c.Author.Display, &c.URL,
		&c.Approval, &created, &updated, &c.Text, &c.Author.ID, &c.Replies, &c.OwnerReplies,
	}, extra...)...)
	c.Created, c.Updated = time.UnixMilli(created).UTC(), time.UnixMilli(updated).UTC()
	return c, err
}

// commentBy is like queryComment, for use in commands.
func commentBy(tx *state.Tx, where string, args ...any) (Comment, error) {
	return queryComment(context.Background(), tx, where, args...)
}

// queryComment returns the comment that matches an SQL condition, without its reply counts, or
// ErrNotFound.
func queryComment(ctx context.Context, q state.Querier, where string, args ...any) (Comment, error) {
	scan := func(s scanner) (Comment, error) { return scanComment(s) }
	return state.One(ctx, q, "comment", ErrNotFound, scan, `SELECT `+columns+`, 0, 0 FROM remark r WHERE `+where, args...)
}

func queryComments(ctx context.Context, q state.Querier, query string, args ...any) ([]Comment, error) {
	return queryRows(ctx, q, func(s scanner) (Comment, error) { return scanComment(s) }, query, args...)
}

func queryRows[T any](ctx context.Context, q state.Querier, scan func(scanner) (T, error), query string, args ...any) ([]T, error) {
	return state.List(ctx, q, "comments", scan, query, args...)
}
