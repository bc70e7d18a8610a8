package offline

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/testkit/assert"
)

// fillDisk keeps the journal from growing, and the snapshot from being written.
func (v *venue) fillDisk() {
	v.files.journal.allocate = func(*os.File, int64) error { return syscall.ENOSPC }
	v.files.path = v.file + "/full"
}

// editUntilFull stores ever smaller settings until not even a tiny one fits.
func (v *venue) editUntilFull() (refusal error) {
	for size, n := 1<<20, 0; size > 0; n++ {
		refusal = v.local().Set(v.asUser(), v.stream.LiveID(), fmt.Sprint("filler", n), strings.Repeat("x", size), false)
		if errors.Is(refusal, ErrFull) {
			size /= 8
		} else {
			assert.NoError(v.t, refusal)
		}
	}
	return refusal
}

//shoal:test norace
func TestWithdrawalsNeedNoRoom(t *testing.T) {
	for _, fullDisk := range []bool{false, true} {
		t.Run(fmt.Sprint("full disk ", fullDisk), func(t *testing.T) {
			v := newEvent(t, true)
			v.set(v.remote(), "pull", 1)
			v.edit(v.majority, v.stream.UUID, catalog.VideoChange{Description: new("A private address")})
			first := v.beginOn(v.Catalog)
			secret, second := v.rollOver(first, "Secret")
			if fullDisk {
				v.fillDisk()
			} else {
				v.queue.stagedBudget.main.bytes = 64 << 10
			}
			refusal := v.editUntilFull()
			if !errors.Is(refusal, state.ErrNoQuorum) || errors.Is(refusal, state.ErrDiskFull) != fullDisk {
				t.Errorf("an edit is refused with %v", refusal)
			}
			mistake, third := v.rollOver(second, "Mistake") // talks outlast edits
			v.queue.stagedBudget.main.bytes = 1

			withdraw := func() {
				v.edit(v.Catalog, secret, catalog.VideoChange{Privacy: new(catalog.Private)})
				assert.NoError(v.t, v.local().Delete(v.asUser(), v.stream.LiveID(), "pull"))
				v.set(v.local(), streamconfig.BreakSetting, map[string]string{"session": third})
			}
			v.delete(v.Catalog, mistake)
			v.edit(v.Catalog, v.stream.UUID, catalog.VideoChange{Description: new("")})
			withdraw()
			used := v.files.journal.end
			for range 5 {
				withdraw()
			}
			if v.files.journal.end != used {
				t.Errorf("repeated withdrawals have used %d bytes", v.files.journal.end-used)
			}
			if fullDisk && v.files.journal.size-used < reserveBytes/2 {
				t.Errorf("only %d bytes of the reserve are left", v.files.journal.size-used)
			}

			v.restart()
			v.reconnectWith("private 10, deleted, open", first, second, third)
			for name, want := range map[string]int{"pull": 0, streamconfig.BreakSetting: 1} {
				if got, err := v.remote().List(t.Context(), name); err != nil || len(got) != want {
					t.Errorf("%s is %v: %v", name, got, err)
				}
			}
		})
	}
}

func TestUnsavedWithdrawalAppliesAndFails(t *testing.T) {
	v := newEvent(t, true)
	journal := v.files.journal.path
	assert.NoError(v.t, os.Mkdir(journal, 0o700))
	if err := v.setPrivacy(v.Catalog, catalog.Private); !errors.Is(err, state.ErrUnknownOutcome) {
		t.Errorf("got %v, want ErrUnknownOutcome", err)
	}
	wantPrivate := func(when string) {
		if got, err := v.Video(t.Context(), v.stream.UUID); err != nil || got.Privacy != catalog.Private {
			t.Errorf("%s: the privacy is %v: %v", when, got.Privacy, err)
		}
	}
	wantPrivate("unsaved")
	assert.NoError(v.t, os.Remove(journal))
	assert.NoError(v.t, v.setPrivacy(v.Catalog, catalog.Private))
	v.restart()
	wantPrivate("repeated")
}

