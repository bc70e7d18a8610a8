package members

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"time"

	"shoal/cluster/state"
)

// Role is what a node is for.
type Role string

// The roles.
const (
	Media   Role = "media"   // takes encoders and viewers, keeps recordings
	Witness Role = "witness" // votes and has the state; no media, and does not lead if another can
)

// Node is a member of the cluster.
type Node struct {
	ID        string
	Name      string   // for people: at most 63 bytes
	Addresses []string // host:port, UDP, where others reach it; may be none
	Site      string   // which local network it is on; nodes of a site take one copy of a live from elsewhere
	URL       string   // where viewers reach it, "https://node1.example.org"; "" if nowhere
	RTMP      []string // where encoders reach it, host:port
	Version   string   // of its program
	Wire      [2]int   // the versions of the protocol between nodes that it speaks, from and to
	Command   [2]int   // the versions of the set of commands that it knows, likewise
	// Schemas are the versions of the packages' tables that it knows; nil if it does not say.
	Schemas map[string]int

	Role     Role
	Draining bool
	Joined   time.Time
	// Expected says that the node was let in and has not been there yet: who was to get the answer may not have got it. See
	// RemoveAbsent.
	Expected bool
}

func (n *Node) facts() facts {
	return facts{n.Name, n.Addresses, n.Site, n.URL, n.RTMP, n.Version, n.Wire, n.Command, n.Schemas}
}

// Can is how far the node's program can go.
func (n *Node) Can() state.Versions {
	v := n.facts().can()
	v.Program = n.Version
	return v
}

// Token is one that can let nodes in.
type Token struct {
	ID      string
	Role    Role
	Expires time.Time
	Uses    int // that are left
}

// Authority is the cluster's, with its key under seal.
type Authority struct {
	Cluster     string // the cluster's ID
	Certificate []byte // DER
	Sealed      []byte
}

// Members reads and changes the facts. Safe for concurrent use.
type Members struct {
	proposer state.Proposer
	reader   state.Reader
}

// New makes one. The commands of Register must be known to whoever takes the proposals.
func New(p state.Proposer, r state.Reader) *Members { return &Members{p, r} }

// Nodes lists the members, by ID; none before the cluster was founded.
func (m *Members) Nodes(ctx context.Context) (all []Node, err error) {
	err = m.reader.Read(ctx, func(q state.Querier) error {
		all = nil
		rows, err := q.QueryContext(ctx, `SELECT id, facts, role, draining, joined FROM member ORDER BY id`)
		if err != nil {
			return err
		}
		defer func() { _ = rows.Close() }()
		for rows.Next() {
			var n Node
			var text string
			var joined int64
			var f entry
			if err := rows.Scan(&n.ID, &text, &n.Role, &n.Draining, &joined); err != nil {
				return err
			}
			if err := json.Unmarshal([]byte(text), &f); err != nil {
				return err
			}
			n.Name, n.Addresses, n.Site, n.URL, n.RTMP, n.Version, n.Wire, n.Command, n.Schemas = f.Name, f.Addresses, f.Site, f.URL, f.RTMP, f.Version, f.Wire, f.Command, f.Schemas
			n.Joined, n.Expected = time.UnixMilli(joined).UTC(), f.Token != ""
			all = append(all, n)
		}
		return rows.Err()
	})
	if err != nil {
		return nil, fmt.Errorf("list nodes: %w", err)
	}
	return all, nil
}

// Authority gives the cluster's authority; false before the cluster was founded.
func (m *Members) Authority(ctx context.Context) (a Authority, ok bool, err error) {
	err = m.reader.Read(ctx, func(q state.Querier) error {
		return q.QueryRowContext(ctx, `SELECT cluster, certificate, sealed FROM member_authority`).Scan(&a.Cluster, &a.Certificate, &a.Sealed)
	})
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return a, false, nil
	case err != nil:
		return a, false, fmt.Errorf("read cluster CA: %w", err)
	}
	return a, true, nil
}

// Found makes a cluster of this node. ErrFounded if it is one already.
func (m *Members) Found(ctx context.Context, a Authority, self Node) error {
	_, err := m.proposer.Propose(ctx, found{a.Cluster, a.Certificate, a.Sealed, self.ID, self.facts()})
	return err
}

