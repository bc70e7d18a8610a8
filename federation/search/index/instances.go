package index

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"time"

	"shoal/federation/search/sepia"
)

// Instance is a crawled instance.
type Instance struct {
	ID   int64
	Host string
	Progress
}

// Progress is the state from which an instance's crawl resumes. A pass is one complete crawl, which
// reads the instance's lists of videos, channels and playlists page by page. Index.Sweep deletes
// the items that a pass has not seen.
type Progress struct {
	Pass    int64      // number of the current pass
	Running bool       // a pass has started and not finished
	Kind    sepia.Kind // the list that the pass is reading
	Start   int        // the offset of the next page
	Total   int        // the list's total length, as reported by the previous page
	Pages   int        // how many pages of the list were read

	Finished     time.Time // when the last pass ended
	NotBefore    time.Time // the earliest time for the next request
	Failures     int       // number of consecutive failures
	FailingSince time.Time
	Error        string
	Throttled    bool // the last failure was a 429
	Disallowed   bool // robots.txt forbids the video list
}

// Instances returns all instances, ordered by ID.
func (x *Index) Instances(ctx context.Context) (all []Instance, err error) {
	err = forEachRow(ctx, x.reader, func(rows *sql.Rows) error {
		var in Instance
		var progress []byte
		if err := rows.Scan(&in.ID, &in.Host, &progress); err != nil {
			return err
		}
		err := json.Unmarshal(progress, &in.Progress)
		all = append(all, in)
		return err
	}, `SELECT id, host, progress FROM instance ORDER BY id`)
	return all, err
}

// AddInstance adds a host under the lowest free ID.
func (x *Index) AddInstance(ctx context.Context, host string) (Instance, error) {
	in := Instance{Host: host}
	err := x.write(ctx, func(tx *sql.Tx) error {
		// Find the lowest ID whose successor is unused, and take that successor. The extra ID 0
		// lets the search start at 1. IDs are reused because an item ID has few bits for its
		// instance.
		err := tx.QueryRowContext(ctx, `INSERT INTO instance (id, host, progress)
			SELECT min(id) + 1, ?, '{}' FROM (SELECT 0 AS id UNION ALL SELECT id FROM instance)
			WHERE id + 1 NOT IN (SELECT id FROM instance) RETURNING id`, host).Scan(&in.ID)
		if in.ID > maxInstanceID {
			return errors.New("too many instances")
		}
		return err
	})
	return in, err
}

// SaveProgress stores in.Progress.
func (x *Index) SaveProgress(ctx context.Context, in Instance) error {
	progress, err := json.Marshal(in.Progress)
	if err == nil {
		_, err = x.writer.ExecContext(ctx, `UPDATE instance SET progress = ? WHERE id = ?`, progress, in.ID)
	}
	return err
}

// DeleteInstance deletes an instance and its items.
func (x *Index) DeleteInstance(ctx context.Context, instance int64) error {
	if err := x.Clear(ctx, instance); err != nil {
		return err
	}
	_, err := x.writer.ExecContext(ctx, `DELETE FROM instance WHERE id = ?`, instance)
	return err
}

// Totals returns the number of items of each kind, by instance ID.
func (x *Index) Totals(ctx context.Context) (map[int64][len(sepia.Kinds)]int, error) {
	totals := map[int64][len(sepia.Kinds)]int{}
	err := forEachRow(ctx, x.reader, func(rows *sql.Rows) error {
		var instance int64
		var kind, n int
		err := rows.Scan(&instance, &kind, &n)
		counts := totals[instance]
		counts[kind] = n
		totals[instance] = counts
		return err
	}, `SELECT instance, kind, n FROM total`)
	return totals, err
}

// Meta decodes the value that SetMeta stored. It leaves v unchanged if there is none.
func (x *Index) Meta(ctx context.Context, name string, v any) error {
	return forEachRow(ctx, x.reader, func(rows *sql.Rows) error {
		var value []byte
		if err := rows.Scan(&value); err != nil {
			return err
		}
		return json.Unmarshal(value, v)
	}, `SELECT value FROM meta WHERE name = ?`, name)
}

// SetMeta stores v as JSON.
func (x *Index) SetMeta(ctx context.Context, name string, v any) error {
	value, err := json.Marshal(v)
	if err == nil {
		_, err = x.writer.ExecContext(ctx, `REPLACE INTO meta VALUES (?, ?)`, name, value)
	}
	return err
}
