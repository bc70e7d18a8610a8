package broadcast

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/live"
)

// fakeRegister is an in-memory Register. It outlives a fixture, as the real one outlives a process.
type fakeRegister struct {
	mu             sync.Mutex
	live           Live
	open           map[string]OpenBroadcast
	ended          []Outcome
	refuse         error // returned by Begin
	fail           int   // number of times that End fails
	unknownOutcome bool  // Begin opens the broadcast, and fails
	keys           int   // if not 0, the number of lookups for which the key is valid
	decide         func(*Live)
	refuseNew      *Refusal // returned by Begin if no broadcast is open, except for limits on exempt streams
	overlapping    string   // an ended broadcast that others may be merged into
}

func newFakeRegister() *fakeRegister {
	return &fakeRegister{
		live: Live{ID: id, Name: "stage", Permanent: true, Record: true},
		open: map[string]OpenBroadcast{},
	}
}

func (b *fakeRegister) ByKey(_ context.Context, key string) (Live, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if key != "secret" || b.keys < 0 {
		return Live{}, ErrUnknownKey
	}
	if b.keys > 0 {
		if b.keys--; b.keys == 0 {
			b.keys = -1
		}
	}
	return b.live, nil
}

func (b *fakeRegister) Begin(_ context.Context, l *Live, session string, at time.Time) (OpenBroadcast, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.refuse != nil {
		return OpenBroadcast{}, b.refuse
	}
	for _, o := range b.open {
		if o.Live.ID == l.ID {
			return o, nil
		}
	}
	if b.refuseNew != nil && (!l.Free || b.refuseNew.Reason[:5] != "limit") {
		return OpenBroadcast{}, b.refuseNew
	}
	o := OpenBroadcast{Session: session, Live: *l, Start: at}
	if b.decide != nil {
		b.decide(&o.Live)
	}
	b.open[session] = o
	if b.unknownOutcome {
		return OpenBroadcast{}, errors.New("it is not known whether it was made")
	}
	return o, nil
}

func (b *fakeRegister) End(_ context.Context, session string, o Outcome) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.fail > 0 {
		b.fail--
		return errors.New("the disk is full")
	}
	if _, ok := b.open[session]; !ok {
		if b.refuseNew != nil {
			return nil
		}
		return errors.New("no such broadcast is open")
	}
	delete(b.open, session)
	b.ended = append(b.ended, o)
	return nil
}

func (b *fakeRegister) ListOpen(context.Context) ([]OpenBroadcast, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	var all []OpenBroadcast
	for _, o := range b.open {
		all = append(all, o)
	}
	return all, nil
}

func (b *fakeRegister) KeepsRecording(context.Context, string) (bool, error) { return false, nil }

func (b *fakeRegister) ReplayConflicts(context.Context, *Live, string) (bool, error) {
	return false, nil
}

// FindOverlapping returns b.overlapping.
func (b *fakeRegister) FindOverlapping(context.Context, *Live, time.Time, time.Time) (string, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.overlapping, nil
}

// ends, opened, has and setRefusal are safe to call while other goroutines run.
func (b *fakeRegister) ends() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.ended)
}

func (b *fakeRegister) opened() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.open)
}

func (b *fakeRegister) has(session string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	_, ok := b.open[session]
	return ok
}

func (b *fakeRegister) setRefusal(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.refuse = err
}

// recorder records the calls that it receives.
type recorder struct {
	mu              sync.Mutex
	began           []uint64 // first segment number of each recording
	finished        int
	recovered       int
	err             error // returned by Record
	recoverFailures int   // number of times that Recover fails
	maxEpoch        atomic.Uint64
}

func (r *recorder) Record(_ context.Context, _ *live.Stream, _ *Live, _ string, from uint64) (Recording, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err != nil {
		return nil, r.err
	}
	r.began = append(r.began, from)
	return recording{r}, nil
}

func (r *recorder) Recover(context.Context, string) (*Recorded, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.recoverFailures > 0 {
		r.recoverFailures--
		return nil, errors.New("the card has stumbled")
	}
	r.recovered++
	return &Recorded{Duration: time.Second}, nil
}

// counts is a snapshot of a recorder's counters.
type counts struct {
	began               []uint64
	finished, recovered int
}

func (r *recorder) count() counts {
	r.mu.Lock()
	defer r.mu.Unlock()
	return counts{slices.Clone(r.began), r.finished, r.recovered}
}

type recording struct{ r *recorder }

func (r recording) Finish(context.Context) (*Recorded, error) {
	r.r.mu.Lock()
	defer r.r.mu.Unlock()
	r.r.finished++
	return &Recorded{Duration: time.Minute}, nil
}

func (r recording) FinishBefore(ctx context.Context, _ uint64) (*Recorded, error) {
	return r.Finish(ctx)
}

func (r recording) Progress() Progress { return Progress{Bytes: 7} }

func (r recording) LimitEpoch(n uint64) { r.r.maxEpoch.Store(n) }
