package members

import (
	"context"
	"encoding/json"
	"fmt"

	"shoal/cluster/state"
)

// These errors report why a membership command was refused. Their texts are shown to the operator.
var (
	ErrFounded = &state.Refusal{Code: "founded", Text: "The cluster already has a certificate authority."}
	ErrNoToken = &state.Refusal{
		Code: "token_unknown",
		Text: "The join token is unknown or has been revoked. Create a new one with \"shoal cluster token\".",
	}
	ErrTokenExpired = &state.Refusal{
		Code: "token_expired",
		Text: "The join token has expired. Create a new one with \"shoal cluster token\".",
	}
	ErrTokenUsed = &state.Refusal{
		Code: "token_used",
		Text: "The join token has reached its usage limit. Create a new one with \"shoal cluster token\".",
	}
	ErrMember = &state.Refusal{
		Code: "member",
		Text: "A node with this ID is already in the cluster. " +
			"If this node was cloned from it, start this node with an empty data directory.",
	}
	ErrNoMember = &state.Refusal{Code: "member_unknown", Text: "Node not found in the cluster."}
	ErrInvalid  = &state.Refusal{Code: "invalid", Text: "The node's metadata is invalid."}
	ErrTooOld   = &state.Refusal{
		Code: "too_old",
		Text: "The node's Shoal version is too old for the cluster. Upgrade the node and try again.",
	}
	ErrTooNew = &state.Refusal{
		Code: "too_new",
		Text: "The node's Shoal version is too new for the cluster. " +
			"Upgrade the cluster first, or install the cluster's version on this node.",
	}
	ErrFull = &state.Refusal{Code: "full", Text: "The cluster has reached its limit of 64 nodes. Remove a node first."}
)

// maxNodes is the maximum number of nodes in a cluster.
const maxNodes = 64

// maxSchemas is the maximum number of schemas in a node's record.
const maxSchemas = 64

// tooOldError returns ErrTooOld, naming the required version if it is known.
func tooOldError(program string) *state.Refusal {
	if program == "" {
		return ErrTooOld
	}
	return &state.Refusal{
		Code: ErrTooOld.Code,
		Text: fmt.Sprintf("The node's Shoal version is too old for the cluster. Install Shoal %s or later on the node and try again.",
			program),
	}
}

