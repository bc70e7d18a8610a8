package webrtc

import (
	"bytes"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/pion/stun/v4"

	"shoal/internal/network/listen"
	"shoal/internal/testkit/assert"
)

func TestBatchesKeepPacketsAndTheirOrder(t *testing.T) {
	t.Parallel()
	conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	assert.NoError(t, err)
	defer conn.Close()
	sizes := []int{40, 1228, 1228, 900, 1200, 1228, 1228, 1200}
	for range 20 { // more than a batch, and the rest has to wait for the timer
		sizes = append(sizes, 1228)
	}
	b := newBatcher(listen.NewReplyConn(conn))
	for i, size := range sizes {
		assert.NoError(t, b.write(bytes.Repeat([]byte{byte(i)}, size), conn.LocalAddr().(*net.UDPAddr).AddrPort()))
	}
	_ = conn.SetReadDeadline(time.Now().Add(time.Minute))
	buf := make([]byte, maxBatchSize)
	for i, size := range sizes {
		n, err := conn.Read(buf)
		if err != nil || !bytes.Equal(buf[:n], bytes.Repeat([]byte{byte(i)}, size)) {
			t.Fatalf("got %d bytes of packet %d and error %v, want %d bytes of packet %d", n, buf[0], err, size, i)
		}
	}
}

func FuzzProbeTarget(f *testing.F) {
	for _, port := range [][]byte{{0x20, 0, 0, 0}, {0, 53, 0, 0}, {1}} {
		f.Add(stun.MustBuild(stun.TransactionID, stun.BindingRequest,
			stun.RawAttribute{Type: stun.AttrChangeRequest, Value: []byte{0, 0, 0, changePortFlag}},
			stun.RawAttribute{Type: stun.AttrResponsePort, Value: port}).Raw)
	}
	f.Fuzz(func(t *testing.T, packet []byte) {
		from := netip.MustParseAddrPort("203.0.113.1:5000")
		if to, ok := probeTarget(packet, from); ok && (to.Addr() != from.Addr() || to.Port() < minProbePort) {
			t.Errorf("a probe from %v is answered at %v", from, to)
		}
		for _, local := range []string{"127.0.0.1:5000", "[::ffff:10.0.0.1]:5000", "100.64.0.1:5000"} {
			if _, ok := probeTarget(packet, netip.MustParseAddrPort(local)); ok {
				t.Errorf("a probe from %s is accepted", local)
			}
		}
	})
}
