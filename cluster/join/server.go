package join

import (
	"bytes"
	"context"
	"crypto/hmac"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/ca"
	"shoal/cluster/members"
	"shoal/cluster/state"
	"shoal/internal/network/listen"
	"shoal/internal/sys/retry"
)

// retryDelay is the delay before retrying an admission whose outcome is unknown.
const retryDelay = 200 * time.Millisecond

// Server admits nodes to the cluster. It is safe for concurrent use.
type Server struct {
	members    *members.Members
	store      *Store
	generation func() uint64
	log        *slog.Logger

	foundingLock chan struct{} // a lock, so that concurrent calls to CreateCluster create only one CA

	failures *throttle
}

// NewServer returns a Server for a cluster member.
func NewServer(m *members.Members, s *Store, generation func() uint64, log *slog.Logger) *Server {
	return &Server{members: m, store: s, generation: generation, log: log, foundingLock: make(chan struct{}, 1), failures: newThrottle()}
}

// errNoState means that the node has joined a cluster but has not received its state yet.
var errNoState = &RefusedError{"The node has just joined a cluster and is still synchronizing. Try again in a moment, or use another node."}

// CreateCluster creates a cluster with this node as its only member. It creates a CA and the
// node's own credentials. It does nothing if the node is already in a cluster. After
// state.ErrUnknownOutcome it can be called again, and then creates the same cluster.
func (s *Server) CreateCluster(ctx context.Context, self members.Node) error {
	select {
	case s.foundingLock <- struct{}{}:
		defer func() { <-s.foundingLock }()
	case <-ctx.Done():
		return ctx.Err()
	}
	creds, hasCreds := s.store.Have()
	authority, hasCA, err := s.members.Authority(ctx)
	switch {
	case err != nil:
		return err
	case hasCA && hasCreds:
		return nil
	case hasCA:
		return fmt.Errorf("database belongs to cluster %s, but this node's cluster credentials are missing. "+
			"Restore the data directory from a backup", authority.Cluster)
	case hasCreds && creds.Joined:
		return errNoState
	// Create new credentials, unless the node has some that hold an encrypted CA key (Sealed). Those
	// are left from an interrupted call of CreateCluster, and are used again.
	case !hasCreds || len(creds.Sealed) == 0:
		if creds, err = s.createCredentials(self.ID); err != nil {
			return err
		}
	}
	err = s.members.CreateCluster(ctx, members.Authority{Cluster: creds.Cluster, Certificate: creds.Authority, Sealed: creds.Sealed}, self)
	if errors.Is(err, members.ErrFounded) { // an earlier attempt by this node may have succeeded
		committed, _, rerr := s.members.Authority(ctx)
		if rerr == nil && bytes.Equal(committed.Certificate, creds.Authority) {
			return nil
		}
	}
	return err
}

// createCredentials creates and saves the credentials of a new cluster. They must be on disk before
// the encrypted CA key is committed, because they hold the only copy of the secret that decrypts
// it.
func (s *Server) createCredentials(nodeID string) (c Credentials, err error) {
	now := s.store.issueTime()
	c = Credentials{Cluster: uuid.NewString(), Generation: s.generation(), Now: now, Secret: ca.NewSecret()}
	issuer, err := ca.New(c.Cluster, now)
	if err != nil {
		return c, err
	}
	c.Authority = issuer.Certificate.Raw
	if c.Sealed, err = issuer.Seal(c.Secret); err != nil {
		return c, err
	}
	var csr []byte
	if c.Key, csr, err = ca.Request(); err != nil {
		return c, err
	}
	if c.Leaf, err = issuer.Issue(csr, nodeID, now); err != nil {
		return c, err
	}
	return c, s.store.Save(c)
}

// Token creates a join token, stores the hash of its secret, and returns the token and its expiry
// time.
func (s *Server) Token(ctx context.Context, role members.Role, ttl time.Duration, uses int) (ca.Token, time.Time, error) {
	issuer, err := s.loadCA(ctx)
	if err != nil {
		return ca.Token{}, time.Time{}, err
	}
	t := ca.NewToken(ca.Digest(issuer.Certificate))
	expires, err := s.members.CreateToken(ctx, t.ID, t.Key(), role, ttl, uses)
	return t, expires, err
}

