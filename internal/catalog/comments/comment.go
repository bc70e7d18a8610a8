package comments

import (
	"context"
	"errors"
	"time"
	"unicode/utf8"

	"shoal/cluster/state"
)

// In this file's SQL, a "remark" is a comment, "who" is its author, and a "letter" is the raw
// ActivityPub activity of a remote comment, which is kept for forwarding. A held comment awaits
// approval. A tombstone is the empty row that remains of a deleted comment.

// NewComment describes a comment to store.
type NewComment struct {
	Video   string // UUID
	ReplyTo int64  // ID of the parent comment; 0 for a top-level comment
	Author  Author
	Text    string // see Sanitize
	Held    bool   // needs approval; an approved comment whose text changes is held again
	// These fields are set only for a remote comment. URL is its ActivityPub ID, and At is its
	// creation time. Activity is the raw activity that created it, and is set only if that activity
	// should be forwarded unchanged.
	URL      string
	At       time.Time
	Activity []byte
	// Origin is the video's host, or "" for a local video. Activities can arrive out of order, so
	// Put rejects a comment that this host or the author has already deleted (see Retract).
	Origin string
}

// Put stores a comment. If a remote comment already exists, its author can update the text and the
// stored activity, but a deleted comment stays deleted. Put can return ErrInvalid,
// ErrVideoNotFound, ErrFull, ErrAlreadyDeleted, or ErrNotFound if the parent comment does not
// exist.
func (s *Store) Put(ctx context.Context, n NewComment) (Comment, error) {
	cmd := putComment{
		Video:   n.Video,
		ReplyTo: n.ReplyTo,
		Who:     n.Author.key(),
		Host:    n.Author.host(),
		Name:    n.Author.Name,
		Display: truncate(n.Author.Display, maxDisplay),
		Text:    n.Text,
		Held:    n.Held,
		URL:     n.URL,
		Origin:  n.Origin,
	}
	if !n.At.IsZero() {
		cmd.At = n.At.UnixMilli()
	}
	// An oversized activity is dropped, so the comment is stored but not forwarded.
	if len(n.Activity) <= maxActivitySize {
		cmd.Letter = n.Activity
	}
	textOK := n.Text != "" && utf8.RuneCountInString(n.Text) <= MaxTextLength
	urlOK := len(n.URL) <= maxURL && (n.URL == "") == (cmd.Host == "") // only a remote comment has a URL
	if !n.Author.valid() || !urlOK || !textOK {
		return Comment{}, ErrInvalid
	}
	if n.URL != "" {
		// Remote instances often resend a comment, so write only if something changed.
		existing, err := s.CommentByURL(ctx, n.URL)
		if err != nil && !errors.Is(err, ErrNotFound) {
			return Comment{}, err
		}
		nothingNew := existing.Text == n.Text && cmd.Letter == nil
		if err == nil && (existing.State == Deleted || nothingNew) {
			return existing, nil
		}
	}
	return state.Do[Comment](ctx, s.proposer, cmd)
}

// putComment inserts a comment, or updates a remote one. The Who field is the author's key (see
// Author.key), and the Letter field is the raw activity (see NewComment.Activity).
type putComment struct {
	Video   string `json:"video"`
	ReplyTo int64  `json:"replyTo,omitempty"`
	Who     string `json:"who"`
	Host    string `json:"host,omitempty"`
	Name    string `json:"name"`
	Display string `json:"display,omitempty"`
	Text    string `json:"text"`
	Held    bool   `json:"held,omitempty"`
	URL     string `json:"url,omitempty"`
	At      int64  `json:"at,omitempty"`
	Letter  []byte `json:"letter,omitempty"` // a remote comment's raw activity
	Origin  string `json:"origin,omitempty"`
}

func (putComment) Kind() string { return "remarks.comment.put/1" }

