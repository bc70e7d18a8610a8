// Package podcasts stores each channel's podcast settings in the replicated state.
package podcasts

import (
	"context"
	"errors"
	"net/mail"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// Register adds the tables and commands. The catalog must be registered first.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "podcasts", Steps: []string{table, ownerTable}})
	reg.AddSince(state.CommandSetStreamSettings, set{})
	reg.AddSince(state.CommandSet030, setV2{})
}

const table = `
CREATE TABLE podcast (
	channel_id INTEGER PRIMARY KEY REFERENCES channel ON DELETE CASCADE,
	category TEXT NOT NULL,
	subcategory TEXT NOT NULL,
	audio_only INTEGER NOT NULL
) STRICT;`

const ownerTable = `
CREATE TABLE podcast_owner (
	channel_id INTEGER PRIMARY KEY REFERENCES channel ON DELETE CASCADE,
	email TEXT NOT NULL
) STRICT;`

// Settings describes how a channel appears in podcast apps.
type Settings struct {
	Category    string `json:"category" narrow:"none"`                 // one of Categories
	Subcategory string `json:"subcategory" narrow:"none"`              // may be empty
	AudioOnly   bool   `json:"audioOnly" narrow:"prefer=true"`         // episodes with video are offered as audio
	OwnerEmail  string `json:"ownerEmail" narrow:"kind=podcast owner"` // published in the feed; may be empty
}

// Default holds the settings of a channel whose owner has not saved any settings.
var Default = Settings{Category: "TV & Film"}

// Errors of Store.Set.
var (
	ErrCategory    = errors.New("unknown podcast category")
	ErrSubcategory = errors.New("unknown podcast subcategory")
	ErrEmail       = errors.New("invalid email address")
)

// Store reads and changes settings. It is safe for concurrent use.
type Store struct {
	proposer    state.Proposer
	reader      state.Reader
	ownerReader state.Reader
}

// New returns a Store for the replicated state.
func New(p state.Proposer, r state.Reader) *Store {
	return &Store{p, state.TableReader(r, "podcast"), state.TableReader(r, "podcast_owner")}
}

// Get returns a channel's settings, or Default.
func (s *Store) Get(ctx context.Context, channel int64) (Settings, error) {
	settings := Default
	err := s.reader.Read(ctx, func(q state.Querier) error {
		return q.QueryRowContext(ctx, `SELECT category, subcategory, audio_only FROM podcast WHERE channel_id = ?`, channel).
			Scan(&settings.Category, &settings.Subcategory, &settings.AudioOnly)
	})
	// With nil as its last argument, RowError ignores a missing row, so the defaults remain.
	if err = state.RowError(err, "podcast settings", nil); err != nil {
		return settings, err
	}
	err = s.ownerReader.Read(ctx, func(q state.Querier) error {
		return q.QueryRowContext(ctx, `SELECT email FROM podcast_owner WHERE channel_id = ?`, channel).Scan(&settings.OwnerEmail)
	})
	return settings, state.RowError(err, "podcast owner", nil)
}

// Set replaces a channel's settings. The error is ErrCategory, ErrSubcategory, ErrEmail,
// catalog.ErrNotFound, or state.ErrNotYet until all nodes support podcast settings.
func (s *Store) Set(ctx context.Context, channel int64, settings Settings) error {
	i := slices.IndexFunc(Categories, func(c Category) bool { return c.Name == settings.Category })
	if i < 0 {
		return ErrCategory
	}
	if settings.Subcategory != "" && !slices.Contains(Categories[i].Subcategories, settings.Subcategory) {
		return ErrSubcategory
	}
	if settings.OwnerEmail != "" {
		a, err := mail.ParseAddress(settings.OwnerEmail)
		if err != nil {
			return ErrEmail
		}
		// ParseAddress also accepts forms such as "Name <address>", which are not allowed here.
		if a.Address != settings.OwnerEmail {
			return ErrEmail
		}
	}
	old, err := s.Get(ctx, channel)
	if err != nil {
		return err
	}
	var command state.Command = setV2{channel, settings.Category, settings.Subcategory, settings.AudioOnly, settings.OwnerEmail}
	if settings.OwnerEmail == "" && old.OwnerEmail == "" {
		// The older command also works during a rolling upgrade.
		command = set{channel, settings.Category, settings.Subcategory, settings.AudioOnly}
	}
	_, err = s.proposer.Propose(ctx, command)
	return err
}

// set is the Raft command that replaces a channel's settings, except for the owner's email address.
type set struct {
	Channel     int64  `json:"channel"`
	Category    string `json:"category"`
	Subcategory string `json:"subcategory,omitempty"`
	AudioOnly   bool   `json:"audioOnly,omitempty"`
}

func (set) Kind() string { return "podcasts.set/1" }

func (c set) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("podcast"); err != nil {
		return nil, err
	}
	return nil, tx.Change(catalog.ErrNotFound, `INSERT OR REPLACE INTO podcast (channel_id, category, subcategory, audio_only)
		SELECT id, ?, ?, ? FROM channel WHERE id = ?`, c.Category, c.Subcategory, c.AudioOnly, c.Channel)
}

// setV2 is like set, and also replaces the owner's email address.
type setV2 struct {
	Channel     int64  `json:"channel"`
	Category    string `json:"category"`
	Subcategory string `json:"subcategory,omitempty"`
	AudioOnly   bool   `json:"audioOnly,omitempty"`
	OwnerEmail  string `json:"ownerEmail,omitempty"`
}

func (setV2) Kind() string { return "podcasts.set/2" }

func (c setV2) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("podcast_owner"); err != nil {
		return nil, err
	}
	if _, err := (set{c.Channel, c.Category, c.Subcategory, c.AudioOnly}).Apply(tx); err != nil {
		return nil, err
	}
	_, err := tx.Exec(`INSERT OR REPLACE INTO podcast_owner (channel_id, email) VALUES (?, ?)`, c.Channel, c.OwnerEmail)
	return nil, err
}
