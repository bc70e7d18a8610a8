package provision

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"shoal/firmware/helper"
)

const (
	pollInterval = 3 * time.Second
	// applyDelay lets the reply to a change reach the browser before the network goes down.
	applyDelay = 2 * time.Second
)

// Timing holds the delays of the access point.
type Timing struct {
	// AccessPointDelay is how long the board looks for a network before it opens the access point.
	AccessPointDelay time.Duration
	// WiFiRetryInterval is how long an unused access point stays open between attempts to join
	// Wi-Fi.
	WiFiRetryInterval time.Duration
}

// DefaultTiming returns the delays for real boards.
func DefaultTiming() Timing {
	return Timing{AccessPointDelay: 45 * time.Second, WiFiRetryInterval: 3 * time.Minute}
}

// Service manages the network while the board runs, and answers the node's calls. It runs in
// shoal-helper, the appliance's root process. The fields need no lock, because only the goroutine
// of Run uses them. Handlers that need them pass a function to that goroutine through calls.
//
// A change of the settings is unconfirmed at first. confirmOrRevert restores the previous settings
// if the board cannot be reached with the new ones.
type Service struct {
	sys   *System
	calls chan func()
	disk  diskJob // has its own goroutine and lock

	state           state
	radio           radio
	wifiState       WiFiState
	revision        int      // counts changes of state.Network
	needsReload     bool     // networkd has not loaded the wired configuration yet
	appliedRevision int      // the revision last applied to the host name and wired interfaces
	previousNetwork *Network // settings to restore if the latest change fails to connect
	joinFailed      bool     // the current attempt to join Wi-Fi has timed out
	lastError       string   // the last error that reconcile has logged

	// See permittedNetwork.
	awaitsSetupUntil time.Time
	isUnprotected    bool // the access point is open, and has no password
	closedReported   bool

	// testGateway checks whether the configured gateway answers before gatewayDeadline.
	gateway         gatewayState
	gatewayDeadline time.Time

	dns       io.Closer // nil unless the access point is open
	dnsConfig dnsConfig
}

// NewService returns a service that answers calls once Run has started.
func NewService(sys *System, timing Timing) *Service {
	return &Service{
		sys:   sys,
		calls: make(chan func()),
		disk:  diskJob{requests: make(chan DiskRequest, 1)},
		radio: radio{sys: sys, timing: timing},
	}
}

// Register adds the service's calls to the helper.
func (s *Service) Register(mux *http.ServeMux) {
	handle(s, mux, CallNetworkGet, func(struct{}) (NetworkStatus, error) { return s.status() })
	handle(s, mux, CallNetworkSet, s.setNetwork)
	helper.Handle(mux, CallNetworkPrefer, s.sys.preferInterface) // must not wait for the radio
	handle(s, mux, callTasks, func(struct{}) (Tasks, error) { return s.state.Tasks, nil })
	handle(s, mux, callTaskResult, s.finishTask)
	handle(s, mux, callAwaitsSetup, s.renewSetupPermission)
	helper.Handle(mux, CallDiskList, s.diskStatus)
	helper.Handle(mux, CallDiskSetUp, s.requestDisk)
}

// handle registers a call that runs on the goroutine of Run.
func handle[In, Out any](s *Service, mux *http.ServeMux, name string, f func(In) (Out, error)) {
	helper.Handle(mux, name, func(ctx context.Context, in In) (Out, error) {
		return callInRun(ctx, s, func() (Out, error) { return f(in) })
	})
}

// callInRun calls f on the goroutine of Run.
func callInRun[Out any](ctx context.Context, s *Service, f func() (Out, error)) (out Out, err error) {
	done := make(chan struct{})
	select {
	case s.calls <- func() { out, err = f(); close(done) }:
		<-done
		return out, err
	case <-ctx.Done():
		return out, ctx.Err()
	}
}

