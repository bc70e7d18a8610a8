// Package posts remembers what followers on servers such as Mastodon were told about a video, apart
// from the video itself: the channel's posts, and local users' comments. Those must be deleted there
// when the video is withdrawn, and by then their rows may be gone.
package posts

import (
	"context"
	"time"

	"shoal/cluster/state"
)

// Replay is the ID of the post that announces a stream's replay. The ID of any other post is the
// UUID of its broadcast's first session.
const Replay = "replay"

// Register adds the tables. The catalog and the comments must be registered first.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "posts", Steps: []string{tables}})
}

// tables is schema version 1. In the SQL, privacy 1 is Public.
const tables = `
-- The sessions during which their stream was public, with its title at their end.
CREATE TABLE public_session (
	session TEXT PRIMARY KEY REFERENCES session (uuid) ON DELETE CASCADE,
	name TEXT NOT NULL
) STRICT, WITHOUT ROWID;
INSERT INTO public_session SELECT s.uuid, v.name FROM session s JOIN video v ON v.id = s.video_id WHERE s.end_at = 0 AND v.privacy = 1;
CREATE TRIGGER public_session_begun AFTER INSERT ON session BEGIN
	INSERT INTO public_session SELECT NEW.uuid, name FROM video WHERE id = NEW.video_id AND privacy = 1 ON CONFLICT DO NOTHING;
END;
CREATE TRIGGER public_session_changed AFTER UPDATE OF name, privacy ON video WHEN NEW.is_live AND NEW.privacy = 1 BEGIN
	INSERT INTO public_session SELECT uuid, NEW.name FROM session WHERE video_id = NEW.id AND end_at = 0
		ON CONFLICT (session) DO UPDATE SET name = excluded.name;
END;

-- The videos that have been a public stream, and are now its replay.
CREATE TABLE replay_post (
	video INTEGER PRIMARY KEY REFERENCES video ON DELETE CASCADE,
	made INTEGER NOT NULL -- the video's time of update when it became the replay
) STRICT;
CREATE TRIGGER replay_post_added AFTER UPDATE OF is_live ON video WHEN OLD.is_live AND NOT NEW.is_live AND OLD.privacy = 1 BEGIN
	INSERT INTO replay_post VALUES (NEW.id, NEW.updated) ON CONFLICT DO NOTHING;
END;

CREATE TABLE withdrawn_post (
	video TEXT NOT NULL, -- UUID
	post TEXT NOT NULL,
	PRIMARY KEY (video, post)
) STRICT, WITHOUT ROWID;
CREATE TABLE withdrawn_comment (
	video TEXT NOT NULL, -- UUID
	comment INTEGER NOT NULL,
	author TEXT NOT NULL, -- name of a local account
	PRIMARY KEY (video, comment)
) STRICT, WITHOUT ROWID;
CREATE TRIGGER posts_hidden BEFORE UPDATE OF privacy ON video WHEN OLD.privacy = 1 AND NEW.privacy <> 1` + withdraw + `
CREATE TRIGGER posts_deleted BEFORE DELETE ON video WHEN OLD.privacy = 1` + withdraw

// withdraw is the body of the triggers that run before a public video is withdrawn. It copies the IDs
// of the video's posts and local comments (table remark) to the withdrawn tables.
//
// A broadcast may consist of several sessions, which session_continuation links, and only its first
// session has a post. A deleted comment is included, because deleting the video removes the change
// log's entry for that deletion. A comment with state 1 is left out, because it still awaits
// approval.
const withdraw = ` BEGIN
	INSERT INTO withdrawn_post SELECT OLD.uuid, '` + Replay + `' FROM replay_post WHERE video = OLD.id ON CONFLICT DO NOTHING;
	INSERT INTO withdrawn_post SELECT OLD.uuid, s.uuid FROM session s
		WHERE s.video_id = OLD.id AND NOT EXISTS (SELECT 1 FROM session_continuation WHERE session = s.uuid)
		ON CONFLICT DO NOTHING;
	INSERT INTO withdrawn_post SELECT OLD.uuid, k.first FROM session s CROSS JOIN session_continuation k ON k.session = s.uuid
		WHERE s.video_id = OLD.id ON CONFLICT DO NOTHING;
	INSERT INTO withdrawn_comment SELECT OLD.uuid, r.id, coalesce(a.name, r.who) FROM remark r
		LEFT JOIN remark_former f ON f.remark = r.id LEFT JOIN account a ON a.id = f.account
		WHERE r.video = OLD.uuid AND r.url IS NULL AND r.state <> 1 AND coalesce(a.name, r.who) <> ''
		ON CONFLICT DO NOTHING;
END;`