func (p putComment) Apply(tx *state.Tx) (any, error) {
	if p.URL != "" {
		existing, err := commentBy(tx, `url = ?`, p.URL)
		if err == nil {
			return p.applyEdit(tx, &existing)
		}
		if !errors.Is(err, ErrNotFound) {
			return nil, err
		}
		if err := p.checkNotRetracted(tx); err != nil {
			return nil, err
		}
	}
	if err := p.checkLimits(tx); err != nil {
		return nil, err
	}
	return p.insert(tx)
}

// checkNotRetracted returns ErrAlreadyDeleted if a remote comment's deletion arrived first (see
// Retract). The deletion counts if it is recent (?2), and came from the author (?3) or from the
// video's host (?4).
func (p putComment) checkNotRetracted(tx *state.Tx) error {
	undone, err := state.Value[bool](context.Background(), tx, "comments and ratings", `SELECT EXISTS (SELECT 1 FROM remark_undone
			WHERE what = ?1 AND at >= ?2 AND (who = ?3 OR host = ?4))`, p.URL, oldestRetraction(tx), p.Who, p.Origin)
	if err != nil {
		return err
	}
	if undone {
		return ErrAlreadyDeleted
	}
	return nil
}

// insert stores a new comment and returns it.
func (p putComment) insert(tx *state.Tx) (any, error) {
	id, err := tx.NextID("remark")
	if err != nil {
		return nil, err
	}
	thread := id
	if p.ReplyTo != 0 {
		parent, err := commentBy(tx, `id = ? AND video = ?`, p.ReplyTo, p.Video)
		if err != nil {
			return nil, err
		}
		thread = parent.Thread
	}
	now := tx.Now().UnixMilli()
	createdAt := p.At
	if createdAt <= 0 || createdAt > now {
		createdAt = now
	}
	var url any // stays NULL for a local comment, because the column is unique
	if p.URL != "" {
		url = p.URL
	}
	status := Visible
	if p.Held {
		status = Held
	}
	if _, err := tx.Exec(`INSERT INTO remark
		(id, video, thread, reply_to, state, who, host, name, display, url, approval, created, updated, text)
		VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, '', ?, ?, ?)`,
		id, p.Video, thread, p.ReplyTo, status, p.Who, p.Host, p.Name, p.Display, url, createdAt, createdAt, p.Text); err != nil {
		return nil, err
	}
	if err := p.storeActivity(tx, id); err != nil {
		return nil, err
	}
	if id%commentsPerSweep == 0 {
		if err := pruneTombstones(tx); err != nil {
			return nil, err
		}
	}
	return commentBy(tx, `id = ?`, id)
}

// applyEdit applies an author's edit to an existing comment.
func (p putComment) applyEdit(tx *state.Tx, existing *Comment) (any, error) {
	if existing.State == Deleted {
		return *existing, nil
	}
	if existing.Author.key() != p.Who {
		return nil, ErrInvalid
	}
	if p.Text != existing.Text {
		// The stored activity has the old text.
		if _, err := tx.Exec(`DELETE FROM remark_letter WHERE remark = ?`, existing.ID); err != nil {
			return nil, err
		}
		status := existing.State
		if p.Held { // only the old text was approved
			status = Held
		}
		if _, err := tx.Exec(`UPDATE remark SET text = ?, updated = ?, state = ? WHERE id = ?`,
			p.Text, tx.Now().UnixMilli(), status, existing.ID); err != nil {
			return nil, err
		}
	}
	if err := p.storeActivity(tx, existing.ID); err != nil {
		return nil, err
	}
	return commentBy(tx, `id = ?`, existing.ID)
}

// storeActivity stores the activity for forwarding, and deletes the stored activities of old
// comments.
func (p putComment) storeActivity(tx *state.Tx, id int64) error {
	if len(p.Letter) == 0 {
		return nil
	}
	if _, err := tx.Exec(`INSERT INTO remark_letter (remark, body)
		VALUES (?, ?) ON CONFLICT (remark) DO UPDATE SET body = excluded.body`,
		id, p.Letter); err != nil {
		return err
	}
	_, err := tx.Exec(`DELETE FROM remark_letter WHERE remark <= ?`, id-maxStoredActivities)
	return err
}

