package discover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
)

const (
	// ask is how long answers to a question are waited for; a question is asked so many times, since one packet may be lost.
	ask   = 700 * time.Millisecond
	times = 2
	// most is how many answers are taken of a question on one interface, and how much of each: anybody may answer, as often as
	// they like. A cluster has 64 nodes at most.
	most = 256
)

// Found is an address at which a node says that it is.
type Found struct {
	Address string // host:port over UDP
	Cluster string // the ID of the cluster; "" if the node says that it is in none
	Node    string // its ID
}

// Find asks on the named interfaces, or on all that carry multicast, which nodes are there, and waits 1.4 s for the answers, or
// until the context ends. What it gives is ordered by cluster and node, IPv4 first, and is what strangers say. An
// error if it could be asked nowhere; that nobody has answered is none.
func Find(ctx context.Context, names ...string) ([]Found, error) {
	on, err := only(names)()
	if err != nil {
		return nil, fmt.Errorf("discover nodes: %w", err)
	}
	if len(on) == 0 {
		return nil, fmt.Errorf("discover nodes: %w", errNoNetwork)
	}
	return find(ctx, on, ask)
}

// find asks on interfaces.
func find(ctx context.Context, on []net.Interface, wait time.Duration) ([]Found, error) {
	var (
		mu       sync.Mutex
		all      []Found
		failures []error
		reached  bool
		wg       sync.WaitGroup
	)
	for _, i := range on {
		for _, v6 := range []bool{false, true} {
			wg.Go(func() {
				for range times {
					got, err := question(ctx, i, v6, wait)
					mu.Lock()
					all, reached = append(all, got...), reached || err == nil
					if err != nil {
						failures = append(failures, fmt.Errorf("on %s: %w", i.Name, err))
					}
					mu.Unlock()
					if err != nil || ctx.Err() != nil {
						return
					}
				}
			})
		}
	}
	wg.Wait()
	switch {
	case ctx.Err() != nil && len(all) == 0:
		return nil, fmt.Errorf("discover nodes: %w", ctx.Err())
	case !reached:
		return nil, fmt.Errorf("discover nodes: %w", errors.Join(failures...))
	}
	slices.SortFunc(all, order)
	return slices.Compact(all), nil
}

// order is that of Find's answer.
func order(a, b Found) int {
	six := func(f Found) int { return strings.Count(f.Address, "[") }
	return cmp.Or(cmp.Compare(a.Cluster, b.Cluster), cmp.Compare(a.Node, b.Node), six(a)-six(b), cmp.Compare(a.Address, b.Address))
}

// groups are those of multicast DNS (RFC 6762, section 3).
var groups = map[bool]net.UDPAddr{
	false: {IP: net.IPv4(224, 0, 0, 251), Port: 5353},
	true:  {IP: net.ParseIP("ff02::fb"), Port: 5353},
}

// question asks once, from a port of its own, so that answers come straight back (RFC 6762, section 6.7). The client of the
// mdns library joins groups on the interface of the default route, which a network without a gateway has not.
func question(ctx context.Context, on net.Interface, v6 bool, wait time.Duration) ([]Found, error) {
	network, group := "udp4", groups[v6]
	if v6 {
		network = "udp6"
	}
	c, err := net.ListenUDP(network, nil)
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.Close() }()
	if v6 {
		err = ipv6.NewPacketConn(c).SetMulticastInterface(&on)
	} else {
		err = ipv4.NewPacketConn(c).SetMulticastInterface(&on)
	}
	if err != nil {
		return nil, err
	}
	ask := new(dns.Msg).SetQuestion(service+"."+domain+".", dns.TypePTR)
	ask.RecursionDesired = false
	ask.Question[0].Qclass |= 1 << 15 // unicast answers, with this question's ID (RFC 6762, section 5.4)
	packet, err := ask.Pack()
	if err != nil {
		return nil, err
	}
	if err := c.SetReadDeadline(time.Now().Add(wait)); err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { _ = c.SetReadDeadline(time.Unix(1, 0)) })()
	if _, err := c.WriteToUDP(packet, &group); err != nil {
		return nil, err
	}
	var all []Found
	b := make([]byte, 9000) // the largest message (RFC 6762, section 17)
	for range most {
		n, from, err := c.ReadFromUDP(b)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			break
		}
		if err != nil {
			return all, err
		}
		all = append(all, read(b[:n], ask.Id, from.Zone)...)
	}
	return all, nil
}

// read takes what is usable of what a stranger answers: a node's SRV and TXT records and the addresses of its host.
func read(packet []byte, id uint16, zone string) []Found {
	var m dns.Msg
	if m.Unpack(packet) != nil || m.Id != id || !m.Response {
		return nil
	}
	records := append(m.Answer, m.Extra...)
	if len(records) > most {
		return nil
	}
	var all []Found
	for _, r := range records {
		srv, ok := r.(*dns.SRV)
		if !ok || !strings.HasSuffix(strings.ToLower(srv.Hdr.Name), suffix) || srv.Port == 0 {
			continue
		}
		for _, r := range records {
			txt, ok := r.(*dns.TXT)
			if !ok || !strings.EqualFold(txt.Hdr.Name, srv.Hdr.Name) {
				continue
			}
			f := Found{Node: field(txt.Txt, "node="), Cluster: field(txt.Txt, "cluster=")}
			if f.Node == "" || !plain(f.Node) || !plain(f.Cluster) {
				continue
			}
			for _, host := range hosts(records, srv.Target, zone) {
				f.Address = net.JoinHostPort(host, strconv.Itoa(int(srv.Port)))
				all = append(all, f)
			}
		}
	}
	return all[:min(len(all), most)]
}

// hosts gives the addresses of a host. zone is the interface on which the answer came.
func hosts(records []dns.RR, name, zone string) (all []string) {
	for _, r := range records {
		if !strings.EqualFold(r.Header().Name, name) {
			continue
		}
		var raw net.IP
		switch r := r.(type) {
		case *dns.A:
			raw = r.A
		case *dns.AAAA:
			raw = r.AAAA
		}
		ip, ok := netip.AddrFromSlice(raw)
		ip = ip.Unmap()
		if !ok || ip.IsUnspecified() || ip.IsMulticast() {
			continue
		}
		if ip.Is6() && ip.IsLinkLocalUnicast() {
			if zone == "" {
				continue // it cannot be reached without
			}
			ip = ip.WithZone(zone)
		}
		all = append(all, ip.String())
	}
	return all
}

// field gives a value of a TXT record (RFC 6763, section 6.4).
func field(all []string, key string) string {
	for _, f := range all {
		if len(f) >= len(key) && strings.EqualFold(f[:len(key)], key) {
			return f[len(key):]
		}
	}
	return ""
}

// plain says whether an ID is one that can be shown: it came from a stranger.
func plain(id string) bool {
	return len(id) <= 63 && !strings.ContainsFunc(id, func(r rune) bool {
		return r != '-' && (r < '0' || r > '9') && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z')
	})
}
