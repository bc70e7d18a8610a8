package fsm

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

func checksum(b []byte) []byte { h := sha256.Sum256(b); return h[:4] }

// variedOnce caches variedDatabase's contents, hash and index.
var variedOnce struct {
	sync.Once
	bytes   []byte
	hash    string
	applied uint64
}

// variedDatabase writes a database with every kind of page to a new file.
func variedDatabase(t *testing.T) (path, hash string, applied uint64) {
	t.Helper()
	l := &variedOnce
	l.Do(func() {
		k := newTestMachine(t)
		upTo := `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %d) `
		for _, statement := range []string{
			`INSERT INTO item (id, uuid, title, weight, data, at) SELECT i, 'u' || i, 'title ' || i || printf('%%.*c', i %% 90, '-'), 0.5, x'010203', i FROM n`,
			`INSERT INTO pair (a, b, n) SELECT 'a pair, number ' || i, i %% 30, i FROM n`,
			`INSERT INTO child (item, note) SELECT i, 'note' FROM n WHERE i %% 4 = 0`,
			`INSERT INTO loose (a, made) SELECT i, printf('%%.*c', 2000, 'x') FROM n WHERE i < 60`,
		} {
			k.must(do{What: "sql", Text: fmt.Sprintf(upTo+statement, 1200)})
		}
		k.must(do{What: "new", N: 5000, Text: strings.Repeat("overflow ", 400), Blob: []byte(strings.Repeat("many bytes", 2000))})
		k.must(do{What: "count", Text: "series"})
		k.must(do{What: "cache", Text: "text"})
		k.must(do{What: "loosest"}) // leaves free pages
		k.must(do{What: "loose", Text: "text"})
		l.hash, l.applied = k.hash(), k.Applied()
		assert.NoError(t, k.Close())
		var err error
		l.bytes, err = os.ReadFile(k.path)
		assert.NoError(t, err)
	})
	path = filepath.Join(t.TempDir(), "state.db")
	assert.NoError(t, os.WriteFile(path, l.bytes, 0o600))
	return path, l.hash, l.applied
}

// TestFlippedBits flips bits in every kind of page. SQLite's integrity check detects bad structure
// and indexes, and the checksum detects bad values. An undetected flip must be harmless.
func TestFlippedBits(t *testing.T) {
	path, hash, applied := variedDatabase(t)
	whole, err := os.ReadFile(path)
	assert.NoError(t, err)
	pageSize := int(whole[16])<<8 | int(whole[17])
	kinds := pageKinds(t, path, len(whole)/pageSize)
	required := []string{
		"item leaf", "item internal", "item overflow", "item_at leaf", "item_at internal", "pair leaf", "pair internal", "meta leaf", "counter leaf",
		"sqlite_schema leaf", "free",
	}
	for _, kind := range required {
		if len(kinds[kind]) == 0 {
			t.Errorf("the database has no page %s", kind)
		}
	}
	flips := testenv.Scale(1, 400)
	r := rand.New(rand.NewPCG(3, 4))
	try := func(kind string, offset func() int) {
		detected := 0
		for range flips {
			at, bit := offset(), byte(1)<<r.IntN(8)
			b := append([]byte(nil), whole...)
			b[at] ^= bit
			if detectsDamage(t, fmt.Sprintf("%s, byte %d, bit %#x", kind, at, bit), b, hash, applied) {
				detected++
			}
		}
		t.Logf("%s: %d of %d flips were detected", kind, detected, flips)
		harmless := kind == "free" || strings.HasPrefix(kind, "words") || strings.HasPrefix(kind, "cached")
		if detected == 0 && flips >= 8 && !harmless {
			t.Errorf("%s: none of %d flips was detected", kind, flips)
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(kinds)) {
		pages := kinds[kind]
		if !testenv.Soak() && !slices.Contains(required, kind) {
			continue
		}
		try(kind, func() int {
			start := (pages[r.IntN(len(pages))] - 1) * pageSize
			used := usedBytes(whole[start:start+pageSize], start == 0)
			return start + used[r.IntN(len(used))]
		})
	}
	try("header", func() int { return r.IntN(100) })
	// The schema table's root page keeps its definitions at the end.
	try("definitions", func() int { return pageSize - 1 - r.IntN(1500) })
}

// usedBytes lists the meaningful bytes of a page: for a B-tree page, its header and cells.
func usedBytes(page []byte, first bool) (used []int) {
	begin := 0
	if first {
		begin = 100 // the file header
	}
	head, cells := 8, len(page)
	switch page[begin] {
	case 2, 5:
		head = 12
	case 10, 13:
	default:
		begin, cells = len(page), 0 // not a B-tree page
	}
	if begin < len(page) {
		head += 2 * (int(page[begin+3])<<8 | int(page[begin+4]))
		cells = int(page[begin+5])<<8 | int(page[begin+6])
	}
	for i := range page {
		if i >= begin && i < begin+head || i >= cells {
			used = append(used, i)
		}
	}
	return used
}

// detectsDamage opens a damaged database and reports whether the damage was detected. If not, the
// state must be unchanged.
func detectsDamage(t *testing.T, what string, b []byte, hash string, applied uint64) bool {
	t.Helper()
	path := filepath.Join(t.TempDir(), "state.db")
	assert.NoError(t, os.WriteFile(path, b, 0o600))
	defer os.Remove(path)
	m, err := Open(path, zooRegistry(), Options{})
	if err != nil {
		if !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrTooNew) {
			t.Errorf("%s: %v", what, err)
		}
		after, err := os.ReadFile(path)
		if err != nil || string(after) != string(b) {
			t.Errorf("%s: the damaged file was changed: %v", what, err)
		}
		return true
	}
	defer m.Close()
	if got := hashOf(t, m); got != hash || m.Applied() != applied {
		t.Errorf("%s: undetected damage changed the state", what)
	}
	return false
}

