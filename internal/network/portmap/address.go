package portmap

import (
	"context"
	"errors"
	"net/netip"
)

// ExternalAddress asks the router for its outer address, without opening a port. The address is
// invalid if the router answers but names none, as miniupnpd does behind another NAT.
func ExternalAddress(ctx context.Context) (netip.Addr, error) {
	gateway, err := DefaultGateway()
	if err != nil {
		return netip.Addr{}, err
	}
	reply, pmpErr := newPMPRouter(gateway, protocol{}).client.GetExternalAddress()
	if pmpErr == nil && reply.ExternalIPAddress != [4]byte{} {
		return netip.AddrFrom4(reply.ExternalIPAddress), nil
	}
	r := &upnpRouter{gateway: gateway}
	services, err := r.discover(ctx)
	// The loop sets r.service, which selects the service that externalAddress asks.
	for _, r.service = range services[:min(len(services), maxServices)] {
		if addr, _ := r.externalAddress(ctx); addr.IsGlobalUnicast() {
			return addr, nil
		}
	}
	if len(services) == 0 && pmpErr != nil {
		return netip.Addr{}, errors.Join(errors.New("the router answers neither NAT-PMP nor UPnP"), err)
	}
	return netip.Addr{}, ctx.Err()
}
