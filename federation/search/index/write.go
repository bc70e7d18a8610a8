package index

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"maps"
	"math"
	"slices"

	"shoal/federation/search/sepia"
)

// An item (a video, channel or playlist) is stored in several tables, which this file keeps
// consistent:
//
//   - document holds the item's JSON, and item holds the columns that ranking needs.
//   - text is the full-text index of its search terms. popular repeats that row for a much-viewed
//     item.
//   - source maps the item's key, such as its UUID, to those rows. It also holds hashes of the JSON
//     and the terms, to detect changes, and the number of the last crawl (pass) that listed the
//     item.
//   - total counts the items per instance and kind.

// deleteBatch is how many items one transaction deletes.
const deleteBatch = 500

// Entry is an item to store.
type Entry struct {
	Item sepia.Item
	// Incomplete marks a video whose tags and full description have not been fetched.
	Incomplete bool
}

// batch is a transaction on the items of one instance and kind. It prepares each statement once,
// and does nothing after the first error.
type batch struct {
	ctx        context.Context
	tx         *sql.Tx
	instance   int64
	kind       sepia.Kind
	statements map[string]*sql.Stmt
	unindexed  map[int64]record // records whose terms still need to be inserted, by item ID
	added      int              // net change in the number of items
	err        error
}

// update runs f in a batch, and then writes the batch's search terms and the change in item count.
func (x *Index) update(ctx context.Context, instance int64, kind sepia.Kind, f func(*batch)) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	return x.write(ctx, func(tx *sql.Tx) error {
		b := &batch{
			ctx: context.WithoutCancel(ctx), tx: tx, instance: instance, kind: kind,
			statements: map[string]*sql.Stmt{}, unindexed: map[int64]record{},
		}
		f(b)
		// Insert in ID order, because FTS5 starts a new segment whenever an ID is lower than the
		// previous ID.
		for _, id := range slices.Sorted(maps.Keys(b.unindexed)) {
			r := b.unindexed[id]
			b.exec(`INSERT INTO text (rowid, terms) VALUES (?, ?)`, id, r.terms)
			if viewsBucket(r.views) >= popularBucket {
				b.exec(`INSERT INTO popular (rowid, terms) VALUES (?, ?)`, id, r.terms)
			}
		}
		if b.added != 0 {
			b.exec(`INSERT INTO total VALUES (?, ?, ?) ON CONFLICT DO UPDATE SET n = n + excluded.n`, instance, kind, b.added)
		}
		return b.err
	})
}

func (b *batch) prepare(query string) *sql.Stmt {
	if b.err == nil && b.statements[query] == nil {
		b.statements[query], b.err = b.tx.PrepareContext(b.ctx, query)
	}
	return b.statements[query]
}

// exec runs a statement and returns the ID of the row that it inserted.
func (b *batch) exec(query string, args ...any) (id int64) {
	if stmt := b.prepare(query); b.err == nil {
		var result sql.Result
		if result, b.err = stmt.ExecContext(b.ctx, args...); b.err == nil {
			id, b.err = result.LastInsertId()
		}
	}
	return id
}

// scanRow scans a query's first row and reports whether there is one.
func (b *batch) scanRow(query string, args []any, dst ...any) bool {
	stmt := b.prepare(query)
	if b.err != nil {
		return false
	}
	err := stmt.QueryRowContext(b.ctx, args...).Scan(dst...)
	if !errors.Is(err, sql.ErrNoRows) {
		b.err = err
	}
	return err == nil
}

// sourceRow is a row of the source table. item and document are row IDs in the tables of those names.
type sourceRow struct{ item, document, jsonHash, termsHash int64 }

func (b *batch) find(key string) (row sourceRow, ok bool) {
	ok = b.scanRow(`SELECT item, document, json_hash, terms_hash FROM source WHERE instance = ? AND kind = ? AND key = ?`,
		[]any{b.instance, b.kind, key}, &row.item, &row.document, &row.jsonHash, &row.termsHash)
	return row, ok
}

func (b *batch) delete(key string) {
	row, ok := b.find(key)
	if !ok {
		return
	}
	b.deleteTerms(row.item)
	b.exec(`DELETE FROM item WHERE id = ?`, row.item)
	b.exec(`DELETE FROM document WHERE id = ?`, row.document)
	b.exec(`DELETE FROM source WHERE instance = ? AND kind = ? AND key = ?`, b.instance, b.kind, key)
	b.added--
}

func (b *batch) deleteTerms(item int64) {
	b.exec(`DELETE FROM text WHERE rowid = ?`, item)
	b.exec(`DELETE FROM popular WHERE rowid = ?`, item)
	delete(b.unindexed, item)
}

