package discover

import (
	"errors"
	"net"
	"slices"
	"sync"

	"github.com/miekg/dns"
)

const (
	maxMessageSize = 9000    // RFC 6762, section 17
	unicastBit     = 1 << 15 // in a question's class, asks for a unicast reply; section 5.4
)

// responder answers queries on one interface. The mdns library's server is not used, because phones
// look up the node's host name too. That server never replies by multicast, and its replies lack the
// ID and the question that a one-shot resolver checks.
type responder struct {
	zone    *zone
	conns   []*net.UDPConn
	serving sync.WaitGroup
}

// startResponder fails only if neither IPv4 nor IPv6 is available.
func startResponder(z *zone) (*responder, error) {
	r := &responder{zone: z}
	var errs []error
	for _, network := range []string{"udp4", "udp6"} {
		isIPv6 := network == "udp6"
		group := multicastGroups[isIPv6]
		conn, err := net.ListenMulticastUDP(network, &z.iface, &group)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		r.conns = append(r.conns, conn)
		r.serving.Go(func() { r.serve(conn, &group) })
	}
	if len(r.conns) == 0 {
		return nil, errors.Join(errs...)
	}
	return r, nil
}

func (r *responder) stop() {
	for _, conn := range r.conns {
		_ = conn.Close()
	}
	r.serving.Wait()
}

func (r *responder) serve(conn *net.UDPConn, group *net.UDPAddr) {
	buf := make([]byte, maxMessageSize)
	for {
		n, from, err := conn.ReadFromUDP(buf)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			continue
		}
		var query dns.Msg
		if query.Unpack(buf[:n]) != nil {
			continue
		}
		reply, to := r.zone.reply(&query, from, group)
		if reply == nil {
			continue
		}
		if packet, err := reply.Pack(); err == nil {
			_, _ = conn.WriteToUDP(packet, to) // if this fails, the client asks again
		}
	}
}

// reply returns the response to a query and its destination, or nil if there is nothing to say.
func (z *zone) reply(query *dns.Msg, from, group *net.UDPAddr) (reply *dns.Msg, to *net.UDPAddr) {
	if query.Response || query.Opcode != dns.OpcodeQuery || query.Rcode != dns.RcodeSuccess {
		return nil, nil
	}
	reply = &dns.Msg{MsgHdr: dns.MsgHdr{Response: true, Authoritative: true}, Compress: true}
	wantsMulticast := false
	for _, q := range query.Question {
		records := z.Records(q)
		// Besides the names of Shoal's service, only the node's host name has records.
		isForHost := len(records) > 0 && !isServiceName(q.Name)
		// Each socket also receives the queries that arrive on other interfaces. Answer a query for
		// the host name only if the client is on this interface, because a browser uses the first
		// address that it gets. Service queries need no such check: a node tries every address.
		if isForHost && !z.isOnLink(from) {
			continue
		}
		if isForHost && q.Qclass&unicastBit == 0 {
			wantsMulticast = true
		}
		reply.Answer = append(reply.Answer, records...)
	}
	switch {
	case len(reply.Answer) == 0:
		return nil, nil
	case from.Port != group.Port:
		// A query from a port other than mDNS's is a one-shot query (RFC 6762, section 6.7). Its
		// sender expects an ordinary DNS reply, which repeats the ID and the question.
		reply.Id = query.Id
		reply.Question = query.Question
	case wantsMulticast:
		return reply, group
	}
	return reply, from
}

// isOnLink reports whether a client is on the zone's interface.
func (z *zone) isOnLink(client *net.UDPAddr) bool {
	if client.Zone != "" {
		return client.Zone == z.iface.Name
	}
	subnets, _ := z.iface.Addrs()
	return slices.ContainsFunc(subnets, func(a net.Addr) bool {
		subnet, ok := a.(*net.IPNet)
		return ok && subnet.Contains(client.IP)
	})
}
