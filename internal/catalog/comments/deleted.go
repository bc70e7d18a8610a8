package comments

import (
	"context"

	"shoal/cluster/state"
)

// formerAuthorTables is schema version 2. It records which local account wrote each deleted
// comment. A "remark" is a comment, state 2 is Deleted, and a local comment has an empty host.
const formerAuthorTables = `
CREATE TABLE remark_former (
	remark INTEGER PRIMARY KEY REFERENCES remark ON DELETE CASCADE,
	account INTEGER NOT NULL REFERENCES account ON DELETE CASCADE
) STRICT;
CREATE INDEX remark_former_account ON remark_former (account);
CREATE TRIGGER remark_former_come AFTER UPDATE OF state ON remark WHEN NEW.state = 2 AND OLD.state <> 2 AND OLD.host = '' BEGIN
	INSERT INTO remark_former (remark, account) SELECT OLD.id, id FROM account WHERE name = OLD.who;
END;
`

// FormerAuthor returns the local account that wrote a deleted comment. The deletion is federated on
// behalf of that account. FormerAuthor returns "" if the author was remote or has been deleted.
func (s *Store) FormerAuthor(ctx context.Context, id int64) (name string, err error) {
	err = s.reader.Read(ctx, func(q state.Querier) error {
		exists, err := state.HasTable(ctx, q, "remark_former")
		if exists {
			name, err = state.Value[string](ctx, q, "comments and ratings",
				`SELECT coalesce((SELECT a.name
				FROM remark_former f JOIN account a ON a.id = f.account WHERE f.remark = ?), '')`,
				id)
		}
		return err
	})
	return name, err
}
