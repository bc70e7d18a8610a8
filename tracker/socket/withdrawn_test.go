package socket

import (
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

// MayShare implements Videos.
func (s *testCluster) MayShare(uuid string) bool {
	_, isPrivate := s.private.Load(uuid)
	return !isPrivate
}

func TestPlayersLearnOfWithdrawal(t *testing.T) {
	s := newTestCluster(t, "a")
	tracker := s.urls["a"]
	join := func(video string) *player {
		s.urls["a"] = tracker + "?video=" + video
		return s.join("a", video, nil)
	}
	expectWithdrawal := func(p *player) {
		t.Helper()
		assert.NoError(t, p.conn.SetReadDeadline(time.Now().Add(30*time.Second)))
		_, text, err := p.conn.ReadMessage()
		assert.NoError(t, err)
		if string(text) != withdrawnMessage {
			t.Fatalf("%s received %s", p.name, text)
		}
	}
	talk, concert := join("talk"), join("concert")
	s.private.Store("talk", true)
	expectWithdrawal(talk)
	concert.send("")
	if reply := concert.receive(); reply.Interval == 0 {
		t.Fatalf("the other video's player received %+v", reply)
	}
	s.mode.Store(uint32(Local))
	expectWithdrawal(concert)
}
