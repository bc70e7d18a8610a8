package srt

import (
	"bytes"
	"context"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"github.com/datarhei/gosrt/crypto"
	"github.com/datarhei/gosrt/packet"
	"golang.org/x/time/rate"

	"shoal/ingest/limit"
	"shoal/ingest/mpegts"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/vitals"
)

const (
	// peerTimeout is how long an encoder may send nothing, as in libsrt. Peers send a keep-alive
	// every second.
	peerTimeout = 5 * time.Second
	// Deriving a key takes milliseconds of CPU time, so key changes are rate limited. A sender may
	// request rekeyBurst of them at once, and then one per second.
	rekeyBurst = 8
	// The payload that a session has not read yet is limited to maxQueuedBatches batches, one per
	// tick, and to maxQueuedBytes.
	maxQueuedBatches, maxQueuedBytes = 1024, 16 << 20
)

var (
	errTimeout      = errors.New("no packets from the encoder")
	errDisconnected = errors.New("disconnected by the server")
	errQueueFull    = errors.New("the session is not reading its input")
)

// conn is one encoder's connection.
type conn struct {
	server *Server
	id     uint32 // the server's socket ID for the connection
	caller caller // the encoder's address and its own socket ID
	route  route  // where replies are sent
	start  time.Time
	cancel context.CancelFunc // ends the authorization

	response     atomic.Pointer[[]byte] // the handshake response; set once the encoder is accepted
	keys         crypto.Crypto          // set before response; nil without encryption
	disconnected atomic.Bool

	payload     chan []byte  // batches of MPEG-TS, from the server's loop to the session's goroutine
	queuedBytes atomic.Int64 // bytes in payload
	cause       error        // set before payload is closed; io.EOF if the encoder stopped cleanly

	// Owned by the server's loop.
	receiver     *receiver
	lastPacketAt time.Time
	rekeyLimiter *rate.Limiter
	wrappedKeys  []byte // key material of the last accepted rekey request
}

func newConn(s *Server, id uint32, client caller, from route, hs *packet.CIFHandshake, now time.Time) *conn {
	c := &conn{server: s, id: id, caller: client, route: from, start: now, lastPacketAt: now, payload: make(chan []byte, maxQueuedBatches)}
	c.receiver = newReceiver(hs.InitialPacketSequenceNumber, latencyOf(hs), c.send)
	c.rekeyLimiter = rate.NewLimiter(1, rekeyBurst)
	return c
}

// disconnect makes the server's loop close the connection. Any goroutine may call it.
func (c *conn) disconnect() {
	c.disconnected.Store(true)
	c.cancel()
}

func (c *conn) send(h packet.PacketHeader, body packet.CIF) {
	h.DestinationSocketId, h.Timestamp = c.caller.id, uint32(microseconds(time.Since(c.start)))
	c.server.socket.send(c.route, encodeControl(h, body))
}

// handle takes ownership of a packet. An error ends the connection.
func (c *conn) handle(p packet.Packet, now time.Time) error {
	if c.response.Load() == nil {
		return nil // the encoder has not been accepted yet
	}
	c.lastPacketAt = now
	h := p.Header()
	if !h.IsControlPacket {
		// Decrypt the payload in place if there is encryption, and drop the packet if that fails.
		if c.keys == nil || c.keys.EncryptOrDecryptPayload(p.Data(), h.KeyBaseEncryptionFlag, h.PacketSequenceNumber.Val()) == nil {
			c.receiver.push(p, now.Sub(c.start))
		}
		return nil
	}
	defer p.Decommission()
	switch {
	case h.ControlType == packet.CTRLTYPE_ACKACK:
		c.receiver.handleACKACK(h.TypeSpecific, now.Sub(c.start))
	case h.ControlType == packet.CTRLTYPE_SHUTDOWN:
		return io.EOF
	case h.ControlType == packet.CTRLTYPE_USER && h.SubType == packet.EXTTYPE_KMREQ:
		c.rekey(p, now)
	}
	return nil
}

