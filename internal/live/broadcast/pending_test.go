package broadcast

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"shoal/cluster/state"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

// joiner is a recorder that can merge one recording into another, unless that is being written.
type joiner struct {
	*recorder
	busy  bool
	calls []string
}

func (j *joiner) Join(_ context.Context, from, into string) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.busy {
		return errors.New("it is being written")
	}
	j.calls = append(j.calls, from+">"+into)
	return nil
}

func (j *joiner) joined() []string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.calls)
}

func (j *joiner) setWriting(on bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.busy = on
}

// newIsolatedFixture returns a clusterFixture without a quorum.
func newIsolatedFixture(t *testing.T, dir string, b *fakeRegister, j *joiner) *clusterFixture {
	h := newClusterFixture(t, func(o *Options) {
		o.Folder, o.Recorder = dir, j
		if b != nil {
			o.Register = b
		}
	})
	if b != nil {
		h.reg = b
	}
	h.setQuorum(false)
	return h
}

func (h *clusterFixture) setQuorum(ok bool) {
	var err error
	if !ok {
		err = state.ErrUnavailable
	}
	h.reg.setRefusal(err)
	h.cluster.set(func() { h.cluster.lost = !ok })
}

// stopAndCheckJournal stops the node, and checks that its broadcast exists only in the journal.
func (h *clusterFixture) stopAndCheckJournal(dir string) (session string) {
	h.t.Helper()
	s, _ := h.lives.Get(id)
	h.lives.Close(context.Background())
	if text, err := os.ReadFile(filepath.Join(dir, "broadcasts.json")); err != nil || len(text) < 10 {
		h.t.Fatalf("the broadcast is not in the journal: %s, %v", text, err)
	}
	if h.reg.opened() != 0 {
		h.t.Fatal("the broadcast is in the register")
	}
	return s.Session
}

func TestKilledBeforeBroadcastIsRegistered(t *testing.T) {
	for name, back := range map[string]bool{"encoder reconnects": true, "encoder does not reconnect": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				b, j := newFakeRegister(), &joiner{recorder: &recorder{}}
				first := newIsolatedFixture(t, dir, b, j)
				s := first.publish()
				session := first.stopAndCheckJournal(dir)
				s.Close(Lost)

				h := newIsolatedFixture(t, dir, b, j)
				h.setQuorum(true)
				assert.NoError(t, h.lives.Recover(t.Context()))
				time.Sleep(20 * time.Second)
				if back {
					s := h.publish()
					time.Sleep(3 * time.Second)
					if !b.has(session) {
						t.Error("the encoder continued in a different broadcast")
					}
					s.Close(CleanStop)
				}
				time.Sleep(2 * time.Minute)
				if b.ends() != 1 || b.opened() != 0 || len(h.lives.journal.list()) != 0 {
					t.Errorf("%d ends, %d open, pending %+v", b.ends(), b.opened(), h.lives.journal.list())
				}
				if b.ended[0].Recorded == nil {
					t.Error("the recording was lost")
				}
			})
		})
	}
}

func TestSeveralBroadcastsWithoutQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := &joiner{recorder: &recorder{}}
		h := newIsolatedFixture(t, t.TempDir(), nil, j)
		var sessions []string
		for range 3 {
			s := h.publish()
			time.Sleep(20 * time.Second)
			st, _ := h.lives.Get(id)
			sessions = append(sessions, st.Session)
			s.Close(CleanStop)
			time.Sleep(30 * time.Second) // the uncommitted end must not block the next encoder
		}
		if slices.Sort(sessions); len(slices.Compact(sessions)) != 3 {
			t.Errorf("broadcasts %v", sessions)
		}
		if h.reg.opened() != 0 || h.reg.ends() != 0 {
			t.Fatal("the register changed without a quorum")
		}
		h.setQuorum(true)
		time.Sleep(10 * time.Second)
		if h.reg.opened() != 0 || h.reg.ends() != 3 || len(h.lives.journal.list()) != 0 {
			t.Errorf("%d open, %d ends, pending %+v", h.reg.opened(), h.reg.ends(), h.lives.journal.list())
		}
	})
}

func TestOneTimeStreamEndsWithoutQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newIsolatedFixture(t, t.TempDir(), nil, &joiner{recorder: &recorder{}})
		h.reg.live.Permanent = false
		h.publish().Close(CleanStop)
		time.Sleep(30 * time.Second)
		_, err := h.lives.Publish(t.Context(), Request{Key: "secret"})
		if refusal, ok := errors.AsType[*Refusal](err); !ok || refusal.Reason != "ended" {
			t.Errorf("another encoder: %v", err)
		}
		h.setQuorum(true)
		time.Sleep(10 * time.Second)
		if h.reg.ends() != 1 {
			t.Errorf("%d ends", h.reg.ends())
		}
	})
}

