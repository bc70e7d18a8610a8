package remarks

import (
	"context"
	"errors"
	"time"
	"unicode/utf8"

	"shoal/cluster/state"
)

// NewComment is a comment that somebody makes.
type NewComment struct {
	Video   string // UUID
	ReplyTo int64  // a comment on that video, 0 for the video itself
	Author  Author
	Text    string // see Tidy
	Held    bool   // until it is approved; with another text, one that was approved is held again
	// Of one of another instance: its id, when it was written, and, if others are to have it as it came, the activity that made it.
	URL    string
	At     time.Time
	Letter []byte
	// Origin is the host of the video, "" for ours: beside the author, it may have taken the comment back before it came.
	Origin string
}

// Put writes a comment. One of another instance that is here already is changed, if its author says so: its text, and the
// activity; one that was deleted stays so. ErrInvalid, ErrVideo, ErrNotFound if what it answers is not there, ErrFull, ErrUndone.
func (r *Remarks) Put(ctx context.Context, n NewComment) (Comment, error) {
	c := putComment{
		Video: n.Video, ReplyTo: n.ReplyTo, Who: n.Author.who(), Host: n.Author.host(), Name: n.Author.Name, Display: cut(n.Author.Display, maxDisplay),
		Text: n.Text, Held: n.Held, URL: n.URL, Origin: n.Origin,
	}
	if !n.At.IsZero() {
		c.At = n.At.UnixMilli()
	}
	if len(n.Letter) <= maxLetter {
		c.Letter = n.Letter
	}
	if !n.Author.valid() || len(n.URL) > maxURL || (n.URL == "") != (c.Host == "") || n.Text == "" || utf8.RuneCountInString(n.Text) > MaxText {
		return Comment{}, ErrInvalid
	}
	if n.URL != "" {
		// Others say the same again and again: only what is new is written.
		have, err := r.CommentByURL(ctx, n.URL)
		if err != nil && !errors.Is(err, ErrNotFound) {
			return Comment{}, err
		}
		if err == nil && (have.State == Deleted || have.Text == n.Text && c.Letter == nil) {
			return have, nil
		}
	}
	return propose[Comment](ctx, r, c)
}

// putComment writes a comment.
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
	Letter  []byte `json:"letter,omitempty"`
	Origin  string `json:"origin,omitempty"`
}

func (putComment) Kind() string { return "remarks.comment.put/1" }

func (p putComment) Apply(tx *state.Tx) (any, error) {
	if p.URL != "" {
		have, err := commentBy(tx, `url = ?`, p.URL)
		if err == nil {
			return p.change(tx, &have)
		}
		if !errors.Is(err, ErrNotFound) {
			return nil, err
		}
		undone, err := value[bool](context.Background(), tx, `SELECT EXISTS (SELECT 1 FROM remark_undone
			WHERE what = ?1 AND at >= ?2 AND (who = ?3 OR host = ?4))`, p.URL, since(tx), p.Who, p.Origin)
		if err != nil {
			return nil, err
		}
		if undone {
			return nil, ErrUndone
		}
	}
	if err := p.room(tx); err != nil {
		return nil, err
	}
	id, err := tx.NextID("remark")
	if err != nil {
		return nil, err
	}
	thread := id
	if p.ReplyTo != 0 {
		to, err := commentBy(tx, `id = ? AND video = ?`, p.ReplyTo, p.Video)
		if err != nil {
			return nil, err
		}
		thread = to.Thread
	}
	now := tx.Now().UnixMilli()
	at := p.At
	if at <= 0 || at > now {
		at = now
	}
	var url any
	if p.URL != "" {
		url = p.URL
	}
	stands := Seen
	if p.Held {
		stands = Held
	}
	if _, err := tx.Exec(`INSERT INTO remark (id, video, thread, reply_to, state, who, host, name, display, url, approval, created, updated, text)
		VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, '', ?, ?, ?)`,
		id, p.Video, thread, p.ReplyTo, stands, p.Who, p.Host, p.Name, p.Display, url, at, at, p.Text); err != nil {
		return nil, err
	}
	if err := p.keep(tx, id); err != nil {
		return nil, err
	}
	if id%sweepEach == 0 {
		if err := sweep(tx); err != nil {
			return nil, err
		}
	}
	return commentBy(tx, `id = ?`, id)
}

