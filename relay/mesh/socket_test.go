package mesh

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"shoal/internal/testkit/assert"
)

func TestClosingDiscardsBacklog(t *testing.T) {
	queued, closed := make(chan int64, 1), make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer close(closed)
		defer close(queued)
		conn, err := new(websocket.Upgrader).Upgrade(w, r, nil)
		if err != nil {
			return // Dial reports it
		}
		s := newWebSocket(conn)
		defer s.close(nil)
		// Write until the kernel takes no more.
		var total int64
		for n := 0; n > 0 || total == 0; total += int64(n) {
			_ = conn.NetConn().SetWriteDeadline(time.Now().Add(50 * time.Millisecond))
			n, _ = conn.NetConn().Write(make([]byte, 1<<20))
		}
		queued <- total
		_, _ = s.read(time.Time{})
	}))
	defer server.Close()
	conn, _, err := websocket.DefaultDialer.DialContext(t.Context(), strings.Replace(server.URL, "http", "ws", 1), nil) //nolint:bodyclose // the body is in memory
	assert.NoError(t, err)
	defer conn.Close()
	total := <-queued
	assert.NoError(t, conn.WriteMessage(websocket.CloseMessage, nil))
	<-closed
	if n, err := io.Copy(io.Discard, conn.NetConn()); err == nil {
		t.Errorf("read %d of %d queued bytes and the end of the stream; want a reset", n, total)
	}
}
