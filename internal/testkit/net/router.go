//go:build linux

package testnet

import (
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// Router is a home router made of the kernel's NAT, with one machine behind it.
type Router struct {
	*Host        // the router itself, to which the network's rules apply
	Inside *Host // at 192.168.0.2

	isRoutable bool // see NewRoutable
}

// routerRules has the chains in which miniupnpd expects to put its rules. Port 443 is closed
// instead of filtered, so that clients fail at once.
const routerRules = `table inet filter {
	chain miniupnpd {
	}
	chain prerouting_miniupnpd {
	}
	chain postrouting_miniupnpd {
	}
	chain input {
		type filter hook input priority 0; ct state established accept; tcp dport 443 accept; iifname "eth0" drop
	}
	chain prerouting {
		type nat hook prerouting priority -100; jump prerouting_miniupnpd
	}
	chain postrouting {
		type nat hook postrouting priority 100; oifname "eth0" masquerade
	}
}
`

// NewRoutable is like NewInternet, but hosts get addresses in 11.0.0.0/24, for programs that refuse
// documentation addresses. As on any Network, no packet leaves the namespaces.
func NewRoutable(tb testing.TB, seed uint64) *Network {
	tb.Helper()
	n := New(tb, seed)
	n.subnet = routableSubnet
	return n
}

var routableSubnet = [3]byte{11, 0, 0}

// Router adds a Router, which has no NAT loopback. It needs iproute2 and nftables.
func (n *Network) Router(tb testing.TB, name string) *Router {
	tb.Helper()
	return n.newRouter(tb, n.Host(tb, name+"'s router"), name, "192.168.0")
}

// NestedRouter adds a Router that is at 100.64.0.2, behind its provider's NAT.
func (n *Network) NestedRouter(tb testing.TB, name string) *Router {
	tb.Helper()
	provider := n.newRouter(tb, n.Host(tb, name+"'s provider"), name+"'s router", "100.64.0")
	return n.newRouter(tb, provider.Inside, name, "192.168.0")
}

// newRouter makes h the router of a /24 network, given by its first three numbers.
func (n *Network) newRouter(tb testing.TB, h *Host, name, subnet string) *Router {
	tb.Helper()
	testenv.Root(tb, "a router", testenv.Bridges, testenv.NAT)
	r := &Router{Host: h, Inside: newNamespace(tb, name), isRoutable: n.subnet == routableSubnet}
	r.Inside.Addr, r.Inside.ExternalAddr = netip.MustParseAddr(subnet+".2"), r.ExternalAddr
	r.ip(tb, "link add lan0 up type veth peer name eth0 netns "+r.Inside.Namespace(), "address add "+subnet+".1/24 dev lan0")
	r.Inside.ip(tb, "link set lo up", "link set eth0 addrgenmode none", fmt.Sprint("link set eth0 up mtu ", mtu),
		"address add "+subnet+".2/24 dev eth0", "route add default via "+subnet+".1 congctl cubic")
	r.setSysctl(tb, "ipv4/ip_forward", "1")
	r.nft(tb, routerRules)
	return r
}

func (r *Router) nft(tb testing.TB, commands string) {
	tb.Helper()
	r.run(tb, commands+"\n", "nft", "-f", "-")
}

// ForwardUDP forwards a port to the machine inside, as the router's owner would.
func (r *Router) ForwardUDP(tb testing.TB, port int) {
	tb.Helper()
	r.nft(tb, fmt.Sprintf("add rule inet filter prerouting iifname eth0 udp dport %d dnat ip to %s", port, r.Inside.Addr))
}

// ForwardTCP is like ForwardUDP.
func (r *Router) ForwardTCP(tb testing.TB, external, internal int) {
	tb.Helper()
	r.nft(tb, fmt.Sprintf("add rule inet filter prerouting iifname eth0 tcp dport %d dnat ip to %s:%d", external, r.Inside.Addr, internal))
}

// RewriteSources makes forwarded connections appear to come from the router's inner address.
func (r *Router) RewriteSources(tb testing.TB) (undo func()) {
	tb.Helper()
	r.nft(tb, "add chain inet filter rewrite { type nat hook postrouting priority 101; oifname lan0 masquerade; }")
	return func() { r.nft(tb, "flush chain inet filter rewrite") }
}

// ChangeAddress gives a router another public address, as its provider would. The old one then leads
// nowhere. It can be called once for each router.
func (n *Network) ChangeAddress(tb testing.TB, r *Router) {
	tb.Helper()
	n.mu.Lock()
	old, next := r.Addr, netip.AddrFrom4([4]byte{n.subnet[0], n.subnet[1], n.subnet[2] + 1, byte(r.number)})
	delete(n.byAddr, old.As4())
	n.byAddr[next.As4()] = r.Host
	r.Addr, r.ExternalAddr, r.Inside.ExternalAddr = next, next, next
	n.mu.Unlock()
	r.ip(tb, fmt.Sprintf("address add %s dev eth0", subnetOf(next)), fmt.Sprintf("address del %s dev eth0", subnetOf(old)))
}

// AllowOnlyHTTPS puts a host behind a strict firewall, which passes only DNS and TCP port 443.
func (h *Host) AllowOnlyHTTPS(tb testing.TB) {
	tb.Helper()
	const rules = `table inet firewall {
	chain postrouting {
		type filter hook postrouting priority 0; policy drop; oifname "lo" accept; udp dport 53 accept; tcp dport 443 accept
	}
}
`
	h.run(tb, rules, "nft", "-f", "-")
}

// ForgetMappings removes miniupnpd's rules, as a power cut would.
func (r *Router) ForgetMappings(tb testing.TB) {
	tb.Helper()
	r.nft(tb, "flush chain inet filter prerouting_miniupnpd; flush chain inet filter miniupnpd")
}

// Mappings returns the number of ports that miniupnpd forwards.
func (r *Router) Mappings(tb testing.TB) int {
	tb.Helper()
	return strings.Count(r.run(tb, "", "nft", "list chain inet filter prerouting_miniupnpd"), "dnat")
}

// StartMiniUPnPd runs miniupnpd on the router until the test ends. The arguments are lines of its
// configuration, such as "enable_natpmp=yes".
func (r *Router) StartMiniUPnPd(tb testing.TB, lines ...string) (stop func()) {
	tb.Helper()
	dir := tb.TempDir()
	// miniupnpd refuses to work with an external address from a range that is reserved for
	// documentation. It is therefore told to report 11.0.0.1, which no host on this network has.
	if !r.isRoutable {
		lines = append([]string{"ext_ip=11.0.0.1"}, lines...)
	}
	config := "ext_ifname=eth0\nlistening_ip=lan0\nipv6_disable=yes\nsecure_mode=yes\n" +
		"minissdpdsocket=" + filepath.Join(dir, "none") + "\nuuid=5b0f3c1e-0000-4000-8000-000000000001\n" + strings.Join(lines, "\n") + "\n"
	assert.NoError(tb, os.WriteFile(filepath.Join(dir, "conf"), []byte(config), 0o600))
	program := testenv.Program(tb, testenv.Path("build/tools/miniupnpd"))
	cmd := exec.Command(program, "-d", "-f", filepath.Join(dir, "conf"), "-P", filepath.Join(dir, "pid"))
	return r.StartDaemon(tb, cmd)
}

// StartDNSMasq runs the router's resolver at 192.168.0.1, without a cache, until the test ends.
func (r *Router) StartDNSMasq(tb testing.TB, upstream netip.Addr, flags ...string) (stop func()) {
	tb.Helper()
	// With --no-daemon, dnsmasq keeps its user, and so is still killed with its parent.
	args := []string{
		"--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts",
		"--cache-size=0", "--interface=lan0", "--server=" + upstream.String(),
	}
	return r.StartDaemon(tb, exec.Command(testenv.Program(tb, "dnsmasq"), append(args, flags...)...))
}
