package provision

import (
	"bytes"
	"context"
	"slices"
	"time"
)

// gatewayState is the result of testing a static address. An interface accepts any address, so only
// an answer from the gateway shows that the address suits the network.
type gatewayState int

const (
	gatewayAccepted gatewayState = iota // it has answered, or cannot be tested
	gatewayPending                      // the test is running
	gatewaySilent                       // it has not answered by the deadline
)

// startGatewayTest starts testing the current settings, if they have a gateway.
func (s *Service) startGatewayTest() {
	s.gateway = gatewayAccepted
	if s.state.Network.Gateway != "" {
		s.gateway = gatewayPending
		// The gateway gets as long to answer as the board waits for a network.
		s.gatewayDeadline = time.Now().Add(s.radio.timing.AccessPointDelay)
	}
}

// testGateway continues a pending test. It uses ARP or neighbor discovery, which a router answers
// even if it ignores pings.
func (s *Service) testGateway(ctx context.Context, interfaces []Interface) {
	if s.gateway != gatewayPending {
		return
	}
	n := s.state.Network
	var neighbor []byte
	i := slices.IndexFunc(interfaces, func(i Interface) bool { return i.Connected && slices.Contains(i.Addresses, n.Address) })
	if i >= 0 {
		// The first command reads the result of the previous probe. The second starts a new probe
		// ("use"), whose result the next call reads. Their errors are ignored, because a failed
		// command proves nothing about the gateway.
		neighbor, _ = s.sys.runWithTimeout(ctx, "ip", "neighbor", "show", n.Gateway, "dev", interfaces[i].Name)
		_, _ = s.sys.runWithTimeout(ctx, "ip", "neighbor", "replace", n.Gateway, "dev", interfaces[i].Name, "use", "nud", "none")
	}
	switch {
	case bytes.Contains(neighbor, []byte("REACHABLE")):
		s.gateway = gatewayAccepted
	case time.Now().Before(s.gatewayDeadline): // keep testing
	case bytes.Contains(neighbor, []byte("FAILED")), bytes.Contains(neighbor, []byte("INCOMPLETE")):
		s.gateway = gatewaySilent
		s.sys.logToCard("The gateway %s did not answer. Check that it and the address %s belong to this network.", n.Gateway, n.Address)
	default: // the gateway could not be tested
		s.gateway = gatewayAccepted
	}
}
