package fsm

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"modernc.org/sqlite"

	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// TestFullTextDamage overwrites sectors of an index that has seen deletions and updates.
func TestFullTextDamage(t *testing.T) {
	ctx, path := t.Context(), filepath.Join(t.TempDir(), "state.db")
	db := openPool(1, connector{&sqlite.Driver{}, dsn(path, []string{"synchronous(off)"})})
	_, err := db.Exec(`CREATE VIRTUAL TABLE words USING fts5 (a, b, content = '', contentless_delete = 1);
		CREATE VIRTUAL TABLE term USING fts5vocab (words, instance);
		WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 900)
		INSERT INTO words (rowid, a, b) SELECT i, 'title ' || i, 'tag' || (i % 7) FROM n`)
	assert.NoError(t, err)
	random := rand.New(rand.NewPCG(1, 2))
	for i := range testenv.Scale(10, 300) {
		id := random.IntN(1000)
		_, err := db.Exec(fmt.Sprintf(`DELETE FROM words WHERE rowid IN (%[1]d, %[1]d + 1); INSERT INTO words (rowid, a) VALUES (%[1]d, ?)`, id), strings.Repeat("é ", i%3*100))
		assert.NoError(t, err)
		assert.NoError(t, readDBFile(path, func(q state.Querier) error { return checkFullText(ctx, q, path) }))
	}
	assert.NoError(t, db.Close())
	postings := func() (all string, err error) {
		err = readDBFile(path, func(q state.Querier) error {
			if err := errors.Join(checkIntegrity(ctx, q, path), checkFullText(ctx, q, path)); err != nil {
				return err
			}
			return q.QueryRowContext(ctx, `SELECT group_concat(term || ' ' || doc) FROM term`).Scan(&all)
		})
		return all, err
	}
	want, err := postings()
	assert.NoError(t, err)
	good, err := os.ReadFile(path)
	assert.NoError(t, err)
	for offset := 0; offset < len(good); offset += 512 * testenv.Scale(3, 1) {
		for garbage := range 2 {
			b := bytes.Clone(good)
			for i := range 512 {
				b[offset+i] = byte(garbage * random.IntN(256))
			}
			assert.NoError(t, os.WriteFile(path, b, 0o600))
			if got, err := postings(); err == nil && got != want {
				t.Errorf("damage at offset %d changed the index unnoticed", offset)
			}
		}
	}
}
