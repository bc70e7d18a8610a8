package portal

import (
	"testing"

	"github.com/miekg/dns"

	"shoal/internal/testkit/assert"
)

func query(tb testing.TB, name string, kind uint16) []byte {
	packet, err := new(dns.Msg).SetQuestion(name, kind).Pack()
	assert.NoError(tb, err)
	return packet
}

func TestAnswer(t *testing.T) {
	for _, tc := range []struct {
		name    string
		kind    uint16
		code    int
		address string
	}{
		{"captive.apple.com.", dns.TypeA, dns.RcodeSuccess, RedirectAddress},
		{"captive.apple.com.", dns.TypeAAAA, dns.RcodeSuccess, ""},
		{"captive.apple.com.", dns.TypeHTTPS, dns.RcodeSuccess, ""},
		{"Hall.Local.", dns.TypeA, dns.RcodeSuccess, BoardAddress},
		{"hall.local.", dns.TypeAAAA, dns.RcodeSuccess, ""},
		{"hall.", dns.TypeA, dns.RcodeSuccess, BoardAddress},
		{"printer.local.", dns.TypeA, dns.RcodeNameError, ""},
		{"local.", dns.TypeSOA, dns.RcodeNameError, ""}, // some systems turn mDNS off if this exists
	} {
		var reply dns.Msg
		assert.NoError(t, reply.Unpack(answer(query(t, tc.name, tc.kind), "hall")))
		var address string
		for _, rr := range reply.Answer {
			address += rr.(*dns.A).A.String()
		}
		if reply.Rcode != tc.code || address != tc.address {
			t.Errorf("%+v: got code %d and address %q", tc, reply.Rcode, address)
		}
	}
}

func FuzzAnswer(f *testing.F) {
	f.Add(query(f, "hall.local.", dns.TypeA))
	f.Add(query(f, "example.org.", dns.TypeAAAA))
	f.Fuzz(func(t *testing.T, packet []byte) {
		reply := answer(packet, "hall")
		if len(reply) > dns.MinMsgSize || answer(reply, "hall") != nil {
			t.Fatalf("the reply is too long or would be answered: %x", reply)
		}
	})
}
