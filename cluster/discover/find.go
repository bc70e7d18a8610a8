package discover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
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
	// queryTimeout is how long to wait for responses to a query. queryAttempts is how many times
	// the query is sent, because packets can be lost.
	queryTimeout  = 700 * time.Millisecond
	queryAttempts = 2
	// maxResponses limits the responses to one query on one interface, and the records in each,
	// because anyone can respond any number of times. A cluster has at most 64 nodes.
	maxResponses = 256
)

// Result is an address that a node has announced.
type Result struct {
	Address string // host:port over UDP
	Cluster string // the cluster's ID; "" if the node is not in one
	Node    string // the node's ID
	Site    Site   // zero if the node does not announce an instance
}

// Find queries the named interfaces, or all multicast interfaces, for nodes. It waits 1.4 s for
// responses, or until ctx ends. The results are untrusted, and are sorted by cluster and node, with
// IPv4 first. Find returns an error if no query could be sent. Receiving no response is not an
// error.
func Find(ctx context.Context, names ...string) ([]Result, error) {
	ifaces, err := interfaceLister(names)()
	if err != nil {
		return nil, fmt.Errorf("discover nodes: %w", err)
	}
	if len(ifaces) == 0 {
		return nil, fmt.Errorf("discover nodes: %w", errNoNetwork)
	}
	return find(ctx, ifaces, queryTimeout)
}

// find queries the interfaces concurrently, over IPv4 and IPv6.
func find(ctx context.Context, ifaces []net.Interface, timeout time.Duration) ([]Result, error) {
	var (
		mu       sync.Mutex
		results  []Result
		failures []error
		anySent  bool
		wg       sync.WaitGroup
	)
	for _, i := range ifaces {
		for _, useIPv6 := range []bool{false, true} {
			wg.Go(func() {
				for range queryAttempts {
					got, err := query(ctx, i, useIPv6, timeout)
					mu.Lock()
					results = append(results, got...)
					if err == nil {
						anySent = true
					} else {
						failures = append(failures, fmt.Errorf("on %s: %w", i.Name, err))
					}
					mu.Unlock()
					if err != nil {
						return
					}
					if ctx.Err() != nil {
						return
					}
				}
			})
		}
	}
	wg.Wait()
	switch {
	case ctx.Err() != nil && len(results) == 0:
		return nil, fmt.Errorf("discover nodes: %w", ctx.Err())
	case !anySent:
		return nil, fmt.Errorf("discover nodes: %w", errors.Join(failures...))
	}
	slices.SortFunc(results, compareFound)
	return slices.Compact(results), nil
}

// compareFound is the sort order of Find's results.
func compareFound(a, b Result) int {
	// The rank is 1 for an IPv6 address, which is written as [host]:port, and 0 for IPv4.
	ipv6Rank := func(f Result) int { return strings.Count(f.Address, "[") }
	return cmp.Or(
		cmp.Compare(a.Cluster, b.Cluster),
		cmp.Compare(a.Node, b.Node),
		ipv6Rank(a)-ipv6Rank(b),
		cmp.Compare(a.Address, b.Address),
	)
}

// multicastGroups holds the mDNS group addresses (RFC 6762, section 3). The key is true for IPv6.
var multicastGroups = map[bool]net.UDPAddr{
	false: {IP: net.IPv4(224, 0, 0, 251), Port: 5353},
	true:  {IP: net.ParseIP("ff02::fb"), Port: 5353},
}

