package members

import (
	"context"
	"encoding/json"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"shoal/cluster/state"
	"shoal/internal/sys/effect/precondition"
)

// Role is a node's function in the cluster.
type Role string

// The roles.
const (
	Media   Role = "media"   // serves encoders and viewers, and stores recordings
	Witness Role = "witness" // votes and stores the state; carries no media and avoids leading
)

// Node is a member of the cluster.
type Node struct {
	ID        string
	Name      string   // display name, at most 63 bytes
	Addresses []string // UDP host:port for other nodes; may be empty
	Site      string   // name of its local network; a stream is relayed into each site only once
	URL       string   // for viewers, such as "https://node1.example.org"; may be empty
	RTMP      []string // host:port for encoders
	Version   string   // program version
	Wire      [2]int   // lowest and highest supported wire protocol version
	Command   [2]int   // lowest and highest supported command set version
	// Schemas holds the supported schema versions by package, or nil if the node does not announce
	// them.
	Schemas map[string]int

	Role     Role
	Draining bool      // the node accepts no new streams
	Joined   time.Time // when the node was admitted
	// Expected is set if the node was admitted but has not connected yet. It may have missed the
	// join response. See RemoveAbsent.
	Expected bool
}

func (n *Node) info() nodeInfo {
	return nodeInfo{n.Name, n.Addresses, n.Site, n.URL, n.RTMP, n.Version, n.Wire, n.Command, n.Schemas}
}

// SupportedVersions returns the highest command-set and schema versions that the node supports.
func (n *Node) SupportedVersions() state.Versions {
	v := n.info().supported()
	v.Program = n.Version
	return v
}

// Token describes a join token.
type Token struct {
	ID      string
	Role    Role
	Expires time.Time
	Uses    int // remaining uses
}

// Authority is the cluster's CA, with its key encrypted.
type Authority struct {
	Cluster     string // the cluster's ID
	Certificate []byte // DER
	Sealed      []byte // the encrypted private key; see ca.Authority.Seal
}

// Members reads and changes the cluster's membership. It is safe for concurrent use.
type Members struct {
	proposer state.Proposer
	reader   state.Reader
	nodes    atomic.Pointer[nodeList]
}

// New returns a Members. The registry behind p must include the commands of Register.
func New(p state.Proposer, r state.Reader) *Members { return &Members{proposer: p, reader: r} }

// Nodes returns the members, sorted by ID. There are none until the cluster is founded.
func (m *Members) Nodes(ctx context.Context) (all []Node, err error) {
	index := m.reader.Index() // get the index first, so that the rows are at least this recent
	if cached := m.nodes.Load(); cached != nil && cached.index == index {
		return slices.Clone(cached.nodes), nil
	}
	if all, err = m.readNodes(ctx); err == nil {
		m.nodes.Store(&nodeList{index, slices.Clone(all)})
	}
	return all, err
}

// nodeList holds the members as of a log index. It is a cache, because several loops read the
// members every second.
type nodeList struct {
	index uint64
	nodes []Node
}

func (m *Members) readNodes(ctx context.Context) ([]Node, error) {
	return state.Get(ctx, m.reader, func(q state.Querier) ([]Node, error) { return listNodes(ctx, q) })
}

func listNodes(ctx context.Context, q state.Querier) ([]Node, error) {
	return state.List(ctx, q, "nodes", func(r state.Row) (n Node, err error) {
		var text string
		var joined int64
		var info storedNode
		if err := r.Scan(&n.ID, &text, &n.Role, &n.Draining, &joined); err != nil {
			return n, err
		}
		err = json.Unmarshal([]byte(text), &info)
		n.Name = info.Name
		n.Addresses = info.Addresses
		n.Site = info.Site
		n.URL = info.URL
		n.RTMP = info.RTMP
		n.Version = info.Version
		n.Wire = info.Wire
		n.Command = info.Command
		n.Schemas = info.Schemas
		// The record keeps the join token's ID only until the node first connects.
		n.Joined, n.Expected = time.UnixMilli(joined).UTC(), info.Token != ""
		return n, err
	}, `SELECT id, facts, role, draining, joined FROM member ORDER BY id`)
}

// Require returns a context in which a command is applied only if the check accepts the members,
// even if another node changes them at the same time. See precondition.Require.
func Require(ctx context.Context, check func([]Node) error) (_ context.Context, release func()) {
	return precondition.Require(ctx, func(ctx context.Context, q state.Querier) ([]precondition.Rows, error) {
		all, err := listNodes(ctx, q)
		if err != nil {
			return nil, err
		}
		return []precondition.Rows{{Table: "member", Columns: []string{"id", "role", "draining"}}}, check(all)
	})
}

// Authority returns the cluster's CA, or false if the cluster has not been founded.
func (m *Members) Authority(ctx context.Context) (a Authority, ok bool, err error) {
	err = m.reader.Read(ctx, func(q state.Querier) error {
		row := q.QueryRowContext(ctx, `SELECT cluster, certificate, sealed FROM member_authority`)
		return row.Scan(&a.Cluster, &a.Certificate, &a.Sealed)
	})
	// With nil as its last argument, RowError treats a missing row as no error.
	return a, err == nil, state.RowError(err, "cluster CA", nil)
}

