package offline

import (
	"context"
	"errors"
	"net"
	"path/filepath"
	"testing"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

// addHall connects a second board.
func (v *venue) addHall() *venue {
	hall := *v
	hall.name = "hall"
	hall.file = filepath.Join(v.t.TempDir(), "offline.json")
	hall.restart()
	v.hall = &hall
	return v.hall
}

func (v *venue) openHall(context.Context, string, string) (net.Conn, error) {
	if v.hall == nil {
		return nil, errors.New("node is unreachable")
	}
	client, server := net.Pipe()
	go v.hall.queue.ServeCopy(v.name, server)
	return client, nil
}

func TestSecondBoardCommitsBeforeSendingMedia(t *testing.T) {
	v := newEvent(t, true)
	hall := v.addHall()
	first := v.beginOn(v.majority)
	_, second := v.rollOver(first, "First")
	v.delete(v.Catalog, v.finish(second, "Mistake"))
	v.giveUp(first, time.Minute)
	hall.restart()

	open := hall.queue.GatedOpen(func(context.Context, string, string) (net.Conn, error) { return nil, nil })
	_, err := open(t.Context(), "server", "replica")
	if !errors.Is(err, state.ErrNoQuorum) {
		t.Errorf("connecting to the server without quorum: %v", err)
	}
	hall.quorum = true
	_, err = open(t.Context(), "server", "replica")
	assert.NoError(v.t, err)
	v.wantMedia("the second board has connected", v.majority, "public 10, deleted", first, second)
	hall.reconnect()

	v.hall = nil
	third := v.beginOn(v.Catalog)
	v.finish(third, "Third")
	v.reconnectWith("public 10, deleted, public 10", first, second, third)
}

func TestStaleCopyChangesNothing(t *testing.T) {
	v := newEvent(t, true)
	hall := v.addHall()
	assert.NoError(v.t, v.setPrivacy(v.Catalog, catalog.Private))
	v.reconnect()
	assert.NoError(v.t, v.setPrivacy(v.majority, catalog.Public))
	if !hall.Pending() {
		t.Fatal("the second board has no copy")
	}
	before := v.db.Index()
	hall.reconnect()
	if v.db.Index() != before {
		t.Error("the second board has proposed a queue that was already committed")
	}
}

// The clock is corrected once before the second board becomes reachable, and once after.
func TestCopyFollowsCorrectedClock(t *testing.T) {
	v := newEvent(t, true)
	session := v.beginOn(v.Catalog)
	before, err := v.Session(t.Context(), session)
	assert.NoError(v.t, err)
	v.queue.sendCopies(t.Context())
	v.db.Advance(24 * time.Hour)
	hall := v.addHall()
	v.queue.sendCopies(t.Context())
	v.db.Advance(48 * time.Hour)
	hall.reconnect()
	after, err := v.majority.Session(t.Context(), session)
	assert.NoError(v.t, err)
	moved := after.Start.Sub(before.Start)
	if moved.Round(time.Hour) != 72*time.Hour {
		t.Errorf("the start has moved by %v, want 72 h", moved)
	}
}

// The second board has lost its copy, so it cannot use the next entry alone.
func TestCopyIsSentAgainAfterGap(t *testing.T) {
	v := newEvent(t, true)
	v.addHall()
	v.set(v.local(), "a", 1)
	hall := v.addHall()
	v.set(v.local(), "b", 1)
	hall.reconnect()
	v.wantSettings("committed", v.remote(), "a=1 b=1")
}
