package deferred

import (
	"testing"

	"shoal/ingest"
	"shoal/internal/live/broadcast"
	"shoal/internal/testkit/assert"
)

type unwatchedSession struct{}

func (unwatchedSession) Announce(ingest.Announcement)     {}
func (unwatchedSession) Packet(ingest.Packet) error       { return nil }
func (unwatchedSession) Close(broadcast.DisconnectReason) {}
func (unwatchedSession) Done() <-chan struct{}            { return nil }
func (unwatchedSession) IsWatched() bool                  { return false }

func TestIsWatchedIsPassedOn(t *testing.T) {
	s := New(func() (ingest.Session, error) { return unwatchedSession{}, nil })
	defer s.Close(broadcast.CleanStop)
	if !ingest.IsWatched(s) {
		t.Error("a session that waits for its first packet is not watched")
	}
	assert.NoError(t, s.Packet(ingest.Packet{}))
	if ingest.IsWatched(s) {
		t.Error("the session is watched, although the real one is not")
	}
}
