package listen

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

func TestParseFloatingIP(t *testing.T) {
	for text, want := range map[string]string{
		"192.168.1.50": "192.168.1.50", " 192.168.1.50/24\n": "192.168.1.50", "::ffff:10.0.0.9": "10.0.0.9", "[FD00::5]": "fd00::5",
		"": "", "live.local": "", "192.168.1.50:80": "", "192.168.1.500": "", "127.0.0.1": "", "0.0.0.0": "", "224.0.0.1": "",
		"255.255.255.255": "", "169.254.3.4": "", "fe80::1": "", "fd00::1%eth0": "", "::ffff:127.0.0.1": "",
	} {
		if got, err := ParseFloatingIP(text); (err != nil) != (want == "") || err == nil && got.String() != want {
			t.Errorf("ParseFloatingIP(%q) = %v, %v; want %q", text, got, err, want)
		}
	}
}

func TestParseLocalName(t *testing.T) {
	for text, want := range map[string]string{
		"": "shoal-cluster.local", " Live ": "live.local", "live.LOCAL.": "live.local",
		".local": "", "a.b": "", "my hall": "", "-a": "", "café": "", strings.Repeat("a", 64): "",
	} {
		if got, err := ParseLocalName(text); got != want || (err != nil) != (want == "") {
			t.Errorf("ParseLocalName(%q) = %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestAliasesRespectNameConstraints(t *testing.T) {
	var n altNames
	n.addAliases([]string{"live.local", "192.168.1.50", "203.0.113.7", "example.org"})
	if got := fmt.Sprint(n.dns, n.ips); got != "[live.local] [192.168.1.50]" {
		t.Errorf("the certificate would cover %s", got)
	}
}

// A connected client receives only datagrams from the address that it contacted.
func TestReplyConn(t *testing.T) {
	for _, network := range []string{"udp", "udp4"} {
		udp, err := net.ListenUDP(network, nil)
		assert.NoError(t, err)
		defer udp.Close()
		server := NewReplyConn(udp)
		secondary := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.9"), udp.LocalAddr().(*net.UDPAddr).AddrPort().Port())
		client, err := net.DialUDP("udp4", nil, net.UDPAddrFromAddrPort(secondary))
		assert.NoError(t, err)
		defer client.Close()
		deadline := time.Now().Add(30 * time.Second)
		_, _ = client.SetDeadline(deadline), server.SetDeadline(deadline)
		b := make([]byte, 16)
		_, _ = client.Write([]byte("ping"))
		_, from, err := server.ReadFromUDPAddrPort(b)
		if err == nil {
			_, err = server.WriteTo([]byte("pong"), net.UDPAddrFromAddrPort(from))
		}
		if err == nil {
			_, err = client.Read(b)
		}
		if err != nil || string(b[:4]) != "pong" {
			t.Errorf("%s: reply is %q, %v", network, b[:4], err)
		}
	}
}
