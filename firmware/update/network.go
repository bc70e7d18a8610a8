package update

import (
	"bytes"
	"context"
	"net/netip"
	"slices"
	"time"

	"shoal/firmware/portal"
	"shoal/firmware/provision"
)

// connectivity ranks the ways in which a board can be reached. The values are stored in the record
// of an attempt.
type connectivity int

const (
	// connectivityUnknown means that the slot was installed by release 0.3.0 or earlier, or without
	// the helper.
	connectivityUnknown connectivity = iota
	connectivityNone
	connectivityAccessPoint // only the board's own Wi-Fi network
	connectivityLinkLocal   // a cable without DHCP, such as one that leads directly to a laptop
	connectivityLAN
)

const neighborTimeout = 10 * time.Second

// connectivityOf returns the best connectivity that any of the interfaces provides.
func connectivityOf(interfaces []provision.Interface) connectivity {
	best := connectivityNone
	for _, i := range interfaces {
		for _, address := range i.Addresses {
			p, err := netip.ParsePrefix(address)
			if err != nil {
				continue
			}
			switch {
			case !i.Connected:
			case i.Wireless && p.Addr().String() == portal.BoardAddress:
				best = max(best, connectivityAccessPoint)
			case p.Addr().IsGlobalUnicast():
				return connectivityLAN
			case !i.Wireless:
				best = max(best, connectivityLinkLocal)
			}
		}
	}
	return best
}

func (in *Installer) currentConnectivity() connectivity {
	if in.opts.Interfaces == nil {
		return connectivityUnknown
	}
	interfaces, err := in.opts.Interfaces()
	if err != nil {
		in.opts.Log.Warn("failed to list network interfaces", "error", err)
		return connectivityUnknown
	}
	return connectivityOf(interfaces)
}

// networkCheck detects an update that has cost the board its network. The node's own health check
// cannot, because it runs over loopback.
type networkCheck struct {
	installer *Installer
	required  connectivity // what the board had before the update
}

// problem returns the reason why the slot must not be committed, or "".
func (c *networkCheck) problem(ctx context.Context) string {
	in := c.installer
	if in.opts.Interfaces == nil {
		return ""
	}
	interfaces, err := in.opts.Interfaces()
	if err != nil {
		return "list network interfaces: " + err.Error()
	}
	current := connectivityOf(interfaces)
	switch {
	case current < c.required:
		return "the board lost the network connection that it had before the update"
	case current == connectivityLAN || c.required != connectivityUnknown:
		// The board is connected at least as well as before the update. If the earlier connectivity
		// is unknown, a LAN is enough, since there is nothing better.
		return ""
	// In the remaining cases, the connectivity before the update is unknown and there is no LAN
	// now. The update must have arrived over some network, so the board needs one again.
	//
	// First, the board must have a wired interface. The "pi" image is exempt, because it also runs
	// on models without Ethernet. Second, another device must have answered the board. An open
	// access point alone proves nothing, because it also opens when the LAN is lost.
	case in.system.board != "pi" && !slices.ContainsFunc(interfaces, func(i provision.Interface) bool { return !i.Wireless }):
		return "the new version did not find the board's Ethernet port"
	case current == connectivityNone || !in.hasNeighbor(ctx):
		return "the board had no network connection. If you use its access point or a direct cable, " +
			"install again, reconnect after the reboot and keep this page open"
	}
	// A device has answered. From now on it is enough that this connectivity remains.
	c.required = current
	return ""
}

// hasNeighbor reports whether another device has recently answered the board.
func (in *Installer) hasNeighbor(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, neighborTimeout)
	defer cancel()
	out, err := in.opts.Run(ctx, "ip", "neighbor", "show", "nud", "reachable")
	return err == nil && bytes.Contains(out, []byte("REACHABLE"))
}
