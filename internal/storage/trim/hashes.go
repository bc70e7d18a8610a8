package trim

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
	"shoal/internal/sys/retry"
)

// hashInterval is the interval at which PrepareHashes looks for new trims.
const hashInterval = 2 * time.Second

// Files provides this node's recordings. blob.Store implements it.
type Files interface {
	Sessions() ([]string, error)
	Recording(session string) (dir string, err error)
	Open(session string) (*recording.Recording, error)
}

// hashedVersion identifies the version of a recording whose segments were hashed. It is zero for a
// recording that was never trimmed.
type hashedVersion struct {
	modified int64 // the trim's Section.Modified
	size     int64 // the replica's size in bytes, which grows if the replica is completed later
}

// PrepareHashes hashes the segments of this node's replays, one replay at a time, until ctx ends.
// Trimming the start changes the timestamps in every segment, and therefore every hash. The hashes
// are computed in advance because PeerTube's player waits for all of them.
func (s *Store) PrepareHashes(ctx context.Context, files Files, log *slog.Logger) error {
	hashed := map[string]hashedVersion{}
	tick := retry.NewTicker(hashInterval)
	for scannedIndex := uint64(0); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.Next():
		}
		// Scan only if the replicated state has changed, which raises its Raft index.
		if index := s.reader.Index(); index != scannedIndex {
			scannedIndex = index
			if err := s.hashChanged(ctx, files, hashed); err != nil && ctx.Err() == nil {
				log.Warn("failed to prepare segment hashes; the first viewer will wait for them", "error", err)
			}
		}
	}
}

// hashChanged hashes the recordings that have changed since they were last hashed, according to the
// given map. It does not retry failures.
func (s *Store) hashChanged(ctx context.Context, files Files, hashed map[string]hashedVersion) error {
	local, err := files.Sessions()
	if err != nil {
		return err
	}
	modified, err := s.modifiedTimes(ctx)
	if err != nil {
		return fmt.Errorf("list trims: %w", err)
	}
	var failures error
	for _, session := range local {
		current := hashedVersion{modified: modified[session]}
		if current.modified != 0 {
			dir, _ := files.Recording(session) // s.hash reports errors below
			current.size, _ = recording.Size(dir)
		}
		previous, wasHashed := hashed[session]
		isUpToDate := wasHashed && previous == current
		if isUpToDate || ctx.Err() != nil {
			continue
		}
		hashed[session] = current
		// An untrimmed track of a music library needs no hashes.
		if current.modified == 0 && s.isPrivateTrack(ctx, session) {
			continue
		}
		if err := s.hash(ctx, files, session); err != nil {
			failures = errors.Join(failures, fmt.Errorf("recording %s: %w", session, err))
		}
	}
	return failures
}

// hash caches the segment hashes of one recording as it is trimmed now.
func (s *Store) hash(ctx context.Context, files Files, session string) error {
	t, err := s.Get(ctx, session)
	if err != nil {
		return err
	}
	rec, err := files.Open(session)
	if errors.Is(err, blob.ErrNotFound) {
		return nil // deleted meanwhile
	} else if err != nil {
		return err
	}
	if rec, err = rec.Section(t.Section); err != nil {
		return err
	}
	return rec.PrepareHashes(ctx)
}

// isPrivateTrack reports whether a recording is a private audio upload, such as a track in a
// station's music library. Background jobs skip those, so that they do not read the whole library
// after each start. A track needs no split, because it has one codec, and no hashes, because it
// has no remote viewers.
func (s *Store) isPrivateTrack(ctx context.Context, session string) bool {
	found, err := state.Get(ctx, s.reader, func(q state.Querier) (bool, error) {
		return state.Value[bool](ctx, q, "track", `SELECT EXISTS (SELECT 1 FROM recording r CROSS JOIN upload u ON u.video_id = r.video_id
			CROSS JOIN video v ON v.id = r.video_id WHERE r.session = ? AND NOT r.has_video AND v.privacy = ?)`, session, catalog.Private)
	})
	return found && err == nil
}

// modifiedTimes returns Section.Modified for every session that has a trim.
func (s *Store) modifiedTimes(ctx context.Context) (map[string]int64, error) {
	all := map[string]int64{}
	return all, s.reader.Read(ctx, func(q state.Querier) error {
		rows, err := q.QueryContext(ctx, `SELECT session, modified FROM trim`)
		if err != nil {
			return err
		}
		defer rows.Close()
		for rows.Next() {
			var session string
			var at int64
			if err := rows.Scan(&session, &at); err != nil {
				return err
			}
			all[session] = at
		}
		return rows.Err()
	})
}
