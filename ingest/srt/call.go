package srt

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/datarhei/gosrt/circular"
	"github.com/datarhei/gosrt/crypto"
	"github.com/datarhei/gosrt/packet"

	"shoal/ingest/limit"
)

const (
	// A caller sends each handshake request up to callAttempts times.
	callInterval, callAttempts = 250 * time.Millisecond, 12
	maxStreamIDSize            = 512

	rejectPeer     packet.HandshakeType = 1002
	rejectNotFound packet.HandshakeType = 2404
)

// Errors returned by Call.
var (
	ErrNoStream = errors.New("the SRT listener does not answer, or does not have the stream")
	ErrDenied   = errors.New("the SRT listener refused the passphrase or the stream ID")
)

// CallOptions configures Call. All fields are optional.
type CallOptions struct {
	StreamID, Passphrase string
	Latency              time.Duration
}

// Call requests a stream from the listener that udp is connected to, and takes over the socket. The
// result returns io.EOF when ctx or the connection ends, and must be closed.
//
// gosrt's Dial is not used, because it opens its own socket.
func Call(ctx context.Context, udp *net.UDPConn, o CallOptions) (io.ReadCloser, error) {
	defer udp.Close()
	defer context.AfterFunc(ctx, func() { _ = udp.Close() })()
	// A private Server with this one connection provides the socket loop.
	s := &Server{opts: Options{Passphrase: o.Passphrase}, conns: map[uint32]*conn{}}
	id, remote, start := s.newID(), limit.AddrPort(udp.RemoteAddr()), time.Now()
	firstSequence := s.newID() // any random number will do
	response, keys, err := callHandshake(udp, id, firstSequence, o)
	if err != nil {
		return nil, err
	}
	if s.socket, err = newSocket(udp); err != nil {
		return nil, fmt.Errorf("set up SRT socket: %w", err)
	}
	s.socket.connected = true
	// The type caller names the other end of a conn, which here is the listener.
	listener := caller{addr: remote, id: response.SRTSocketId}
	c := newConn(s, id, listener, route{remote: remote}, response, start)
	c.keys, c.lastPacketAt, s.conns[id] = keys, time.Now(), c
	// A conn ignores packets until it has stored a handshake response. A caller sends none, so store
	// an empty one.
	c.response.Store(new([]byte))
	running, stop := context.WithCancel(ctx)
	c.cancel = stop
	r := &callReader{conn: c, done: make(chan struct{})}
	go func() {
		defer close(r.done)
		_ = s.Run(running)
	}()
	return r, nil
}

// callHandshake sends the caller's two requests, induction and conclusion (draft-sharabayko-srt-01,
// section 4.3.1), and returns the response to the second. keys is nil without a passphrase.
func callHandshake(udp *net.UDPConn, id, sequence uint32, o CallOptions) (response *packet.CIFHandshake, keys crypto.Crypto, err error) {
	if len(o.StreamID) > maxStreamIDSize {
		return nil, nil, fmt.Errorf("the SRT stream ID is longer than %d bytes", maxStreamIDSize)
	}
	// The first request (induction) always claims version 4. The reply has the listener's real
	// version.
	hs := &packet.CIFHandshake{
		IsRequest: true, Version: 4, HandshakeType: packet.HSTYPE_INDUCTION, SRTSocketId: id,
		InitialPacketSequenceNumber: circular.New(sequence, packet.MAX_SEQUENCENUMBER),
		MaxTransmissionUnitSize:     maxDatagramSize, MaxFlowWindowSize: receiveWindow,
	}
	hs.PeerIP.FromNetAddr(udp.RemoteAddr())
	if response, err = exchange(udp, hs); err != nil {
		return nil, nil, err
	}
	if response.Version != handshakeVersion {
		return nil, nil, errors.New("SRT 1.3 or later is required")
	}
	hs.Version, hs.HandshakeType, hs.SynCookie = handshakeVersion, packet.HSTYPE_CONCLUSION, response.SynCookie
	// The extensions are HS (SRT's options), SID (the stream ID) and KM (the key material).
	const noSendDelay = 0 // this side only receives
	hs.HasHS, hs.SRTHS = true, liveExtension(min(max(o.Latency, minLatency), maxLatency), noSendDelay)
	hs.HasSID, hs.StreamId = true, o.StreamID
	if o.Passphrase != "" {
		hs.HasKM, hs.SRTKM = true, &packet.CIFKeyMaterialExtension{}
		// The listener advertises its key length in units of 8 bytes. Without one, use AES-128.
		keys, err = crypto.New(max(16, 8*int(response.EncryptionField)))
		if err == nil {
			err = keys.MarshalKM(hs.SRTKM, o.Passphrase, packet.EvenKeyEncrypted)
		}
		if err != nil {
			return nil, nil, fmt.Errorf("create SRT keys: %w", err)
		}
	}
	response, err = exchange(udp, hs)
	if err != nil {
		return nil, nil, err
	}
	// Both sides must use encryption, or neither.
	if response.HasKM != hs.HasKM {
		return nil, nil, ErrDenied
	}
	// A listener that does not enforce encryption accepts a wrong passphrase, and reports it here.
	if response.HasKM && response.SRTKM.Error != 0 {
		return nil, nil, ErrDenied
	}
	return response, keys, nil
}

