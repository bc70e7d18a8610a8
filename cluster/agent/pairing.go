package agent

import (
	"context"
	"crypto/ecdsa"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/cluster/ca"
	"shoal/cluster/join"
	"shoal/cluster/members"
	"shoal/cluster/state"
	"shoal/cluster/transport"
	"shoal/internal/catalog"
	"shoal/internal/network/control"
)

// Pairing adds a node to a cluster without copying a join token to it. The new node shows a short
// code (AwaitPairing). An administrator enters the code on a member of the cluster, which dials the
// new node (Add). Once the code has been verified, the member sends a join token over that
// connection, and the new node joins with it (servePairing).

const (
	// pairingCodeTTL is how long a pairing code is valid.
	pairingCodeTTL = time.Hour
	// pairingTokenTTL is the lifetime of the join token that a member sends to a new node during
	// pairing.
	pairingTokenTTL = 2 * time.Minute
	// defaultPort is the UDP port to use when an address does not specify one.
	defaultPort = 4433
	// maxCandidates limits the discovered addresses that Add dials, because any host on the network
	// can announce addresses.
	maxCandidates = 32
)

var errNotWaiting = &state.Refusal{
	Code: "pairing_failed",
	Text: "No node is waiting with this pairing code. " +
		"Check the code, which is valid for an hour, and give the node's address if it is on another network.",
}

// pairingOffer is a node's offer to be added to a cluster.
type pairingOffer struct {
	code      join.Code
	cert      *tls.Certificate
	expires   time.Time
	checkJoin func(context.Context) error // returns an error if the node must not join now
	onJoined  func()                      // called after a successful join
}

// AwaitPairing lets a member of another cluster add this node. It returns the pairing code that the
// member must present. If an earlier code is still valid, that code is returned again.
//
// The check callback can reject the join by returning an error. It runs once immediately, and again
// when the member dials. The onJoined callback runs after a successful join. It must restart the
// node because, as with Join, the node becomes a member only at the next Open.
func (a *Agent) AwaitPairing(ctx context.Context, check func(context.Context) error, onJoined func()) (control.Pairing, error) {
	// A node that its own cluster rejects may rejoin that cluster and keep its data (see rejoins).
	// For such a node, the checks wait until servePairing knows which cluster has dialed.
	if !a.Rejected() {
		if err := a.checkCanJoin(ctx); err != nil {
			return control.Pairing{}, err
		}
		if err := check(ctx); err != nil {
			return control.Pairing{}, err
		}
	}
	cert, err := ca.Anonymous()
	if err != nil {
		return control.Pairing{}, err
	}
	offer := &pairingOffer{code: join.NewCode(), cert: cert, expires: time.Now().Add(pairingCodeTTL), checkJoin: check, onJoined: onJoined}
	if old := a.currentPairing(); old != nil {
		offer.code, offer.expires = old.code, old.expires
	}
	a.pairing.Store(offer)
	return control.Pairing{Code: offer.code.String(), Expires: offer.expires, Addresses: a.addresses()}, nil
}

// currentPairing returns the pairing offer, or nil if there is none or it has expired.
func (a *Agent) currentPairing() *pairingOffer {
	if p := a.pairing.Load(); p != nil && time.Now().Before(p.expires) {
		return p
	}
	return nil
}

// pairingCertificate implements transport.Options.PairCertificate.
func (a *Agent) pairingCertificate() *tls.Certificate {
	if p := a.currentPairing(); p != nil {
		return p.cert
	}
	return nil
}

// servePairing joins the cluster of a member that has dialed this node, if that member knows the
// code.
func (a *Agent) servePairing(c transport.JoinConn) {
	offer := a.currentPairing()
	if offer == nil {
		return
	}
	pairing, err := join.AcceptPairing(c, offer.code)
	if err != nil {
		return // members try their code on every node that they discover
	}
	ctx := context.Background() // the connection has deadlines
	// A node that returns to its own cluster skips the checks and keeps its recordings.
	isRejoin := a.rejoins(pairing.Token)
	keepsRecordings := isRejoin
	if !isRejoin {
		err = errors.Join(a.checkCanJoin(ctx), offer.checkJoin(ctx))
		// If this node's catalog has no videos or users of its own, the new cluster may import the
		// node's recordings. Otherwise, or if IsPristine fails, the recordings are moved aside
		// together with the catalog.
		keepsRecordings, _ = catalog.New(a.node, a.node).IsPristine(ctx)
	}
	if err == nil {
		// stageJoin calls the function to obtain credentials, and stores them for the next start.
		err = a.stageJoin(pairing.Token, !keepsRecordings, func(key *ecdsa.PrivateKey, self join.Self) (join.Credentials, error) {
			// Also advertise the address at which the member reached this node. Behind a cloud
			// provider's NAT, none of the node's own addresses is reachable.
			// Add nothing if the address is already listed, or if the operator has set the addresses.
			reachedAt := pairing.Address
			if slices.Contains(self.Addresses, reachedAt) || len(a.opts.Advertise) > 0 {
				reachedAt = ""
			}
			self.Addresses = prependAddress(reachedAt, self.Addresses)
			pairing.Report(nil) // report no error, which tells the member that the join request follows
			creds, err := join.Ask(ctx, c, pairing.Token, key, self)
			creds.Address = reachedAt
			return creds, err
		})
	}
	pairing.Report(err)
	if err != nil {
		a.log.Warn("failed to join the cluster that has this node's pairing code", "error", err)
		return
	}
	_, _ = c.Read(make([]byte, 1)) // wait for the member to hang up, so that it gets the report
	offer.onJoined()
}

