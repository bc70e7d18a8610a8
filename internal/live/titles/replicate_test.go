package titles

import (
	"testing"

	"shoal/internal/testkit/rpctest"
)

// The messages are those of release 9f09750f.
func TestWireFormat(t *testing.T) {
	const text = `{"stream":"` + string(stream) + `","history":{"broadcast":"b","version":7,"current":"A \u0026 B",` +
		`"recent":[{"text":"A \u0026 B","at":"1970-01-01T00:00:01Z"}]}}` + "\n"
	s := New(Options{Open: rpctest.Peer(t, "titles", text, "")})
	rpctest.CheckHandler(t, s.Serve, text, "")
	h := s.streams[stream]
	s.send(t.Context(), "old", update{Stream: stream, History: &h})
}