// loadCA loads the CA and decrypts its key.
func (s *Server) loadCA(ctx context.Context) (*ca.Authority, error) {
	a, ok, err := s.members.Authority(ctx)
	if err != nil {
		return nil, err
	}
	creds, hasCreds := s.store.Have()
	if !ok || !hasCreds {
		return nil, ErrNoCredentials
	}
	return ca.Open(a.Certificate, a.Sealed, creds.Secret)
}

// Serve handles one join request and closes the connection.
func (s *Server) Serve(c Conn) {
	defer func() { _ = c.Close() }()
	_ = c.SetDeadline(time.Now().Add(exchangeTimeout))
	ctx, cancel := context.WithTimeout(context.Background(), exchangeTimeout)
	defer cancel()
	resp, err := s.admit(ctx, c)
	if err != nil {
		if suppressed, ok := s.failures.shouldLog(time.Now()); ok {
			s.log.Warn("join request rejected", "error", err, "more", suppressed)
		}
		resp = &response{Error: publicMessage(err)}
	}
	_ = send(c, resp) // the client retries if it missed the response
}

// publicMessage returns the message for err that an unauthenticated client may see.
func publicMessage(err error) string {
	var refusal *state.Refusal
	var rejected *RefusedError
	switch {
	case errors.As(err, &refusal):
		return refusal.Text
	case errors.As(err, &rejected):
		return rejected.Text
	case errors.Is(err, state.ErrUnavailable), errors.Is(err, state.ErrUnknownOutcome):
		return "The cluster has no quorum and cannot accept changes. Try again later."
	}
	return "The contacted node cannot accept join requests right now. Check its log for details."
}

var errInvalidRequest = &RefusedError{"The certificate request is invalid."}

var errTooManyFailures = &RefusedError{"Too many invalid tokens from this address. Wait a minute and try again."}

// admit reads and verifies a join request, adds the node to the members and returns its
// credentials.
func (s *Server) admit(ctx context.Context, c Conn) (*response, error) {
	// Failures are counted per address prefix, so that a machine cannot evade the limit by changing
	// its IPv6 address.
	clientPrefix := listen.ClientPrefix(listen.HostOf(c.RemoteAddr()), listen.MachineBits)
	if !s.failures.allow(clientPrefix, time.Now()) {
		return nil, errTooManyFailures
	}
	var req request
	// A silent client must not occupy one of the few join connections.
	_ = c.SetReadDeadline(time.Now().Add(requestTimeout))
	if err := receive(c, &req, maxRequestSize); err != nil {
		return nil, fmt.Errorf("read join request: %w", err)
	}
	if err := uuid.Validate(req.Self.ID); err != nil {
		return nil, members.ErrInvalid
	}
	// Reject a certificate request or token ID that is far longer than any real one.
	if len(req.CSR) > 4<<10 || len(req.Token) > 64 {
		return nil, members.ErrInvalid
	}
	tokenKey, err := s.verifyProof(ctx, c, &req)
	if err != nil {
		if errors.Is(err, members.ErrNoToken) {
			s.failures.recordFailure(clientPrefix, time.Now())
		}
		return nil, err
	}
	publicKeyDigest, err := ca.RequestKey(req.CSR)
	if err != nil {
		return nil, errInvalidRequest
	}
	issuer, err := s.loadCA(ctx)
	if err != nil {
		return nil, err
	}
	now := s.store.issueTime()
	leaf, err := issuer.Issue(req.CSR, req.Self.ID, now)
	if err != nil {
		return nil, errInvalidRequest
	}
	node := members.Node{
		ID: req.Self.ID, Name: req.Self.Name, Addresses: req.Self.Addresses, Site: req.Self.Site, URL: req.Self.URL, RTMP: req.Self.RTMP,
		Version: req.Self.Version, Wire: req.Self.Wire, Command: req.Self.Command, Schemas: req.Self.Schemas,
	}
	if err := s.admitWithRetry(ctx, req.Token, tokenKey, publicKeyDigest, node); err != nil {
		return nil, err
	}
	s.log.Info("node joined the cluster", "node", node.ID, "name", node.Name)
	records, err := s.members.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	creds, _ := s.store.Have()
	resp := &response{
		Leaf:       leaf,
		Authority:  creds.Authority,
		Secret:     creds.Secret,
		Cluster:    creds.Cluster,
		Generation: s.generation(),
		Now:        now,
	}
	for _, m := range records {
		if m.ID != node.ID {
			resp.Peers = append(resp.Peers, Peer{m.ID, m.Addresses})
		}
	}
	return resp, nil
}