// query sends one query from an ephemeral port, so that responses are unicast (RFC 6762, section
// 6.7). The mdns library's client is not used because it joins groups on the default route's
// interface, and a network without a gateway has no default route.
func query(ctx context.Context, iface net.Interface, useIPv6 bool, timeout time.Duration) ([]Result, error) {
	network, group := "udp4", multicastGroups[useIPv6]
	if useIPv6 {
		network = "udp6"
	}
	c, err := net.ListenUDP(network, nil)
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.Close() }()
	if useIPv6 {
		err = ipv6.NewPacketConn(c).SetMulticastInterface(&iface)
	} else {
		err = ipv4.NewPacketConn(c).SetMulticastInterface(&iface)
	}
	if err != nil {
		return nil, err
	}
	msg := new(dns.Msg).SetQuestion(service+"."+domain+".", dns.TypePTR)
	msg.RecursionDesired = false
	// Ask for a unicast response (RFC 6762, section 5.4).
	msg.Question[0].Qclass |= unicastBit
	packet, err := msg.Pack()
	if err != nil {
		return nil, err
	}
	if err := c.SetReadDeadline(time.Now().Add(timeout)); err != nil {
		return nil, err
	}
	// When ctx ends, interrupt the read below by moving its deadline into the past.
	stopWatching := context.AfterFunc(ctx, func() { _ = c.SetReadDeadline(time.Unix(1, 0)) })
	defer stopWatching()
	if _, err := c.WriteToUDP(packet, &group); err != nil {
		return nil, err
	}
	var results []Result
	buf := make([]byte, maxMessageSize)
	for range maxResponses {
		n, from, err := c.ReadFromUDP(buf)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			break
		}
		if err != nil {
			return results, err
		}
		results = append(results, parseResponse(buf[:n], msg.Id, from.Zone)...)
	}
	return results, nil
}

// parseResponse extracts nodes from an untrusted response, using their SRV, TXT and address
// records.
func parseResponse(packet []byte, id uint16, zone string) []Result {
	var m dns.Msg
	if m.Unpack(packet) != nil || m.Id != id || !m.Response {
		return nil
	}
	records := append(m.Answer, m.Extra...)
	if len(records) > maxResponses {
		return nil
	}
	var results []Result
	for _, r := range records {
		srv, ok := r.(*dns.SRV)
		if !ok || !strings.HasSuffix(strings.ToLower(srv.Hdr.Name), suffix) || srv.Port == 0 {
			continue
		}
		results = append(results, serviceResults(srv, records, zone)...)
	}
	return results[:min(len(results), maxResponses)]
}

// serviceResults returns a Result for each address of the node that an SRV record announces. The TXT
// record of the same name identifies the node.
func serviceResults(srv *dns.SRV, records []dns.RR, zone string) (results []Result) {
	for _, r := range records {
		txt, ok := r.(*dns.TXT)
		if !ok || !strings.EqualFold(txt.Hdr.Name, srv.Hdr.Name) {
			continue
		}
		node, ok := parseNodeTXT(txt.Txt)
		if !ok {
			continue
		}
		for _, host := range hostAddresses(records, srv.Target, zone) {
			node.Address = net.JoinHostPort(host, strconv.Itoa(int(srv.Port)))
			results = append(results, node)
		}
	}
	return results
}

// parseNodeTXT returns the node that a TXT record describes, without its Address.
func parseNodeTXT(fields []string) (node Result, ok bool) {
	node = Result{Node: txtValue(fields, "node="), Cluster: txtValue(fields, "cluster=")}
	if node.Node == "" || !isPrintableID(node.Node) || !isPrintableID(node.Cluster) {
		return Result{}, false
	}
	if port, err := strconv.ParseUint(txtValue(fields, "http="), 10, 16); err == nil {
		name, _ := url.PathUnescape(txtValue(fields, "name="))
		node.Site = Site{strings.ToValidUTF8(name, ""), int(port)}
	}
	return node, true
}

// hostAddresses returns the addresses that the records list for the given host name. The zone
// parameter is the interface on which the response arrived.
func hostAddresses(records []dns.RR, name, zone string) (hosts []string) {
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
				continue // unreachable without a zone
			}
			ip = ip.WithZone(zone)
		}
		hosts = append(hosts, ip.String())
	}
	return hosts
}

// txtValue returns a value from a TXT record (RFC 6763, section 6.4).
func txtValue(fields []string, key string) string {
	for _, f := range fields {
		if len(f) >= len(key) && strings.EqualFold(f[:len(key)], key) {
			return f[len(key):]
		}
	}
	return ""
}

// isPrintableID reports whether an untrusted ID is safe to display.
func isPrintableID(id string) bool {
	return len(id) <= 63 && !strings.ContainsFunc(id, func(r rune) bool {
		return r != '-' && (r < '0' || r > '9') && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z')
	})
}
