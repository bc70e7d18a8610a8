package join

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"
	"strings"
	"time"

	"shoal/cluster/ca"
)

// Code is a pairing code: a secret that a new node displays, so that a member can dial the node and
// add it to the cluster. At 80 bits, it is short enough to type, but too long to brute-force from a
// proof while the code is valid.
type Code [10]byte

// Errors of pairing.
var (
	ErrCodeSyntax = errors.New("invalid pairing code: expected 16 letters and digits, such as ABCD-EFGH-JKMN-PQRS")
	ErrWrongCode  = errors.New("the node at this address has a different pairing code")
)

// codeEncoding is Crockford's base 32, which has no characters that look alike.
var codeEncoding = base32.NewEncoding("0123456789ABCDEFGHJKMNPQRSTVWXYZ").WithPadding(base32.NoPadding)

// NewCode returns a random code.
func NewCode() (c Code) {
	_, _ = rand.Read(c[:]) // never fails
	return c
}

// String returns the code in four groups of four characters.
func (c Code) String() string {
	s := codeEncoding.EncodeToString(c[:])
	return s[:4] + "-" + s[4:8] + "-" + s[8:12] + "-" + s[12:]
}

// ParseCode is the inverse of String. It ignores case, spaces and hyphens, and reads O as 0, and I
// and L as 1.
func ParseCode(s string) (Code, error) {
	s = strings.NewReplacer("-", "", " ", "", "O", "0", "I", "1", "L", "1").Replace(strings.ToUpper(strings.TrimSpace(s)))
	raw, err := codeEncoding.DecodeString(s)
	if err != nil {
		return Code{}, ErrCodeSyntax
	}
	if len(s) != codeEncoding.EncodedLen(len(Code{})) || len(raw) != len(Code{}) {
		return Code{}, ErrCodeSyntax
	}
	return Code(raw), nil
}

// Labels for the two sides of a pairing. Each side computes a different proof.
const (
	memberSide = "member"
	nodeSide   = "node"
)

// proof returns the HMAC with which one side of this connection shows that it knows the code.
func (c Code) proof(conn Conn, side string) ([]byte, error) {
	binding, err := conn.Export(exporterLabel, bindingSize)
	if err != nil {
		return nil, fmt.Errorf("bind pairing code to connection: %w", err)
	}
	m := hmac.New(sha256.New, c[:])
	m.Write(append(binding, side...))
	return m.Sum(nil), nil
}

func (c Code) sendProof(conn Conn, side string) error {
	proof, err := c.proof(conn, side)
	if err != nil {
		return err
	}
	return send(conn, pairingMessage{Proof: proof})
}

func (c Code) checkProof(conn Conn, side string) error {
	want, err := c.proof(conn, side)
	if err != nil {
		return err
	}
	var m pairingMessage
	if err := receive(conn, &m, maxRequestSize); err != nil {
		return fmt.Errorf("read pairing message: %w", err)
	}
	if !hmac.Equal(want, m.Proof) {
		return ErrWrongCode
	}
	return nil
}

// pairingMessage is one message of the pairing protocol. It carries a proof, a join token with the
// dialed address, or the outcome of a step.
type pairingMessage struct {
	Proof   []byte `json:"proof,omitempty"`
	Token   string `json:"token,omitempty"`
	Address string `json:"address,omitempty"` // the address that the member dialed
	Error   string `json:"error,omitempty"`
}

// Pair adds the node at the other end of c, which this member has dialed at the given address. It
// calls newToken only after the node has proved that it knows the code. It returns a *RefusedError
// if the node did not join.
func (s *Server) Pair(ctx context.Context, c Conn, code Code, address string, newToken func() (ca.Token, error)) error {
	ctx, cancel := context.WithTimeout(ctx, exchangeTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	if err := code.sendProof(c, memberSide); err != nil {
		return err
	}
	if err := code.checkProof(c, nodeSide); err != nil {
		return err
	}
	token, err := newToken()
	if err != nil {
		return err
	}
	if err := send(c, pairingMessage{Token: token.String(), Address: address}); err != nil {
		return fmt.Errorf("send join token: %w", err)
	}
	var m pairingMessage
	if err := receive(c, &m, maxRequestSize); err != nil {
		return fmt.Errorf("read pairing message: %w", err)
	}
	if m.Error != "" {
		return &RefusedError{m.Error}
	}
	// The node is ready, and now sends an ordinary join request.
	resp, err := s.admit(ctx, c)
	if err != nil {
		_ = send(c, response{Error: publicMessage(err)})
		return err
	}
	if err := send(c, resp); err != nil {
		return fmt.Errorf("send credentials: %w", err)
	}
	// Wait for the node to confirm that it has stored its credentials. Clear the short read deadline
	// that admit has set; ctx still limits the wait.
	_ = c.SetReadDeadline(time.Time{})
	if err := receive(c, &m, maxRequestSize); err != nil {
		return fmt.Errorf("the node was admitted but did not confirm: %w", err)
	}
	if m.Error != "" {
		return &RefusedError{m.Error}
	}
	return nil
}

// Pairing is a new node's side of a connection from a member that knows its code.
type Pairing struct {
	Token   ca.Token // for Ask, on the same connection
	Address string   // the address at which the member reached this node
	conn    Conn
}

// AcceptPairing authenticates a member that has dialed this node. The caller then calls Report
// when it is ready to Ask, and again when it has stored its credentials or has failed.
func AcceptPairing(c Conn, code Code) (*Pairing, error) {
	_ = c.SetDeadline(time.Now().Add(requestTimeout))
	if err := code.checkProof(c, memberSide); err != nil {
		_ = send(c, pairingMessage{}) // an empty proof tells the member that the code is wrong
		return nil, err
	}
	// The member is authenticated, so allow time for both the pairing and the join request after it.
	_ = c.SetDeadline(time.Now().Add(2 * exchangeTimeout))
	if err := code.sendProof(c, nodeSide); err != nil {
		return nil, err
	}
	var m pairingMessage
	if err := receive(c, &m, maxRequestSize); err != nil {
		return nil, fmt.Errorf("read join token: %w", err)
	}
	t, err := ca.ParseToken(m.Token)
	return &Pairing{t, m.Address, c}, err
}

// Report tells the member the outcome of a step.
func (p *Pairing) Report(outcome error) {
	var m pairingMessage
	if outcome != nil {
		m.Error = outcome.Error()
	}
	_ = send(p.conn, m) // if this is lost, the member fails with a read error
}
