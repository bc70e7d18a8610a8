package floating

import (
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"shoal/internal/network/listen"
)

// addressLifetime is how long the kernel keeps the address without a renewal.
const addressLifetime = 2 * time.Second

// An operation is a network change or probe that needs privileges. The helper process (see
// HelperSocket) performs only these operations.
type operation string

const (
	opCheck    operation = "check"    // verify the privileges
	opHold     operation = "hold"     // add the address if no other device has it, or renew it
	opProbe    operation = "probe"    // fail with InUse if another device has it
	opAnnounce operation = "announce" // update the neighbors' caches, if the address is held
	opRelease  operation = "release"
)

// A device adds, probes and releases the floating IP, either directly or through the helper
// process. It holds at most one address and is not safe for concurrent use.
type device interface {
	do(operation, netip.Addr) error
	// close releases the address. The device can be used again.
	close()
}

// Check returns a Problem if this machine cannot hold addr. It sends nothing on the network.
func Check(addr netip.Addr) error {
	if _, err := findInterface(addr); err != nil {
		return err
	}
	_, socketErr := os.Stat(HelperSocket)
	// Under systemd, a missing socket is not a problem, because it is created when Shoal starts.
	_, systemdErr := os.Stat("/run/systemd/system")
	hasHelper := socketErr == nil || systemdErr == nil
	if !privileged() && !hasHelper {
		return Problem{Code: NoPrivilege}
	}
	return nil
}

// findInterface returns the connected Ethernet or Wi-Fi interface whose subnet contains addr.
func findInterface(addr netip.Addr) (*net.Interface, error) {
	all, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	var found *net.Interface
	for _, i := range all {
		addrs, err := i.Addrs()
		if err != nil {
			return nil, err
		}
		for _, a := range addrs {
			p, _ := netip.ParsePrefix(a.String())
			// The interface may have addr because this node holds the floating IP, which is always added
			// with a single-host prefix such as /32. With any other prefix, addr is a regular address.
			hasAsRegularAddr := p.Addr() == addr && (!p.IsSingleIP() || isRegularAddr(a))
			if hasAsRegularAddr {
				// Holding it as the floating IP would give it a lifetime, and it would expire.
				return nil, Problem{InUse, i.HardwareAddr.String()}
			}
			isConnected := i.Flags&net.FlagRunning != 0
			hasEthernetMAC := len(i.HardwareAddr) == 6
			if found == nil && isConnected && hasEthernetMAC && isHostOf(p, addr) {
				found = &i
			}
		}
	}
	if found == nil {
		return nil, Problem{Code: NoSubnet}
	}
	return found, nil
}

// isRegularAddr reports whether a is one of the machine's own addresses, rather than a floating IP.
// It returns true if that cannot be determined.
func isRegularAddr(a net.Addr) bool {
	own, err := listen.OwnAddrs()
	if err != nil {
		return true
	}
	return slices.ContainsFunc(own, func(o net.Addr) bool { return o.String() == a.String() })
}

// isHostOf reports whether addr is in subnet and is neither its first nor its last address.
func isHostOf(subnet netip.Prefix, addr netip.Addr) bool {
	return subnet.Contains(addr.Prev()) && subnet.Contains(addr.Next())
}
