package srt

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"time"

	"github.com/datarhei/gosrt/crypto"
	"github.com/datarhei/gosrt/packet"

	"shoal/ingest/limit"
	"shoal/internal/live/broadcast"
)

const (
	handshakeVersion = 5
	handshakeMagic   = 0x4a17
	// srtVersion is the libsrt release whose behavior the server matches.
	srtVersion = 0x010401
	// The encoder chooses the latency between these bounds. The lower bound leaves time for several
	// retransmissions on a typical Internet path.
	minLatency, maxLatency = 200 * time.Millisecond, 5 * time.Second
)

// Rejection reasons take the place of the handshake type. Values from 2000 up are libsrt's extended
// reasons: 2000 plus an HTTP status. Callers subtract 1000, so 2401 is reported as 1401.
const (
	rejectVersion      packet.HandshakeType = 1008
	rejectBadSecret    packet.HandshakeType = 1010
	rejectUnsecure     packet.HandshakeType = 1011
	rejectCongestion   packet.HandshakeType = 1013
	rejectBadRequest   packet.HandshakeType = 2400
	rejectUnauthorized packet.HandshakeType = 2401
	rejectOverload     packet.HandshakeType = 2402
	rejectForbidden    packet.HandshakeType = 2403
	rejectBadMode      packet.HandshakeType = 2405
	rejectConflict     packet.HandshakeType = 2409
	rejectInternal     packet.HandshakeType = 2500
	rejectDown         packet.HandshakeType = 2503
)

// handshake handles the caller's two requests (section 4.3.1). The server keeps no state until the
// caller has echoed the server's cookie, which proves that the caller's address is genuine.
func (s *Server) handshake(ctx context.Context, p packet.Packet, from route, now time.Time) {
	defer p.Decommission()
	hs := &packet.CIFHandshake{}
	if p.UnmarshalCIF(hs) != nil {
		return
	}
	hs.PeerIP.FromNetIP(from.remote.Addr().AsSlice())
	client := caller{from.remote, hs.SRTSocketId}
	switch existing := s.callers[client]; {
	// Answer the first request with the server's version and a cookie.
	case hs.HandshakeType == packet.HSTYPE_INDUCTION:
		hs.Version, hs.EncryptionField, hs.ExtensionField = handshakeVersion, 0, handshakeMagic
		hs.SynCookie = s.cookies.Get(from.remote.String())
		s.socket.send(from, handshakePacket(client.id, hs))
	// Ignore anything but a second request with the right cookie.
	case hs.HandshakeType != packet.HSTYPE_CONCLUSION || !s.cookies.Verify(hs.SynCookie, from.remote.String()):
	case existing != nil:
		if response := existing.response.Load(); response != nil { // the first response was lost
			s.socket.send(from, *response)
		}
	default:
		s.admit(ctx, hs, client, from, now)
	}
}

// admit registers a caller's connection, and starts the goroutine that authorizes and publishes it.
func (s *Server) admit(ctx context.Context, hs *packet.CIFHandshake, client caller, from route, now time.Time) {
	c := newConn(s, s.newID(), client, from, hs, now)
	ctx, c.cancel = context.WithCancel(ctx)
	peer, err := s.opts.Limiter.Admit(from.remote, c.disconnect)
	if err != nil {
		c.cancel()
		c.reject(hs, rejectOverload)
		return
	}
	s.conns[c.id], s.callers[client] = c, c
	s.sessions.Go(func() {
		defer peer.Release()
		defer c.disconnect()
		if session, reason := c.authorize(ctx, peer, hs); session == nil {
			c.reject(hs, reason)
		} else {
			c.accept(hs)
			c.publish(session)
		}
	})
}

// newID returns an unused socket ID that is hard to guess. libsrt reserves the top two bits.
func (s *Server) newID() uint32 {
	for {
		var b [4]byte
		_, _ = rand.Read(b[:])
		if id := binary.BigEndian.Uint32(b[:]) >> 2; id != 0 && s.conns[id] == nil {
			return id
		}
	}
}

// authorize returns a session, or the reason to send to the caller.
func (c *conn) authorize(ctx context.Context, peer *limit.Peer, hs *packet.CIFHandshake) (*limit.Session, packet.HandshakeType) {
	refuse := func(code packet.HandshakeType, label string, err error) (*limit.Session, packet.HandshakeType) {
		peer.Refuse(label, err)
		return nil, code
	}
	// In the handshake, HS is the extension with SRT's options, and KM is the encryption key
	// material.
	passphrase := c.server.opts.Passphrase
	key, err := streamKey(hs.StreamId)
	switch {
	case hs.Version != handshakeVersion || !hs.HasHS:
		return refuse(rejectVersion, "protocol", errors.New("SRT 1.3 or later is required"))
	case hs.SRTHS.SRTFlags.STREAM || hs.HasCongestionCtl && hs.CongestionCtl != "live":
		return refuse(rejectCongestion, "protocol", errors.New("the transmission type must be live"))
	case errors.Is(err, errPlayback):
		return refuse(rejectBadMode, "protocol", err)
	case err != nil:
		return refuse(rejectBadRequest, "unknown_key", err)
	case hs.HasKM && passphrase == "":
		return refuse(rejectUnsecure, "passphrase", errors.New("the encoder has a passphrase, but srt_passphrase is not set"))
	case !hs.HasKM && passphrase != "":
		return refuse(rejectUnsecure, "passphrase", errors.New("the encoder has no passphrase"))
	case hs.HasKM:
		// Each guess costs a key derivation, so guesses are throttled like wrong stream keys.
		verifyErr := peer.Verify(ctx, func(context.Context) error { return c.decryptKeys(hs, passphrase) })
		if verifyErr != nil {
			if ctx.Err() != nil { // evicted or stopping before the check
				return nil, rejectOverload
			}
			return nil, rejectBadSecret
		}
	}
	session, err := peer.Open(ctx, broadcast.Request{Key: key})
	if err != nil {
		return nil, openRejection(err)
	}
	return session, 0
}

