package transport

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// nodeURIPrefix precedes the node's ID in a certificate's URI SAN.
const nodeURIPrefix = "shoal://node/"

// maxChainLength is the maximum number of certificates that are examined in a peer's chain.
const maxChainLength = 6

// nodeID returns the node ID in a certificate.
func nodeID(cert *x509.Certificate) (string, error) {
	for _, uri := range cert.URIs {
		if id, ok := strings.CutPrefix(uri.String(), nodeURIPrefix); ok && id != "" {
			return id, nil
		}
	}
	return "", fmt.Errorf("certificate has no node ID (URI SAN %s<id>)", nodeURIPrefix)
}

// serverTLS returns a configuration that dispatches on the ALPNs in the ClientHello.
func (t *Transport) serverTLS() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS13, GetConfigForClient: t.tlsForClient}
}

// tlsForClient selects the configuration for the protocols that a client offers.
func (t *Transport) tlsForClient(h *tls.ClientHelloInfo) (*tls.Config, error) {
	if p, ok := t.guestProtocol(h.SupportedProtos...); ok {
		return p.config(h)
	}
	isClusterALPN := func(alpn string) bool { return strings.HasPrefix(alpn, "shoal-") }
	switch {
	case slices.ContainsFunc(h.SupportedProtos, isClusterALPN):
		return t.clusterTLS(h)
	case t.opts.Public != nil && t.opts.ServePublic != nil:
		return t.publicTLS(h)
	}
	return nil, errors.New("no supported ALPN protocol offered")
}

// publicTLS returns the configuration for a connection that Options.ServePublic will serve. It calls
// Public's own GetConfigForClient, because crypto/tls does not call it on a configuration that
// another GetConfigForClient has returned.
func (t *Transport) publicTLS(h *tls.ClientHelloInfo) (*tls.Config, error) {
	choose := t.opts.Public.GetConfigForClient
	if choose == nil {
		return t.opts.Public, nil
	}
	chosen, err := choose(h)
	if err != nil {
		return chosen, err
	}
	return cmp.Or(chosen, t.opts.Public), nil
}

// clusterTLS returns the server's configuration for one of the cluster's own protocols.
func (t *Transport) clusterTLS(h *tls.ClientHelloInfo) (*tls.Config, error) {
	switch {
	case slices.Contains(h.SupportedProtos, ALPNJoin):
		return t.joinTLS()
	case slices.Contains(h.SupportedProtos, ALPNPair):
		return t.pairTLS()
	}
	return t.memberTLS(memberALPNs...)
}

// memberTLS returns the configuration for both ends of a connection between members. The
// certificates contain node IDs instead of host names. Package crypto/tls cannot check those, so
// verifyPeer does the verification.
func (t *Transport) memberTLS(protocols ...string) (*tls.Config, error) {
	cert, err := t.certificate()
	if err != nil {
		return nil, err
	}
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		NextProtos:             protocols,
		Certificates:           []tls.Certificate{*cert},
		Time:                   t.opts.Credentials.Now,
		ClientAuth:             tls.RequireAnyClientCert,
		InsecureSkipVerify:     true, // VerifyConnection checks the chain instead
		SessionTicketsDisabled: true,
		VerifyConnection: func(cs tls.ConnectionState) error {
			_, err := t.verifyPeer(cs)
			return err
		},
	}, nil
}

// joinTLS returns a configuration that presents the node's certificate and requests none.
func (t *Transport) joinTLS() (*tls.Config, error) {
	if t.opts.Join == nil {
		return nil, errors.New("this node does not accept join requests")
	}
	cert, err := t.certificate()
	if err != nil {
		return nil, err
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{ALPNJoin},
		Certificates: []tls.Certificate{*cert}, SessionTicketsDisabled: true,
	}, nil
}

// pairTLS is like joinTLS for a node that waits to be added to a cluster.
func (t *Transport) pairTLS() (*tls.Config, error) {
	if t.opts.PairCertificate != nil {
		if cert := t.opts.PairCertificate(); cert != nil {
			return &tls.Config{
				MinVersion: tls.VersionTLS13, NextProtos: []string{ALPNPair},
				Certificates: []tls.Certificate{*cert}, SessionTicketsDisabled: true,
			}, nil
		}
	}
	return nil, ErrNotPairing
}

func (t *Transport) certificate() (*tls.Certificate, error) {
	cert, err := t.opts.Credentials.Certificate()
	if err != nil {
		return nil, fmt.Errorf("load node certificate: %w", err)
	}
	if cert == nil {
		return nil, ErrNotReady
	}
	return cert, nil
}

// verifyPeer verifies the peer's certificate against the cluster's CA and returns its node ID.
// While the CA is being replaced, a chain has several certificates for the same key, and one valid
// certificate is enough.
func (t *Transport) verifyPeer(cs tls.ConnectionState) (string, error) {
	if len(cs.PeerCertificates) == 0 {
		return "", errors.New("peer presented no certificate")
	}
	roots := t.opts.Credentials.Roots()
	if roots == nil { // nil would mean the system's roots
		return "", ErrNotReady
	}
	chain := cs.PeerCertificates[:min(len(cs.PeerCertificates), maxChainLength)]
	intermediates := x509.NewCertPool()
	for _, c := range chain[1:] {
		intermediates.AddCert(c)
	}
	var failure error
	for _, c := range chain {
		if !bytes.Equal(c.RawSubjectPublicKeyInfo, chain[0].RawSubjectPublicKeyInfo) {
			continue // the handshake proves possession of only the first certificate's key
		}
		_, err := c.Verify(x509.VerifyOptions{
			Roots: roots, Intermediates: intermediates, CurrentTime: t.opts.Credentials.Now(),
			KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		})
		if err == nil {
			return nodeID(c)
		}
		failure = cmp.Or(failure, err)
	}
	return "", fmt.Errorf("verify peer certificate: %w", failure)
}

// verify checks that a connection has a valid certificate of this peer. An address may have passed
// to another node.
func (p *peer) verify(cs tls.ConnectionState) error {
	node, err := p.t.verifyPeer(cs)
	if err == nil && node != p.id {
		return errUnexpectedNode
	}
	return err
}

// Reverify closes the connections whose certificates are not signed by the current
// Credentials.Roots.
func (t *Transport) Reverify() {
	t.mu.Lock()
	peers := t.sortedPeers()
	t.mu.Unlock()
	for _, p := range peers {
		p.mu.Lock()
		links := slices.Clone(p.links)
		p.mu.Unlock()
		for _, l := range links {
			l.closeIfUntrusted()
		}
	}
}

// closeIfUntrusted closes the link if the peer's certificate is no longer valid.
func (l *link) closeIfUntrusted() {
	if l.peer.verify(l.conn.ConnectionState().TLS) != nil {
		_ = l.conn.CloseWithError(codeBye, "")
	}
}
