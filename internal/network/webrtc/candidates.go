package webrtc

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/pion/sdp/v3"

	"shoal/internal/network/httpd"
	"shoal/internal/network/nodes"
)

const (
	resolveTimeout = 500 * time.Millisecond
	// httpsPort is the only port that strict firewalls let through. See Endpoint.ServeTCP.
	httpsPort = 443
	// The added candidates have lower priorities than the machine's own addresses, so that clients
	// on the local network bypass the router. The top byte is the type preference, and 255 stands
	// for component 1 (RFC 8445, section 5.1.2.1).
	udpPriority, tcpPriority, httpsPriority = 110<<24 | 255, 80<<24 | 255, 70<<24 | 255
)

// ErrUnreachable is returned for a client on the Internet if the endpoint has no public address.
// The client can then fall back at once, instead of waiting for its connection to time out.
var ErrUnreachable = &httpd.Error{
	Status:  http.StatusServiceUnavailable,
	Message: "WebRTC is available only on this server's local network; its operator can set ice.advertise",
}

// candidateList collects ICE candidates (RFC 8839, section 5.1) for public addresses.
type candidateList []sdp.Attribute

func (l *candidateList) addUDP(at netip.AddrPort) {
	text := fmt.Sprintf("%d 1 udp %d %s %d typ host", len(*l)+1, udpPriority, at.Addr(), at.Port())
	*l = append(*l, sdp.NewAttribute("candidate", text))
}

func (l *candidateList) addTCP(at netip.AddrPort, priority int) {
	text := fmt.Sprintf("%d 1 tcp %d %s %d typ host tcptype passive", len(*l)+1, priority, at.Addr(), at.Port())
	*l = append(*l, sdp.NewAttribute("candidate", text))
}

// candidateAddr returns the address in a candidate attribute, or the zero Addr.
func candidateAddr(a sdp.Attribute) netip.Addr {
	const addressField = 4
	fields := strings.Fields(a.Value)
	if !a.IsICECandidate() || len(fields) <= addressField {
		return netip.Addr{}
	}
	addr, _ := netip.ParseAddr(fields[addressField])
	return addr
}

func isPrivateCandidate(a sdp.Attribute) bool {
	return a.IsICECandidate() && !nodes.IsPublic(candidateAddr(a))
}

// setCandidates adds the public addresses to the machine's own in an answer. For a client on the
// Internet it also removes the private ones, which that client cannot use and must not learn.
func (e *Endpoint) setCandidates(answer *sdp.SessionDescription, r *http.Request, isOutsider bool) error {
	for _, m := range answer.MediaDescriptions {
		first := slices.IndexFunc(m.Attributes, sdp.Attribute.IsICECandidate)
		if first < 0 {
			continue
		}
		if isOutsider {
			m.Attributes = slices.DeleteFunc(m.Attributes, isPrivateCandidate)
		}
		m.Attributes = slices.Insert(m.Attributes, first, e.publicCandidates(r, m.Attributes)...)
		if !slices.ContainsFunc(m.Attributes, sdp.Attribute.IsICECandidate) {
			return ErrUnreachable
		}
	}
	return nil
}

// publicCandidates returns the candidates for the configured public addresses, and for the UDP port
// that the home router forwards. If the request r came through port 443, that port is known to lead
// to this node. A TCP candidate on port 443 is then added for each public address, including those
// in own, the machine's own candidates.
func (e *Endpoint) publicCandidates(r *http.Request, own []sdp.Attribute) candidateList {
	var list candidateList
	var hosts []netip.Addr
	for _, at := range e.resolveAdvertised(r.Context()) {
		list.addUDP(at)
		list.addTCP(at, tcpPriority)
		hosts = append(hosts, at.Addr())
	}
	if forwarded := e.router().Forwarding().UDP; forwarded.IsValid() {
		list.addUDP(forwarded)
		hosts = append(hosts, forwarded.Addr())
	}
	if !usesHTTPSPort(r) {
		return list
	}
	for _, a := range own {
		hosts = append(hosts, candidateAddr(a))
	}
	slices.SortFunc(hosts, netip.Addr.Compare)
	for _, host := range slices.Compact(hosts) {
		if nodes.IsPublic(host) {
			list.addTCP(netip.AddrPortFrom(host, httpsPort), httpsPriority)
		}
	}
	return list
}

// usesHTTPSPort reports whether a client has reached the node's own TLS listener through port 443.
func usesHTTPSPort(r *http.Request) bool {
	port := (&url.URL{Host: r.Host}).Port()
	return r.TLS != nil && (port == "" || port == "443")
}

// resolveAdvertised omits a name whose lookup fails, because other candidates may still work.
func (e *Endpoint) resolveAdvertised(ctx context.Context) (all []netip.AddrPort) {
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	for _, a := range e.cfg.Advertise {
		host, port, _ := splitAddress(a, e.Port())
		ips, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
		for _, ip := range ips {
			all = append(all, netip.AddrPortFrom(ip.Unmap(), port))
		}
	}
	return all
}

// WithoutPrivateCandidates removes the candidates with private addresses from a session description.
func WithoutPrivateCandidates(description string) string {
	var kept strings.Builder
	for line := range strings.Lines(description) {
		value, isCandidate := strings.CutPrefix(line, "a=candidate:")
		if !isCandidate || !isPrivateCandidate(sdp.NewAttribute("candidate", value)) {
			kept.WriteString(line)
		}
	}
	return kept.String()
}
