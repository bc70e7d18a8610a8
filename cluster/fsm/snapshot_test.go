package fsm

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/raft"

	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// sink is a raft.SnapshotSink in memory.
type sink struct {
	kept              bytes.Buffer
	closed, cancelled bool
	failure           error
}

func (s *sink) Write(b []byte) (int, error) {
	if s.failure != nil {
		return 0, s.failure
	}
	return s.kept.Write(b)
}
func (s *sink) Close() error  { s.closed = true; return nil }
func (s *sink) Cancel() error { s.cancelled = true; return nil }
func (s *sink) ID() string    { return "in memory" }

// persisted takes a snapshot and returns its persisted form.
func persisted(t *testing.T, m *Machine) string {
	t.Helper()
	snap, err := m.Snapshot()
	assert.NoError(t, err)
	defer snap.Release()
	var s sink
	if err := snap.Persist(&s); err != nil || !s.closed || s.cancelled {
		t.Fatalf("%v, %+v", err, s)
	}
	return s.kept.String()
}

func reader(s string) io.ReadCloser { return io.NopCloser(strings.NewReader(s)) }

func TestSnapshot(t *testing.T) {
	k := newTestMachine(t)
	for i := range int64(20) {
		k.must(do{What: "new", N: i, Text: "there"})
	}
	if got := persisted(t, k.Machine); got != "SHOALREF1 21\n" {
		t.Errorf("snapshot = %q", got)
	}
	if n := size(t, k.path+"-wal"); n != 0 {
		t.Errorf("the WAL has %d bytes after the snapshot", n)
	}
	var synchronous, busy int
	row := k.w.conn.QueryRowContext(t.Context(), `SELECT (SELECT synchronous FROM pragma_synchronous), (SELECT timeout FROM pragma_busy_timeout)`)
	if err := row.Scan(&synchronous, &busy); err != nil || synchronous != 1 || busy != 5000 {
		t.Errorf("afterwards synchronous is %d, busy_timeout %d, %v", synchronous, busy, err)
	}
	snap, err := k.Snapshot()
	assert.NoError(t, err)
	s := sink{failure: errors.New("no room")}
	if err := snap.Persist(&s); !errors.Is(err, s.failure) || !s.cancelled {
		t.Errorf("a sink that fails gave %v, cancelled: %v", err, s.cancelled)
	}
}

func size(t *testing.T, path string) int64 {
	t.Helper()
	info, err := os.Stat(path)
	assert.NoError(t, err)
	return info.Size()
}

// TestSnapshotWhileRead takes a snapshot while a reader prevents a full WAL checkpoint.
func TestSnapshotWhileRead(t *testing.T) {
	k := newTestMachine(t)
	hash := k.hash()
	err := k.Read(t.Context(), func(q state.Querier) error {
		var n int
		if err := q.QueryRowContext(t.Context(), `SELECT count(*) FROM item`).Scan(&n); err != nil {
			return err
		}
		k.must(do{What: "new", N: 1, Text: "there"})
		if got := persisted(t, k.Machine); got != "SHOALREF1 2\n" {
			t.Errorf("snapshot = %q", got)
		}
		var synced int
		if err := k.w.conn.QueryRowContext(t.Context(), `SELECT synced FROM meta`).Scan(&synced); err != nil || synced != 2 {
			t.Errorf("synced is %d, %v: nothing was committed with an fsync", synced, err)
		}
		return q.QueryRowContext(t.Context(), `SELECT count(*) FROM item`).Scan(&n)
	})
	assert.NoError(t, err)
	k.must(do{What: "count", Text: "series"})
	if k.hash() == hash {
		t.Error("nothing changed")
	}
}

func TestRestoreReference(t *testing.T) {
	k := newTestMachine(t)
	k.must(do{What: "new", N: 1, Text: "there"})
	hash := k.hash()
	for _, good := range []string{"SHOALREF1 0\n", "SHOALREF1 1\n", "SHOALREF1 2\n"} {
		if err := k.Restore(reader(good)); err != nil {
			t.Errorf("%q: %v", good, err)
		}
	}
	if err := k.Restore(reader("SHOALREF1 3\n")); !errors.Is(err, ErrBehind) || !strings.Contains(err.Error(), "backup") {
		t.Errorf("restoring a later reference: %v", err)
	}
	for _, bad := range []string{"", "SHOAL", "SHOALREF1 ", "SHOALREF1 2", "SHOALREF1 2\n\n", "SHOALREF1 -2\n", "SHOALREF1 2 \n", "SHOALREF1 99999999999999999999\n"} {
		if err := k.Restore(reader(bad)); err == nil || errors.Is(err, ErrBehind) {
			t.Errorf("%q gave %v", bad, err)
		}
	}
	if k.hash() != hash || k.Err() != nil {
		t.Errorf("restoring a reference changed the state: %v", k.Err())
	}
}