// Run manages the network until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	var err error
	if s.state, err = s.sys.loadState(); err != nil {
		s.sys.Log.Error("using the default network settings", "error", err)
	}
	var diskJobs sync.WaitGroup
	defer diskJobs.Wait()
	diskJobs.Go(func() { s.runDiskJobs(ctx) })
	defer s.stopDNS()
	s.radio.restartSearch()
	s.startGatewayTest()
	s.reconcile(ctx)
	timer := time.NewTimer(pollInterval)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case call := <-s.calls:
			before := s.revision
			call()
			// If the call has changed the network settings, apply them only after applyDelay.
			if s.revision != before {
				timer.Reset(applyDelay)
			}
		case <-timer.C:
			s.reconcile(ctx)
			timer.Reset(pollInterval)
		}
	}
}

// reconcile brings the system in line with the settings. A failed step is retried on every call,
// but a repeated error is logged only once.
func (s *Service) reconcile(ctx context.Context) {
	hasNewSettings := s.appliedRevision != s.revision
	// finishReset is not about the network: it finalizes a factory reset once an update is confirmed.
	err := errors.Join(s.finishReset(), s.applyHost(ctx))
	interfaces, listErr := s.sys.Interfaces()
	err = errors.Join(err, listErr)
	if listErr == nil {
		err = errors.Join(err, s.reconcileWiFi(ctx, interfaces))
		// Settings that were applied just now are judged in the next call, because the list of
		// interfaces still reflects the old ones.
		if !hasNewSettings {
			s.testGateway(ctx, interfaces)
			err = errors.Join(err, s.confirmOrRevert(interfaces))
		}
	}
	if err == nil {
		s.lastError = ""
	} else if err.Error() != s.lastError && ctx.Err() == nil {
		s.lastError = err.Error()
		s.sys.Log.Error("failed to configure the network", "error", err)
	}
}

// reconcileWiFi configures the radio and the access point's DNS server, and logs what has changed.
func (s *Service) reconcileWiFi(ctx context.Context, interfaces []Interface) error {
	before := s.wifiState
	var radioErr error
	permitted := s.permittedNetwork()
	s.wifiState, radioErr = s.radio.reconcile(ctx, permitted, s.revision, interfaces)
	s.isUnprotected = s.wifiState == WiFiAccessPoint && permitted.AccessPoint.Password == ""
	s.reportClosedAccessPoint(permitted)
	dnsErr := s.updateDNS(ctx)
	if s.wifiState != before {
		s.sys.Log.Info("Wi-Fi state changed", "state", s.wifiState, "interface", s.radio.iface)
	}
	// Log a failure to join Wi-Fi once, when the attempt times out, instead of at every poll.
	joinFailed := before == WiFiConnecting && s.radio.offlineTooLong()
	if joinFailed && !s.joinFailed {
		s.logJoinFailure()
	}
	s.joinFailed = joinFailed
	return errors.Join(radioErr, dnsErr)
}

// logJoinFailure lists the possible causes of a failure to join Wi-Fi in the log on the card.
func (s *Service) logJoinFailure() {
	n := s.state.Network
	advice := "Check its name, password and country."
	if n.WiFi.Password != "" {
		advice += " A Raspberry Pi cannot join a WPA3-only network: set the router to WPA2 or WPA2/WPA3."
	}
	if s.radio.fallbackOpen {
		advice += fmt.Sprintf(" The board opened the access point %q instead.", n.accessPointName())
	}
	s.sys.logToCard("Could not join the Wi-Fi network %q. %s", n.WiFi.Name, advice)
}

// dnsConfig holds the arguments of System.StartDNS.
type dnsConfig struct{ iface, hostName string }

// updateDNS runs the captive portal's DNS server while the access point is open.
func (s *Service) updateDNS(ctx context.Context) error {
	want := dnsConfig{s.radio.iface, s.state.Network.hostName()}
	if s.wifiState != WiFiAccessPoint || want != s.dnsConfig {
		s.stopDNS()
	}
	if s.wifiState != WiFiAccessPoint || s.dns != nil || s.sys.StartDNS == nil {
		return nil
	}
	server, err := s.sys.StartDNS(ctx, want.iface, want.hostName)
	if err == nil {
		s.dns, s.dnsConfig = server, want
	}
	return err
}