// TestMergeIntoMajorityBroadcast publishes to an isolated node while the same stream runs in the
// majority.
func TestMergeIntoMajorityBroadcast(t *testing.T) {
	type scenario struct {
		open        bool   // the other broadcast is still running
		overlapping string // the other broadcast, if it has ended
		refuse      *Refusal
		joins       bool
		ends        int
	}
	for name, tc := range map[string]scenario{
		"still running":        {open: true, joins: true},
		"already ended":        {overlapping: "s", joins: true},
		"no other broadcast":   {ends: 1},
		"stream limit reached": {refuse: &Refusal{Reason: "limit_lives"}, ends: 1},
		"stream deleted":       {refuse: &Refusal{Reason: "not_found"}},
		"owner blocked":        {refuse: &Refusal{Reason: "blocked"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				j := &joiner{recorder: &recorder{}}
				h := newIsolatedFixture(t, t.TempDir(), nil, j)
				s := h.publish()
				before, _ := h.lives.Get(id)
				time.Sleep(10 * time.Second)
				if tc.open {
					h.openRemote()
				} else {
					h.cluster.set(func() { h.cluster.owner = Owner{Node: "b", Epoch: media.Epoch{N: 5}} })
				}
				h.reg.mu.Lock()
				h.reg.overlapping, h.reg.refuseNew = tc.overlapping, tc.refuse
				h.reg.mu.Unlock()
				h.cluster.set(func() { h.cluster.superseded = true })
				j.setWriting(true)
				h.setQuorum(true)
				time.Sleep(time.Second)
				select {
				case <-s.Done():
				default:
					t.Fatal("the encoder is still connected")
				}
				s.Close(Lost)
				time.Sleep(time.Minute)
				if len(j.joined()) != 0 {
					t.Error("merged into a recording that is being written")
				}
				j.setWriting(false)
				time.Sleep(10 * time.Second)
				want := []string{before.Session + ">s"}
				if !tc.joins {
					want = nil
				}
				if got := j.joined(); !slices.Equal(got, want) {
					t.Errorf("joined %v; want %v", got, want)
				}
				if h.reg.ends() != tc.ends || len(h.lives.journal.list()) != 0 {
					t.Errorf("%d ends, pending %+v", h.reg.ends(), h.lives.journal.list())
				}
			})
		})
	}
}

func TestKeyRevokedOnAnotherNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newClusterFixture(t, nil)
		s := h.publish()
		time.Sleep(5 * time.Second)
		h.reg.mu.Lock()
		h.reg.keys = -1
		h.reg.mu.Unlock()
		time.Sleep(5 * time.Second)
		if s.closedErr() != nil {
			t.Error("the encoder was disconnected before the state changed")
		}
		h.cluster.set(func() {}) // the state has changed
		time.Sleep(2 * time.Second)
		if s.closedErr() == nil {
			t.Error("the encoder is still connected")
		}
		s.Close(Lost)
	})
}

// TestClockSkew checks that a clock that is a day off does not end another node's broadcast early.
func TestClockSkew(t *testing.T) {
	for name, off := range map[string]time.Duration{"behind": -24 * time.Hour, "ahead": 24 * time.Hour, "right": 0} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newClusterFixture(t, nil)
				h.reg.live.Limits.Duration = time.Hour
				h.openRemote()
				h.reg.mu.Lock()
				o := h.reg.open["s"]
				o.Start = o.Start.Add(off)
				h.reg.open["s"] = o
				h.reg.mu.Unlock()
				s := h.publish()
				time.Sleep(59 * time.Minute)
				if s.closedErr() != nil || h.reg.ends() != 0 {
					t.Error("the broadcast ended early")
				}
				time.Sleep(2 * time.Minute)
				if s.closedErr() == nil {
					t.Error("the broadcast did not end")
				}
				s.Close(Lost)
				time.Sleep(time.Minute)
			})
		})
	}
}

func TestDamagedJournal(t *testing.T) {
	dir := t.TempDir()
	assert.NoError(t, os.WriteFile(filepath.Join(dir, "broadcasts.json"), []byte("[{"), 0o600))
	if err := newJournal(dir).load(); err == nil {
		t.Error("a damaged journal was accepted")
	}
	j := newJournal(t.TempDir())
	p := journalEntry{OpenBroadcast: OpenBroadcast{Session: "x", Live: Live{ID: id}}, Over: true, Outcome: Outcome{Recorded: &Recorded{Duration: time.Second}}}
	assert.NoError(t, j.put(p))
	again := &journal{path: j.path}
	if err := again.load(); err != nil || len(again.listEnded(id)) != 1 || again.listEnded(id)[0].Outcome.Recorded.Duration != time.Second || len(again.listEnded("other")) != 0 {
		t.Errorf("%+v, %v", again.list(), err)
	}
	assert.NoError(t, again.drop("x"))
	third := &journal{path: j.path}
	if err := third.load(); err != nil || len(third.list()) != 0 {
		t.Errorf("%+v, %v", third.list(), err)
	}
}