// checkLimits returns ErrVideoNotFound if the video does not exist, and ErrFull if a comment limit
// has been reached.
func (p putComment) checkLimits(tx *state.Tx) error {
	ctx := context.Background()
	exists, err := state.Value[bool](ctx, tx, "comments and ratings", `SELECT EXISTS (SELECT 1 FROM video WHERE uuid = ?)`, p.Video)
	if err != nil {
		return err
	}
	if !exists {
		return ErrVideoNotFound
	}
	// The query is true if any of these limits is reached. First, the video's comments that are not
	// deleted (state 2), with a lower limit (?8) for a remote comment, whose host ?5 is not empty.
	// Second, the author's comments on the video. Third, for a remote comment, its host's comments
	// on the video and on all videos. The last limit shrinks to the room that is left for all
	// remote comments (?9), so that one host cannot take all of that room.
	full, err := state.Value[bool](ctx, tx, "comments and ratings",
		`SELECT (SELECT count(*) FROM remark WHERE video = ?1 AND state <> 2) >= CASE ?5 WHEN '' THEN ?2 ELSE ?8 END
		OR (SELECT count(*) FROM remark WHERE who = ?3 AND video = ?1) >= ?4
		OR ?5 <> '' AND ((SELECT count(*) FROM remark WHERE host <> '' AND host = ?5 AND video = ?1) >= ?6
			OR (SELECT count(*) FROM remark WHERE host <> '' AND host = ?5)
			>= min(?7, ?9 - (SELECT count(*) FROM remark WHERE host <> '')))`,
		p.Video, maxPerVideo, p.Who, maxPerAuthor, p.Host, maxPerHostAndVideo, maxPerHost, remoteCutoffPerVideo, maxRemoteComments)
	if err == nil && full {
		return ErrFull
	}
	return err
}

// Approve makes a held comment visible. For a local comment on a remote video, the approval
// argument is the ID of the approving activity. For any other comment, it is "". Approve can return
// ErrNotFound.
func (s *Store) Approve(ctx context.Context, id int64, approval string) (Comment, error) {
	if len(approval) > maxURL {
		return Comment{}, ErrInvalid
	}
	return state.Do[Comment](ctx, s.proposer, approveComment{id, approval})
}

// approveComment makes a held comment visible.
type approveComment struct {
	ID       int64  `json:"id"`
	Approval string `json:"approval,omitempty"`
}

func (approveComment) Kind() string { return "remarks.comment.approve/1" }

func (a approveComment) Apply(tx *state.Tx) (any, error) {
	if _, err := tx.Exec(`UPDATE remark SET state = ?, approval = ? WHERE id = ? AND state <> ?`,
		Visible, a.Approval, a.ID, Deleted); err != nil {
		return nil, err
	}
	return commentBy(tx, `id = ?`, a.ID)
}

// Delete replaces a comment with a tombstone, which keeps the replies attached and stops the
// comment from being stored again. Delete can return ErrNotFound.
func (s *Store) Delete(ctx context.Context, id int64) (Comment, error) {
	return state.Do[Comment](ctx, s.proposer, deleteComment{id})
}

// deleteComment replaces a comment with a tombstone.
type deleteComment struct {
	ID int64 `json:"id"`
}

func (deleteComment) Kind() string { return "remarks.comment.delete/1" }

func (d deleteComment) Apply(tx *state.Tx) (any, error) {
	if _, err := tx.Exec(`UPDATE remark SET `+tombstoneSet+`, updated = ? WHERE id = ? AND state <> ?`,
		tx.Now().UnixMilli(), d.ID, Deleted); err != nil {
		return nil, err
	}
	if _, err := tx.Exec(`DELETE FROM remark_letter WHERE remark = ?`, d.ID); err != nil {
		return nil, err
	}
	return commentBy(tx, `id = ?`, d.ID)
}

