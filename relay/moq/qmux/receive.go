package qmux

import (
	"cmp"
	"fmt"
	"io"
	"net"

	"github.com/gorilla/websocket"
)

// read processes the client's records until the connection fails. A record is one WebSocket message,
// and holds QUIC frames.
func (c *Conn) read() error {
	for {
		kind, r, err := c.ws.NextReader()
		if err != nil {
			return err
		}
		record, err := io.ReadAll(io.LimitReader(r, MaxRecordSize+1))
		if err != nil {
			return err
		}
		if kind != websocket.BinaryMessage || len(record) > MaxRecordSize {
			return fmt.Errorf("%w: expected a binary message of at most %d bytes", ErrProtocol, MaxRecordSize)
		}
		reply, err := c.receive(record)
		if err != nil {
			return err
		}
		c.send(reply)
	}
}

// receive applies the frames of a record and returns the encoded frames to send in reply.
func (c *Conn) receive(record []byte) (reply []byte, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.notify()
	p := parser{rest: record}
	for len(p.rest) > 0 && err == nil {
		f := p.frame()
		if p.err != nil {
			return nil, p.err
		}
		switch f.kind {
		case frameParameters:
			err = c.setParameters(f.data)
		case frameMaxData: // raises the total bytes that this server may send
			c.maxSent = max(c.maxSent, f.value)
		case frameMaxStreamsUni: // raises the total unidirectional streams that this server may open
			c.maxOpened = max(c.maxOpened, f.value)
		case framePing:
			reply = append(reply, encode(framePong, f.value)...)
		case frameConnectionClose, frameApplicationClose:
			err = net.ErrClosed
		case frameStream, frameResetStream, frameStopSending, frameMaxStreamData:
			err = c.openUpTo(f.stream)
			// If openUpTo has failed, the stream does not exist, so its error is not overwritten.
			if s := c.streams[f.stream]; s != nil {
				err = s.receive(f)
				reply = append(reply, s.retire()...) // nothing unless both sides of the stream have ended
			}
		}
	}
	return reply, err
}

// setParameters applies the client's transport parameters, and ignores unknown parameters.
func (c *Conn) setParameters(b []byte) error {
	limits := map[uint64]*uint64{
		paramMaxData: &c.maxSent, paramMaxStreamsUni: &c.maxOpened,
		paramWindowBidiLocal: &c.bidiWindow, paramWindowUni: &c.uniWindow,
	}
	p := parser{rest: b}
	for len(p.rest) > 0 {
		limit := limits[p.number()] // nil for an unknown parameter
		value := parser{rest: p.bytes()}
		if limit != nil {
			*limit = max(*limit, value.number())
		}
		if err := cmp.Or(p.err, value.err); err != nil {
			return err
		}
	}
	return nil
}

// openUpTo opens a client's bidirectional stream and all such streams with lower numbers (RFC 9000,
// section 3.2). It does nothing for other types of streams.
func (c *Conn) openUpTo(id uint64) error {
	// The low two bits of a stream ID are the stream's type, and the other bits are its number.
	if id&3 != clientBidi {
		return nil
	}
	// c.accepted counts the streams that the client has opened so far, and c.maxAccepted is its limit.
	if id>>2 >= c.maxAccepted {
		return fmt.Errorf("%w: more than %d open streams", ErrProtocol, maxStreams)
	}
	for ; c.accepted <= id>>2; c.accepted++ {
		s := &Stream{conn: c, id: c.accepted << 2, maxSent: c.bidiWindow, maxRead: receiveWindow}
		c.streams[s.id] = s
		c.incoming = append(c.incoming, s)
	}
	return nil
}

// receive applies a frame that is addressed to the stream. The caller holds conn.mu.
func (s *Stream) receive(f frame) error {
	switch {
	case f.kind == frameMaxStreamData:
		s.maxSent = max(s.maxSent, f.value)
	case f.kind == frameStopSending:
		s.stopped = true
	case s.readErr != nil: // the receiving side has ended, so the frame is ignored
	case f.kind == frameResetStream:
		s.unread, s.readErr = nil, errReset
	case s.readBytes+uint64(len(s.unread)+len(f.data)) > s.maxRead:
		return fmt.Errorf("%w: flow control limit exceeded", ErrProtocol)
	default:
		s.unread = append(s.unread, f.data...)
		if f.fin {
			s.readErr = io.EOF
		}
	}
	return nil
}
