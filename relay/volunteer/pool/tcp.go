package pool

import (
	"context"
	"io"
	"net"
	"sync"
	"time"

	"shoal/internal/network/carrier"
	"shoal/internal/sys/retry"
	"shoal/relay/volunteer/link"
)

// ServeTCP is like Serve, for a TCP connection with link.ALPN or link.MediaALPN.
func (p *Pool) ServeTCP(c carrier.Conn) {
	conn, state := link.Conn{TCP: c}, c.ConnectionState().TLS
	if state.NegotiatedProtocol == link.ALPN {
		p.serve(conn)
		return
	}
	p.mu.Lock()
	s := p.sessions[link.PeerID(state)]
	p.mu.Unlock()
	if s == nil {
		conn.Close(link.CodeNoError, "the relay is not connected")
		return
	}
	s.serveMedia(conn)
}

// serveMedia serves the relay's connection for media. It ends with the session, and thus when the
// relay is revoked.
func (s *session) serveMedia(conn link.Conn) {
	defer context.AfterFunc(s.conn.Context(), func() { conn.Close(link.CodeNoError, "") })()
	var tasks sync.WaitGroup
	defer tasks.Wait()
	tasks.Go(func() { s.acceptRequests(conn, &tasks) })
	var counted uint64 // bytes of this connection that are already in s.mediaBytes
	for range retry.Every(conn.Context(), link.ReportInterval) {
		// A relay that dials several URLs briefly has several connections. A connection therefore
		// replaces the previous one only after it has lasted for a report interval.
		if previous := s.media.Swap(&conn); previous != nil && previous != &conn {
			previous.Close(link.CodeReplaced, "")
		}
		// Lift the limits for untrusted connections, now that this is the relay's only one for media.
		carrier.Trust(conn.TCP)
		sent := conn.ConnectionStats().BytesSent
		s.mediaBytes.Add(sent - counted)
		counted = sent
	}
}

// sentBytes returns the bytes sent to the relay on the session's own connection and on its
// connections for media.
func (s *session) sentBytes() uint64 { return s.conn.ConnectionStats().BytesSent + s.mediaBytes.Load() }

// switchTimeout is how long a relay may need to move its streams to TCP.
const switchTimeout = 6 * time.Second

// mediaStream is a stream on which a relay has requested media.
type mediaStream struct {
	net.Conn
	session *session
	reader  io.Reader // includes what serveRequest has read
}

var _ carrier.Switcher = mediaStream{}

func (m mediaStream) Read(p []byte) (int, error) { return m.reader.Read(p) }

// Switching tells package peer that the relay is moving its media to TCP. The node asks the relay
// to do so when it detects packet loss on QUIC, which it records in lossySince.
func (m mediaStream) Switching() bool {
	since := m.session.lossySince.Load()
	return since != nil && time.Since(*since) < switchTimeout
}
