package join

import (
	"context"
	"fmt"
	"net"
	"time"

	"shoal/cluster/ca"
	"shoal/cluster/members"
)

// Rotation is an ongoing replacement of the cluster's certificate authority (CA). BeginRotation
// creates the new CA, Prepare gives each member credentials from it, and Commit activates it. Until
// then, a member keeps those credentials as the "successor" of its current ones. A CA's private key
// is stored "sealed", which means encrypted with a secret that only the members have.
type Rotation struct {
	server    *Server
	issuer    *ca.Authority
	secret    []byte // encrypts the issuer's key; only prepared nodes get it
	replaces  []byte // the sealed key that BeginRotation stored; it identifies this rotation
	memberIDs []string
}

// BeginRotation creates a CA and issues credentials from it to this node, whose ID is self. The
// memberIDs parameter must list all members. After BeginRotation succeeds, no earlier Rotation can
// be committed, not even by a delayed proposal.
func (s *Server) BeginRotation(ctx context.Context, self string, memberIDs []string) (*Rotation, error) {
	authority, _, err := s.members.Authority(ctx)
	if err != nil {
		return nil, err
	}
	creds, _ := s.store.Have()
	currentCA, err := ca.Open(authority.Certificate, authority.Sealed, creds.Secret)
	if err != nil {
		return nil, err
	}
	// Sealing the current CA's key again yields a new ciphertext. That ciphertext, r.replaces,
	// identifies this rotation.
	r := &Rotation{server: s, secret: ca.NewSecret(), memberIDs: memberIDs}
	if r.replaces, err = currentCA.Seal(creds.Secret); err != nil {
		return nil, err
	}
	// Store the current CA again, with r.replaces as its sealed key. A rotation's Commit succeeds
	// only while the stored sealed key equals that rotation's replaces field, so this cancels all
	// earlier rotations.
	if err := s.members.ReplaceAuthority(ctx, authority.Sealed, authority.Certificate, r.replaces, memberIDs); err != nil {
		return nil, err
	}
	if r.issuer, err = ca.New(authority.Cluster, s.store.issueTime()); err != nil {
		return nil, err
	}
	csr, err := ca.RequestFor(creds.Key)
	if err != nil {
		return nil, err
	}
	next, err := r.issue(csr, self)
	if err != nil {
		return nil, err
	}
	return r, s.setSuccessor(ctx, next)
}

// issue returns a node's credentials from the new CA.
func (r *Rotation) issue(csr []byte, node string) (successor, error) {
	leaf, err := r.issuer.Issue(csr, node, r.server.store.issueTime())
	return successor{r.issuer.Certificate.Raw, leaf, r.secret, r.replaces}, err
}

// Prepare gives a member its credentials from the new CA, over a connection that has authenticated
// the member as the given node ID. When Prepare succeeds, the member has written the credentials to
// its disk.
func (r *Rotation) Prepare(ctx context.Context, c net.Conn, node string) error {
	ctx, cancel := context.WithTimeout(ctx, exchangeTimeout)
	defer cancel()
	// When ctx ends, interrupt blocked reads and writes by moving the deadline into the past.
	defer context.AfterFunc(ctx, func() { _ = c.SetDeadline(time.Unix(1, 0)) })()
	m, err := receiveRotationMessage(c)
	if err != nil {
		return fmt.Errorf("read certificate request: %w", err)
	}
	next, err := r.issue(m.CSR, node)
	if err != nil {
		return err
	}
	if err = send(c, next); err == nil {
		// Wait for the member to confirm that it has stored the credentials.
		_, err = receiveRotationMessage(c)
	}
	if err != nil {
		return fmt.Errorf("send new credentials: %w", err)
	}
	return nil
}

// Commit replaces the cluster's CA with the new CA. Prepare must have succeeded for every other
// member.
func (r *Rotation) Commit(ctx context.Context) error {
	sealed, err := r.issuer.Seal(r.secret)
	if err != nil {
		return err
	}
	return r.server.members.ReplaceAuthority(ctx, r.replaces, r.issuer.Certificate.Raw, sealed, r.memberIDs)
}

// ServeRotation serves Rotation.Prepare on a connection from another member, and closes it. The
// catchUp function must apply everything that the cluster has committed.
func (s *Server) ServeRotation(c net.Conn, catchUp func(context.Context) error) {
	defer func() { _ = c.Close() }()
	_ = c.SetDeadline(time.Now().Add(exchangeTimeout))
	ctx, cancel := context.WithTimeout(context.Background(), exchangeTimeout)
	defer cancel()
	err := catchUp(ctx)
	if err == nil {
		err = s.receiveSuccessor(ctx, c)
	}
	var outcome rotationMessage
	if err != nil {
		outcome.Error = err.Error()
	}
	_ = send(c, outcome)
}

// receiveSuccessor requests and stores this node's credentials from the new CA.
func (s *Server) receiveSuccessor(ctx context.Context, c net.Conn) error {
	creds, _ := s.store.Have()
	csr, err := ca.RequestFor(creds.Key)
	if err != nil {
		return err
	}
	if err := send(c, rotationMessage{CSR: csr}); err != nil {
		return err
	}
	var next successor
	if err := receive(c, &next, maxRequestSize); err != nil {
		return err
	}
	return s.setSuccessor(ctx, next)
}

func (s *Server) setSuccessor(ctx context.Context, next successor) error {
	return s.store.setSuccessor(next, func() (members.Authority, error) {
		authority, _, err := s.members.Authority(ctx)
		return authority, err
	})
}

// rotationMessage is sent by a member to the node that runs the rotation. It carries either a
// certificate request or the outcome.
type rotationMessage struct {
	CSR   []byte `json:"csr,omitempty"`
	Error string `json:"error,omitempty"`
}

func receiveRotationMessage(c net.Conn) (m rotationMessage, err error) {
	if err = receive(c, &m, maxRequestSize); err == nil && m.Error != "" {
		err = &RefusedError{m.Error}
	}
	return m, err
}