// CreateToken keeps a token: key is the SHA-256 of its secret. It gives when the token ends.
func (m *Members) CreateToken(ctx context.Context, id string, key []byte, role Role, ttl time.Duration, uses int) (time.Time, error) {
	switch {
	case role != Media && role != Witness:
		return time.Time{}, &state.Refusal{Code: "role", Text: "The role must be \"media\" or \"witness\"."}
	case ttl < time.Minute || ttl > 30*24*time.Hour:
		return time.Time{}, &state.Refusal{Code: "ttl", Text: "The token lifetime must be between 1m and 720h."}
	case uses < 1 || uses > most:
		return time.Time{}, &state.Refusal{Code: "uses", Text: "The number of token uses must be between 1 and 64."}
	}
	return state.Do[time.Time](ctx, m.proposer, createToken{id, key, string(role), ttl.Milliseconds(), uses})
}

// RevokeToken makes a token void. ErrNoToken if there is none.
func (m *Members) RevokeToken(ctx context.Context, id string) error {
	_, err := m.proposer.Propose(ctx, revokeToken{id})
	return err
}

// Tokens lists those that can be used yet, as far as this node's clock tells.
func (m *Members) Tokens(ctx context.Context, now time.Time) (all []Token, err error) {
	err = m.reader.Read(ctx, func(q state.Querier) error {
		all = nil
		rows, err := q.QueryContext(ctx, `SELECT id, role, expires, uses FROM member_token WHERE uses > 0 AND expires > ? ORDER BY expires, id`, now.UnixMilli())
		if err != nil {
			return err
		}
		defer func() { _ = rows.Close() }()
		for rows.Next() {
			var t Token
			var expires int64
			if err := rows.Scan(&t.ID, &t.Role, &expires, &t.Uses); err != nil {
				return err
			}
			t.Expires = time.UnixMilli(expires).UTC()
			all = append(all, t)
		}
		return rows.Err()
	})
	if err != nil {
		return nil, fmt.Errorf("list join tokens: %w", err)
	}
	return all, nil
}

// Key gives what is kept of a token's secret; ErrNoToken if there is no such token.
func (m *Members) Key(ctx context.Context, id string) (key []byte, err error) {
	err = m.reader.Read(ctx, func(q state.Querier) error {
		return q.QueryRowContext(ctx, `SELECT key FROM member_token WHERE id = ?`, id).Scan(&key)
	})
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return nil, ErrNoToken
	case err != nil:
		return nil, fmt.Errorf("read join token: %w", err)
	}
	return key, nil
}

// Admit lets a node in by a token, of which the role comes. It is expected until it says what it is (see Update). request is the
// digest of the key for which the node wants a certificate: who asks again with the same, before it has been there and while the
// token is good, is let in as before, and uses the token no second time. So whoever does not know how it went may ask again. A
// *state.Refusal says why not.
func (m *Members) Admit(ctx context.Context, token string, key, request []byte, n Node) error {
	_, err := m.proposer.Propose(ctx, admit{token, key, n.ID, request, n.facts()})
	return err
}

// RemoveAbsent takes those out who were let in a day ago and have never been there, and names them. now is this node's clock:
// nothing is written unless by that there are some; the state judges by the cluster's time.
func (m *Members) RemoveAbsent(ctx context.Context, now time.Time) ([]string, error) {
	all, err := m.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	for _, n := range all {
		if n.Expected && now.Sub(n.Joined) >= absence {
			return state.Do[[]string](ctx, m.proposer, removeAbsent{})
		}
	}
	return nil, nil
}

// Update brings what a node says of itself up to date, which also says that it is there; nothing is written if nothing differs,
// or if the node is no member.
func (m *Members) Update(ctx context.Context, self Node) error {
	all, err := m.Nodes(ctx)
	if err != nil {
		return err
	}
	for _, n := range all {
		if n.ID == self.ID {
			if !n.Expected && reflect.DeepEqual(normal(n.facts()), normal(self.facts())) {
				return nil
			}
			_, err = m.proposer.Propose(ctx, update{self.ID, self.facts()})
			return err
		}
	}
	return nil
}

// normal makes no difference between an empty list and none.
func normal(f facts) facts {
	if len(f.Addresses) == 0 {
		f.Addresses = nil
	}
	if len(f.RTMP) == 0 {
		f.RTMP = nil
	}
	return f
}

// Drain says that a node is to be emptied, or no longer. ErrNoMember if there is none.
func (m *Members) Drain(ctx context.Context, id string, on bool) error {
	_, err := m.proposer.Propose(ctx, drain{id, on})
	return err
}

// Remove takes a node out. ErrNoMember if there is none.
func (m *Members) Remove(ctx context.Context, id string) error {
	_, err := m.proposer.Propose(ctx, remove{id})
	return err
}
