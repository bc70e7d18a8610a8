package httpd

import (
	"bufio"
	"net"
)

// Hijack hands the connection to the handler, which sets its own deadlines from then on.
func (w *response) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, buffers, err := w.control.Hijack()
	if err == nil {
		w.timeout = 0
	}
	return conn, buffers, err
}
