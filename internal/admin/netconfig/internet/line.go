package internet

import (
	"context"
	"net/netip"

	"shoal/internal/network/dyndns"
	"shoal/internal/network/fetch"
	"shoal/internal/network/portmap"
)

// Values of Line.Kind.
const (
	linePublic  = "public"
	lineCarrier = "carrier"
	lineNested  = "nested"
	lineUnknown = "unknown"
)

// Providers use these networks behind their own NAT.
var (
	sharedSpace = netip.MustParsePrefix("100.64.0.0/10") // RFC 6598
	dsLiteSpace = netip.MustParsePrefix("192.0.0.0/29")  // RFC 6333
)

// Line is what the router reports about its Internet connection.
type Line struct {
	Kind    string `json:"kind" enum:"public,carrier,nested,unknown" doc:"nested means a second router, carrier NAT or no connection."`
	Address string `json:"address" doc:"The router's outer address, if it reports one."`
}

func isPublic(a netip.Addr) bool { return a.IsValid() && fetch.CheckHost(a.String()) == nil }

// addrText returns "" for the zero Addr.
func addrText(a netip.Addr) string { return string(a.AppendTo(nil)) }

// classifyLine compares two addresses. router is the outer address that the router reports. observed
// is the one from which the Internet sees the node, or zero if that is unknown.
func classifyLine(router, observed netip.Addr, routerErr error) *Line {
	line := &Line{Kind: linePublic, Address: addrText(router)}
	switch {
	case routerErr != nil:
		line.Kind = lineUnknown
	case sharedSpace.Contains(router), dsLiteSpace.Contains(router):
		line.Kind = lineCarrier
	// The router's outer address is not the one that the Internet sees, so there is a second NAT.
	case !isPublic(router), observed.IsValid() && observed != router:
		line.Kind = lineNested
	}
	return line
}

// checkLine updates s.line. It asks the router for its address and, once the node has a DNS name,
// also the DNS provider deSEC. If the address differs from the published one, it restarts the job
// that updates the name, instead of waiting for that job's next check.
func (s *Service) checkLine(ctx context.Context) {
	router, err := portmap.ExternalAddress(ctx)
	var observed netip.Addr
	if account := s.settings.Load().Account; account.Name != "" && isPublic(router) {
		observed, _ = dyndns.New(account).ObservedAddress(ctx)
	}
	if ctx.Err() != nil {
		return
	}
	s.line.Store(classifyLine(router, observed, err))
	published := s.settings.Load().PublicRecord.Address
	if observed.IsValid() && published.IsValid() && observed != published {
		s.public.restart.send()
	}
}

// addressFinder returns a function that finds the address to publish. The function asks the
// Internet only when the router's answer differs from the last observed address. It also updates
// s.line.
func (s *Service) addressFinder(client *dyndns.Client) func(context.Context) (netip.Addr, error) {
	var observed netip.Addr
	return func(ctx context.Context) (_ netip.Addr, err error) {
		router, routerErr := portmap.ExternalAddress(ctx)
		if !observed.IsValid() || observed != router {
			observed, err = client.ObservedAddress(ctx)
		}
		if ctx.Err() == nil {
			s.line.Store(classifyLine(router, observed, routerErr))
		}
		// The address service has failed, so fall back on the router's answer.
		if err != nil && isPublic(router) {
			return router, nil
		}
		return observed, err
	}
}
