package qmux

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"shoal/internal/testkit/assert"
)

// parameters allows 5 bytes in all, 3 bytes per stream and one unidirectional stream.
const parameters = "\xffQS0\r\n\r\n\x0c" + "\x04\x01\x05" + "\x05\x01\x03" + "\x07\x01\x03" + "\x09\x01\x01"

var violations = map[string]string{
	"\x3f":                         "unknown frame type",
	"\x0a\x00\x09a":                "truncated",
	"\xffQS0\r\n\r\n\x02\x04\x00":  "truncated",
	"\x08\x40\x80":                 "more than 32 open streams",
	strings.Repeat("\x08", 5000):   "flow control",
	strings.Repeat("\x00", 20_000): "at most 16382 bytes",
}

// connect returns a function that sends a record and checks the records that follow.
func connect(t *testing.T, serve func(*Conn)) func(send string, want ...string) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ws, err := new(websocket.Upgrader).Upgrade(w, r, nil)
		if err != nil {
			return
		}
		c := Serve(ws)
		serve(c)
		for err == nil {
			_, err = c.AcceptStream(t.Context())
		}
		c.Close(3, err.Error())
	}))
	t.Cleanup(server.Close)
	ws, _, err := new(websocket.Dialer).Dial("ws"+server.URL[len("http"):], nil)
	assert.NoError(t, err)
	t.Cleanup(func() { _ = ws.Close() })
	_ = ws.SetReadDeadline(time.Now().Add(time.Minute))
	exchange := func(send string, want ...string) {
		t.Helper()
		_ = ws.WriteMessage(websocket.BinaryMessage, []byte(send))
		for _, w := range want {
			if _, got, err := ws.ReadMessage(); !strings.Contains(string(got), w) {
				t.Fatalf("after %.20q: got %q, %v; want %q", send, got, err, w)
			}
		}
	}
	exchange(parameters, "\xffQS0")
	return exchange
}

func TestSendingRespectsCredit(t *testing.T) {
	exchange := connect(t, func(c *Conn) {
		for {
			s, err := c.OpenUniStream(t.Context())
			if err != nil {
				return
			}
			_, _ = io.WriteString(s, "abcdef")
			_ = s.Close()
		}
	})
	exchange("\x00", "\x0e\x03\x00\x03abc")
	exchange("\x11\x03\x3f", "\x0e\x03\x03\x02de")                       // MAX_STREAM_DATA
	exchange("\x10\x3f", "\x0e\x03\x05\x01f", "\x0f\x03\x06\x00")        // MAX_DATA
	exchange(string(encode(framePing, 9)), string(encode(framePong, 9))) // no second stream yet
	exchange("\x13\x02", "\x0e\x07\x00\x03abc")                          // MAX_STREAMS
	exchange("\x05\x07\x00", "\x04\x07\x00\x03")                         // STOP_SENDING
}

func TestReceivingGrantsCredit(t *testing.T) {
	exchange := connect(t, func(c *Conn) {
		if s, err := c.AcceptStream(t.Context()); err == nil {
			_, _ = io.Copy(io.Discard, s)
			_ = s.Close()
		}
	})
	exchange("\x08\x00"+strings.Repeat("x", receiveWindow), "\x11\x00\x60\x00")
	exchange("\x09\x00x", "\x0f\x00\x00\x00\x12\x21")
}

func TestViolations(t *testing.T) {
	for record, reason := range violations {
		connect(t, func(*Conn) {})(record, reason)
	}
}

func FuzzReceive(f *testing.F) {
	f.Add([]byte(parameters + "\x0f\x04\x00\x01a\x04\x00\x00\x00\x05\x04\x00"))
	for record := range violations {
		f.Add([]byte(record[:min(len(record), 64)]))
	}
	f.Fuzz(func(t *testing.T, record []byte) {
		c := newConn(nil)
		reply, _ := c.receive(record)
		if len(reply) > len(record) || len(c.streams) > maxStreams {
			t.Fatalf("%d bytes of reply, %d streams", len(reply), len(c.streams))
		}
		for _, s := range c.streams {
			if len(s.unread) > receiveWindow || (errors.Is(s.readErr, errReset) && s.unread != nil) {
				t.Fatalf("stream %d holds %d bytes", s.id, len(s.unread))
			}
		}
	})
}

func TestQueueFlushesBeforeWaitingForCredit(t *testing.T) {
	exchange := connect(t, func(c *Conn) {
		if s, err := c.OpenUniStream(t.Context()); err == nil {
			_, _ = s.Queue([][]byte{[]byte("a"), nil, []byte("bcd"), []byte("e")}, true)
			_, _ = c.OpenUniStream(t.Context())
		}
	})
	exchange("\x00", "\x0e\x03\x00\x03abc")
	exchange("\x11\x03\x3f", "\x0e\x03\x03\x02de", "\x0f\x03\x05\x00") // MAX_STREAM_DATA
}