// pruneTombstones removes the oldest tombstones beyond maxTombstones, except those that have
// replies. If a tombstone's parent is also a tombstone, the replies move up to the parent, so that
// the child tombstone can be removed.
// A tombstone is a row with state 2 (Deleted).
func pruneTombstones(tx *state.Tx) error {
	excessIDs, err := queryRows(context.Background(), tx, state.ScanColumn[int64],
		`SELECT id FROM remark WHERE state = 2 ORDER BY updated DESC, id DESC LIMIT -1 OFFSET ?`, maxTombstones)
	if err != nil {
		return err
	}
	for _, id := range excessIDs {
		// In the query, "here" is the tombstone and "above" is its parent.
		if _, err := tx.Exec(`UPDATE remark SET reply_to = above.id FROM remark here JOIN remark above ON above.id = here.reply_to
			WHERE remark.reply_to = ?1 AND here.id = ?1 AND above.state = 2`, id); err != nil {
			return err
		}
		if _, err := tx.Exec(`DELETE FROM remark WHERE id = ?1 AND NOT EXISTS (SELECT 1 FROM remark WHERE reply_to = ?1)`, id); err != nil {
			return err
		}
	}
	return nil
}

// DeleteByAuthor deletes all of an author's comments and ratings. For a local account, a trigger
// does this when the account is deleted.
func (s *Store) DeleteByAuthor(ctx context.Context, author Author) error {
	hasContent := false
	if err := s.reader.Read(ctx, func(q state.Querier) (err error) {
		hasContent, err = state.Value[bool](ctx, q, "comments and ratings",
			`SELECT EXISTS (SELECT 1 FROM remark WHERE who = ?1) OR EXISTS (SELECT 1 FROM remark_rating WHERE who = ?1)`,
			author.key())
		return err
	}); err != nil {
		return err
	}
	if !hasContent || author.key() == "" {
		return nil
	}
	_, err := state.Do[int64](ctx, s.proposer, forgetActor{author.key()})
	return err
}

// ForgetNamed deletes the comments and ratings of everyone who commented under the given name,
// which has the form "name" or "name@host". It returns the number of comments deleted.
func (s *Store) ForgetNamed(ctx context.Context, name string) (n int, err error) {
	var authors []string
	if err := s.reader.Read(ctx, func(q state.Querier) (err error) {
		authors, err = queryRows(ctx, q, state.ScanColumn[string], `SELECT DISTINCT who FROM remark WHERE name = ? AND who <> ''`, name)
		return err
	}); err != nil {
		return 0, err
	}
	for _, author := range authors {
		count, err := state.Do[int64](ctx, s.proposer, forgetActor{author})
		n += int(count)
		if err != nil {
			return n, err
		}
	}
	return n, nil
}

// forgetActor deletes an author's comments and ratings. Its result is the number of comments.
type forgetActor struct {
	Who string `json:"who"`
}

func (forgetActor) Kind() string { return "remarks.actor.forget/1" }

func (f forgetActor) Apply(tx *state.Tx) (any, error) {
	if f.Who == "" {
		return nil, ErrInvalid // "" would match every deleted comment
	}
	if _, err := tx.Exec(`DELETE FROM remark_rating WHERE who = ?`, f.Who); err != nil {
		return nil, err
	}
	if _, err := tx.Exec(`DELETE FROM remark_letter WHERE remark IN (SELECT id FROM remark WHERE who = ?)`, f.Who); err != nil {
		return nil, err
	}
	return tx.Exec(`UPDATE remark SET `+tombstoneSet+`, updated = ? WHERE who = ?`, tx.Now().UnixMilli(), f.Who)
}