// prependAddress adds an address to the front of the list, unless the address is empty or already
// listed.
func prependAddress(address string, addresses []string) []string {
	if address == "" || slices.Contains(addresses, address) {
		return addresses
	}
	const maxRecordAddresses = 16 // the limit of a member record
	return append([]string{address}, addresses[:min(len(addresses), maxRecordAddresses-1)]...)
}

// Add dials a node that has called AwaitPairing, and admits it to this node's cluster. Without an
// address, it looks for the node on the local networks.
func (a *Agent) Add(ctx context.Context, req control.AddRequest) error {
	if a.Standalone() {
		return ErrStandalone
	}
	code, err := join.ParseCode(req.Code)
	if err != nil {
		return err
	}
	if req.Address != "" {
		address, err := NormalizeAddress(req.Address)
		if err != nil {
			return err
		}
		_, err = a.addAt(ctx, address, code, req.Role)
		return err
	}
	found := a.findNearby(ctx)
	for _, f := range found[:min(len(found), maxCandidates)] {
		if matched, err := a.addAt(ctx, f.Address, code, req.Role); matched {
			return err
		}
	}
	return errNotWaiting
}

// addAt adds the node at address. The matched result reports whether that node has the given
// pairing code.
func (a *Agent) addAt(ctx context.Context, address string, code join.Code, role string) (matched bool, err error) {
	pc, err := net.ListenPacket("udp", ":0")
	if err != nil {
		return false, err
	}
	defer func() { _ = pc.Close() }()
	dialCtx, cancel := context.WithTimeout(ctx, joinDialTimeout)
	defer cancel()
	conn, err := transport.DialPair(dialCtx, pc, address)
	if errors.Is(err, transport.ErrNotPairing) {
		return false, errNotWaiting
	}
	if err != nil {
		return false, unreachableError(fmt.Errorf("%w; check the address, and that the firewalls at both ends "+
			"allow this UDP port or the node's web port", err))
	}
	defer func() { _ = conn.Close() }()
	err = a.server.Pair(ctx, conn, code, address, func() (ca.Token, error) {
		// Pair calls this function only after the node has proved that it knows the code.
		matched = true
		t, err := a.Token(ctx, control.TokenRequest{Role: role, TTL: pairingTokenTTL})
		if err != nil {
			return ca.Token{}, err
		}
		return ca.ParseToken(t.Token)
	})
	if errors.Is(err, join.ErrWrongCode) {
		return false, errNotWaiting
	}
	if err == nil {
		// If the new node is a server on the Internet, make it the only voter. The node has joined
		// either way, so a failure is only logged.
		if err := a.choosePublicServer(ctx, conn.RemoteAddr()); err != nil {
			a.log.Warn("failed to make the new server the voter; choose it under Admin > System > Servers", "error", err)
		}
	}
	return matched, err
}

// NormalizeAddress validates a node's address as users type it, and adds the default port if it has
// none.
func NormalizeAddress(address string) (string, error) {
	address = strings.TrimSpace(address)
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		host, port = strings.Trim(address, "[]"), strconv.Itoa(defaultPort)
	}
	invalid := fmt.Errorf("invalid node address %q: expected a host name or IP address, with an optional UDP port", address)
	portNumber, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return "", invalid
	}
	isName := host != "" && len(host) <= 253 && !strings.ContainsAny(host, ":/@?#[] \t\r\n")
	if portNumber == 0 || !isName && net.ParseIP(host) == nil {
		return "", invalid
	}
	return net.JoinHostPort(host, port), nil
}

// Refusal restores the error code of another node's rejection. A rejection arrives as plain text,
// so Refusal looks for a known *state.Refusal with the same first sentence. It returns any other
// error unchanged.
func Refusal(err error) error {
	if refused, ok := errors.AsType[*join.RefusedError](err); ok {
		for _, known := range []*state.Refusal{
			members.ErrNoToken, members.ErrTokenExpired, members.ErrTokenUsed, members.ErrMember, members.ErrTooOld, members.ErrTooNew,
			members.ErrFull, ErrHasData,
		} {
			if firstSentence, _, _ := strings.Cut(known.Text, ". "); strings.HasPrefix(refused.Text, firstSentence) {
				return &state.Refusal{Code: known.Code, Text: refused.Text}
			}
		}
	}
	return err
}
