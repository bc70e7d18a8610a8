package members

import (
	"bytes"
	"context"
	"crypto/subtle"
	"encoding/json"
	"fmt"
	"time"

	"shoal/cluster/state"
)

// connectTimeout is how long an admitted node may take to connect before it is removed. It leaves
// time to carry the computer from where it was set up to where it will run.
const connectTimeout = 24 * time.Hour

// storedNode is a node's stored record, which is JSON in the "facts" column of the member table.
// Until the node first announces itself, the record also identifies the token and the public key
// with which it was admitted. The updateNode command stores only the nodeInfo, and so clears those
// two fields.
type storedNode struct {
	nodeInfo
	Token   string `json:"token,omitempty"`
	Request []byte `json:"request,omitempty"` // SHA-256 of the node's public key
}

func (n storedNode) encode() (string, error) {
	raw, err := json.Marshal(n)
	return string(raw), err
}

// createToken stores a token, and deletes those that expired over a day ago. A token with no uses
// left is kept, so that a node can retry its join if it missed the response.
type createToken struct {
	ID   string `json:"id"`
	Key  []byte `json:"key"` // SHA-256 of the token's secret
	Role string `json:"role"`
	TTL  int64  `json:"ttl"` // milliseconds
	Uses int    `json:"uses"`
}

func (createToken) Kind() string { return "members.token.create/1" }

func (c createToken) Apply(tx *state.Tx) (any, error) {
	now := tx.Now()
	if _, err := tx.Exec(`DELETE FROM member_token WHERE expires <= ?`, now.Add(-24*time.Hour).UnixMilli()); err != nil {
		return nil, err
	}
	expires := now.Add(time.Duration(c.TTL) * time.Millisecond)
	_, err := tx.Exec(`INSERT INTO member_token (id, key, role, expires, uses) VALUES (?, ?, ?, ?, ?)`,
		c.ID, c.Key, c.Role, expires.UnixMilli(), c.Uses)
	return expires, err
}

// admitNode adds a node that has presented a token. Repeating the same request succeeds without
// using the token again.
type admitNode struct {
	Token   string   `json:"token"`   // the token's ID
	Key     []byte   `json:"key"`     // SHA-256 of the token's secret
	ID      string   `json:"id"`      // the node's ID
	Request []byte   `json:"request"` // SHA-256 of the node's public key
	Facts   nodeInfo `json:"facts"`   // the node's metadata
}

func (admitNode) Kind() string { return "members.node.admit/1" }

func (a admitNode) Apply(tx *state.Tx) (any, error) {
	role, uses, err := a.checkToken(tx)
	switch {
	case err != nil:
		return nil, err
	case !a.Facts.valid() || len(a.Request) == 0:
		return nil, ErrInvalid
	}
	exists, isRetry, err := a.isMember(tx)
	switch {
	case err != nil:
		return nil, err
	case exists && !isRetry:
		return nil, ErrMember
	case !exists && uses <= 0:
		return nil, ErrTokenUsed
	}
	if err := a.Facts.checkCompatible(tx); err != nil {
		return nil, err
	}
	text, err := storedNode{a.Facts, a.Token, a.Request}.encode()
	if err != nil {
		return nil, err
	}
	if isRetry {
		_, err = tx.Exec(`UPDATE member SET facts = ? WHERE id = ?`, text, a.ID)
		return nil, err
	}
	var count int
	if err := tx.QueryRow(`SELECT count(*) FROM member`).Scan(&count); err != nil {
		return nil, fmt.Errorf("count nodes: %w", err)
	}
	if count >= maxNodes {
		return nil, ErrFull
	}
	if _, err := tx.Exec(`UPDATE member_token SET uses = uses - 1 WHERE id = ?`, a.Token); err != nil {
		return nil, err
	}
	_, err = tx.Exec(`INSERT INTO member (id, facts, role, draining, joined) VALUES (?, ?, ?, 0, ?)`,
		a.ID, text, role, tx.Now().UnixMilli())
	return nil, err
}

// checkToken validates the token and returns its role and remaining uses.
func (a admitNode) checkToken(tx *state.Tx) (role string, uses int64, err error) {
	var key []byte
	var expires int64
	err = tx.QueryRow(`SELECT key, role, expires, uses FROM member_token WHERE id = ?`, a.Token).Scan(&key, &role, &expires, &uses)
	switch {
	case err != nil:
		return "", 0, state.RowError(err, "join token", ErrNoToken)
	case subtle.ConstantTimeCompare(key, a.Key) != 1:
		return "", 0, ErrNoToken
	case expires <= tx.Now().UnixMilli():
		return "", 0, ErrTokenExpired
	}
	return role, uses, nil
}

// isMember reports whether the node is a member. The isRetry result is true if the node was
// admitted by this same request and has not connected since.
func (a admitNode) isMember(tx *state.Tx) (exists, isRetry bool, err error) {
	var text string
	err = tx.QueryRow(`SELECT facts FROM member WHERE id = ?`, a.ID).Scan(&text)
	if err != nil {
		// With nil as its last argument, RowError treats a missing row as no error.
		return false, false, state.RowError(err, "node", nil)
	}
	var previous storedNode
	if err := json.Unmarshal([]byte(text), &previous); err != nil {
		return false, false, fmt.Errorf("decode node metadata: %w", err)
	}
	return true, previous.Token == a.Token && bytes.Equal(previous.Request, a.Request), nil
}

// removeAbsent removes admitted nodes that never connected. Its result is their IDs.
type removeAbsent struct{}

func (removeAbsent) Kind() string { return "members.absent.remove/1" }

func (removeAbsent) Apply(tx *state.Tx) (any, error) {
	absentIDs, err := neverConnected(tx)
	if err != nil {
		return nil, err
	}
	for _, id := range absentIDs {
		if _, err := tx.Exec(`DELETE FROM member WHERE id = ?`, id); err != nil {
			return nil, err
		}
	}
	return absentIDs, nil
}

// neverConnected returns the sorted IDs of the nodes that have not connected within connectTimeout
// of their admission.
func neverConnected(tx *state.Tx) (ids []string, err error) {
	err = state.Each(context.Background(), tx, "nodes that never finished joining", func(r state.Row) error {
		var id, text string
		var record storedNode
		if err := r.Scan(&id, &text); err != nil {
			return err
		}
		err := json.Unmarshal([]byte(text), &record)
		// The token is cleared when the node first connects.
		if record.Token != "" {
			ids = append(ids, id)
		}
		return err
	}, `SELECT id, facts FROM member WHERE joined <= ? ORDER BY id`, tx.Now().Add(-connectTimeout).UnixMilli())
	return ids, err
}