// TestRestoreCopy restores one machine's state to a wiped machine and to a diverged one.
func TestRestoreCopy(t *testing.T) {
	k := newTestMachine(t)
	for i := range uint64(300) {
		k.Apply(logEntry(t, k.reg, 5, i+3))
	}
	var stream bytes.Buffer
	index, err := k.WriteCopy(&stream)
	if err != nil || index != k.Applied() {
		t.Fatalf("%d, %v; want %d", index, err, k.Applied())
	}
	hash := k.hash()
	if s := describeFiles(t, k.path); strings.Contains(s, outgoingSuffix) {
		t.Errorf("leftover files: %s", s)
	}

	for name, other := range map[string]*testMachine{"wiped": {t: t, path: filepath.Join(t.TempDir(), "state.db")}, "diverged": newTestMachine(t)} {
		t.Run(name, func(t *testing.T) {
			if other.Machine == nil {
				other.open(Options{})
			} else {
				other.must(do{What: "new", N: 1, Text: "gone soon"})
			}
			assert.NoError(t, other.Restore(io.NopCloser(bytes.NewReader(stream.Bytes()))))
			if other.Applied() != index || other.hash() != hash || other.Versions().Schemas["zoo"] != 2 {
				t.Errorf("index = %d, schemas = %v", other.Applied(), other.Versions().Schemas)
			}
			other.next = index + 1
			other.must(do{What: "count", Text: "series"})
			after := other.hash()
			if persisted(t, other.Machine) != fmt.Sprintf("SHOALREF1 %d\n", index+1) {
				t.Error("wrong snapshot reference")
			}
			assert.NoError(t, other.Close())
			other.open(Options{})
			if other.hash() != after {
				t.Error("the state differs after a restart")
			}
		})
	}
}

// TestRestoreBadCopies checks that invalid streams do not replace the database.
func TestRestoreBadCopies(t *testing.T) {
	path, _, _ := variedDatabase(t)
	whole, err := os.ReadFile(path)
	assert.NoError(t, err)
	flipped := bytes.Clone(whole)
	flipped[bytes.Index(flipped, []byte("title 777"))] ^= 1
	failure := errors.New("the connection broke")
	for name, stream := range map[string]io.Reader{
		"text":         strings.NewReader("something else altogether"),
		"half":         bytes.NewReader(whole[:len(whole)/2]),
		"flipped":      bytes.NewReader(flipped),
		"broken off":   io.MultiReader(bytes.NewReader(whole[:9999]), readError{failure}),
		"broken early": readError{failure},
	} {
		t.Run(name, func(t *testing.T) {
			k := newTestMachine(t)
			k.must(do{What: "new", N: 1, Text: "still there"})
			hash := k.hash()
			err := k.Restore(io.NopCloser(stream))
			if !errors.Is(err, ErrDamaged) && !errors.Is(err, failure) {
				t.Errorf("Restore = %v", err)
			}
			if k.hash() != hash || k.Err() != nil {
				t.Errorf("a failed restore changed the state: %v", k.Err())
			}
			if s := describeFiles(t, k.path); strings.Contains(s, incomingSuffix) || strings.Contains(s, readySuffix) {
				t.Errorf("leftover files: %s", s)
			}
		})
	}
}

type readError struct{ error }

func (e readError) Read([]byte) (int, error) { return 0, e.error }

// TestInterruptedRestore restarts after a copy is complete but before it is installed.
func TestInterruptedRestore(t *testing.T) {
	path, hash, applied := variedDatabase(t)
	whole, err := os.ReadFile(path)
	assert.NoError(t, err)
	for name, withWAL := range map[string]bool{"closed": false, "killed": true} {
		t.Run(name, func(t *testing.T) {
			k := newTestMachine(t)
			k.must(do{What: "new", N: 1, Text: "gone soon"})
			path := k.path
			if withWAL {
				path = filepath.Join(t.TempDir(), "state.db")
				for _, suffix := range []string{"", "-wal"} {
					copyFile(t, k.path+suffix, path+suffix)
				}
			} else if err := k.Close(); err != nil {
				t.Fatal(err)
			}
			assert.NoError(t, os.WriteFile(path+readySuffix, whole, 0o600))
			m := openAt(t, path)
			if m.Applied() != applied || hashOf(t, m) != hash {
				t.Errorf("index = %d", m.Applied())
			}
		})
	}
}

func copyFile(t *testing.T, from, to string) {
	t.Helper()
	b, err := os.ReadFile(from)
	assert.NoError(t, err)
	assert.NoError(t, os.WriteFile(to, b, 0o600))
}

