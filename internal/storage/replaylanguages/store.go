// Package replaylanguages lists the recorded languages of a replay, and deletes them.
//
// A language is a rendition of the replay's recording (see recording.IsLanguage), so only its deletion
// needs replicated state. Every node hides a deleted language when it opens the recording, and package
// replica then erases its files. The record stays, for nodes that are off and for older backups.
package replaylanguages

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog/withdrawals"
	"shoal/internal/media"
	"shoal/internal/storage/recording"
)

const lookupTimeout = 10 * time.Second

// Store reads and records deletions. It is safe for concurrent use.
type Store struct {
	proposer state.Proposer
	reader   state.Reader
	log      *slog.Logger
	cached   atomic.Pointer[snapshot]
}

// snapshot holds all deletions, by session, at one index of the replicated state.
type snapshot struct {
	index   uint64
	deleted map[string][]media.RenditionID
}

// NewStore returns a Store for the replicated state.
func NewStore(p state.Proposer, r state.Reader, log *slog.Logger) *Store {
	return &Store{proposer: p, reader: state.TableReader(r, table), log: log}
}

// Delete deletes a language from a video's recording, which shrinks by the given bytes.
func (s *Store) Delete(ctx context.Context, video, session, code string, bytes int64) error {
	_, err := s.proposer.Propose(ctx, deleteLanguage{Video: video, Session: session, Code: code, Bytes: bytes})
	return err
}

// Deleted returns the deleted languages by session. The caller must not modify the result.
func (s *Store) Deleted(ctx context.Context) (map[string][]media.RenditionID, error) {
	index := s.reader.Index()
	if snap := s.cached.Load(); snap != nil && snap.index == index {
		return snap.deleted, nil
	}
	deleted := map[string][]media.RenditionID{}
	add := func(row state.Row) error {
		var session, code string
		err := row.Scan(&session, &code)
		deleted[session] = append(deleted[session], recording.LanguageID(code))
		return err
	}
	err := s.reader.Read(ctx, func(q state.Querier) error {
		return state.Each(ctx, q, "deleted languages", add, `SELECT session, code FROM deleted_language`)
	})
	if err != nil {
		return nil, err
	}
	s.cached.Store(&snapshot{index: index, deleted: deleted})
	return deleted, nil
}

// IsDeleted reports whether a language of a session's recording is deleted. If the state cannot be
// read, it uses the last successful lookup. Reporting every language as deleted would be safe for
// viewers, but a copy of the recording would then lose them. That is done only if no lookup has
// succeeded yet.
func (s *Store) IsDeleted(session string, id media.RenditionID) bool {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	deleted, err := s.Deleted(ctx)
	if err == nil {
		return slices.Contains(deleted[session], id)
	}
	s.log.Error("failed to look up deleted languages", "error", err)
	last := s.cached.Load()
	return last == nil || slices.Contains(last.deleted[session], id)
}

// Withdrawals tells package withdrawals how to delete the languages again after a backup from before
// their deletion is restored.
func (s *Store) Withdrawals() withdrawals.Kind {
	return withdrawals.Content[deleteLanguage]{
		Info: withdrawals.Info{Name: "deleted languages", Table: table, Commands: []string{"replaylanguages.delete"}},
		List: withdrawals.Query(`SELECT session || '/' || code, session, json_object('session', session, 'code', code)
			FROM deleted_language ORDER BY session, code`),
		Additive: true,
		Apply: func(ctx context.Context, _ string, _, newer *deleteLanguage) error {
			if newer == nil {
				return nil
			}
			_, err := s.proposer.Propose(ctx, deleteLanguage{Session: newer.Session, Code: newer.Code})
			return err
		},
	}
}
