package guard

import (
	"encoding/binary"
	"fmt"
	"time"

	"shoal/internal/media/amf0"
)

const (
	// The RTMP library that reads and writes through Conn always uses the default chunk size, and
	// writes one chunk per Write call. Conn can therefore insert its own messages between calls, on
	// chunk streams that the library is not using. The library never uses chunk stream 5, and uses
	// chunk stream 2 only while it replies to connect.
	protocolChunkStream = 2
	statusChunkStream   = 5

	minWindow = 64 << 10 // bytes; more frequent acknowledgements would be wasteful
	maxWindow = 1 << 30
)

// Write sends the library's output, or discards it if the guard has already sent a rejection. It
// never returns an error, because the library stalls for three seconds if its writer goroutine
// fails with data pending. A failed write aborts the connection, and Read reports the error.
func (c *Conn) Write(p []byte) (int, error) {
	if !c.discardWrites.Load() {
		if _, err := c.write(p); err != nil {
			c.Abort(fmt.Errorf("write to encoder: %w", err))
		}
	}
	return len(p), nil
}

// write sends p in a single socket write, so that concurrent writes do not interleave.
func (c *Conn) write(p []byte) (int, error) {
	if err := c.conn.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
		return 0, err
	}
	return c.conn.Write(p)
}

// Refuse replies to the client's last request, connect or publish, with an error that the user may
// see. The code is an RTMP status code such as NetStream.Publish.BadName. The library's later
// replies are discarded. The caller should then return an error to the library, which closes the
// connection.
func (c *Conn) Refuse(code, description string) {
	if c.publishedStream != 0 {
		c.sendError(c.publishedStream, code, description)
	} else {
		// The answer to connect always has transaction 1 (RTMP, section 7.2.1.1).
		c.sendCommand(controlStream, "_error", 1.0, nil, statusInfo(code, description))
	}
	c.discardWrites.Store(true)
}

// sendError sends onStatus (RTMP, section 7.2.2) with level "error".
func (c *Conn) sendError(stream uint32, code, description string) {
	c.sendCommand(stream, "onStatus", 0.0, nil, statusInfo(code, description))
}

func statusInfo(code, description string) amf0.Object {
	return amf0.Object{
		{Name: "level", Value: "error"},
		{Name: "code", Value: code},
		{Name: "description", Value: description},
	}
}

// sendCommand sends a command. It ignores errors, because a broken connection also fails on the
// next read.
func (c *Conn) sendCommand(stream uint32, values ...any) {
	_, _ = c.write(Chunked(statusChunkStream, typeCommand, stream, amf0.Append(nil, values...)))
}

// Chunked encodes a server message with timestamp 0 as chunks of the default size on chunk stream
// id (2 to 63). The first chunk has a full header.
func Chunked(id, kind byte, stream uint32, body []byte) []byte {
	n := len(body)
	b := append(make([]byte, 0, 12+n+n/defaultChunkSize), id, 0, 0, 0, byte(n>>16), byte(n>>8), byte(n), kind)
	b = binary.LittleEndian.AppendUint32(b, stream)
	for len(body) > defaultChunkSize {
		b = append(b, body[:defaultChunkSize]...)
		b = append(b, 3<<6|id) // a format 3 header, which continues the message
		body = body[defaultChunkSize:]
	}
	return append(b, body...)
}

// setWindow sets the number of bytes after which the client waits for an acknowledgement (RTMP,
// section 5.4.4).
func (c *Conn) setWindow(size uint32) {
	c.window = uint64(min(max(size, minWindow), maxWindow))
}

// acknowledge reports the received byte count to the client (RTMP, section 5.4.3). Like other
// servers it does so twice per window, so that the client never waits. It sends nothing if the
// client has not set a window. It also sends nothing before Accept, because until then an encoder
// sends fewer bytes than the smallest window.
func (c *Conn) acknowledge() error {
	if c.window == 0 || !c.accepted || c.in.totalBytes-c.ackedBytes < c.window/2 {
		return nil
	}
	c.ackedBytes = c.in.totalBytes
	body := binary.BigEndian.AppendUint32(nil, uint32(c.in.totalBytes)) // wraps, as specified
	_, err := c.write(Chunked(protocolChunkStream, typeAck, controlStream, body))
	return err
}
