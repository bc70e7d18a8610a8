package join

import (
	"context"
	"crypto/ecdsa"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"time"

	"shoal/cluster/ca"
)

// ErrOtherCluster means that the responding node does not belong to the token's cluster.
var ErrOtherCluster = errors.New("the node at this address does not belong to the cluster that issued the token")

// RefusedError is the cluster's explanation of why it rejected a request.
type RefusedError struct{ Text string }

// Error returns r.Text.
func (r *RefusedError) Error() string { return r.Text }

// Verify returns a function that checks a member's certificate chain for a joining node. The chain
// must contain the CA with the token's digest, and that CA must have signed the leaf. Validity
// periods are ignored, because the node may have no clock.
func Verify(token ca.Token) func(raw [][]byte) error {
	return func(raw [][]byte) error {
		var chain []*x509.Certificate
		for _, r := range raw {
			c, err := x509.ParseCertificate(r)
			if err != nil {
				return fmt.Errorf("parse peer certificate: %w", err)
			}
			chain = append(chain, c)
		}
		issuers := chain[min(1, len(chain)):] // everything after the leaf; the chain may be empty
		for _, c := range issuers {
			if ca.Digest(c) == token.Digest && c.IsCA && chain[0].CheckSignatureFrom(c) == nil {
				return nil
			}
		}
		return ErrOtherCluster
	}
}

// Ask sends a join request: it presents a token to a member and returns the node's new credentials.
// The connection must have passed Verify, and the private key must be the one that [Apply]
// returned.
//
// Ask returns a *RefusedError if the node is rejected. After any other error, the node may or may
// not have been admitted. The request can then be repeated at any member. With the same token, key
// and ID, the node is admitted as the same node.
func Ask(ctx context.Context, c Conn, token ca.Token, key *ecdsa.PrivateKey, self Self) (Credentials, error) {
	ctx, cancel := context.WithTimeout(ctx, exchangeTimeout)
	defer cancel()
	// When ctx ends, interrupt blocked reads and writes by moving the deadline into the past.
	defer context.AfterFunc(ctx, func() { _ = c.SetDeadline(time.Unix(1, 0)) })()
	csr, err := ca.RequestFor(key)
	if err != nil {
		return Credentials{}, err
	}
	req := &request{Token: token.ID, CSR: csr, Self: self}
	if req.Proof, err = computeProof(token.Key(), c, req); err != nil {
		return Credentials{}, err
	}
	if err := send(c, req); err != nil {
		return Credentials{}, fmt.Errorf("send join request: %w", errors.Join(ctx.Err(), err))
	}
	var resp response
	if err := receive(c, &resp, maxMessageSize); err != nil {
		return Credentials{}, fmt.Errorf("read join response: %w", errors.Join(ctx.Err(), err))
	}
	if resp.Error != "" {
		return Credentials{}, &RefusedError{resp.Error}
	}
	creds := Credentials{
		Cluster: resp.Cluster, Joined: true, Generation: resp.Generation, Now: resp.Now, Peers: resp.Peers,
		Authority: resp.Authority, Leaf: resp.Leaf, Key: key, Secret: resp.Secret,
	}
	caCert, err := x509.ParseCertificate(resp.Authority)
	if err != nil {
		return Credentials{}, ErrOtherCluster
	}
	if ca.Digest(caCert) != token.Digest {
		return Credentials{}, ErrOtherCluster
	}
	return creds, nil
}

// Renew requests a new certificate from a member, over a connection that has authenticated this
// node, and starts using it.
func (s *Store) Renew(ctx context.Context, c net.Conn) error {
	ctx, cancel := context.WithTimeout(ctx, exchangeTimeout)
	defer cancel()
	// When ctx ends, interrupt blocked reads and writes by moving the deadline into the past.
	defer context.AfterFunc(ctx, func() { _ = c.SetDeadline(time.Unix(1, 0)) })()
	key, csr, err := s.renewalRequest()
	if err != nil {
		return err
	}
	if err := send(c, request{CSR: csr}); err != nil {
		return fmt.Errorf("send certificate renewal request: %w", err)
	}
	var resp response
	if err := receive(c, &resp, maxMessageSize); err != nil {
		return fmt.Errorf("read certificate renewal response: %w", err)
	}
	if resp.Error != "" {
		return &RefusedError{resp.Error}
	}
	return s.renew(resp.Leaf, key, resp.Now)
}
