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

// ErrOtherCluster says that whoever answers is not of the cluster that the token is for.
var ErrOtherCluster = errors.New("the node at this address does not belong to the cluster that issued the token")

// RefusedError is why a cluster did not let a node in, in its own words.
type RefusedError struct{ Text string }

// Error is the text.
func (r *RefusedError) Error() string { return r.Text }

// Verify checks the chain that a member shows when a node with a token comes: it must have the authority whose digest the
// token names, and that must have signed the member's own certificate. Clocks do not matter: the node may have none.
func Verify(t ca.Token) func(raw [][]byte) error {
	return func(raw [][]byte) error {
		var chain []*x509.Certificate
		for _, r := range raw {
			c, err := x509.ParseCertificate(r)
			if err != nil {
				return fmt.Errorf("parse peer certificate: %w", err)
			}
			chain = append(chain, c)
		}
		for _, c := range chain[min(1, len(chain)):] {
			if ca.Digest(c) == t.Digest && c.IsCA && chain[0].CheckSignatureFrom(c) == nil {
				return nil
			}
		}
		return ErrOtherCluster
	}
}

// Ask shows a token to a member, over a connection that Verify has let through, and gives what the node is let in with. A
// *RefusedError if it is not. After any other error the node may be in: with the same token, key and ID it may ask again, there
// or at another member, and is let in as the same node. Apply gives the key.
func Ask(ctx context.Context, c Conn, t ca.Token, key *ecdsa.PrivateKey, self Self) (Credentials, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = c.SetDeadline(time.Unix(1, 0)) })()
	csr, err := ca.RequestFor(key)
	if err != nil {
		return Credentials{}, err
	}
	q := &question{Token: t.ID, CSR: csr, Self: self}
	if q.Proof, err = proof(t.Key(), c, q); err != nil {
		return Credentials{}, err
	}
	if err := send(c, q); err != nil {
		return Credentials{}, fmt.Errorf("send join request: %w", errors.Join(ctx.Err(), err))
	}
	var a answer
	if err := receive(c, &a, largest); err != nil {
		return Credentials{}, fmt.Errorf("read join response: %w", errors.Join(ctx.Err(), err))
	}
	if a.Error != "" {
		return Credentials{}, &RefusedError{a.Error}
	}
	got := Credentials{
		Cluster: a.Cluster, Joined: true, Generation: a.Generation, Now: a.Now, Peers: a.Peers,
		Authority: a.Authority, Leaf: a.Leaf, Key: key, Secret: a.Secret,
	}
	authority, err := x509.ParseCertificate(a.Authority)
	if err != nil || ca.Digest(authority) != t.Digest {
		return Credentials{}, ErrOtherCluster
	}
	return got, nil
}

// Renew asks a member for another certificate, over a connection that has proved which node this is, and puts it in force.
func (s *Store) Renew(ctx context.Context, c net.Conn) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = c.SetDeadline(time.Unix(1, 0)) })()
	key, csr, err := ca.Request()
	if err != nil {
		return err
	}
	if err := send(c, question{CSR: csr}); err != nil {
		return fmt.Errorf("send certificate renewal request: %w", err)
	}
	var a answer
	if err := receive(c, &a, largest); err != nil {
		return fmt.Errorf("read certificate renewal response: %w", err)
	}
	if a.Error != "" {
		return &RefusedError{a.Error}
	}
	return s.renew(a.Leaf, key, a.Now)
}
