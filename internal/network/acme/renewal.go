package acme

import (
	"fmt"
	"time"
)

// failedAttempt is a failure to obtain a host's certificate.
type failedAttempt struct {
	err     error
	current string // hash of the certificate that was to be replaced, or ""
}

// newest describes the host's cached certificate that expires last. hash is "" if there is none.
func (m *Manager) newest(host string) (hash string, notBefore, notAfter time.Time) {
	for _, c := range m.cache.AllMatchingCertificates(host) {
		if c.Leaf.NotAfter.After(notAfter) {
			hash, notBefore, notAfter = c.Hash(), c.Leaf.NotBefore, c.Leaf.NotAfter
		}
	}
	return hash, notBefore, notAfter
}

// Expiry returns when a host's certificate expires, or the zero Time if there is none.
func (m *Manager) Expiry(host string) time.Time {
	_, _, notAfter := m.newest(host)
	return notAfter
}

// RenewalErrors returns, by host, why a certificate could not be obtained or renewed. An error
// lasts until the certificate has been replaced, by any node.
func (m *Manager) RenewalErrors() map[string]error {
	errs := map[string]error{}
	for _, host := range m.hosts {
		hash, notBefore, notAfter := m.newest(host)
		stored, _ := m.failedAttempts.Load(host)
		if attempt, ok := stored.(failedAttempt); ok && attempt.current == hash { // not replaced since
			errs[host] = attempt.err
		} else if hash != "" && time.Until(notAfter) < notAfter.Sub(notBefore)/6 {
			// No failure was recorded, but only a sixth of the lifetime is left, and renewal starts
			// at a third. certmagic reports nothing if it fails before it reaches the certificate
			// authority, for example without a quorum.
			errs[host] = fmt.Errorf("renewal is overdue: the certificate is valid until %s", notAfter.UTC().Format(time.DateOnly))
		}
	}
	return errs
}
