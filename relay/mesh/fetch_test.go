package mesh

import (
	"encoding/binary"
	"testing"

	"github.com/gorilla/websocket"

	"shoal/internal/testkit/assert"
	"shoal/relay/mesh/wire"
)

func TestFetch(t *testing.T) {
	f := newFixture(t, 0)
	conn := f.join()
	f.publish()
	for len(f.read(conn).Parts) == 0 {
	}
	for _, seq := range []uint32{7, 0} { // the first is unknown
		assert.NoError(t, conn.WriteJSON(wire.Request{Fetch: &wire.Fetch{Seq: seq}}))
	}
	for {
		kind, message, err := conn.ReadMessage()
		assert.NoError(t, err)
		if kind != websocket.BinaryMessage {
			continue
		}
		if seq := binary.BigEndian.Uint32(message[1:]); seq != 0 || string(message[5:]) != "part" {
			t.Errorf("got %q, want part 0", message)
		}
		return
	}
}
