package icecast

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"time"
)

// response is a buffered HTTP/1.0 http.ResponseWriter. Buffering is needed because libshout fails
// unless a response's header and body arrive together or the body's length is known.
type response struct {
	conn     net.Conn
	header   http.Header
	status   int
	body     bytes.Buffer
	omitBody bool
	sent     bool // accept has written the response
	hijacked bool
}

func (w *response) Header() http.Header         { return w.header }
func (w *response) Write(p []byte) (int, error) { return w.body.Write(p) }
func (w *response) WriteHeader(status int)      { w.status = cmp.Or(w.status, status) }

// Hijack implements http.Hijacker. The buffers are empty, because listeners send no body.
func (w *response) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	w.hijacked = true
	return w.conn, bufio.NewReadWriter(bufio.NewReaderSize(w.conn, 16), bufio.NewWriterSize(w.conn, 16)), nil
}

// accept tells a source to start sending.
func (w *response) accept(expectsContinue bool) error {
	w.sent = true
	head := "HTTP/1.0 200 OK\r\nServer: Shoal\r\n\r\n"
	if expectsContinue {
		// Some sources wait for "100 Continue" and others for "200 OK". Icecast sends both, too.
		head = "HTTP/1.1 100 Continue\r\n\r\n" + head
	}
	return w.send([]byte(head))
}

func (w *response) send(b []byte) error {
	_ = w.conn.SetWriteDeadline(time.Now().Add(writeTimeout))
	_, err := w.conn.Write(b)
	return err
}

// close sends the response and closes the connection, unless it was hijacked.
func (w *response) close() {
	if w.hijacked {
		return
	}
	defer w.conn.Close()
	if w.sent {
		return
	}
	status := cmp.Or(w.status, http.StatusOK)
	out := bytes.NewBufferString(fmt.Sprintf("HTTP/1.0 %d %s\r\nServer: Shoal\r\nConnection: close\r\n", status, http.StatusText(status)))
	if !w.omitBody {
		w.header.Set("Content-Length", strconv.Itoa(w.body.Len()))
	}
	w.header.Set("X-Content-Type-Options", "nosniff")
	_ = w.header.Write(out)
	out.WriteString("\r\n")
	if !w.omitBody {
		out.Write(w.body.Bytes())
	}
	if w.send(out.Bytes()) == nil && status >= http.StatusBadRequest {
		linger(w.conn)
	}
}