// change takes what an author says of a comment that is here.
func (p putComment) change(tx *state.Tx, have *Comment) (any, error) {
	if have.State == Deleted {
		return *have, nil
	}
	if have.Author.who() != p.Who {
		return nil, ErrInvalid
	}
	if p.Text != have.Text {
		if _, err := tx.Exec(`DELETE FROM remark_letter WHERE remark = ?`, have.ID); err != nil { // it says what no longer stands there
			return nil, err
		}
		stands := have.State
		if p.Held { // what was approved is what stood there
			stands = Held
		}
		if _, err := tx.Exec(`UPDATE remark SET text = ?, updated = ?, state = ? WHERE id = ?`, p.Text, tx.Now().UnixMilli(), stands, have.ID); err != nil {
			return nil, err
		}
	}
	if err := p.keep(tx, have.ID); err != nil {
		return nil, err
	}
	return commentBy(tx, `id = ?`, have.ID)
}

// keep puts the activity aside.
func (p putComment) keep(tx *state.Tx, id int64) error {
	if len(p.Letter) == 0 {
		return nil
	}
	if _, err := tx.Exec(`INSERT INTO remark_letter (remark, body) VALUES (?, ?) ON CONFLICT (remark) DO UPDATE SET body = excluded.body`, id, p.Letter); err != nil {
		return err
	}
	_, err := tx.Exec(`DELETE FROM remark_letter WHERE remark <= ?`, id-letters)
	return err
}

// room refuses a comment on a video that is not there, and one more than there can be.
func (p putComment) room(tx *state.Tx) error {
	ctx := context.Background()
	there, err := value[bool](ctx, tx, `SELECT EXISTS (SELECT 1 FROM video WHERE uuid = ?)`, p.Video)
	if err != nil {
		return err
	}
	if !there {
		return ErrVideo
	}
	full, err := value[bool](ctx, tx, `SELECT (SELECT count(*) FROM remark WHERE video = ?1 AND state <> 2) >= CASE ?5 WHEN '' THEN ?2 ELSE ?8 END
		OR (SELECT count(*) FROM remark WHERE who = ?3 AND video = ?1) >= ?4
		OR ?5 <> '' AND ((SELECT count(*) FROM remark WHERE host <> '' AND host = ?5 AND video = ?1) >= ?6
			OR (SELECT count(*) FROM remark WHERE host <> '' AND host = ?5) >= min(?7, ?9 - (SELECT count(*) FROM remark WHERE host <> '')))`,
		p.Video, mostOfVideo, p.Who, mostOfAuthor, p.Host, mostOfHostHere, mostOfHost, mostOfOthers, mostForeign)
	if err == nil && full {
		return ErrFull
	}
	return err
}

// Approve shows a comment that was held. approval is the id of the activity that said so, of one of ours on another instance's
// video; else "". ErrNotFound.
func (r *Remarks) Approve(ctx context.Context, id int64, approval string) (Comment, error) {
	if len(approval) > maxURL {
		return Comment{}, ErrInvalid
	}
	return propose[Comment](ctx, r, approveComment{id, approval})
}

// approveComment shows a comment.
type approveComment struct {
	ID       int64  `json:"id"`
	Approval string `json:"approval,omitempty"`
}

func (approveComment) Kind() string { return "remarks.comment.approve/1" }

