package acme

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/caddyserver/certmagic"

	"shoal/cluster/state"
)

// storage keeps certmagic's files in the replicated state. Safe for concurrent use.
type storage struct {
	proposer state.Proposer
	reader   state.Reader
	*locker
}

var _ certmagic.Storage = (*storage)(nil)

func newStorage(p state.Proposer, r state.Reader) *storage {
	return &storage{proposer: p, reader: r, locker: newLocker(p, r)}
}

// Store writes a file.
func (s *storage) Store(ctx context.Context, key string, value []byte) error {
	if len(value) > maxFileSize {
		return fmt.Errorf("store %s: value of %d bytes exceeds the limit of %d", key, len(value), maxFileSize)
	}
	if _, err := s.proposer.Propose(ctx, putFile{key, value}); err != nil {
		return fmt.Errorf("store %s: %w", key, err)
	}
	return nil
}

// Load reads a file. The error wraps fs.ErrNotExist if it is missing.
func (s *storage) Load(ctx context.Context, key string) (content []byte, err error) {
	err = s.scanRow(ctx, `SELECT content FROM acme_file WHERE key = ?`, key, &content)
	return content, err
}

// scanRow runs a query for one file and scans the result into dst. The error wraps fs.ErrNotExist
// if the file is missing.
func (s *storage) scanRow(ctx context.Context, query, key string, dst ...any) error {
	err := s.reader.Read(ctx, func(q state.Querier) error { return q.QueryRowContext(ctx, query, key).Scan(dst...) })
	if errors.Is(err, sql.ErrNoRows) {
		err = fs.ErrNotExist
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", key, err)
	}
	return nil
}

// Delete removes a file or folder, if it exists.
func (s *storage) Delete(ctx context.Context, key string) error {
	if !s.Exists(ctx, key) {
		return nil // avoid a needless write
	}
	if _, err := s.proposer.Propose(ctx, removeFile{key}); err != nil {
		return fmt.Errorf("remove %s: %w", key, err)
	}
	return nil
}

// Exists reports whether key is a file or folder.
func (s *storage) Exists(ctx context.Context, key string) bool {
	all, err := s.keys(ctx, key)
	return err == nil && len(all) > 0
}

// keys returns the keys of all files at or below the given key.
func (s *storage) keys(ctx context.Context, key string) (all []string, err error) {
	from, to := keyRange(key)
	query, args := `SELECT key FROM acme_file WHERE key = ? OR key >= ? AND key < ? ORDER BY key`, []any{key, from, to}
	if key == "" {
		query, args = `SELECT key FROM acme_file ORDER BY key`, nil
	}
	return state.Get(ctx, s.reader, func(q state.Querier) ([]string, error) {
		return state.List(ctx, q, "certificate files", state.ScanColumn[string], query, args...)
	})
}

// List returns the files and folders in path, including nested ones if recursive is set.
func (s *storage) List(ctx context.Context, path string, recursive bool) ([]string, error) {
	path = strings.Trim(path, "/")
	keys, err := s.keys(ctx, path)
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", path, err)
	}
	if len(keys) == 0 {
		return nil, fmt.Errorf("list %s: %w", path, fs.ErrNotExist)
	}
	prefix := path + "/"
	if path == "" {
		prefix = ""
	}
	var all []string
	seen := map[string]bool{}
	add := func(k string) {
		if !seen[k] {
			seen[k] = true
			all = append(all, k)
		}
	}
	for _, k := range keys {
		rest, ok := strings.CutPrefix(k, prefix)
		if !ok {
			continue // the file itself
		}
		elements := strings.Split(rest, "/")
		if !recursive {
			add(prefix + elements[0])
			continue
		}
		for n := range elements {
			add(prefix + strings.Join(elements[:n+1], "/"))
		}
	}
	return all, nil
}

// Stat describes a file or folder.
func (s *storage) Stat(ctx context.Context, key string) (certmagic.KeyInfo, error) {
	info := certmagic.KeyInfo{Key: key, IsTerminal: true}
	var modified int64
	err := s.scanRow(ctx, `SELECT length(content), modified FROM acme_file WHERE key = ?`, key, &info.Size, &modified)
	if errors.Is(err, fs.ErrNotExist) && s.Exists(ctx, key) {
		return certmagic.KeyInfo{Key: key}, nil // a folder, which has no row of its own
	}
	info.Modified = time.UnixMilli(modified)
	return info, err
}