// pageKinds groups page numbers by their use.
func pageKinds(t *testing.T, path string, pages int) map[string][]int {
	t.Helper()
	kinds := map[string][]int{}
	used := map[int]bool{}
	err := readDBFile(path, func(q state.Querier) error {
		rows, err := q.QueryContext(context.Background(), `SELECT name, pagetype, pageno FROM dbstat`)
		if err != nil {
			return err
		}
		defer rows.Close()
		for rows.Next() {
			var name, kind string
			var page int
			if err := rows.Scan(&name, &kind, &page); err != nil {
				return err
			}
			kinds[name+" "+kind] = append(kinds[name+" "+kind], page)
			used[page] = true
		}
		return rows.Err()
	})
	assert.NoError(t, err)
	for p := 1; p <= pages; p++ {
		if !used[p] {
			kinds["free"] = append(kinds["free"], p)
		}
	}
	return kinds
}

// TestTornFiles truncates the database.
func TestTornFiles(t *testing.T) {
	path, hash, applied := variedDatabase(t)
	whole, err := os.ReadFile(path)
	assert.NoError(t, err)
	lengths := []int{1, 99, 511, 512, 4096, 8192, len(whole) / 2, len(whole) - 4096, len(whole) - 1}
	for _, n := range lengths {
		detected := detectsDamage(t, fmt.Sprintf("cut to %d of %d bytes", n, len(whole)), whole[:n], hash, applied)
		if !detected && n < len(whole)-1 { // SQLite pads with zeros, and the last byte may be zero
			t.Errorf("truncation to %d of %d bytes was not detected", n, len(whole))
		}
	}
}

// TestDamageWhileRunning changes a stored value while the machine runs.
func TestDamageWhileRunning(t *testing.T) {
	k := newTestMachine(t)
	k.must(do{What: "new", N: 1, Text: "there"})
	_, err := k.w.conn.ExecContext(t.Context(), `PRAGMA wal_checkpoint(truncate)`)
	assert.NoError(t, err)
	k.hash()
	k.w.permissions, k.w.layout = allowAll, nil // bypass the checksum
	_, err = k.w.conn.ExecContext(t.Context(), `UPDATE item SET title = 'here'`)
	assert.NoError(t, err)
	if _, _, err := k.Hash(t.Context()); !errors.Is(err, ErrDamaged) {
		t.Errorf("a scan gave %v", err)
	}
	if !errors.Is(k.Err(), ErrDamaged) {
		t.Errorf("Err() = %v, want ErrDamaged", k.Err())
	}
}

// TestPagesLostWhileRunning erases pages while the machine runs.
func TestPagesLostWhileRunning(t *testing.T) {
	for name, trigger := range map[string]func(*testMachine) error{
		"change": func(k *testMachine) error { return k.apply(do{What: "retitle", Text: "other"}).Err },
		"read": func(k *testMachine) error {
			return k.Read(t.Context(), func(q state.Querier) error {
				var n int
				return q.QueryRowContext(t.Context(), `SELECT count(*) FROM item WHERE title > ''`).Scan(&n)
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			path, _, applied := variedDatabase(t)
			k := &testMachine{t: t, path: path, next: applied + 1}
			k.open(Options{})
			f, err := os.OpenFile(path, os.O_WRONLY, 0)
			assert.NoError(t, err)
			defer f.Close()
			kinds := pageKinds(t, path, 0)
			for _, page := range append(kinds["item leaf"], kinds["item_at leaf"]...) {
				_, err := f.WriteAt(make([]byte, 4096), int64(page-1)*4096)
				assert.NoError(t, err)
			}
			if err := trigger(k); err == nil {
				t.Fatal("the damage was not detected")
			}
			select {
			case <-k.Failed():
			default:
				t.Fatal("the machine did not stop")
			}
			if !errors.Is(k.Err(), ErrDamaged) {
				t.Errorf("Err() = %v, want ErrDamaged", k.Err())
			}
			if r := k.apply(do{What: "nopair"}); !errors.Is(r.Err, state.ErrUnknownOutcome) {
				t.Errorf("later entries give %v", r.Err)
			}
		})
	}
}
