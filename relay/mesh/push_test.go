package mesh

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"shoal/internal/testkit/assert"
	"shoal/relay/mesh/wire"
)

func TestPush(t *testing.T) {
	f := newFixture(t, 0)
	conn := f.join()
	request := wire.Push{Trees: [wire.Trees]bool{true, false, true}, Until: 5}
	assert.NoError(t, conn.WriteJSON(wire.Request{Push: &request}))
	f.mu.Lock()
	w := f.swarms[swarmKey{f.stream, "main", Everybody}]
	f.mu.Unlock()
	for handled := make(chan bool, 1); ; time.Sleep(time.Millisecond) {
		if w.do(func() { handled <- w.clients[1].push == request }); <-handled {
			break
		}
	}

	var got []string
	for seq := range uint32(7) {
		f.publish()
		for announced := false; !announced; {
			kind, message, err := conn.ReadMessage()
			assert.NoError(t, err)
			if kind == websocket.BinaryMessage {
				got = append(got, fmt.Sprintf("%x %s before %d", message[:5], message[5:], seq))
			}
			announced = bytes.Contains(message, []byte(`"parts"`))
		}
	}
	if want := []string{"0000000000 part before 0", "0000000002 part before 2", "0000000003 part before 3"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