// Register adds the package's tables, commands and version guard to reg.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "members", Steps: []string{`
CREATE TABLE member (
	id       TEXT PRIMARY KEY,
	facts    TEXT NOT NULL, -- a Node as JSON, without what follows
	role     TEXT NOT NULL,
	draining INTEGER NOT NULL,
	joined   INTEGER NOT NULL -- Unix milliseconds
) STRICT, WITHOUT ROWID;
CREATE TABLE member_token (
	id      TEXT PRIMARY KEY,
	key     BLOB NOT NULL, -- SHA-256 of the secret
	role    TEXT NOT NULL,
	expires INTEGER NOT NULL, -- Unix milliseconds of the cluster's time
	uses    INTEGER NOT NULL -- that are left
) STRICT, WITHOUT ROWID;
CREATE TABLE member_authority (
	one         INTEGER PRIMARY KEY CHECK (one = 1),
	cluster     TEXT NOT NULL,
	certificate BLOB NOT NULL,
	sealed      BLOB NOT NULL
) STRICT;`}})
	reg.AddGuard(versionGuard)
	reg.Add(foundCluster{}, createToken{}, revokeToken{}, admitNode{}, updateNode{}, setDraining{}, removeNode{}, removeAbsent{})
}

// nodeInfo is the record that a node announces about itself, as encoded in the log. See Node for
// the meaning of the fields.
type nodeInfo struct {
	Name      string   `json:"name"`
	Addresses []string `json:"addresses,omitempty"`
	Site      string   `json:"site,omitempty"`
	URL       string   `json:"url,omitempty"`
	RTMP      []string `json:"rtmp,omitempty"`
	Version   string   `json:"version,omitempty"`
	Wire      [2]int   `json:"wire"`
	Command   [2]int   `json:"command"`
	// Schemas is absent from older programs' records and from older log entries.
	Schemas map[string]int `json:"schemas,omitempty"`
}

func (n nodeInfo) valid() bool {
	textTooLong := len(n.Name) > 63 || len(n.Site) > 63 || len(n.URL) > 300 || len(n.Version) > 100
	listTooLong := len(n.Addresses) > 16 || len(n.RTMP) > 16 || len(n.Schemas) > maxSchemas
	if len(n.Name) == 0 || textTooLong || listTooLong {
		return false
	}
	// The capacity limit makes append copy the addresses instead of writing into their array.
	for _, a := range append(n.Addresses[:len(n.Addresses):len(n.Addresses)], n.RTMP...) {
		if len(a) == 0 || len(a) > 300 {
			return false
		}
	}
	return true
}

// checkCompatible rejects a node that does not support the active versions. It also rejects a node
// if its range of wire or command versions does not overlap with the range of every member. Two
// such nodes could not communicate or apply each other's commands.
func (n nodeInfo) checkCompatible(tx *state.Tx) error {
	// Wire and Command are ranges: [0] is the lowest supported version, and [1] the highest. An older
	// node may announce no command set, which means set 1, and no schemas, which are then not checked.
	active := tx.Versions()
	lacksCommands := max(n.Command[1], 1) < active.Commands
	lacksSchemas := n.Schemas != nil && !n.supported().Covers(active)
	if lacksCommands || lacksSchemas {
		return tooOldError(active.Program)
	}
	members, err := state.List(context.Background(), tx, "node versions", scanNodeInfo, `SELECT facts FROM member ORDER BY id`)
	for _, other := range members {
		switch {
		case n.Wire[1] < other.Wire[0] || n.Command[1] < other.Command[0]:
			return ErrTooOld
		case n.Wire[0] > other.Wire[1] || n.Command[0] > other.Command[1]:
			return ErrTooNew
		}
	}
	return err
}

func (n nodeInfo) encode() (string, error) {
	raw, err := json.Marshal(n)
	return string(raw), err
}

func insertMember(tx *state.Tx, id, role string, info nodeInfo) error {
	text, err := info.encode()
	if err != nil {
		return err
	}
	_, err = tx.Exec(`INSERT INTO member (id, facts, role, draining, joined) VALUES (?, ?, ?, 0, ?)`, id, text, role, tx.Now().UnixMilli())
	return err
}

// foundCluster creates the cluster, with the proposer as its first member.
type foundCluster struct {
	Cluster     string   `json:"cluster"`
	Certificate []byte   `json:"certificate"`
	Sealed      []byte   `json:"sealed"`
	ID          string   `json:"id"`
	Facts       nodeInfo `json:"facts"` // the node's metadata
}

func (foundCluster) Kind() string { return "members.cluster.found/1" }

func (c foundCluster) Apply(tx *state.Tx) (any, error) {
	n, err := tx.Exec(`INSERT INTO member_authority (one, cluster, certificate, sealed) VALUES (1, ?, ?, ?) ON CONFLICT DO NOTHING`,
		c.Cluster, c.Certificate, c.Sealed)
	switch {
	case err != nil:
		return nil, err
	case n == 0:
		return nil, ErrFounded
	case !c.Facts.valid():
		return nil, ErrInvalid
	}
	return nil, insertMember(tx, c.ID, string(Media), c.Facts)
}

// revokeToken deletes a token.
type revokeToken struct {
	ID string `json:"id"`
}

func (revokeToken) Kind() string { return "members.token.revoke/1" }

func (r revokeToken) Apply(tx *state.Tx) (any, error) {
	n, err := tx.Exec(`DELETE FROM member_token WHERE id = ?`, r.ID)
	if err == nil && n == 0 {
		return nil, ErrNoToken
	}
	return nil, err
}

// updateNode replaces a node's announced record.
type updateNode struct {
	ID    string   `json:"id"`
	Facts nodeInfo `json:"facts"` // the node's metadata
}

func (updateNode) Kind() string { return "members.node.update/1" }

func (u updateNode) Apply(tx *state.Tx) (any, error) {
	if !u.Facts.valid() {
		return nil, ErrInvalid
	}
	text, err := u.Facts.encode()
	if err != nil {
		return nil, err
	}
	return nil, requireRow(tx.Exec(`UPDATE member SET facts = ? WHERE id = ?`, text, u.ID))
}

// requireRow returns ErrNoMember if a statement changed no rows.
func requireRow(n int64, err error) error {
	if err == nil && n == 0 {
		return ErrNoMember
	}
	return err
}

// setDraining sets whether a node is draining.
type setDraining struct {
	ID string `json:"id"`
	On bool   `json:"on"`
}

func (setDraining) Kind() string { return "members.node.drain/1" }

func (d setDraining) Apply(tx *state.Tx) (any, error) {
	return nil, requireRow(tx.Exec(`UPDATE member SET draining = ? WHERE id = ?`, d.On, d.ID))
}

// removeNode deletes a member, so that its certificate is no longer accepted.
type removeNode struct {
	ID string `json:"id"`
}

func (removeNode) Kind() string { return "members.node.remove/1" }

func (r removeNode) Apply(tx *state.Tx) (any, error) {
	return nil, requireRow(tx.Exec(`DELETE FROM member WHERE id = ?`, r.ID))
}
