package rtmp

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"io"

	"shoal/ingest/guard"
	"shoal/internal/media/amf0"
)

// builtinRTMP is a minimal RTMP implementation for platforms on which go-rtmp does not compile.
// Package guard filters the client's data first, and delivers only commands, each in one chunk with
// a full header and with correctly typed arguments. One goroutine per connection both reads and
// writes.
type builtinRTMP struct{}

func (builtinRTMP) start(rw io.ReadWriteCloser, h handler) {
	go func() {
		_ = (&builtinConn{rw: rw, handler: h}).run() // the handler and the guard record the cause
		h.onClose()
		_ = rw.Close()
	}()
}

// Message types and chunk stream IDs (RTMP 1.0, sections 5.4 and 7.1).
const (
	typeUserControl   = 4
	typeWindowAckSize = 5
	typePeerBandwidth = 6
	typeCommand       = 20

	protocolChunkStream = 2
	commandChunkStream  = 3
)

const (
	handshakeBlockSize = 1536 // size of C1, C2, S1 and S2, in bytes
	// ackWindow is the advertised acknowledgement window and peer bandwidth. It is not enforced.
	ackWindow = 2_500_000
)

// builtinConn is the state of one connection served by builtinRTMP.
type builtinConn struct {
	rw          io.ReadWriteCloser
	handler     handler
	streamCount int // message streams created
}

func (b *builtinConn) run() error {
	if err := b.handshake(); err != nil {
		return fmt.Errorf("handshake: %w", err)
	}
	for {
		if err := b.serveCommand(); err != nil {
			return err
		}
	}
}

// handshake performs the simple handshake (RTMP 1.0, section 5.2). It does not verify the client's
// echo, because the echo proves nothing over TCP and some encoders omit it.
func (b *builtinConn) handshake() error {
	var c0c1 [1 + handshakeBlockSize]byte
	if _, err := io.ReadFull(b.rw, c0c1[:]); err != nil {
		return err
	}
	var s0s1s2 [1 + 2*handshakeBlockSize]byte
	s0s1s2[0] = 3 // the RTMP version
	// The random bytes follow four bytes of time and four zeros. Read never fails.
	_, _ = rand.Read(s0s1s2[1+8 : 1+handshakeBlockSize])
	copy(s0s1s2[1+handshakeBlockSize:], c0c1[1:])
	if _, err := b.rw.Write(s0s1s2[:]); err != nil {
		return err
	}
	// Read and discard C2, the client's echo.
	_, err := io.ReadFull(b.rw, c0c1[:handshakeBlockSize])
	return err
}

// serveCommand reads a command and answers it.
func (b *builtinConn) serveCommand() error {
	// A full chunk header has the length in bytes 4 to 6, the type in byte 7 and then the stream
	// ID.
	var head [12]byte
	if _, err := io.ReadFull(b.rw, head[:]); err != nil {
		return err
	}
	body := make([]byte, int(head[4])<<16|int(head[5])<<8|int(head[6]))
	if _, err := io.ReadFull(b.rw, body); err != nil {
		return err
	}
	if head[7] != typeCommand { // the guard's only other message is Set Chunk Size, which needs no reply
		return nil
	}
	values, err := amf0.Decode(body)
	if err != nil {
		return fmt.Errorf("read command: %w", err)
	}
	if len(values) < 3 {
		return fmt.Errorf("command has only %d values", len(values))
	}
	transaction := values[1]
	switch values[0] {
	case "connect":
		o, _ := values[2].(amf0.Object)
		if err := b.handler.connect(o.String("app"), o.String("flashVer")); err != nil {
			return err
		}
		return b.replyConnect()
	case "createStream":
		b.streamCount++
		if b.streamCount >= maxStreams {
			return b.sendCommand(0, "_error", transaction, nil, nil)
		}
		return b.sendCommand(0, "_result", transaction, nil, float64(b.streamCount))
	case "publish":
		var name string
		if len(values) > 3 {
			name, _ = values[3].(string)
		}
		if err := b.handler.publish(name); err != nil {
			return err
		}
		stream := binary.LittleEndian.Uint32(head[8:])
		return b.sendCommand(stream, "onStatus", 0.0, nil, successInfo("NetStream.Publish.Start", "Publishing."))
	case "FCUnpublish", "deleteStream", "closeStream":
		b.handler.onUnpublish()
	}
	return nil
}

// replyConnect answers connect (RTMP 1.0, section 7.2.1.1).
func (b *builtinConn) replyConnect() error {
	window := binary.BigEndian.AppendUint32(nil, ackWindow)
	control := bytes.Join([][]byte{
		guard.Chunked(protocolChunkStream, typeWindowAckSize, 0, window),
		guard.Chunked(protocolChunkStream, typePeerBandwidth, 0, append(window, 2)), // 2 is the limit type "dynamic"
		// Stream Begin for stream 0
		guard.Chunked(protocolChunkStream, typeUserControl, 0, make([]byte, 6)),
	}, nil)
	if _, err := b.rw.Write(control); err != nil {
		return err
	}
	return b.sendCommand(0, connectResult()...)
}

func successInfo(code, description string) amf0.Object {
	return amf0.Object{
		{Name: "level", Value: "status"},
		{Name: "code", Value: code},
		{Name: "description", Value: description},
	}
}

// sendCommand sends a command on a message stream. Stream 0 is for commands about the connection.
// The values are the name, the transaction ID, the command object and any arguments.
func (b *builtinConn) sendCommand(stream uint32, values ...any) error {
	_, err := b.rw.Write(guard.Chunked(commandChunkStream, typeCommand, stream, amf0.Append(nil, values...)))
	return err
}
