// Package shortlinks stores the short URLs of videos in the replicated state.
//
// A short URL whose name the video's owner has chosen can be guessed. It therefore works for a
// non-public video only if the owner has agreed to that. The rule is checked on every visit,
// because a video's privacy can change.
package shortlinks

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/sys/memo"
)

// Prefix is the URL path of short links. A link's name follows it.
const Prefix = "/s/"

// maxLinks is how many links a video can have. It is more than one, so that a printed link keeps
// working after the owner picks a new name.
const maxLinks = 5

// Errors of Store.Add.
var (
	ErrName  = &state.Refusal{Code: "short_link_invalid", Text: "A link name must have 3 to 48 letters (a-z), digits or hyphens."}
	ErrTaken = &state.Refusal{Code: "short_link_taken", Text: "Another video uses this link. Choose a different name."}
	ErrLimit = &state.Refusal{Code: "short_link_limit", Text: "A video can have at most 5 short links. Remove one first."}
	// ErrGuessable is returned if the owner chooses a name for a non-public video without setting
	// Link.AnyPrivacy.
	ErrGuessable = &state.Refusal{
		Code: "short_link_guessable", Text: "This video is not public. Confirm that the link may be guessed, or use a random link.",
	}
)

// Register adds the table and the commands. The catalog must be registered first.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "shortlinks", Steps: []string{table}})
	reg.AddSince(state.CommandSetSecondRelease, add{}, remove{})
}

const table = `
CREATE TABLE short_link (
	name TEXT PRIMARY KEY,
	video_id INTEGER NOT NULL REFERENCES video ON DELETE CASCADE,
	any_privacy INTEGER NOT NULL,
	seq INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
CREATE INDEX short_link_video ON short_link (video_id);`

// Link is a name for a video.
type Link struct {
	Name string
	// AnyPrivacy makes the link work even while the video is not public. It is set if the name is
	// random, or if the owner has accepted that the name can be guessed.
	AnyPrivacy bool
}

// Opens reports whether the link is active for a video with the given privacy.
func (l Link) Opens(p catalog.Privacy) bool { return l.AnyPrivacy || p == catalog.Public }

// Store reads and changes links. It is safe for concurrent use.
type Store struct {
	proposer state.Proposer
	reader   state.Reader
	targets  memo.Cache[string, destination] // UUIDs by name
}

// cachedLinks exceeds the number of posters at a large conference.
const cachedLinks = 128

// New returns a Store for the replicated state.
func New(p state.Proposer, r state.Reader) *Store {
	return &Store{proposer: p, reader: state.TableReader(r, "short_link"), targets: memo.New[string, destination](cachedLinks)}
}

// Add gives a video a link, or updates the video's existing link with that name. An empty name is
// replaced by a random one. Add returns state.ErrNotYet until all nodes support links.
func (s *Store) Add(ctx context.Context, v *catalog.Video, l Link) error {
	if l.Name == "" {
		l = Link{Name: randomName(), AnyPrivacy: true}
	}
	name, ok := Normalize(l.Name)
	if !ok {
		return ErrName
	}
	if !l.Opens(v.Privacy) {
		return ErrGuessable
	}
	_, err := s.proposer.Propose(ctx, add{v.ID, name, l.AnyPrivacy})
	return err
}

// Remove deletes a video's link if it exists.
func (s *Store) Remove(ctx context.Context, video int64, name string) error {
	name, _ = Normalize(name)
	_, err := s.proposer.Propose(ctx, remove{video, name})
	return err
}

// List returns a video's links, newest first.
func (s *Store) List(ctx context.Context, video int64) ([]Link, error) {
	return state.Get(ctx, s.reader, func(q state.Querier) ([]Link, error) {
		return state.List(ctx, q, "short links", func(r state.Row) (l Link, err error) {
			err = r.Scan(&l.Name, &l.AnyPrivacy)
			return l, err
		}, `SELECT name, any_privacy FROM short_link WHERE video_id = ? ORDER BY seq DESC`, video)
	})
}