func TestWarningComesBeforeRefusals(t *testing.T) {
	v := newEvent(t, true)
	v.queue.stagedBudget.main.entries = 20
	var states []string
	for n := 0; v.local().Set(v.asUser(), v.stream.LiveID(), "pull", n, false) == nil; n++ {
		if filling, full := v.queue.Fullness(); filling {
			states = append(states, fmt.Sprint(n+1, " ", full))
		}
	}
	if got, want := strings.Join(states, ", "), "10 false, 11 false, 12 false, 13 false, 14 false, 15 true"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestRefusalsNeverRewindThePreview(t *testing.T) {
	v := newCountedEvent(t)
	before := countedApplies.Load()
	_, err := v.queue.Propose(t.Context(), counted{})
	assert.NoError(v.t, err)
	assert.NoError(t, v.setPrivacy(v.Catalog, catalog.Private))
	if err := v.setPrivacy(v.Catalog, catalog.Public); !errors.Is(err, state.ErrNoQuorum) {
		t.Errorf("a wider audience: %v", err)
	}
	if got, err := v.Video(t.Context(), v.stream.UUID); err != nil || got.Privacy != catalog.Private {
		t.Errorf("the refused change has left the privacy %v: %v", got.Privacy, err)
	}
	if n := countedApplies.Load() - before; n != 1 {
		t.Errorf("the first entry was applied %d times", n)
	}
}

// queueLargeDay queues a replay, megabytes of edits, and the deletion of that replay.
func (v *venue) queueLargeDay() (session string) {
	session = v.beginOn(v.Catalog)
	mistake := v.finish(session, "Mistake")
	for n := range 5 {
		v.set(v.local(), "filler", strings.Repeat(fmt.Sprint(n), 900<<10))
	}
	v.delete(v.Catalog, mistake)
	return session
}

//shoal:test norace
func TestLargeQueueIsAppliedAtOnce(t *testing.T) {
	v := newEvent(t, true)
	hall := v.addHall()
	session := v.queueLargeDay()
	for range 10 { // like Run, because a part can time out on a busy machine
		v.queue.sendCopies(t.Context())
	}
	hall.restart()
	var seen []string
	hall.onPropose = func(c state.Command) error {
		text, err := v.queue.Registry.Encode(c, time.Time{})
		if err != nil || len(text) > 4<<20 {
			t.Errorf("%s has %d bytes: %v", c.Kind(), len(text), err)
		}
		seen = append(seen, c.Kind()+" "+v.describeMedia(v.majority, session))
		if len(seen) == 2 {
			return errNeedsQuorum
		}
		return nil
	}
	hall.quorum = true
	if err := hall.Commit(t.Context(), nil); !errors.Is(err, state.ErrNoQuorum) {
		t.Errorf("the line has failed, but Commit returns %v", err)
	}
	hall.reconnect()
	want := "offline.queue.stage/1 unknown, offline.queue.commit/3 unknown, offline.queue.commit/3 unknown"
	if got := strings.Join(seen, ", "); got != want {
		t.Errorf("proposed %s, want %s", got, want)
	}
	v.wantMedia("committed", v.majority, "deleted", session)
	staged, err := state.Get(t.Context(), v.db, func(q state.Querier) (int, error) {
		return state.Value[int](t.Context(), q, "staged", `SELECT count(*) FROM offline_staged`)
	})
	if staged != 0 || err != nil {
		t.Errorf("%d entries are still staged: %v", staged, err)
	}
}

func TestScreeningCorpus(t *testing.T) {
	own := func(reg *state.Registry) { reg.AddSince(state.CommandSet080, &screenedBatch{}) }
	script := fsmtest.Script{Name: "offline-4", Run: func(t *testing.T, db *fsmtest.State) {
		v := newEventOn(t, db, true)
		v.runDay()
		b := v.pending.Load().Batch
		b.Preview = false
		c := &screenedBatch{stagedBatch: stagedBatch{batch: b}, Withdrawals: []json.RawMessage{b.Commands[0].Command}}
		_, err := db.Propose(t.Context(), c)
		assert.NoError(t, err)
	}}
	fsmtest.CorpusOf(t, "testdata/screening", *update, registerEvent, own, script)
}

func TestStagingCorpus(t *testing.T) {
	own := func(reg *state.Registry) { reg.AddSince(state.CommandSet060, &stageEntries{}, &stagedBatch{}) }
	fsmtest.CorpusOf(t, "testdata/staging", *update, registerEvent, own, fsmtest.Script{Name: "offline-3", Run: func(t *testing.T, db *fsmtest.State) {
		v := newEventOn(t, db, true)
		sessions := v.runDay()
		v.giveUp(sessions[0], time.Minute)
		v.delete(v.majority, v.stream.UUID)
		b := v.pending.Load().Batch
		b.Preview = false
		_, err := db.Propose(t.Context(), &stageEntries{Queue: b.Queue, Commands: b.Commands[:2]})
		assert.NoError(v.t, err)
		b.Commands = b.Commands[2:]
		_, err = db.Propose(t.Context(), &stagedBatch{batch: b})
		assert.NoError(v.t, err)
	}})
}
