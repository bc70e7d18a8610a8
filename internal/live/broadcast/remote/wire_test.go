package remote

import (
	"testing"

	"shoal/internal/live/broadcast"
	"shoal/internal/testkit/rpctest"
)

// The messages are those of release 9f09750f.
func TestCallWireFormat(t *testing.T) {
	const (
		request = "health " + string(stream) + "\n"
		reply   = `{"Session":"s","State":1,"Since":"0001-01-01T00:00:00Z","Encoder":"OBS","Protocol":"","Fallback":false,` +
			`"Vitals":{"Connected":false,"Findings":null,"Samples":null,"BitRate":0,"Limit":0,"FrameRate":0,"KeyInterval":0},` +
			`"Recording":false,"RecordedBytes":0,"RecordedDuration":0,"RecordingError":""}` + "\n"
	)
	lives := &scriptedLives{status: broadcast.Status{Session: "s", State: 1, Encoder: "OBS"}}
	ctl := New(lives, Options{Open: rpctest.Peer(t, "desk", request, reply)})
	rpctest.CheckHandler(t, ctl.Serve, request, reply)
	if h, err := ctl.fetchHealth(t.Context(), "old", stream); err != nil || h.Session != "s" || h.Encoder != "OBS" {
		t.Errorf("got %+v, %v", h, err)
	}

	ctl = New(lives, Options{Open: rpctest.Peer(t, "desk", "empty\n", "done\n")})
	if err := ctl.Drain(t.Context(), "old"); err != nil {
		t.Error(err)
	}
}
