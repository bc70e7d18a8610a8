package webrtc

import (
	"net"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/pion/stun/v4"
	"github.com/prometheus/client_golang/prometheus"
)

// TestAddressReuse closes each session while it answers its first connectivity check. The next
// session from the same address must still be reachable. pion has no hook inside this race, so the
// test repeats it.
func TestAddressReuse(t *testing.T) {
	udp := must(net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)}))
	e := NewEndpoint(Config{}, prometheus.NewRegistry())
	e.Listen(udp, must(net.Listen("tcp", "127.0.0.1:0")))
	defer e.Close()
	client := must(net.Dial("udp", udp.LocalAddr().String()))
	defer client.Close()
	b := make([]byte, 1500)
	for i := range 20_000 {
		ufrag := strconv.Itoa(i)
		conn := must(e.sockets.Get().udp.GetConn(ufrag, udp.LocalAddr()))
		check := stun.MustBuild(stun.BindingRequest, stun.NewUsername(ufrag+":client"))
		for attempt := 0; ; attempt++ {
			must(client.Write(check.Raw))
			_ = conn.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
			if _, _, err := conn.ReadFrom(b); err == nil {
				break
			} else if attempt == 50 {
				t.Fatalf("session %d received no connectivity check: %v", i, err)
			}
		}
		// An ICE agent closes its connection, waits for its current task, and removes its ufrag.
		var closing sync.WaitGroup
		closing.Go(func() { _ = conn.Close() })
		closing.Go(func() { _, _ = conn.WriteTo([]byte("response"), client.LocalAddr()) })
		closing.Wait()
		e.sockets.Get().udp.RemoveConnByUfrag(ufrag)
	}
}