func (a approveComment) Apply(tx *state.Tx) (any, error) {
	if _, err := tx.Exec(`UPDATE remark SET state = ?, approval = ? WHERE id = ? AND state <> ?`, Seen, a.Approval, a.ID, Deleted); err != nil {
		return nil, err
	}
	return commentBy(tx, `id = ?`, a.ID)
}

// Delete empties a comment. Its place stays, for the answers and so that it does not come again. ErrNotFound.
func (r *Remarks) Delete(ctx context.Context, id int64) (Comment, error) {
	return propose[Comment](ctx, r, deleteComment{id})
}

// deleteComment empties a comment.
type deleteComment struct {
	ID int64 `json:"id"`
}

func (deleteComment) Kind() string { return "remarks.comment.delete/1" }

func (d deleteComment) Apply(tx *state.Tx) (any, error) {
	if _, err := tx.Exec(`UPDATE remark SET `+emptied+`, updated = ? WHERE id = ? AND state <> ?`, tx.Now().UnixMilli(), d.ID, Deleted); err != nil {
		return nil, err
	}
	if _, err := tx.Exec(`DELETE FROM remark_letter WHERE remark = ?`, d.ID); err != nil {
		return nil, err
	}
	return commentBy(tx, `id = ?`, d.ID)
}

// sweep gives up the places of those that were deleted first, unless answers hang on them. Where a deleted one answered another, the other
// is enough for the answers to both.
func sweep(tx *state.Tx) error {
	old, err := rows(context.Background(), tx, func(s scanner) (id int64, err error) {
		err = s.Scan(&id)
		return id, err
	}, `SELECT id FROM remark WHERE state = 2 ORDER BY updated DESC, id DESC LIMIT -1 OFFSET ?`, mostDeleted)
	if err != nil {
		return err
	}
	for _, id := range old {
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

// Forget takes back all that an author has said. That of an account here goes with it by itself.
func (r *Remarks) Forget(ctx context.Context, author Author) error {
	known := false
	if err := r.read(ctx, func(q state.Querier) (err error) {
		known, err = value[bool](ctx, q, `SELECT EXISTS (SELECT 1 FROM remark WHERE who = ?1) OR EXISTS (SELECT 1 FROM remark_rating WHERE who = ?1)`, author.who())
		return err
	}); err != nil || !known || author.who() == "" {
		return err
	}
	_, err := propose[int64](ctx, r, forgetActor{author.who()})
	return err
}

// ForgetNamed takes back all that was said under a name, "name" or "name@host", and says how many comments that were.
func (r *Remarks) ForgetNamed(ctx context.Context, name string) (n int, err error) {
	var all []string
	if err := r.read(ctx, func(q state.Querier) (err error) {
		all, err = rows(ctx, q, func(s scanner) (who string, err error) {
			err = s.Scan(&who)
			return who, err
		}, `SELECT DISTINCT who FROM remark WHERE name = ? AND who <> ''`, name)
		return err
	}); err != nil {
		return 0, err
	}
	for _, who := range all {
		some, err := propose[int64](ctx, r, forgetActor{who})
		if n += int(some); err != nil {
			return n, err
		}
	}
	return n, nil
}

// forgetActor takes back what somebody said. Its result is how many comments that were.
type forgetActor struct {
	Who string `json:"who"`
}

func (forgetActor) Kind() string { return "remarks.actor.forget/1" }

func (f forgetActor) Apply(tx *state.Tx) (any, error) {
	if f.Who == "" {
		return nil, ErrInvalid // it is that of all deleted comments
	}
	if _, err := tx.Exec(`DELETE FROM remark_rating WHERE who = ?`, f.Who); err != nil {
		return nil, err
	}
	if _, err := tx.Exec(`DELETE FROM remark_letter WHERE remark IN (SELECT id FROM remark WHERE who = ?)`, f.Who); err != nil {
		return nil, err
	}
	return tx.Exec(`UPDATE remark SET `+emptied+`, updated = ? WHERE who = ?`, tx.Now().UnixMilli(), f.Who)
}
