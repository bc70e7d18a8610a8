package internet

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/network/acme"
	"shoal/internal/network/dyndns"
	"shoal/internal/sys/retry"
)

// This file maintains two DNS names, each with its address and its ACME certificate. The "public
// name" points to the router's Internet address, and is served while the node is "open" to the
// Internet. The "hall's name" points to the node's private address, for guests on the venue's local
// network. A "mapping" is the router's answer to the request to forward port 443.

const (
	lookupTimeout       = 3 * time.Second
	mappingPollInterval = 200 * time.Millisecond
)

// managedName is the state of the job that maintains a name's address and certificate.
type managedName struct {
	restart signal
	// manager is nil while the name is off. It outlives the job, because a closed manager still
	// serves its certificate. A browser would otherwise get the local authority's, and warn.
	manager atomic.Pointer[acme.Manager]
	failure atomic.Pointer[error] // of the last address check; nil after a success
}

func (n *managedName) hasCertificate(host string) bool {
	m := n.manager.Load()
	return m != nil && m.HasCertificate(host)
}

// addressError returns why the name may not point at the node.
func (n *managedName) addressError() error {
	if failure := n.failure.Load(); failure != nil {
		return *failure
	}
	return nil
}

// certificateError returns why the certificate could not be obtained or renewed.
func (n *managedName) certificateError(host string) error {
	if m := n.manager.Load(); m != nil {
		return m.RenewalErrors()[host]
	}
	return nil
}

// report stores the result of an address check, and logs the first of a series of failures.
func (s *Service) report(n *managedName, host string, err error) {
	if err == nil {
		n.failure.Store(nil)
	} else if n.failure.Swap(&err) == nil {
		s.node.Log.Warn("failed to update the DNS name", "host", host, "error", err)
	}
}

// LoadCertificates serves the stored certificates. Call it before the HTTPS listener is served,
// because browsers reconnect the moment a node has restarted.
func (s *Service) LoadCertificates(ctx context.Context) {
	load := func(n *managedName, host string) {
		if m := s.serveStored(ctx, n, acme.Config{Hosts: []string{host}}); m != nil {
			m.Close() // a closed manager still serves its certificate
		}
	}
	public, hall := s.Names()
	if public != "" && !s.belongsToOtherNode(public) {
		load(&s.public, public)
	}
	if hall != "" {
		load(&s.hall, hall)
	}
}

// serveStored gives a name a new manager with the stored certificate. It returns the manager, which
// the caller must close, or nil after a failure.
func (s *Service) serveStored(ctx context.Context, n *managedName, cfg acme.Config) *acme.Manager {
	m, err := s.node.NewManager(cfg)
	if err != nil {
		s.node.Log.Error("cannot obtain certificates", "error", err)
		return nil
	}
	m.Load(context.WithoutCancel(ctx)) // a job that is stopping must not leave an empty manager
	n.manager.Store(m)
	return m
}

// certify maintains a name's certificate until ctx ends. It orders or renews the certificate only
// after ready signals a successful DNS update, which shows that the Internet connection and the
// clock work. An earlier attempt could fail, which would count against the certificate authority's
// rate limits and delay the next attempt.
func (s *Service) certify(ctx context.Context, n *managedName, cfg acme.Config, ready signal) {
	m := s.serveStored(ctx, n, cfg)
	if m == nil {
		return
	}
	defer m.Close()
	if ready.wait(ctx) {
		_ = m.Run(ctx) // always nil
	}
}

// runPublicName keeps the public name pointed at the router until ctx ends, and maintains its
// certificate if the node is open. A node that was closed again still updates the address, so that
// the DNS service does not delete the name.
func (s *Service) runPublicName(ctx context.Context) {
	current, isOpen := s.settings.Load(), s.access() == accessOpen
	if !isOpen {
		s.public.manager.Store(nil)
	}
	isUnused := !isOpen && !current.PublicRecord.Address.IsValid() // closed, and never published
	if isUnused || s.belongsToOtherNode(current.Account.Name) {
		return
	}
	host, client, ready := current.Account.Name, dyndns.New(current.Account), newSignal()
	var certifying sync.WaitGroup
	defer certifying.Wait()
	defer s.public.failure.Store(nil)
	if isOpen {
		cfg := acme.Config{Hosts: []string{host}, HTTPSPort: int(s.httpsPort()), NoHTTPChallenge: true}
		certifying.Go(func() { s.certify(ctx, &s.public, cfg, ready) })
		// The certificate authority validates the name through port 443, so wait for the router.
		s.awaitMapping(ctx)
	}
	certifyIsWaiting := isOpen
	// Follow checks the address repeatedly, updates DNS if needed, and yields each outcome.
	for record, err := range client.Follow(ctx, host, current.PublicRecord, s.addressFinder(client)) {
		s.report(&s.public, host, err)
		s.record(current.Account, func(next *settings) {
			// The times at which the Internet first reached the node apply only to the old address.
			if record.Address != next.PublicRecord.Address {
				next.seen = seen{}
			}
			next.PublicRecord = record
		})
		// After the first successful update, wait until DNS serves the address, and then let
		// certify order the certificate.
		if err == nil && certifyIsWaiting {
			client.AwaitAddress(ctx, host, record.Address)
			ready.send()
			certifyIsWaiting = false
		}
	}
}

