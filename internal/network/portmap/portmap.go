// Package portmap asks a home router to forward a port, with NAT-PMP (RFC 6886) or UPnP IGD.
// Apart from UPnP's multicast search, it contacts only the default gateway.
package portmap

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	natpmp "github.com/jackpal/go-nat-pmp"
	"github.com/prometheus/procfs"

	"shoal/internal/sys/retry"
)

const (
	leaseSeconds = 1800
	// renewInterval is far shorter than the lease, because a router that restarts forgets the port.
	renewInterval = 2 * time.Minute
	// minRetryDelay is short, because a board may start before its network.
	minRetryDelay  = 5 * time.Second
	requestTimeout = 2 * time.Second
)

// Mapping is the result of a request.
type Mapping struct {
	// External is the forwarded port on the router's outer side. Its address is invalid if the
	// router does not report one.
	External netip.AddrPort
	Err      error
}

// router is a client that talks to the router with either NAT-PMP or UPnP.
type router interface {
	// add requests or renews a mapping. The router may grant another external port.
	add(ctx context.Context, internal, external uint16) (netip.AddrPort, error)
	remove(ctx context.Context, internal, external uint16)
}

// protocol describes the mapping to request, whether with NAT-PMP or with UPnP.
type protocol struct {
	network     string // "udp" or "tcp"
	description string // shown by the router
	exact       bool   // only the requested external port is of use
}

// Run keeps a UDP port forwarded until ctx ends, and then releases it. It reports each attempt.
// The router shows the description to its owner.
func Run(ctx context.Context, description string, port uint16, report func(Mapping)) {
	run(ctx, protocol{network: "udp", description: description}, port, port, report)
}

// RunTCP is like Run for a TCP port, but accepts only the given external port.
func RunTCP(ctx context.Context, internal, external uint16, report func(Mapping)) {
	run(ctx, protocol{network: "tcp", description: "Shoal", exact: true}, internal, external, report)
}

// run keeps the router's external port forwarded to this machine's internal port until ctx ends. If
// the router grants another external port, renewals and the final removal use that one.
func run(ctx context.Context, p protocol, internal, external uint16, report func(Mapping)) {
	var granter router // the client that last got the port, or nil
	for backoff := (retry.Backoff{Min: minRetryDelay, Max: renewInterval}); ctx.Err() == nil; {
		r, m := request(ctx, p, granter, internal, external)
		delay := backoff.Next()
		if m.Err == nil {
			granter, external, delay = r, m.External.Port(), renewInterval
			backoff.Reset()
		}
		if ctx.Err() == nil {
			report(m)
		}
		_ = retry.Sleep(ctx, delay)
	}
	if granter != nil {
		granter.remove(context.WithoutCancel(ctx), internal, external)
	}
}

// request asks the default gateway for a mapping, and returns the client that got it. It
// first tries last, the client that succeeded before, unless that is nil. It then tries NAT-PMP and
// UPnP with new clients.
func request(ctx context.Context, p protocol, last router, internal, external uint16) (router, Mapping) {
	gateway, err := DefaultGateway()
	if err != nil {
		return nil, Mapping{Err: err}
	}
	var pmp, upnp router = newPMPRouter(gateway, p), &upnpRouter{protocol: p, gateway: gateway}
	order := []router{last, pmp, upnp}
	// If only the requested port will do, ask UPnP first and accept its refusal as final. When the
	// port is taken, UPnP refuses, whereas NAT-PMP opens another port that must be closed again.
	if p.exact {
		order = []router{last, upnp, pmp}
	}
	errs := map[router]error{}
	for _, r := range order {
		if r == nil || ctx.Err() != nil {
			continue
		}
		granted, err := r.add(ctx, internal, external)
		if err == nil {
			return r, Mapping{External: granted}
		}
		if _, refused := errors.AsType[refusalError](err); refused && p.exact && r == upnp {
			return nil, Mapping{Err: fmt.Errorf("UPnP: %.200v", err)}
		}
		errs[r] = err
	}
	return nil, Mapping{Err: fmt.Errorf("NAT-PMP: %.200v; UPnP: %.200v", errs[pmp], errs[upnp])}
}

// DefaultGateway returns the router's IPv4 address on the local network. It sends nothing.
func DefaultGateway() (netip.Addr, error) {
	var routes []procfs.NetRouteLine
	fs, err := procfs.NewDefaultFS()
	if err == nil {
		routes, err = fs.NetRoute()
	}
	if err != nil {
		return netip.Addr{}, fmt.Errorf("find the router: %w", err)
	}
	// Keep only the default routes, which have a zero mask and a gateway.
	routes = slices.DeleteFunc(routes, func(r procfs.NetRouteLine) bool { return r.Mask != 0 || r.Gateway == 0 })
	if len(routes) == 0 {
		return netip.Addr{}, errors.New("this machine has no IPv4 router")
	}
	best := slices.MinFunc(routes, func(a, b procfs.NetRouteLine) int { return cmp.Compare(a.Metric, b.Metric) })
	return netip.AddrFrom4([4]byte(binary.NativeEndian.AppendUint32(nil, best.Gateway))), nil
}

type pmpRouter struct {
	protocol
	client *natpmp.Client
}

func newPMPRouter(gateway netip.Addr, p protocol) pmpRouter {
	return pmpRouter{protocol: p, client: natpmp.NewClientWithTimeout(gateway.AsSlice(), requestTimeout)}
}

func (r pmpRouter) add(ctx context.Context, internal, external uint16) (netip.AddrPort, error) {
	granted, err := r.client.AddPortMapping(r.network, int(internal), int(external), leaseSeconds)
	if err != nil {
		return netip.AddrPort{}, err
	}
	if granted.MappedExternalPort == 0 {
		return netip.AddrPort{}, errors.New("the router granted no port")
	}
	if r.exact && granted.MappedExternalPort != external {
		r.remove(ctx, internal, granted.MappedExternalPort)
		return netip.AddrPort{}, fmt.Errorf("the router offered port %d instead of %d", granted.MappedExternalPort, external)
	}
	var addr netip.Addr
	if reply, err := r.client.GetExternalAddress(); err == nil {
		addr = netip.AddrFrom4(reply.ExternalIPAddress)
	}
	return netip.AddrPortFrom(addr, granted.MappedExternalPort), nil
}

func (r pmpRouter) remove(_ context.Context, internal, _ uint16) {
	// An external port and a lifetime of 0 delete the mapping. If that fails, the lease expires.
	_, _ = r.client.AddPortMapping(r.network, int(internal), 0, 0)
}
