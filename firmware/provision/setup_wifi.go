package provision

import (
	"context"
	"time"
)

// Only a board that waits for its first setup may open its access point without a password. The node
// knows whether it does, and keeps renewing that permission. A node that is set up, damaged or
// stopped renews nothing, so its board needs no record of that.

const (
	callAwaitsSetup = "provision/awaits-setup"

	// SetupRenewalInterval is how often a node that waits for its setup calls TaskRunner.ReportAwaitsSetup.
	SetupRenewalInterval = 5 * time.Second
	setupPermissionTTL   = 4 * SetupRenewalInterval
)

// ReportAwaitsSetup lets the board open its access point without a password for a short time.
func (r TaskRunner) ReportAwaitsSetup(ctx context.Context) {
	r.call(ctx, callAwaitsSetup, struct{}{}, nil)
}

func (s *Service) renewSetupPermission(struct{}) (struct{}, error) {
	s.awaitsSetupUntil = time.Now().Add(setupPermissionTTL)
	return struct{}{}, nil
}

// permittedNetwork returns the settings without an access point that must not open. One that is open
// already stays so, because the owner may be using it to finish the setup.
func (s *Service) permittedNetwork() Network {
	n := s.state.Network
	if n.AccessPoint.Password == "" && !s.isUnprotected && !time.Now().Before(s.awaitsSetupUntil) {
		n.AccessPoint.Mode = AccessPointOff
	}
	return n
}

// reportClosedAccessPoint says on the card, once after a start, why a board without a network cannot be reached.
func (s *Service) reportClosedAccessPoint(permitted Network) {
	isHeldBack := permitted.accessPointMode() != s.state.Network.accessPointMode()
	if s.closedReported || !isHeldBack || s.wifiState == WiFiAbsent || !s.radio.offlineTooLong() {
		return
	}
	s.closedReported = true
	s.sys.logToCard("The board has no network. To let it open its own Wi-Fi, set access_point_password in the setup file.")
}
