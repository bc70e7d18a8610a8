package srt

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/datarhei/gosrt/circular"
	"github.com/datarhei/gosrt/crypto"
	"github.com/datarhei/gosrt/packet"

	"shoal/ingest"
	"shoal/ingest/limit"
	"shoal/ingest/mpegts"
	"shoal/internal/live/broadcast"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

const passphrase = "correct-horse-battery"

// recorder is a session that keeps its media.
type recorder struct {
	frames    [][]byte
	departure broadcast.DisconnectReason
	closed    chan<- *recorder
}

func (*recorder) Announce(ingest.Announcement)         {}
func (*recorder) Done() <-chan struct{}                { return nil }
func (r *recorder) Close(d broadcast.DisconnectReason) { r.departure = d; r.closed <- r }
func (r *recorder) Packet(p ingest.Packet) error       { r.frames = append(r.frames, p.Data); return nil }

func listenUDP(tb testing.TB, ip net.IP) *net.UDPConn {
	tb.Helper()
	udp, err := net.ListenUDP("udp", &net.UDPAddr{IP: ip})
	assert.NoError(tb, err)
	tb.Cleanup(func() { _ = udp.Close() })
	return udp
}

func newServer(tb testing.TB, udp *net.UDPConn, passphrase string) (*Server, <-chan *recorder) {
	tb.Helper()
	closed := make(chan *recorder, 8)
	open := func(_ context.Context, r broadcast.Request) (ingest.Session, error) {
		switch r.Key {
		case "key":
			return &recorder{closed: closed}, nil
		case "busy":
			return nil, broadcast.ErrKeyInUse
		}
		return nil, broadcast.ErrUnknownKey
	}
	log := slog.New(slog.DiscardHandler)
	s, err := New(udp, Options{Passphrase: passphrase, Log: log, Limiter: limit.New("srt", limit.DefaultConfig(), open, log, nil)})
	assert.NoError(tb, err)
	tb.Cleanup(func() { _ = s.Close() })
	return s, closed
}