// put adds or updates an item, and rewrites only the rows whose content has changed. It skips an
// item that cannot be stored.
func (b *batch) put(e Entry, pass int64) {
	data, err := json.Marshal(e.Item)
	if err != nil { // a date outside the years 0 to 9999
		return
	}
	key, rec := e.Item.Key(), newRecord(b.instance, b.kind, e.Item)
	// An item's ID encodes its kind, its publication time and its instance. Only the lowest 14
	// bits (instanceShift) are free, so the ID must lie between minID and maxID.
	minID := firstID(b.kind, rec.published) | b.instance<<instanceShift
	maxID := minID | (1<<instanceShift - 1)
	oldRow, exists := b.find(key)
	if exists && (oldRow.item < minID || oldRow.item > maxID) { // the publication date has changed
		b.delete(key)
		oldRow, exists = sourceRow{}, false
	}
	// For a new item the old hashes are zero, so the comparisons below write all of its rows.
	row := sourceRow{
		item:      oldRow.item,
		document:  oldRow.document,
		jsonHash:  int64(hash(string(data))),
		termsHash: int64(hash(rec.terms)),
	}
	switch {
	case !exists:
		// Take the ID after the highest one in the range, or minID if the range is empty.
		row.item = minID
		b.scanRow(`SELECT id + 1 FROM item WHERE id BETWEEN ? AND ? ORDER BY id DESC LIMIT 1`, []any{minID, maxID}, &row.item)
		if row.item > maxID { // the range is full: the instance has 16,384 items in one second
			return
		}
		row.document = b.exec(`INSERT INTO document (json) VALUES (?)`, data)
		b.added++
	case row.jsonHash != oldRow.jsonHash:
		b.exec(`UPDATE document SET json = ? WHERE id = ?`, data, row.document)
	}
	if row.jsonHash != oldRow.jsonHash {
		b.exec(`REPLACE INTO item VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)`,
			row.item, row.document, rec.name, rec.language, rec.views, rec.likes, rec.duration, rec.created, rec.original)
	}
	if row.termsHash != oldRow.termsHash {
		if exists {
			b.deleteTerms(row.item)
		}
		b.unindexed[row.item] = rec
	}
	b.exec(`REPLACE INTO source VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)`,
		b.instance, b.kind, key, row.item, row.document, pass, e.Incomplete, row.jsonHash, row.termsHash)
}

// Put adds or updates items, and records that the given pass has listed them. A pass is one
// complete crawl of an instance; see Progress.Pass.
func (x *Index) Put(ctx context.Context, instance int64, kind sepia.Kind, pass int64, entries []Entry) error {
	return x.update(ctx, instance, kind, func(b *batch) {
		for _, e := range entries {
			b.put(e, pass)
		}
	})
}

// Delete removes items by key.
func (x *Index) Delete(ctx context.Context, instance int64, kind sepia.Kind, keys ...string) error {
	return x.update(ctx, instance, kind, func(b *batch) {
		for _, key := range keys {
			b.delete(key)
		}
	})
}

// Sweep deletes an instance's items of one kind that were last listed by a pass earlier than the
// given one. It deletes them in batches, in the order of their keys.
func (x *Index) Sweep(ctx context.Context, instance int64, kind sepia.Kind, pass int64) error {
	for after := ""; ; {
		var keys []string
		err := forEachRow(ctx, x.writer, func(rows *sql.Rows) error {
			err := rows.Scan(&after)
			keys = append(keys, after)
			return err
		}, `SELECT key FROM source WHERE instance = ? AND kind = ? AND key > ? AND pass < ? ORDER BY key LIMIT ?`,
			instance, kind, after, pass, deleteBatch)
		if err != nil {
			return err
		}
		if len(keys) == 0 {
			return nil
		}
		if err := x.Delete(ctx, instance, kind, keys...); err != nil {
			return err
		}
	}
}

// Clear deletes all items of an instance.
func (x *Index) Clear(ctx context.Context, instance int64) error {
	for _, kind := range sepia.Kinds {
		// Every item was last listed before this pass number, so all of them are deleted.
		if err := x.Sweep(ctx, instance, kind, math.MaxInt64); err != nil {
			return err
		}
	}
	return nil
}

// Video returns a stored video, or nil.
func (x *Index) Video(ctx context.Context, instance int64, uuid string) (v *sepia.Video, incomplete bool, err error) {
	return x.queryVideo(ctx, `WHERE instance = ? AND kind = ? AND key = ?`, instance, sepia.Videos, uuid)
}

// NextIncomplete returns an instance's newest incomplete video, or nil.
func (x *Index) NextIncomplete(ctx context.Context, instance int64) (*sepia.Video, error) {
	v, _, err := x.queryVideo(ctx, `INDEXED BY source_incomplete WHERE instance = ? AND incomplete ORDER BY item LIMIT 1`, instance)
	return v, err
}

// queryVideo returns the video that matches the SQL condition, or nil. It uses the writer's
// connection, so that crawling never occupies a connection that searches need.
func (x *Index) queryVideo(ctx context.Context, where string, args ...any) (v *sepia.Video, incomplete bool, err error) {
	err = forEachRow(ctx, x.writer, func(rows *sql.Rows) error {
		var data []byte
		if err := rows.Scan(&data, &incomplete); err != nil {
			return err
		}
		return json.Unmarshal(data, &v)
	}, `SELECT (SELECT json FROM document WHERE id = source.document), incomplete FROM source `+where, args...)
	return v, incomplete, err
}