func (s *Service) stopDNS() {
	if s.dns != nil {
		_ = s.dns.Close() // the socket is released in any case
		s.dns = nil
	}
}

// applyHost applies the host name and the wired configuration, if they have changed.
func (s *Service) applyHost(ctx context.Context) error {
	if s.appliedRevision == s.revision {
		return nil
	}
	changed, err := s.sys.configureHost(s.state.Network)
	s.needsReload = s.needsReload || changed
	if err == nil && s.needsReload {
		_, err = s.sys.runWithTimeout(ctx, "networkctl", "reload")
	}
	if err == nil {
		s.appliedRevision, s.needsReload = s.revision, false
	}
	return err
}

// confirmOrRevert decides whether the latest change of the network settings stays. It confirms the
// change once the board is online or its access point is open. It restores the previous settings if
// the board has been offline too long, or if the gateway of a new static address does not answer.
// It does nothing if no change is unconfirmed, or while the gateway is still being tested.
func (s *Service) confirmOrRevert(interfaces []Interface) error {
	if s.previousNetwork == nil || s.gateway == gatewayPending {
		return nil
	}
	current := s.state.Network
	isNewAddress := current.Address != s.previousNetwork.Address || current.Gateway != s.previousNetwork.Gateway
	isWrongAddress := isNewAddress && s.gateway == gatewaySilent
	isOnline := slices.ContainsFunc(interfaces, Interface.online) && !isWrongAddress
	switch {
	case s.wifiState == WiFiAccessPoint, isOnline:
		s.previousNetwork = nil
	case isWrongAddress, s.radio.offlineTooLong():
		if err := s.storeNetwork(*s.previousNetwork); err != nil {
			return err
		}
		s.previousNetwork = nil
		s.sys.logToCard("The new network settings did not connect, so the previous ones were restored.")
	}
	return nil
}

// storeNetwork saves new network settings, which the next call of reconcile applies.
func (s *Service) storeNetwork(n Network) error {
	next := s.state
	next.Network = n
	if err := s.sys.saveState(next); err != nil {
		return err
	}
	// Look for a network again, unless the fallback access point is open and the change does not
	// affect Wi-Fi. In that case the access point stays open for its users.
	keepsFallbackOpen := s.radio.fallbackOpen && n.WiFi == s.state.Network.WiFi && n.accessPointMode() == AccessPointAuto
	if !keepsFallbackOpen {
		s.radio.restartSearch()
	}
	s.state = next
	s.revision++
	s.startGatewayTest()
	return nil
}

// setNetwork validates and stores a change, and keeps the old settings for confirmOrRevert.
func (s *Service) setNetwork(c NetworkChange) (NetworkStatus, error) {
	n, old := c.Network, s.state.Network
	if c.KeepWiFiPassword && n.WiFi.Name != "" {
		n.WiFi.Password = old.WiFi.Password
	}
	if c.KeepAccessPointPassword {
		n.AccessPoint.Password = old.AccessPoint.Password
	}
	if err := n.Validate(); err != nil {
		return NetworkStatus{}, &helper.Error{Code: CodeInvalid, Message: err.Error()}
	}
	if err := s.storeNetwork(n); err != nil {
		return NetworkStatus{}, err
	}
	// After several unconfirmed changes in a row, a revert returns to the settings before the
	// first.
	if s.previousNetwork == nil {
		s.previousNetwork = &old
	}
	return s.status()
}

// status returns the network's state and settings, with defaults filled in and passwords removed.
func (s *Service) status() (NetworkStatus, error) {
	interfaces, err := s.sys.Interfaces()
	n := s.state.Network
	status := NetworkStatus{
		HasWiFiPassword: n.WiFi.Password != "", HasAccessPointPassword: n.AccessPoint.Password != "",
		Interfaces: interfaces, WiFiState: s.wifiState,
	}
	n.Name = n.hostName()
	n.AccessPoint.Mode = n.accessPointMode()
	n.DNS = append([]string{}, n.DNS...) // never nil, which JSON would encode as null
	n.WiFi.Password, n.AccessPoint.Password = "", ""
	status.Network = n
	return status, err
}
