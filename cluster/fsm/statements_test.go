package fsm

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"shoal/internal/testkit/assert"
)

// openCachingPool returns a single caching connection to a database with the numbers 1 to 3.
func openCachingPool(t *testing.T) (db *sql.DB, path string) {
	path = filepath.Join(t.TempDir(), "state.db")
	db = openPool(1, cachingConnector{connector{newDriver(), dsn(path, writerPragmas)}})
	t.Cleanup(func() { _ = db.Close() })
	_, err := db.Exec(`CREATE TABLE number (n INTEGER); INSERT INTO number VALUES (1), (2), (3)`)
	assert.NoError(t, err)
	return db, path
}

func TestQueryRunsInsideItsOwnLoop(t *testing.T) {
	db, _ := openCachingPool(t)
	tx, err := db.Begin()
	assert.NoError(t, err)
	defer tx.Rollback() //nolint:errcheck // it only reads

	const above = `SELECT n FROM number WHERE n > ? ORDER BY n`
	for range 2 {
		rows, err := tx.Query(above, 0)
		assert.NoError(t, err)
		var got []int
		for rows.Next() {
			var outer, inner int
			assert.NoError(t, rows.Scan(&outer))
			assert.NoError(t, tx.QueryRow(above, 2).Scan(&inner))
			got = append(got, outer, inner)
		}
		assert.NoError(t, rows.Err())
		if want := []int{1, 3, 2, 3, 3, 3}; !slices.Equal(got, want) {
			t.Errorf("read %v; want %v", got, want)
		}
	}
}

func TestCachedQueryFollowsSchema(t *testing.T) {
	db, _ := openCachingPool(t)
	const first = `SELECT * FROM number ORDER BY n`
	var n, added int
	assert.NoError(t, db.QueryRow(first).Scan(&n))
	_, err := db.Exec(`ALTER TABLE number ADD COLUMN added INTEGER DEFAULT 7`)
	assert.NoError(t, err)
	assert.NoError(t, db.QueryRow(first).Scan(&n, &added))
	if n != 1 || added != 7 {
		t.Errorf("read %d, %d; want 1, 7", n, added)
	}
}

func TestStatementsAreBoundedAndClosed(t *testing.T) {
	db, path := openCachingPool(t)
	for i := range 2 * maxStatements {
		var got int
		assert.NoError(t, db.QueryRow(fmt.Sprintf(`SELECT n + %d FROM number ORDER BY n`, i)).Scan(&got))
		if got != i+1 {
			t.Fatalf("query %d read %d", i, got)
		}
	}
	conn, err := db.Conn(context.Background())
	assert.NoError(t, err)
	assert.NoError(t, conn.Raw(func(c any) error {
		if kept := c.(*cachingConn).idle.Len(); kept != maxStatements {
			t.Errorf("the connection keeps %d statements; want %d", kept, maxStatements)
		}
		return nil
	}))
	assert.NoError(t, conn.Close())

	// SQLite removes the WAL only once every statement is closed.
	assert.NoError(t, db.Close())
	if _, err := os.Stat(path + "-wal"); !os.IsNotExist(err) {
		t.Errorf("the database is still open: %v", err)
	}
}
