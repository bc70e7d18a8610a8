package fsm_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
)

// pause is a command that takes its time.
type pause struct {
	Length time.Duration `json:"length"`
}

var longPauses atomic.Int32

func (*pause) Kind() string { return "test.pause/1" }

func (p *pause) Apply(*state.Tx) (any, error) {
	if p.Length > 0 {
		longPauses.Add(1)
		time.Sleep(p.Length)
	}
	return nil, nil
}

// A board with a long queue catches up with the log, while its viewers keep reading.
func TestSlowPreviewLetsWritesCatchUp(t *testing.T) {
	db := fsmtest.New(t, func(reg *state.Registry) { reg.Add(&pause{}) })
	queue := &pause{Length: 300 * time.Millisecond}
	read := func() {
		if err := db.Machine().Preview(queue, time.Now(), func(state.Querier, any, error) error { return nil }); err != nil {
			t.Error(err)
		}
	}
	read()
	before := longPauses.Load()
	var done atomic.Bool
	var reader sync.WaitGroup
	reader.Go(func() {
		for !done.Load() {
			read()
		}
	})
	const writes = 40
	for range writes {
		if _, err := db.Propose(t.Context(), &pause{}); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Millisecond) // the log arrives in parts
	}
	done.Store(true)
	reader.Wait()
	if n := longPauses.Load() - before; n > writes/2 {
		t.Errorf("%d writes have caused %d previews", writes, n)
	}
}

// blockedInsert adds a note. If its gate is set, it first announces itself there and waits for a reply.
type blockedInsert struct {
	Text string `json:"text"`
}

var insertGate atomic.Pointer[chan struct{}]

func (*blockedInsert) Kind() string { return "test.insert/1" }

func (c *blockedInsert) Apply(tx *state.Tx) (any, error) {
	if gate := insertGate.Load(); gate != nil {
		*gate <- struct{}{}
		<-*gate
	}
	return tx.Exec(`INSERT INTO note VALUES (?)`, c.Text)
}

// The line returns to a board with a long queue. Its encoders and viewers wait neither for the log
// nor for the next preview.
func TestReadsNeverWaitForSlowPreview(t *testing.T) {
	db := fsmtest.New(t, func(reg *state.Registry) {
		reg.AddSchema(state.Schema{Package: "notes", Steps: []string{`CREATE TABLE note (text TEXT PRIMARY KEY) STRICT, WITHOUT ROWID`}})
		reg.Add(&blockedInsert{})
	})
	synctest.Test(t, func(t *testing.T) {
		m, queue := db.Machine(), &blockedInsert{Text: "queued"}
		latest := func() state.Command { return queue }
		wantNotes := func(when, want string) {
			var got string
			err := m.ReadPreview(latest, time.Now(), func(q state.Querier) error {
				return q.QueryRowContext(t.Context(), `SELECT group_concat(text, ' ' ORDER BY text) FROM note`).Scan(&got)
			})
			if err != nil || got != want {
				t.Errorf("%s: read %q (%v), want %q", when, got, err, want)
			}
		}
		gate, refreshed := make(chan struct{}), make(chan struct{}, 1)
		insertGate.Store(&gate)
		defer insertGate.Store(nil)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go m.RefreshPreviews(ctx, latest, time.Now, func() { refreshed <- struct{}{} })
		go wantNotes("at first", "queued")
		<-gate
		time.Sleep(5 * time.Second)
		gate <- struct{}{}
		synctest.Wait()

		go func() {
			if _, err := db.Propose(t.Context(), &blockedInsert{Text: "committed"}); err != nil {
				t.Error(err)
			}
		}()
		for _, when := range []string{"during the write", "during the next preview"} {
			<-gate
			wantNotes(when, "queued")
			gate <- struct{}{}
		}
		<-refreshed
		wantNotes("afterwards", "committed queued")

		insertGate.Store(nil)
		stop()
		synctest.Wait()
		if _, err := db.Propose(t.Context(), &blockedInsert{Text: "last"}); err != nil { // ends the preview in this bubble
			t.Error(err)
		}
	})
}
