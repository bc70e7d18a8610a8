package portal

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"

	"github.com/miekg/dns"
)

// answerTTL is the TTL of DNS answers, in seconds. It is short so that clients forget the answers
// once they leave the network.
const answerTTL = 5

// StartDNS starts the captive portal's DNS server on the given interface. The server runs until the
// returned io.Closer is closed. The hostName parameter is the board's name without ".local".
// StartDNS needs Linux and permission to bind port 53.
//
// The server never forwards a query. Its replies are small, so it does not listen on TCP.
func StartDNS(ctx context.Context, iface, hostName string) (io.Closer, error) {
	// The wildcard address would conflict with systemd-resolved's listeners on 127.0.0.53 and .54.
	config := net.ListenConfig{Control: bindToInterface(iface)}
	conn, err := config.ListenPacket(ctx, "udp4", BoardAddress+":53")
	if err != nil {
		return nil, fmt.Errorf("start the access point's DNS server: %w", err)
	}
	s := dnsServer{conn, make(chan struct{})}
	go s.serve(hostName)
	return s, nil
}

// dnsServer is a running DNS server. Its done channel is closed when serve has returned.
type dnsServer struct {
	conn net.PacketConn
	done chan struct{}
}

// serve handles one query at a time, so that a flood from an open network costs no memory.
func (s dnsServer) serve(hostName string) {
	defer close(s.done)
	buf := make([]byte, 1500)
	for {
		n, client, err := s.conn.ReadFrom(buf)
		if err != nil { // an unconnected socket fails only when it is closed
			return
		}
		if reply := answer(buf[:n], hostName); reply != nil {
			_, _ = s.conn.WriteTo(reply, client) // on failure, the client repeats its query
		}
	}
}

func (s dnsServer) Close() error {
	err := s.conn.Close()
	<-s.done
	return err
}

// answer returns the reply to a packet, or nil if it is not a query.
func answer(packet []byte, hostName string) []byte {
	var query dns.Msg
	if query.Unpack(packet) != nil || query.Response || len(query.Question) != 1 {
		return nil
	}
	reply := new(dns.Msg).SetReply(&query)
	reply.Authoritative, reply.RecursionAvailable, reply.Compress = true, true, true
	q, address := query.Question[0], RedirectAddress
	switch name := strings.ToLower(q.Name); {
	case query.Opcode != dns.OpcodeQuery:
		reply.Rcode = dns.RcodeNotImplemented
	case name == hostName+".local." || name == hostName+".":
		address = BoardAddress // for clients without mDNS
	case dns.IsSubDomain("local.", name):
		reply.Rcode = dns.RcodeNameError // other .local names are resolved by mDNS
	}
	if reply.Rcode == dns.RcodeSuccess && q.Qtype == dns.TypeA && q.Qclass == dns.ClassINET {
		header := dns.RR_Header{Name: q.Name, Rrtype: dns.TypeA, Class: dns.ClassINET, Ttl: answerTTL}
		reply.Answer = []dns.RR{&dns.A{Hdr: header, A: net.ParseIP(address)}}
	}
	packed, _ := reply.Pack() // nil after an error
	return packed
}