// CreateCluster creates a cluster with the given node as its only member. It returns ErrFounded if
// a cluster already exists.
func (m *Members) CreateCluster(ctx context.Context, a Authority, self Node) error {
	_, err := m.proposer.Propose(ctx, foundCluster{a.Cluster, a.Certificate, a.Sealed, self.ID, self.info()})
	return err
}

// CreateToken stores a token and returns its expiry time. The key parameter is the SHA-256 of the
// token's secret.
func (m *Members) CreateToken(ctx context.Context, id string, key []byte, role Role, ttl time.Duration, uses int) (time.Time, error) {
	switch {
	case role != Media && role != Witness:
		return time.Time{}, &state.Refusal{Code: "role", Text: "The role must be \"media\" or \"witness\"."}
	case ttl < time.Minute || ttl > 30*24*time.Hour:
		return time.Time{}, &state.Refusal{Code: "ttl", Text: "The token lifetime must be between 1m and 720h."}
	case uses < 1 || uses > maxNodes:
		return time.Time{}, &state.Refusal{Code: "uses", Text: "The number of token uses must be between 1 and 64."}
	}
	return state.Do[time.Time](ctx, m.proposer, createToken{id, key, string(role), ttl.Milliseconds(), uses})
}

// RevokeToken deletes a token. It returns ErrNoToken if the token does not exist.
func (m *Members) RevokeToken(ctx context.Context, id string) error {
	_, err := m.proposer.Propose(ctx, revokeToken{id})
	return err
}

// Tokens returns the tokens that have uses left and have not expired at the given time.
func (m *Members) Tokens(ctx context.Context, now time.Time) (all []Token, err error) {
	return state.Get(ctx, m.reader, func(q state.Querier) ([]Token, error) {
		return state.List(ctx, q, "join tokens", func(r state.Row) (t Token, err error) {
			var expires int64
			err = r.Scan(&t.ID, &t.Role, &expires, &t.Uses)
			t.Expires = time.UnixMilli(expires).UTC()
			return t, err
		}, `SELECT id, role, expires, uses FROM member_token WHERE uses > 0 AND expires > ? ORDER BY expires, id`, now.UnixMilli())
	})
}

// Key returns the SHA-256 of a token's secret, or ErrNoToken if the token does not exist.
func (m *Members) Key(ctx context.Context, id string) (key []byte, err error) {
	return state.Get(ctx, m.reader, func(q state.Querier) ([]byte, error) {
		return state.One(ctx, q, "join token", ErrNoToken, state.ScanColumn[[]byte], `SELECT key FROM member_token WHERE id = ?`, id)
	})
}

// Admit adds a node with the token's role. The node is marked as Expected (not connected yet) until
// it calls Update. A rejection is a *state.Refusal.
//
// tokenKey is the SHA-256 of the token's secret. publicKeyDigest identifies the public key in the
// node's certificate request (see ca.RequestKey). While the node is Expected and the token has not
// expired, repeating the call with the same digest succeeds without using the token again. The call
// can therefore be retried after state.ErrUnknownOutcome.
func (m *Members) Admit(ctx context.Context, tokenID string, tokenKey, publicKeyDigest []byte, n Node) error {
	_, err := m.proposer.Propose(ctx, admitNode{tokenID, tokenKey, n.ID, publicKeyDigest, n.info()})
	return err
}

// RemoveAbsent removes the nodes that were admitted at least a day ago and never connected, and
// returns their IDs. The now parameter is used only to avoid a needless proposal. The command
// itself uses the cluster's time.
func (m *Members) RemoveAbsent(ctx context.Context, now time.Time) ([]string, error) {
	all, err := m.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	for _, n := range all {
		if n.Expected && now.Sub(n.Joined) >= connectTimeout {
			return state.Do[[]string](ctx, m.proposer, removeAbsent{})
		}
	}
	return nil, nil
}

// Update stores a node's current record and clears Expected. It writes nothing if there is no
// change or the node is not a member.
func (m *Members) Update(ctx context.Context, self Node) error {
	all, err := m.Nodes(ctx)
	if err != nil {
		return err
	}
	for _, n := range all {
		if n.ID == self.ID {
			if !n.Expected && reflect.DeepEqual(normalize(n.info()), normalize(self.info())) {
				return nil
			}
			_, err = m.proposer.Propose(ctx, updateNode{self.ID, self.info()})
			return err
		}
	}
	return nil
}

// normalize replaces empty lists with nil, for comparison.
func normalize(info nodeInfo) nodeInfo {
	if len(info.Addresses) == 0 {
		info.Addresses = nil
	}
	if len(info.RTMP) == 0 {
		info.RTMP = nil
	}
	return info
}

// Drain sets whether a node is draining. It returns ErrNoMember if the node is not a member.
func (m *Members) Drain(ctx context.Context, id string, draining bool) error {
	_, err := m.proposer.Propose(ctx, setDraining{id, draining})
	return err
}

// Remove removes a member. It returns ErrNoMember if the node is not a member.
func (m *Members) Remove(ctx context.Context, id string) error {
	_, err := m.proposer.Propose(ctx, removeNode{id})
	return err
}
