package httpd

import (
	"bytes"
	"crypto/tls"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"shoal/internal/testkit/assert"
)

func TestWriteBuffersOverTLS(t *testing.T) {
	config := &tls.Config{Certificates: []tls.Certificate{certificate(t, "node")}, SessionTicketsDisabled: true, DynamicRecordSizingDisabled: true}
	for pieces, wantWrites := range map[int]int32{1: 1, 50: 1, 100: 2} {
		synctest.Test(t, func(t *testing.T) {
			client, server := net.Pipe()
			defer client.Close()
			var writes atomic.Int32
			socket, received := countingConn{Conn: client, writes: &writes}, make(chan []byte, 1)
			go func() {
				all, _ := io.ReadAll(tls.Client(server, &tls.Config{InsecureSkipVerify: true}))
				received <- all
			}()
			conn := tls.Server(&batchConn{Conn: socket}, config)
			assert.NoError(t, conn.Handshake())
			var buffers net.Buffers
			for i := range pieces {
				buffers = append(buffers, bytes.Repeat([]byte{byte(i)}, 1000))
			}
			want := bytes.Join(buffers, nil)
			writes.Store(0)
			if err := WriteBuffers(conn, &buffers); err != nil || writes.Load() != wantWrites {
				t.Errorf("%d buffers: %d writes, error %v", pieces, writes.Load(), err)
			}
			_ = conn.Close()
			if got := <-received; !bytes.Equal(got, want) {
				t.Errorf("%d buffers: received %d bytes that differ", pieces, len(got))
			}
		})
	}
}