// TestReadersDuringRestore reads and copies continuously while the database is replaced.
func TestReadersDuringRestore(t *testing.T) {
	k := newTestMachine(t)
	k.must(do{What: "count", Text: "series"})
	var stream bytes.Buffer
	_, err := k.WriteCopy(&stream)
	assert.NoError(t, err)
	ctx, end := context.WithCancel(t.Context())
	var readers sync.WaitGroup
	started := make(chan struct{}, 6)
	for range 5 {
		readers.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				err := k.Read(context.Background(), func(q state.Querier) error {
					var n int
					return q.QueryRowContext(context.Background(), `SELECT last FROM counter`).Scan(&n)
				})
				if err != nil {
					t.Error(err)
					return
				}
				if i == 0 {
					started <- struct{}{}
				}
			}
		})
	}
	readers.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			if _, err := k.WriteCopy(io.Discard); err != nil {
				t.Error(err)
				return
			}
			if i == 0 {
				started <- struct{}{}
			}
		}
	})
	for range cap(started) {
		<-started
	}
	for range 5 {
		k.next = 3
		k.must(do{What: "count", Text: "series"})
		assert.NoError(t, k.Restore(io.NopCloser(bytes.NewReader(stream.Bytes()))))
		if k.Applied() != 2 {
			t.Fatalf("index = %d", k.Applied())
		}
	}
	end()
	readers.Wait()
	k.hash()
}

// A restore that removed WriteCopy's temporary file would make the copy fail, or leave it empty.
func TestRestoreKeepsOutgoingCopy(t *testing.T) {
	k := newTestMachine(t)
	var stream bytes.Buffer
	_, err := k.WriteCopy(&stream)
	assert.NoError(t, err)
	r, w := io.Pipe()
	var copier sync.WaitGroup
	defer copier.Wait()
	defer r.Close()
	copier.Go(func() {
		_, err := k.WriteCopy(w)
		w.CloseWithError(err)
	})
	_, err = r.Read(make([]byte, 1))
	assert.NoError(t, err)
	assert.NoError(t, k.Restore(io.NopCloser(&stream)))
	if files := describeFiles(t, k.path); !strings.Contains(files, outgoingSuffix) {
		t.Errorf("the copy being written is not among %s", files)
	}
}

// TestTruncatedWAL simulates a power cut. Only commits after the last snapshot may be lost, and the
// log must restore them.
func TestTruncatedWAL(t *testing.T) {
	for name, busy := range map[string]bool{"written back": false, "synced": true} {
		t.Run(name, func(t *testing.T) {
			k := newTestMachine(t)
			next := func(m *Machine) *raft.Log { return logEntry(t, m.reg, 9, max(m.Applied()+1, 1000)) }
			for range 40 {
				k.Apply(next(k.Machine))
			}
			var durable int64 // bytes of the WAL that the snapshot has synced
			snapshot := func() {
				persisted(t, k.Machine)
				durable = size(t, k.path+"-wal")
			}
			if busy {
				err := k.Read(t.Context(), func(q state.Querier) error {
					var n int
					if err := q.QueryRowContext(t.Context(), `SELECT count(*) FROM item`).Scan(&n); err != nil {
						return err
					}
					k.Apply(next(k.Machine))
					snapshot()
					return nil
				})
				assert.NoError(t, err)
			} else {
				snapshot()
			}
			if (durable > 0) != busy {
				t.Fatalf("the WAL has %d bytes", durable)
			}
			atSnapshot := k.Applied()
			for range 50 {
				k.Apply(next(k.Machine))
			}
			last, hash := k.Applied(), k.hash()

			r := rand.New(rand.NewPCG(8, 9))
			lost, cuts := 0, testenv.Scale(4, 25)
			for range cuts {
				path := filepath.Join(t.TempDir(), "state.db")
				copyFile(t, k.path, path)
				copyFile(t, k.path+"-wal", path+"-wal")
				cut := durable + r.Int64N(size(t, path+"-wal")-durable)
				assert.NoError(t, os.Truncate(path+"-wal", cut))
				if r.IntN(2) == 0 && cut > durable { // torn, too
					flipByte(t, path+"-wal", durable+r.Int64N(cut-durable))
				}
				m := openAt(t, path)
				if m.Applied() < atSnapshot {
					t.Fatalf("cut to %d: at %d; the snapshot was at %d", cut, m.Applied(), atSnapshot)
				}
				lost += int(last - m.Applied())
				for m.Applied() < last {
					m.Apply(next(m))
				}
				if hashOf(t, m) != hash {
					t.Fatalf("cut to %d: the state differs after replaying the log", cut)
				}
				assert.NoError(t, m.Close())
			}
			if lost == 0 {
				t.Error("no commit was lost: nothing was tested")
			}
		})
	}
}

func flipByte(t *testing.T, path string, at int64) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	assert.NoError(t, err)
	defer f.Close()
	b := make([]byte, 1)
	_, err = f.ReadAt(b, at)
	assert.NoError(t, err)
	b[0] ^= 0x10
	_, err = f.WriteAt(b, at)
	assert.NoError(t, err)
}
