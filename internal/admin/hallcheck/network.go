package hallcheck

import (
	"encoding/binary"
	"io/fs"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// Network identifies a local network. Many routers use the same subnet, so it includes the router.
type Network struct {
	Subnet netip.Prefix `json:"subnet"`
	Router string       `json:"router,omitempty"` // its hardware address; empty if unknown
}

// mayBe reports whether nothing tells two networks apart.
func (n Network) mayBe(other Network) bool {
	return n.Subnet == other.Subnet && (n.Router == other.Router || n.Router == "" || other.Router == "")
}

// ReadNetworks returns the IPv4 networks of a machine with the given addresses. It finds their routers
// only on Linux, whose root file system is root.
func ReadNetworks(root fs.FS, addresses []netip.Prefix) []Network {
	routers := readRouters(root)
	var all []Network
	for _, a := range addresses {
		if !a.Addr().Is4() || !a.Addr().IsGlobalUnicast() {
			continue
		}
		n := Network{Subnet: a.Masked()}
		if i := slices.IndexFunc(routers, func(r router) bool { return a.Contains(r.ip) }); i >= 0 {
			n.Router = routers[i].hardware
		}
		all = append(all, n)
	}
	return all
}

type router struct {
	ip       netip.Addr
	hardware string
}

// readRouters returns the gateways whose hardware address the kernel knows.
func readRouters(root fs.FS) []router {
	routes, _ := fs.ReadFile(root, "proc/net/route") // without these, only the subnets are compared
	neighbors, _ := fs.ReadFile(root, "proc/net/arp")
	var gateways []netip.Addr
	for row := range strings.Lines(string(routes)) { // Iface, Destination, Gateway, ...
		if f := strings.Fields(row); len(f) > 2 {
			if n, err := strconv.ParseUint(f[2], 16, 32); err == nil {
				gateways = append(gateways, netip.AddrFrom4([4]byte(binary.NativeEndian.AppendUint32(nil, uint32(n)))))
			}
		}
	}
	var all []router
	for row := range strings.Lines(string(neighbors)) { // IP address, HW type, Flags, HW address, ...
		const unresolved = "0x0"
		if f := strings.Fields(row); len(f) > 3 && f[2] != unresolved {
			if ip, err := netip.ParseAddr(f[0]); err == nil && slices.Contains(gateways, ip) {
				all = append(all, router{ip: ip, hardware: f[3]})
			}
		}
	}
	return all
}

// hallNetworks picks the networks that identify the hall: the one of the address at which the node
// was reached, or else those with a router. Others, such as a container bridge, travel with the node.
func hallNetworks(all []Network, reachedAt netip.Addr) []Network {
	if i := slices.IndexFunc(all, func(n Network) bool { return n.Subnet.Contains(reachedAt) }); i >= 0 {
		return []Network{all[i]}
	}
	routed := slices.DeleteFunc(slices.Clone(all), func(n Network) bool { return n.Router == "" })
	if len(routed) > 0 {
		return routed
	}
	return all
}