// decryptKeys sets c.keys from the caller's key material. It returns limit.ErrPassphrase if the
// material is invalid or was encrypted with another passphrase.
func (c *conn) decryptKeys(hs *packet.CIFHandshake, passphrase string) (err error) {
	c.keys, err = crypto.New(int(hs.SRTKM.KLen))
	if err != nil {
		return limit.ErrPassphrase
	}
	if c.keys.UnmarshalKM(hs.SRTKM, passphrase) != nil {
		return limit.ErrPassphrase
	}
	return nil
}

// openRejection returns the reason to send to a caller whose session could not be opened.
func openRejection(err error) packet.HandshakeType {
	_, refused := errors.AsType[*broadcast.Refusal](err)
	switch {
	case errors.Is(err, broadcast.ErrUnknownKey):
		return rejectUnauthorized
	case errors.Is(err, broadcast.ErrKeyInUse):
		return rejectConflict
	case errors.Is(err, broadcast.ErrStopping):
		return rejectDown
	case refused:
		return rejectForbidden
	}
	return rejectInternal
}

// latencyOf returns the latency that the sender asks for, within minLatency and maxLatency. TSBPD
// (timestamp-based packet delivery) is SRT's name for holding each packet that long.
func latencyOf(hs *packet.CIFHandshake) time.Duration {
	if !hs.HasHS {
		return minLatency
	}
	return min(max(time.Duration(hs.SRTHS.SendTSBPDDelay)*time.Millisecond, minLatency), maxLatency)
}

// responseTo returns a response with the request's fixed fields. It has none of the request's
// extensions, because repeating one would tell the caller that the server supports it.
func responseTo(request *packet.CIFHandshake) *packet.CIFHandshake {
	return &packet.CIFHandshake{
		Version:                     request.Version,
		EncryptionField:             request.EncryptionField,
		InitialPacketSequenceNumber: request.InitialPacketSequenceNumber,
		MaxTransmissionUnitSize:     request.MaxTransmissionUnitSize,
		MaxFlowWindowSize:           request.MaxFlowWindowSize,
		HandshakeType:               request.HandshakeType,
		SRTSocketId:                 request.SRTSocketId,
		SynCookie:                   request.SynCookie,
		PeerIP:                      request.PeerIP,
	}
}

// accept sends the response that opens the connection.
func (c *conn) accept(request *packet.CIFHandshake) {
	hs := responseTo(request)
	hs.SRTSocketId = c.id
	hs.SynCookie = 0
	hs.MaxTransmissionUnitSize = min(hs.MaxTransmissionUnitSize, maxDatagramSize)
	hs.MaxFlowWindowSize = receiveWindow
	hs.HasHS, hs.SRTHS = true, liveExtension(latencyOf(request), request.SRTHS.RecvTSBPDDelay)
	hs.HasKM, hs.SRTKM = request.HasKM, request.SRTKM
	response := handshakePacket(c.caller.id, hs)
	c.response.Store(&response)
	c.server.socket.send(c.route, response)
}

// liveExtension describes a receiver in live mode. latency applies to the media that it receives,
// and sendDelay, in milliseconds, to the unused opposite direction.
func liveExtension(latency time.Duration, sendDelay uint16) *packet.CIFHandshakeExtension {
	return &packet.CIFHandshakeExtension{
		SRTVersion: srtVersion, RecvTSBPDDelay: uint16(latency.Milliseconds()), SendTSBPDDelay: sendDelay,
		SRTFlags: packet.CIFHandshakeExtensionFlags{
			TSBPDSND: true, TSBPDRCV: true, CRYPT: true, TLPKTDROP: true, PERIODICNAK: true, REXMITFLG: true,
		},
	}
}

func (c *conn) reject(request *packet.CIFHandshake, reason packet.HandshakeType) {
	hs := responseTo(request)
	hs.HandshakeType = reason
	c.server.socket.send(c.route, handshakePacket(c.caller.id, hs))
}

func handshakePacket(socketID uint32, hs *packet.CIFHandshake) []byte {
	return encodeControl(packet.PacketHeader{ControlType: packet.CTRLTYPE_HANDSHAKE, DestinationSocketId: socketID}, hs)
}
