package provision

import (
	"cmp"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
)

// ListInterfaces returns the wired and wireless interfaces of this network namespace, sorted by
// name.
func ListInterfaces() ([]Interface, error) {
	netInterfaces, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	list := []Interface{}
	for _, i := range netInterfaces {
		_, err := os.Stat("/sys/class/net/" + i.Name + "/phy80211")
		wireless := err == nil
		if !wireless && !isWired(i.Name) {
			continue
		}
		// A wireless client is not "running" until its password has been accepted.
		entry := Interface{
			Name: i.Name, Wireless: wireless, Connected: i.Flags&net.FlagRunning != 0,
			MAC: i.HardwareAddr.String(), Addresses: []string{},
		}
		addrs, err := i.Addrs()
		if err != nil {
			return nil, err
		}
		for _, a := range addrs {
			entry.Addresses = append(entry.Addresses, a.String())
		}
		list = append(list, entry)
	}
	slices.SortFunc(list, func(a, b Interface) int { return cmp.Compare(a.Name, b.Name) })
	return list, nil
}

// online reports whether i is connected and has a usable address, either static or assigned by the
// network.
func (i Interface) online() bool {
	// The address that the board gives itself on its own access point does not count.
	return i.Connected && slices.ContainsFunc(i.Addresses, func(a string) bool {
		p, err := netip.ParsePrefix(a)
		return err == nil && p.Addr().IsGlobalUnicast() && (!i.Wireless || p.Addr().String() != accessPointAddress)
	})
}

// wiredInterfaces holds the name patterns of wired interfaces. Linux names a USB adapter usb0 if it
// has no permanent address, as with a tethered phone.
const wiredInterfaces = "eth* en* usb*"

func isWired(name string) bool {
	return slices.ContainsFunc(strings.Fields(wiredInterfaces), func(pattern string) bool {
		return strings.HasPrefix(name, strings.TrimSuffix(pattern, "*"))
	})
}