// exchange repeats a handshake request until the listener answers it.
func exchange(udp *net.UDPConn, request *packet.CIFHandshake) (*packet.CIFHandshake, error) {
	datagram := make([]byte, maxDatagramSize)
	for range callAttempts {
		_ = udp.SetDeadline(time.Now().Add(callInterval))
		const unknownSocketID = 0 // a listener assigns its ID only in the last response
		_, err := udp.Write(handshakePacket(unknownSocketID, request))
		// Read until the answer arrives or the deadline passes.
		for n := 0; err == nil; {
			n, err = udp.Read(datagram)
			switch response := parseHandshake(datagram[:n]); {
			case response == nil:
			case response.HandshakeType == request.HandshakeType:
				return response, nil
			case response.HandshakeType.IsRejection():
				return nil, rejectionError(response.HandshakeType)
			}
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			break
		}
	}
	return nil, ErrNoStream
}

// parseHandshake returns nil unless the datagram is a valid handshake.
func parseHandshake(datagram []byte) *packet.CIFHandshake {
	if len(datagram) < headerSize {
		return nil
	}
	p, err := packet.NewPacketFromData(nil, datagram)
	if err != nil {
		return nil
	}
	defer p.Decommission()
	hs := &packet.CIFHandshake{}
	if h := p.Header(); !h.IsControlPacket || h.ControlType != packet.CTRLTYPE_HANDSHAKE || p.UnmarshalCIF(hs) != nil {
		return nil
	}
	return hs
}

func rejectionError(reason packet.HandshakeType) error {
	switch reason {
	case rejectPeer, rejectNotFound:
		return ErrNoStream
	case rejectBadSecret, rejectUnsecure, rejectBadRequest, rejectUnauthorized, rejectForbidden:
		return ErrDenied
	case rejectBadMode:
		return errors.New("the SRT listener receives streams but does not send them")
	}
	return fmt.Errorf("the SRT listener refused the connection (reason %d)", uint32(reason))
}

// callReader reads the payload of a connection that Call has made.
type callReader struct {
	conn *conn
	done chan struct{} // closed when the socket loop has ended
	rest []byte
}

func (r *callReader) Read(p []byte) (int, error) {
	if len(r.rest) == 0 {
		r.rest = <-r.conn.payload
		if r.rest == nil { // the channel is closed
			return 0, io.EOF
		}
		r.conn.queuedBytes.Add(-int64(len(r.rest)))
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

func (r *callReader) Close() error {
	r.conn.cancel()
	<-r.done
	return r.conn.server.Close()
}
