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

// absence is how long an admitted node may take to connect before it is removed. It leaves time to
// carry a board from where it was set up to where it will run.
const absence = 24 * time.Hour

// entry is a node's stored record. Until the node first announces itself, the record also
// identifies the token and key with which it was admitted. update stores only the facts, which
// clears those fields.
type entry struct {
	facts
	Token   string `json:"token,omitempty"`
	Request []byte `json:"request,omitempty"` // SHA-256 of the node's public key
}

func (e entry) text() (string, error) {
	raw, err := json.Marshal(e)
	return string(raw), err
}

// createToken stores a token, and deletes those that expired over a day ago. A token with no uses
// left is kept, so that a node that missed the response can retry.
type createToken struct {
	ID   string `json:"id"`
	Key  []byte `json:"key"`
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
	_, err := tx.Exec(`INSERT INTO member_token (id, key, role, expires, uses) VALUES (?, ?, ?, ?, ?)`, c.ID, c.Key, c.Role, expires.UnixMilli(), c.Uses)
	return expires, err
}

// admit adds a node that has presented a token. Repeating the same request succeeds without using
// the token again.
type admit struct {
	Token   string `json:"token"`
	Key     []byte `json:"key"`
	ID      string `json:"id"`
	Request []byte `json:"request"`
	Facts   facts  `json:"facts"`
}

func (admit) Kind() string { return "members.node.admit/1" }

func (a admit) Apply(tx *state.Tx) (any, error) {
	role, uses, err := a.shown(tx)
	switch {
	case err != nil:
		return nil, err
	case !a.Facts.valid() || len(a.Request) == 0:
		return nil, ErrInvalid
	}
	there, again, err := a.there(tx)
	switch {
	case err != nil:
		return nil, err
	case there && !again:
		return nil, ErrMember
	case !there && uses <= 0:
		return nil, ErrTokenUsed
	}
	if err := a.Facts.fits(tx); err != nil {
		return nil, err
	}
	text, err := entry{a.Facts, a.Token, a.Request}.text()
	if err != nil {
		return nil, err
	}
	if again {
		_, err = tx.Exec(`UPDATE member SET facts = ? WHERE id = ?`, text, a.ID)
		return nil, err
	}
	var all int
	if err := tx.QueryRow(`SELECT count(*) FROM member`).Scan(&all); err != nil {
		return nil, fmt.Errorf("count nodes: %w", err)
	}
	if all >= most {
		return nil, ErrFull
	}
	if _, err := tx.Exec(`UPDATE member_token SET uses = uses - 1 WHERE id = ?`, a.Token); err != nil {
		return nil, err
	}
	_, err = tx.Exec(`INSERT INTO member (id, facts, role, draining, joined) VALUES (?, ?, ?, 0, ?)`, a.ID, text, role, tx.Now().UnixMilli())
	return nil, err
}

// shown validates the token and returns its role and remaining uses.
func (a admit) shown(tx *state.Tx) (role string, uses int64, err error) {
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

// there reports whether the node is a member. again reports whether this same request admitted it
// and it has not connected since.
func (a admit) there(tx *state.Tx) (there, again bool, err error) {
	var text string
	err = tx.QueryRow(`SELECT facts FROM member WHERE id = ?`, a.ID).Scan(&text)
	if err != nil {
		return false, false, state.RowError(err, "node", nil)
	}
	var was entry
	if err := json.Unmarshal([]byte(text), &was); err != nil {
		return false, false, fmt.Errorf("decode node metadata: %w", err)
	}
	return true, was.Token == a.Token && bytes.Equal(was.Request, a.Request), nil
}

// removeAbsent removes admitted nodes that never connected. Its result is their IDs.
type removeAbsent struct{}

func (removeAbsent) Kind() string { return "members.absent.remove/1" }

func (removeAbsent) Apply(tx *state.Tx) (any, error) {
	gone, err := absent(tx)
	if err != nil {
		return nil, err
	}
	for _, id := range gone {
		if _, err := tx.Exec(`DELETE FROM member WHERE id = ?`, id); err != nil {
			return nil, err
		}
	}
	return gone, nil
}

// absent returns the sorted IDs of the nodes that have not connected within absence of their
// admission.
func absent(tx *state.Tx) (all []string, err error) {
	err = state.Each(context.Background(), tx, "nodes that never finished joining", func(r state.Row) error {
		var id, text string
		var e entry
		if err := r.Scan(&id, &text); err != nil {
			return err
		}
		err := json.Unmarshal([]byte(text), &e)
		if e.Token != "" {
			all = append(all, id)
		}
		return err
	}, `SELECT id, facts FROM member WHERE joined <= ? ORDER BY id`, tx.Now().Add(-absence).UnixMilli())
	return all, err
}