// rekey accepts the sender's next encryption key (section 6.1.6).
func (c *conn) rekey(p packet.Packet, now time.Time) {
	km := &packet.CIFKeyMaterialExtension{}
	if c.keys == nil || p.UnmarshalCIF(km) != nil {
		return
	}
	// Senders repeat the request until they get the response, so the keys may be known already.
	if !bytes.Equal(km.Wrap, c.wrappedKeys) {
		if !c.rekeyLimiter.AllowN(now, 1) || c.keys.UnmarshalKM(km, c.server.opts.Passphrase) != nil {
			return
		}
		c.wrappedKeys = km.Wrap
	}
	c.send(packet.PacketHeader{ControlType: packet.CTRLTYPE_USER, SubType: packet.EXTTYPE_KMRSP}, km)
}

// tick delivers the payload that has waited out the connection's latency. An error ends the
// connection.
func (c *conn) tick(now time.Time) error {
	switch {
	case c.disconnected.Load():
		return errDisconnected
	case c.response.Load() == nil: // the timeout does not run while the encoder is being authorized
		c.lastPacketAt = now
		return nil
	case now.Sub(c.lastPacketAt) > peerTimeout:
		return errTimeout
	}
	return c.deliver(c.receiver.tick(now.Sub(c.start)))
}

// deliver queues payload for the session's goroutine without blocking. It returns errQueueFull if
// the session has fallen too far behind.
func (c *conn) deliver(data []byte) error {
	if len(data) == 0 {
		return nil
	}
	if len(c.payload) == maxQueuedBatches || c.queuedBytes.Add(int64(len(data))) > maxQueuedBytes {
		return errQueueFull
	}
	c.payload <- data
	return nil
}

func (c *conn) close(cause error) {
	if wasAccepted := c.response.Load() != nil; wasAccepted {
		_ = c.deliver(c.receiver.drain()) // the connection ends either way
		c.send(packet.PacketHeader{ControlType: packet.CTRLTYPE_SHUTDOWN}, nil)
	}
	c.cause = cause
	close(c.payload)
	c.cancel()
}

// publish passes the connection's media to its session, and closes the session.
func (c *conn) publish(session *limit.Session) {
	// Use a background context, so that audio conversion can finish after the connection ends.
	err := mpegts.Demux(context.Background(), &payloadReader{conn: c, session: session}, session, c.server.opts.Converter)
	departure := broadcast.Expelled
	if rejected, ok := errors.AsType[*mpegts.Error](err); ok {
		c.server.opts.Log.Warn("unusable SRT stream", "error", err, "remote", c.route.remote)
		session.Reject(rejected.Rejection)
	} else if errors.Is(err, broadcast.ErrBitRate) {
		session.Reject(vitals.Rejection{Code: vitals.RejectedBitRate})
	} else if err == nil {
		departure = broadcast.CleanStop
	} else if errors.Is(err, errTimeout) || errors.Is(err, errDisconnected) {
		departure = broadcast.Lost
	}
	session.Close(departure)
}

// payloadReader reads a connection until it ends. If the session ends first, it closes the connection
// and reads the payload that was waiting for its delivery time.
type payloadReader struct {
	conn     *conn
	session  *limit.Session
	rest     []byte
	expelled bool // the session has ended first
}

func (r *payloadReader) Read(p []byte) (int, error) {
	if len(r.rest) == 0 {
		data, err := r.next()
		if err != nil {
			return 0, err
		}
		r.conn.queuedBytes.Add(-int64(len(data)))
		if err := r.session.Received(len(data)); err != nil {
			return 0, err
		}
		r.rest = data
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// next waits for the next batch of payload.
func (r *payloadReader) next() ([]byte, error) {
	if !r.expelled {
		select {
		case data, ok := <-r.conn.payload:
			if !ok {
				return nil, r.conn.cause
			}
			return data, nil
		case <-r.session.Done():
			r.expelled = true
			r.conn.disconnect()
		}
	}
	data, ok := <-r.conn.payload
	if !ok {
		return nil, broadcast.ErrExpelled
	}
	return data, nil
}