func serve(t *testing.T, passphrase string) (netip.AddrPort, <-chan *recorder) {
	udp := listenUDP(t, net.IPv4(127, 0, 0, 1))
	s, closed := newServer(t, udp, passphrase)
	done := make(chan error)
	go func() { done <- s.Run(t.Context()) }()
	t.Cleanup(func() {
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return limit.AddrPort(udp.LocalAddr()), closed
}

func ffmpeg(t *testing.T, stdin []byte, args string) ([]byte, error) {
	cmd := testenv.Command(t, "ffmpeg", strings.Fields("-v error "+args)...)
	var stderr bytes.Buffer
	cmd.Stdin, cmd.Stderr = bytes.NewReader(stdin), &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("ffmpeg: %w: %s", err, &stderr)
	}
	return out, nil
}

// makeClip returns MPEG-TS and the frames in it.
func makeClip(t *testing.T, seconds int) (clip []byte, frames [][]byte) {
	clip, err := ffmpeg(t, nil, fmt.Sprintf("-f lavfi -i testsrc2=s=160x90:r=25:d=%d -c:v libx264 -preset ultrafast -g 25 -qp 10 -f mpegts -", seconds))
	var r recorder
	err = errors.Join(err, mpegts.Demux(t.Context(), bytes.NewReader(clip), &r, nil))
	assert.NoError(t, err)
	return clip, r.frames
}

// publish sends a clip with libsrt. The latency is long, so that a busy machine causes no loss.
func publish(t *testing.T, clip []byte, to netip.AddrPort, query string) {
	t.Helper()
	url := fmt.Sprintf("srt://%s?latency=4000000&connect_timeout=30000&linger=5&%s", to, query)
	_, err := ffmpeg(t, clip, "-re -f mpegts -i - -c copy -f mpegts "+url)
	assert.NoError(t, err)
}

// The clip is shorter than the latency, so all of it is still queued when the sender closes.
func TestEncryptedWithKeyChanges(t *testing.T) {
	t.Parallel()
	clip, want := makeClip(t, 2)
	addr, closed := serve(t, passphrase)
	publish(t, clip, addr, "streamid=key&pbkeylen=32&kmrefreshrate=60&kmpreannounce=20&passphrase="+passphrase)
	if r := <-closed; r.departure != broadcast.CleanStop || !slices.EqualFunc(r.frames, want, bytes.Equal) {
		t.Errorf("got %d frames and departure %v, want %d unchanged frames and a clean stop", len(r.frames), r.departure, len(want))
	}
}

// lossyRelay drops 5 % of the datagrams in each direction, and the first response that accepts a
// caller. It spares the shutdown packet, which is never repeated.
func lossyRelay(t *testing.T, server netip.AddrPort) (addr netip.AddrPort, droppedData *atomic.Int64) {
	udp, seed := listenUDP(t, net.IPv4(127, 0, 0, 1)), testenv.Seed(t, 1)
	droppedData = new(atomic.Int64)
	go func() {
		data, other := rand.New(rand.NewPCG(seed, 1)), rand.New(rand.NewPCG(seed, 2))
		var client netip.AddrPort
		accepted := false
		for buf := make([]byte, maxDatagramSize); ; {
			n, from, err := udp.ReadFromUDPAddrPort(buf)
			if err != nil {
				return
			}
			to := client
			if from != server {
				client, to = from, server
			}
			switch isData, kind := buf[0]&0x80 == 0, packet.CtrlType(buf[1]); {
			case isData && data.IntN(20) == 0:
				droppedData.Add(1)
			case !isData && kind == packet.CTRLTYPE_HANDSHAKE && from == server && buf[headerSize+20] == 0xff && !accepted:
				accepted = true
			case !isData && kind != packet.CTRLTYPE_SHUTDOWN && other.IntN(20) == 0:
			default:
				_, _ = udp.WriteToUDPAddrPort(buf[:n], to)
			}
		}
	}()
	return limit.AddrPort(udp.LocalAddr()), droppedData
}

func TestFivePercentLoss(t *testing.T) {
	t.Parallel()
	clip, want := makeClip(t, testenv.Scale(4, 120))
	server, closed := serve(t, "")
	relay, dropped := lossyRelay(t, server)
	publish(t, clip, relay, "streamid=#!::r=key,m=publish")
	// A loss shows only when a later packet arrives, so the last frames cannot be recovered.
	got := (<-closed).frames
	if len(got) < len(want)-2 || len(got) > len(want) || !slices.EqualFunc(got, want[:len(got)], bytes.Equal) || dropped.Load() < 5 {
		t.Errorf("the frames differ from those sent")
	}
	t.Logf("%d of %d frames arrived although %d data packets were dropped", len(got), len(want), dropped.Load())
}

func conclusion(streamID string, cookie uint32) *packet.CIFHandshake {
	return &packet.CIFHandshake{
		IsRequest: true, Version: handshakeVersion, HandshakeType: packet.HSTYPE_CONCLUSION, SRTSocketId: 1, SynCookie: cookie,
		HasHS: true, SRTHS: &packet.CIFHandshakeExtension{}, HasSID: true, StreamId: streamID,
	}
}

// call performs a handshake and returns the server's second response.
func call(t *testing.T, server netip.AddrPort, hs *packet.CIFHandshake) packet.CIFHandshake {
	t.Helper()
	udp := listenUDP(t, net.IPv4(127, 0, 0, 1))
	exchange := func(request *packet.CIFHandshake) (response packet.CIFHandshake) {
		buf := make([]byte, maxDatagramSize)
		_, err := udp.WriteToUDPAddrPort(handshakePacket(0, request), server)
		n, readErr := udp.Read(buf)
		assert.NoError(t, errors.Join(err, readErr, response.Unmarshal(buf[headerSize:max(n, headerSize)])))
		return response
	}
	hs.SynCookie = exchange(&packet.CIFHandshake{Version: 4, HandshakeType: packet.HSTYPE_INDUCTION}).SynCookie
	return exchange(hs)
}

func TestRejections(t *testing.T) {
	t.Parallel()
	plain, _ := serve(t, "")
	encrypted, _ := serve(t, passphrase)
	for _, tc := range []struct {
		server           netip.AddrPort
		streamID, secret string
		want             packet.HandshakeType
	}{
		{plain, "key", "", packet.HSTYPE_CONCLUSION},
		{plain, "wrong", "", rejectUnauthorized},
		{plain, "busy", "", rejectConflict},
		{plain, "", "", rejectBadRequest},
		{plain, "read:key", "", rejectBadMode},
		{plain, "key", passphrase, rejectUnsecure},
		{encrypted, "key", "", rejectUnsecure},
		{encrypted, "key", "another passphrase", rejectBadSecret},
		{encrypted, "key", passphrase, packet.HSTYPE_CONCLUSION},
	} {
		hs := conclusion(tc.streamID, 0)
		if tc.secret != "" {
			keys, _ := crypto.New(16)
			hs.HasKM, hs.SRTKM = true, &packet.CIFKeyMaterialExtension{}
			_ = keys.MarshalKM(hs.SRTKM, tc.secret, packet.EvenKeyEncrypted)
		}
		if got := call(t, tc.server, hs).HandshakeType; got != tc.want {
			t.Errorf("stream ID %q, passphrase %q: got %d, want %d", tc.streamID, tc.secret, got, tc.want)
		}
	}
}

// An encoder that sees its packet filter in the response sends parity packets among the media.
func TestPacketFilterIsNotConfirmed(t *testing.T) {
	t.Parallel()
	server, _ := serve(t, "")
	for streamID, want := range map[string]packet.HandshakeType{"key": packet.HSTYPE_CONCLUSION, "wrong": rejectUnauthorized} {
		request := conclusion(streamID, 0)
		request.HasFilter = true
		request.PacketFilter = "fec,cols:10"
		response := call(t, server, request)
		if response.HandshakeType != want || response.HasFilter {
			t.Errorf("stream ID %q: got %v with filter %q, want %v without one",
				streamID, response.HandshakeType, response.PacketFilter, want)
		}
	}
}

// A libsrt listener with enforcedencryption=false accepts a wrong passphrase, and reports it in place
// of the key material.
func TestCallWithUnenforcedPassphrase(t *testing.T) {
	t.Parallel()
	listener := listenUDP(t, net.IPv4(127, 0, 0, 1))
	go func() {
		datagram := make([]byte, maxDatagramSize)
		for {
			n, from, err := listener.ReadFromUDPAddrPort(datagram)
			if err != nil {
				return
			}
			hs := parseHandshake(datagram[:n])
			hs.Version = handshakeVersion
			hs.SRTKM = &packet.CIFKeyMaterialExtension{Error: packet.KM_BADSECRET}
			_, _ = listener.WriteToUDPAddrPort(handshakePacket(hs.SRTSocketId, hs), from)
		}
	}()
	udp, err := net.DialUDP("udp", nil, listener.LocalAddr().(*net.UDPAddr))
	assert.NoError(t, err)
	defer udp.Close()
	const id, sequence = 1, 1
	_, _, err = callHandshake(udp, id, sequence, CallOptions{Passphrase: passphrase})
	if !errors.Is(err, ErrDenied) {
		t.Errorf("got %v, want %v", err, ErrDenied)
	}
}

func TestStreamKey(t *testing.T) {
	for _, id := range []string{
		"KEY", " KEY\n", "publish:KEY", "publish:live/KEY", "live/KEY", "#!::r=KEY,m=publish", "#!::m=publish, r=live/KEY,u=me",
		"#!::r=KEY", "#!::bmd_uuid=0-1,bmd_name=Hall,u=KEY", "#!::u=me,r=KEY", "%23!::r%3DKEY%2Cm%3Dpublish",
	} {
		if key, err := streamKey(id); key != "KEY" || err != nil {
			t.Errorf("%q: got %q, %v", id, key, err)
		}
	}
	for id, want := range map[string]error{"": errNoKey, "#!::m=publish": errNoKey, "read:KEY": errPlayback, "#!::r=KEY,m=request": errPlayback} {
		if _, err := streamKey(id); !errors.Is(err, want) {
			t.Errorf("%q: got %v, want %v", id, err, want)
		}
	}
}

// Over three hours the sender's clock falls five latencies behind, and its timestamps wrap twice.
func TestClockDrift(t *testing.T) {
	first := circular.New(packet.MAX_SEQUENCENUMBER-10, packet.MAX_SEQUENCENUMBER)
	r := newReceiver(first, minLatency, func(packet.PacketHeader, packet.CIF) {})
	next := first
	for now := time.Second; now < 3*time.Hour; now += 10 * time.Second {
		push := func(i uint32, at time.Duration) {
			p := packet.NewPacket(nil)
			p.Header().PacketSequenceNumber, p.Header().Timestamp = next.Add(i), uint32(microseconds(now-now/10_000))
			p.SetData([]byte{byte(i)})
			r.push(p, at)
		}
		push(1, now)
		early := r.tick(now + minLatency - readInterval)
		push(0, now+minLatency-readInterval) // retransmitted just in time
		if due := r.tick(now + minLatency); len(early) > 0 || !bytes.Equal(due, []byte{0, 1}) {
			t.Fatalf("after %v: delivered %v early and %v on time", now, early, due)
		}
		next = next.Add(2)
	}
}

// During an outage, a sender at a high bit rate gives up more packets than the window holds.
func TestDeliveryResumesAfterLongGap(t *testing.T) {
	first := circular.New(1, packet.MAX_SEQUENCENUMBER)
	r := newReceiver(first, minLatency, func(packet.PacketHeader, packet.CIF) {})
	for i := range uint32(3) {
		now := time.Duration(i+1) * 4 * time.Second
		p := packet.NewPacket(nil)
		p.Header().PacketSequenceNumber = first.Add(i * 2 * receiveWindow)
		p.Header().Timestamp = uint32(microseconds(now))
		p.SetData([]byte{byte(i)})
		r.push(p, now)
		if got := r.tick(now + minLatency); !bytes.Equal(got, []byte{byte(i)}) {
			t.Errorf("packet %d: delivered %v", i, got)
		}
	}
}

func TestDuplicatesAreLimited(t *testing.T) {
	first := circular.New(1, packet.MAX_SEQUENCENUMBER)
	r := newReceiver(first, minLatency, func(packet.PacketHeader, packet.CIF) {})
	push := func(i uint32) {
		p := packet.NewPacket(nil)
		p.Header().PacketSequenceNumber = first.Add(i)
		p.SetData([]byte{byte(i)})
		r.push(p, time.Second)
	}
	for range 10 * maxLateRate {
		push(0)
	}
	push(1)
	if queued := r.queue.Stats().Pkt; queued != maxLateRate+2 {
		t.Errorf("the queue saw %d packets", queued)
	}
	if got := r.drain(); !bytes.Equal(got, []byte{0, 1}) {
		t.Errorf("delivered %v", got)
	}
}

func TestPaddingCountsTowardsBitRate(t *testing.T) {
	s, closed := newServer(t, listenUDP(t, net.IPv4(127, 0, 0, 1)), "")
	peer, err := s.opts.Limiter.Admit(netip.MustParseAddrPort("127.0.0.1:1"), func() {})
	assert.NoError(t, err)
	defer peer.Release()
	session, err := peer.Open(t.Context(), broadcast.Request{Key: "key"})
	assert.NoError(t, err)
	null := append([]byte{0x47, 0x1f, 0xff, 0x10}, make([]byte, 184)...)
	clip, _ := makeClip(t, 1)
	c := &conn{server: s, payload: make(chan []byte, 2), cause: io.EOF}
	c.payload <- clip
	c.payload <- bytes.Repeat(null, 20*limit.DefaultConfig().MaxBitRate/8/len(null)) // 20 s at the cap
	close(c.payload)
	c.publish(session)
	if r := <-closed; r.departure != broadcast.Expelled || len(r.frames) == 0 {
		t.Errorf("the session ended as %v after %d frames", r.departure, len(r.frames))
	}
}

// FuzzDatagram sends a datagram both as a handshake and to an established connection.
func FuzzDatagram(f *testing.F) {
	udp := listenUDP(f, net.IPv4(127, 0, 0, 1))
	from := route{remote: limit.AddrPort(udp.LocalAddr())}
	keys, _ := crypto.New(16)
	km := &packet.CIFKeyMaterialExtension{}
	_ = keys.MarshalKM(km, passphrase, packet.EvenAndOddKey)
	hs := conclusion("#!::r=wrong,m=publish", 0)
	hs.HasKM, hs.SRTKM = true, km
	f.Add(handshakePacket(0, hs))
	f.Add(append(handshakePacket(0, hs), 0))
	f.Add(encodeControl(packet.PacketHeader{ControlType: packet.CTRLTYPE_USER, SubType: packet.EXTTYPE_KMREQ}, km))
	f.Add(encodeControl(packet.PacketHeader{ControlType: packet.CTRLTYPE_ACKACK, TypeSpecific: 1}, nil))
	f.Add([]byte("\x00\x00\x00\x05\xc8\x00\x00\x01timeconndata"))
	f.Fuzz(func(t *testing.T, datagram []byte) {
		parseHandshake(datagram)
		s, closed := newServer(t, listenUDP(t, net.IPv4(127, 0, 0, 1)), passphrase)
		now := time.Now()
		c := newConn(s, 0, caller{}, from, hs, now)
		c.keys, c.cancel = keys, func() {}
		c.response.Store(&[]byte{})
		s.conns[0] = c
		if datagram = bytes.Clone(datagram); len(datagram) >= headerSize+32 {
			binary.BigEndian.PutUint32(datagram[headerSize+28:], s.cookies.Get(from.remote.String()))
		}
		if len(datagram) >= headerSize {
			clear(datagram[12:headerSize]) // the destination
		}
		s.handle(t.Context(), datagram, from, now)
		for _, c := range s.conns {
			s.remove(c, errTimeout)
		}
		s.sessions.Wait()
		if len(closed) > 0 && !bytes.Contains(datagram, km.Wrap) {
			t.Fatal("a session was opened without the passphrase")
		}
	})
}