// verifyProof verifies the request's proof, an HMAC that shows that the client knows the token's
// secret. It returns the token's key, which is the hash of that secret. It returns members.ErrNoToken
// if the token is unknown or the proof is wrong.
func (s *Server) verifyProof(ctx context.Context, c Conn, req *request) (key []byte, err error) {
	if key, err = s.members.Key(ctx, req.Token); err != nil {
		return nil, err
	}
	want, err := computeProof(key, c, req)
	if err != nil {
		return nil, err
	}
	if !hmac.Equal(want, req.Proof) {
		return nil, members.ErrNoToken
	}
	return key, nil
}

// admitWithRetry admits a node. It retries after an unknown outcome, which is safe because Admit is
// idempotent.
func (s *Server) admitWithRetry(ctx context.Context, tokenID string, tokenKey, publicKeyDigest []byte, n members.Node) error {
	for {
		err := s.members.Admit(ctx, tokenID, tokenKey, publicKeyDigest, n)
		if !errors.Is(err, state.ErrUnknownOutcome) {
			return err
		}
		if retry.Sleep(ctx, retryDelay) != nil {
			return err
		}
	}
}

// ServeRenewal issues a new certificate to a member, and closes the connection. The connection must
// have authenticated the member as the given node ID.
func (s *Server) ServeRenewal(node string, c net.Conn) {
	defer func() { _ = c.Close() }()
	_ = c.SetDeadline(time.Now().Add(exchangeTimeout))
	ctx, cancel := context.WithTimeout(context.Background(), exchangeTimeout)
	defer cancel()
	resp, err := s.handleRenewal(ctx, node, c)
	if err != nil {
		s.log.Warn("failed to renew node certificate", "node", node, "error", err)
		resp = &response{Error: publicMessage(err)}
	}
	_ = send(c, resp)
}

// handleRenewal reads a renewal request and issues a certificate, if the node is still a member.
func (s *Server) handleRenewal(ctx context.Context, node string, c net.Conn) (*response, error) {
	var req request
	if err := receive(c, &req, maxRequestSize); err != nil {
		return nil, fmt.Errorf("read join request: %w", err)
	}
	records, err := s.members.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	for _, m := range records {
		if m.ID != node {
			continue
		}
		issuer, err := s.loadCA(ctx)
		if err != nil {
			return nil, err
		}
		now := s.store.issueTime()
		leaf, err := issuer.Issue(req.CSR, node, now)
		if err != nil {
			return nil, errInvalidRequest
		}
		return &response{Leaf: leaf, Now: now}, nil
	}
	return nil, members.ErrNoMember
}

// RenewSelf renews this node's certificate without contacting another node. It is used when no
// other node is reachable.
func (s *Server) RenewSelf(ctx context.Context, node string) error {
	issuer, err := s.loadCA(ctx)
	if err != nil {
		return err
	}
	key, csr, err := s.store.renewalRequest()
	if err != nil {
		return err
	}
	leaf, err := issuer.Issue(csr, node, s.store.issueTime())
	if err != nil {
		return err
	}
	// Pass the zero time, so that the stored issue time (Credentials.Now) stays as it is. No other
	// node has confirmed the local clock, which may be briefly ahead after power-on, and a stored time
	// is never lowered again.
	return s.store.renew(leaf, key, time.Time{})
}