// Store reads the tables. Until every node has them, it finds nothing.
type Store struct{ reader state.Reader }

// New returns a Store.
func New(reader state.Reader) *Store { return &Store{reader: state.TableReader(reader, "replay_post")} }

// ReplayMade returns when a stream that followers already know became its replay, or the zero time
// for any other video. Sharing such a replay would show them nothing, so it gets a post of its own.
func (s *Store) ReplayMade(ctx context.Context, video int64) (time.Time, error) {
	made, err := state.Get(ctx, s.reader, func(q state.Querier) (int64, error) {
		return state.One(ctx, q, "replay post", nil, state.ScanColumn[int64], `SELECT made FROM replay_post WHERE video = ?`, video)
	})
	return state.Time(made), err
}

// Latest returns the IDs of the posts for a stream's latest public broadcasts, newest first.
func (s *Store) Latest(ctx context.Context, video int64, count int) ([]string, error) {
	return state.Get(ctx, s.reader, func(q state.Querier) ([]string, error) {
		return state.List(ctx, q, "posts of a stream", state.ScanColumn[string], `SELECT coalesce(k.first, s.uuid) AS post
			FROM session s CROSS JOIN public_session p ON p.session = s.uuid LEFT JOIN session_continuation k ON k.session = s.uuid
			WHERE s.video_id = ? GROUP BY post ORDER BY max(s.id) DESC LIMIT ?`, video, count)
	})
}

// Title returns the title that a stream had at the end of a post's broadcast, or "" if it is unknown.
func (s *Store) Title(ctx context.Context, post string) (string, error) {
	return state.Get(ctx, s.reader, func(q state.Querier) (string, error) {
		return state.One(ctx, q, "title of a broadcast", nil, state.ScanColumn[string], `SELECT p.name
			FROM session s CROSS JOIN public_session p ON p.session = s.uuid
			WHERE s.uuid IN (SELECT ?1 UNION ALL SELECT session FROM session_continuation WHERE first = ?1)
			ORDER BY s.id DESC LIMIT 1`, post)
	})
}

// Withdrawn returns the IDs of the posts about a video that was deleted or is no longer public.
func (s *Store) Withdrawn(ctx context.Context, uuid string) ([]string, error) {
	return state.Get(ctx, s.reader, func(q state.Querier) ([]string, error) {
		return state.List(ctx, q, "withdrawn posts", state.ScanColumn[string],
			`SELECT post FROM withdrawn_post WHERE video = ? ORDER BY post`, uuid)
	})
}

// Comment is a local user's comment.
type Comment struct {
	ID     int64
	Author string // name of the account
}

// WithdrawnComments returns the local comments on a video that was deleted or is no longer public.
func (s *Store) WithdrawnComments(ctx context.Context, uuid string) ([]Comment, error) {
	scan := func(row state.Row) (c Comment, err error) {
		err = row.Scan(&c.ID, &c.Author)
		return c, err
	}
	return state.Get(ctx, s.reader, func(q state.Querier) ([]Comment, error) {
		return state.List(ctx, q, "withdrawn comments", scan,
			`SELECT comment, author FROM withdrawn_comment WHERE video = ? ORDER BY comment`, uuid)
	})
}