// belongsToOtherNode reports whether a name is the host of the public URL that this node has
// inherited from another node of its cluster. Publishing the name would take it from that node.
func (s *Service) belongsToOtherNode(name string) bool {
	return s.node.InheritedURL == "https://"+name
}

// awaitMapping waits until the router has granted or refused the port.
func (s *Service) awaitMapping(ctx context.Context) {
	for range retry.Poll(ctx, mappingPollInterval) {
		if s.mapping.Load() != nil {
			return
		}
	}
}

// runHallName keeps the hall's name pointed at the node's private address, and maintains its
// certificate, until ctx ends.
// It also records whether the local network's resolver hides the name.
func (s *Service) runHallName(ctx context.Context) {
	current := s.settings.Load()
	if !current.Hall || s.node.HTTPS.Get() == nil {
		s.hall.manager.Store(nil)
		return
	}
	host, client, ready := current.hallName(), dyndns.New(current.Account), newSignal()
	var certifying sync.WaitGroup
	defer certifying.Wait()
	defer s.hall.failure.Store(nil)
	defer s.hallBlocked.Store(false)
	cfg := acme.Config{Hosts: []string{host}, SetTXT: client.SetTXT}
	certifying.Go(func() { s.certify(ctx, &s.hall, cfg, ready) })
	var served netip.Addr // the last address for which the loop has waited to appear in DNS
	for record, err := range client.Follow(ctx, host, current.HallRecord, findLocalAddress) {
		s.report(&s.hall, host, err)
		s.record(current.Account, func(next *settings) { next.HallRecord = record })
		// This certificate is validated through a TXT record, so certify may start at once. The wait
		// for the address is for the lookup below.
		if err == nil && served != record.Address {
			ready.send()
			client.AwaitAddress(ctx, host, record.Address)
			served = record.Address
		}
		// Look the name up only once it is published. Resolvers would otherwise cache that it does
		// not exist.
		if record.Address.IsValid() {
			s.hallBlocked.Store(!resolvesTo(ctx, host, localAddress()))
		}
	}
}

func findLocalAddress(context.Context) (netip.Addr, error) {
	addr := localAddress()
	if !addr.IsValid() {
		return addr, errors.New("this machine has no IPv4 address")
	}
	return addr, nil
}

// resolvesTo asks the network's resolver, which may filter private addresses to prevent rebinding.
func resolvesTo(ctx context.Context, host string, addr netip.Addr) bool {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	found, _ := net.DefaultResolver.LookupHost(ctx, host+".")
	return slices.Contains(found, addr.String())
}

// Failure explains why a name has no certificate, or is about to lose it.
type Failure struct {
	Host       string
	Err        error
	StillValid bool
}

// Failures lists the names that need attention. A name whose address cannot be updated only because
// the node is offline is not listed while its certificate is valid and has no renewal error.
func (s *Service) Failures() (all []Failure) {
	check := func(n *managedName, host string) {
		addressErr, certErr, valid := n.addressError(), n.certificateError(host), n.hasCertificate(host)
		// The name is on (it has a manager), but an address error keeps it from being certified.
		isMissing := !valid && addressErr != nil && n.manager.Load() != nil
		failure := Failure{Host: host, Err: errors.Join(certErr, addressErr), StillValid: valid}
		if certErr != nil {
			all = append(all, failure)
			return
		}
		if isMissing || dyndns.NeedsAttention(addressErr) {
			all = append(all, failure)
		}
	}
	current := s.settings.Load()
	check(&s.public, current.Account.Name)
	check(&s.hall, current.hallName())
	return all
}

// Names returns the names that the node serves with certificates of this package, or "".
func (s *Service) Names() (public, hall string) {
	current := s.settings.Load()
	if s.access() == accessOpen {
		public = current.Account.Name
	}
	if current.Hall {
		hall = current.hallName()
	}
	return public, hall
}
