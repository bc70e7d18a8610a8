package fsm

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/smalldisk"
)

// largeBatch returns a batch that grows the database.
func largeBatch(t *testing.T, k *testMachine) (logs []*raft.Log) {
	t.Helper()
	for i := range int64(40) {
		logs = append(logs, entryOf(t, k.reg, k.next, do{What: "new", N: 100 + i, Text: strings.Repeat("long ", 700), Blob: make([]byte, 9000)}, epoch))
		k.next++
	}
	return logs
}

// TestFullDisk fills the disk under a machine and then frees space.
func TestFullDisk(t *testing.T) { smalldisk.Run(t, 4<<20, testFullDisk) }

func testFullDisk(t *testing.T, folder string) {
	full := make(chan error, 100)
	k := &testMachine{t: t, path: filepath.Join(folder, "state.db"), next: 1}
	k.open(Options{Full: func(err error) { full <- err }})
	k.must(Raise{"zoo", 2})
	k.must(do{What: "new", N: 1, Text: "there"})

	for round := range 3 {
		k.must(do{What: "sql", Text: `DELETE FROM item WHERE id >= 100`})
		persisted(t, k.Machine)
		before, index := k.hash(), k.Applied()
		empty := smalldisk.Fill(t, folder)
		logs := largeBatch(t, k)
		done := make(chan []any)
		go func() { done <- k.ApplyBatch(logs) }()
		if err := <-full; err == nil {
			t.Fatal("the full disk was not reported")
		}
		// Reads continue while writes wait.
		if k.hash() != before || k.Applied() != index || k.Err() != nil {
			t.Errorf("index on a full disk = %d, %v", k.Applied(), k.Err())
		}
		empty()
		if err := <-full; err != nil {
			t.Fatalf("reported %v, want recovery", err)
		}
		for _, r := range <-done {
			if r.(Result).Err != nil || r.(Result).Value != int64(1) {
				t.Errorf("round %d: %+v", round, r)
			}
		}
		if k.Applied() != k.next-1 || len(full) != 0 {
			t.Errorf("index = %d; want %d", k.Applied(), k.next-1)
		}
		k.hash()
	}

	// No other operation on a full disk stops the machine.
	empty := smalldisk.Fill(t, folder)
	if _, err := k.WriteCopy(nil); err == nil {
		t.Error("wrote a copy on a full disk")
	}
	if err := k.Restore(reader(magic + strings.Repeat("x", 1<<20))); err == nil {
		t.Error("restored a peer's copy on a full disk")
	}
	_, _ = k.Snapshot() // may or may not find enough space
	if k.Err() != nil {
		t.Fatal(k.Err())
	}
	k.hash()

	// Close ends the wait. The entries are still in the log.
	hash, index := k.hash(), k.Applied()
	for len(full) > 0 {
		<-full
	}
	logs := largeBatch(t, k)
	for i := range logs { // use different numbers from the last round
		logs[i] = entryOf(t, k.reg, logs[i].Index, do{What: "new", N: 500 + int64(i), Text: "x", Blob: make([]byte, 9000)}, epoch)
	}
	done := make(chan []any)
	go func() { done <- k.ApplyBatch(logs) }()
	if err := <-full; err == nil {
		t.Fatal("the full disk was not reported")
	}
	assert.NoError(t, k.Close())
	for _, r := range <-done {
		if err := r.(Result).Err; !errors.Is(err, state.ErrUnknownOutcome) || !errors.Is(err, ErrClosed) {
			t.Errorf("an entry that waited gave %v", err)
		}
	}
	if m, err := Open(k.path, zooRegistry(), Options{}); err == nil {
		t.Log("Open succeeded on a full disk")
		m.Close()
	} else if t.Log(err); errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), "Free up space") {
		t.Errorf("Open on a full disk: %v", err)
	}
	empty()
	k.open(Options{})
	if k.Applied() != index || k.hash() != hash {
		t.Errorf("index after a restart = %d; want %d", k.Applied(), index)
	}
	for _, r := range k.ApplyBatch(logs) {
		if r.(Result).Err != nil {
			t.Error(r)
		}
	}
	k.hash()
}

// TestLockedDatabase checks that writes wait while another program locks the database.
func TestLockedDatabase(t *testing.T) {
	full := make(chan error, 10)
	k := &testMachine{t: t, path: filepath.Join(t.TempDir(), "state.db"), next: 1}
	k.open(Options{Full: func(err error) { full <- err }})
	k.must(Raise{"zoo", 2})
	_, err := k.w.conn.ExecContext(t.Context(), `PRAGMA busy_timeout = 1`)
	assert.NoError(t, err)
	other, err := openWriter(k.path)
	assert.NoError(t, err)
	defer other.close()
	tx, err := other.conn.BeginTx(t.Context(), nil)
	assert.NoError(t, err)
	done := make(chan Result)
	go func() { done <- k.apply(do{What: "count", Text: "series"}) }()
	if err := <-full; err == nil {
		t.Error("the blocked write was not reported")
	}
	assert.NoError(t, tx.Rollback())
	if r := <-done; r.Err != nil || r.Value != int64(1) {
		t.Errorf("afterwards: %+v", r)
	}
	if err := <-full; err != nil {
		t.Errorf("reported %v, want recovery", err)
	}
}