// Resolve returns the UUID of the video that has the given link name. It returns "" if the name is
// unknown or the video's privacy disables the link.
func (s *Store) Resolve(ctx context.Context, name string) (uuid string, err error) {
	d, err := s.resolve(ctx, name)
	return d.uuid, err
}

// destination is where a link leads. The zero value is nowhere.
type destination struct {
	uuid  string
	start time.Duration // of the replay that had the link, if that was joined into the video
}

func (s *Store) resolve(ctx context.Context, name string) (destination, error) {
	name, ok := Normalize(name)
	if !ok {
		return destination{}, nil
	}
	return memo.Load(s.targets, s.reader.Index(), name, func() (destination, error) { return s.readTarget(ctx, name) })
}

func (s *Store) readTarget(ctx context.Context, name string) (d destination, err error) {
	var l Link
	var privacy catalog.Privacy
	err = s.reader.Read(ctx, func(q state.Querier) error {
		err := q.QueryRowContext(ctx,
			`SELECT v.uuid, v.privacy, l.any_privacy FROM short_link l JOIN video v ON v.id = l.video_id WHERE l.name = ?`, name).
			Scan(&d.uuid, &privacy, &l.AnyPrivacy)
		if err != nil {
			return err
		}
		d.start, err = joinedStart(ctx, q, name, d.uuid)
		return err
	})
	if errors.Is(err, sql.ErrNoRows) || errors.Is(err, catalog.ErrNotFound) {
		return destination{}, nil
	}
	if err != nil {
		return destination{}, fmt.Errorf("resolve short link: %w", err)
	}
	if !l.Opens(privacy) {
		return destination{}, nil
	}
	return d, nil
}

// joinedStart returns catalog.JoinedStart if a join has moved the link to the video, and otherwise 0.
func joinedStart(ctx context.Context, q state.Querier, name, video string) (time.Duration, error) {
	migrated, err := state.HasTable(ctx, q, catalog.JoinedReferenceTable)
	if !migrated {
		return 0, err
	}
	joined, err := state.One(ctx, q, "origin of a short link", nil, state.ScanColumn[string], `SELECT r.uuid FROM joined_reference r
		CROSS JOIN joined_video j ON j.uuid = r.uuid CROSS JOIN video v ON v.id = j.video_id
		WHERE r.kind = 'link' AND r.name = ? AND v.uuid = ?`, name, video)
	if joined == "" {
		return 0, err
	}
	return catalog.JoinedStart(ctx, q, joined)
}

// add is the Raft command behind Store.Add.
type add struct {
	Video      int64  `json:"video"`
	Name       string `json:"name"`
	AnyPrivacy bool   `json:"anyPrivacy,omitempty"`
}

func (add) Kind() string { return "shortlinks.add/1" }

func (c add) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("short_link"); err != nil {
		return nil, err
	}
	var taken bool
	var otherLinks, lastSeq int
	err := tx.QueryRow(`SELECT EXISTS (SELECT 1 FROM short_link WHERE name = ?1 AND video_id <> ?2), count(*), coalesce(max(seq), 0)
		FROM short_link WHERE video_id = ?2 AND name <> ?1`, c.Name, c.Video).Scan(&taken, &otherLinks, &lastSeq)
	switch {
	case err != nil:
		return nil, err
	case taken:
		return nil, ErrTaken
	case otherLinks >= maxLinks:
		return nil, ErrLimit
	}
	return nil, tx.Change(catalog.ErrNotFound,
		`INSERT OR REPLACE INTO short_link (name, video_id, any_privacy, seq) SELECT ?, id, ?, ? FROM video WHERE id = ?`,
		c.Name, c.AnyPrivacy, lastSeq+1, c.Video)
}

// remove is the Raft command behind Store.Remove.
type remove struct {
	Video int64  `json:"video"`
	Name  string `json:"name"`
}

func (remove) Kind() string { return "shortlinks.remove/1" }

func (c remove) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("short_link"); err != nil {
		return nil, err
	}
	_, err := tx.Exec(`DELETE FROM short_link WHERE video_id = ? AND name = ?`, c.Video, c.Name)
	return nil, err
}
