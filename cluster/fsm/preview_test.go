package fsm_test

import (
	"sync"
	"sync/atomic"
	"testing"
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
