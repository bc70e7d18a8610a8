package members

import (
	"context"
	"slices"

	"shoal/cluster/state"
)

// ErrRotationConflict means that the CA or the members have changed since a replacement of the CA
// began.
var ErrRotationConflict = &state.Refusal{
	Code: "cluster",
	Text: "The cluster changed while its certificate authority was being replaced. Try again.",
}

// RegisterRotation adds the command of ReplaceAuthority to reg.
func RegisterRotation(reg *state.Registry) { reg.AddSince(state.CommandSet030, replaceAuthority{}) }

// replaceAuthority replaces the cluster's certificate authority (CA) and deletes the join tokens. A
// "sealed" key is the CA's private key in encrypted form.
type replaceAuthority struct {
	Old         []byte   `json:"old"` // the sealed key to replace
	Certificate []byte   `json:"certificate"`
	Sealed      []byte   `json:"sealed"`
	Members     []string `json:"members"`
}

func (replaceAuthority) Kind() string { return "members.authority.replace/1" }

func (r replaceAuthority) Apply(tx *state.Tx) (any, error) {
	ids, err := state.List(context.Background(), tx, "nodes", state.ScanColumn[string], `SELECT id FROM member ORDER BY id`)
	if err != nil {
		return nil, err
	}
	// Refuse if the cluster has a member that the proposer did not list.
	if slices.ContainsFunc(ids, func(id string) bool { return !slices.Contains(r.Members, id) }) {
		return nil, ErrRotationConflict
	}
	const update = `UPDATE member_authority SET certificate = ?, sealed = ? WHERE sealed = ?`
	if err := tx.Change(ErrRotationConflict, update, r.Certificate, r.Sealed, r.Old); err != nil {
		return nil, err
	}
	_, err = tx.Exec(`DELETE FROM member_token`)
	return nil, err
}

// ReplaceAuthority stores a CA and revokes all join tokens. The caller passes the sealed key that
// it expects to replace, which must equal the stored Authority.Sealed. The list of node IDs must
// include every member, because an unlisted member would be locked out. If either condition fails,
// ReplaceAuthority returns ErrRotationConflict.
func (m *Members) ReplaceAuthority(ctx context.Context, oldSealed, certificate, sealed []byte, memberIDs []string) error {
	_, err := m.proposer.Propose(ctx, replaceAuthority{oldSealed, certificate, sealed, memberIDs})
	return err
}
