package webrtc

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/pion/stun/v4"
	"github.com/prometheus/client_golang/prometheus"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestSTUN(t *testing.T) {
	udp := must(net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)}))
	e := NewEndpoint(Config{}, prometheus.NewRegistry())
	e.Listen(udp, must(net.Listen("tcp", "127.0.0.1:0")))
	defer e.Close()
	client := must(net.Dial("udp", udp.LocalAddr().String()))
	defer client.Close()
	request := stun.MustBuild(stun.TransactionID, stun.BindingRequest)
	// Only the last packet may be answered.
	must(client.Write([]byte("garbage")))
	must(client.Write(stun.MustBuild(stun.TransactionID, stun.BindingSuccess).Raw))
	must(client.Write(stun.MustBuild(stun.TransactionID, stun.BindingRequest, stun.NewUsername("a:b")).Raw))
	must(client.Write(request.Raw))
	_ = client.SetReadDeadline(time.Now().Add(time.Minute))
	b := make([]byte, 1500)
	response := &stun.Message{Raw: b[:must(client.Read(b))]}
	var mapped stun.XORMappedAddress
	if response.Decode() != nil || mapped.GetFrom(response) != nil ||
		response.TransactionID != request.TransactionID || mapped.String() != client.LocalAddr().String() {
		t.Errorf("got %v with address %v, want %v", response, mapped, client.LocalAddr())
	}
}

func TestSTUNRateLimit(t *testing.T) {
	c, now, ip := newSTUNConn(nil, nil, prometheus.NewRegistry()), time.Now(), netip.MustParseAddr("2001:db8::")
	for _, want := range []int{stunBurst, stunRate} {
		got := 0
		for range 1000 {
			if ip = ip.Next(); c.allow(ip, now) {
				got++
			}
		}
		if got != want {
			t.Errorf("one /64 got %d responses, want %d", got, want)
		}
		now = now.Add(time.Second)
	}
}

func TestValidate(t *testing.T) {
	for address, valid := range map[string]bool{
		"203.0.113.1": true, "2001:db8::1": true, "[2001:db8::1]:443": true, "live.example.org:8189": true,
		"": false, ":8189": false, "0.0.0.0": false, "a:0": false, "a b": false, "https://example.org": false,
	} {
		if err := (Config{Advertise: []string{address}}).Validate(); (err == nil) != valid {
			t.Errorf("%q: %v", address, err)
		}
	}
}

func FuzzBindingResponse(f *testing.F) {
	f.Add(stun.MustBuild(stun.BindingRequest, stun.Fingerprint).Raw)
	from := netip.MustParseAddrPort("203.0.113.1:9")
	f.Fuzz(func(t *testing.T, packet []byte) {
		if r := bindingResponse(packet, from); len(r) > 2*len(packet) || bindingResponse(r, from) != nil {
			t.Errorf("response %x amplifies the request or would be answered in turn", r)
		}
	})
}
