package acme

import (
	"database/sql"
	"errors"
	"fmt"

	"shoal/cluster/state"
)

// maxFileSize is the maximum file size in bytes. A chain with its key is about 6 KB.
const maxFileSize = 256 << 10

// Register adds the package's tables and commands to reg.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "acme", Steps: []string{`
CREATE TABLE acme_file (
	key      TEXT PRIMARY KEY,
	content  BLOB NOT NULL,
	modified INTEGER NOT NULL -- Unix milliseconds
) STRICT, WITHOUT ROWID;
CREATE TABLE acme_lock (
	name    TEXT PRIMARY KEY,
	owner   TEXT NOT NULL,
	expires INTEGER NOT NULL -- Unix milliseconds of the cluster's time
) STRICT, WITHOUT ROWID;`}})
	reg.Add(putFile{}, removeFile{}, acquireLock{}, releaseLock{})
}

// putFile is the Raft command that stores one of certmagic's files.
type putFile struct {
	Key     string `json:"key"`
	Content []byte `json:"content"`
}

func (putFile) Kind() string { return "acme.file.put/1" }

func (p putFile) Apply(tx *state.Tx) (any, error) {
	content := p.Content
	if content == nil {
		content = []byte{} // nil would be stored as NULL, which the column forbids
	}
	_, err := tx.Exec(`INSERT INTO acme_file (key, content, modified) VALUES (?, ?, ?)
		ON CONFLICT (key) DO UPDATE SET content = excluded.content, modified = excluded.modified`, p.Key, content, tx.Now().UnixMilli())
	return nil, err
}

// removeFile deletes a file, or all files of a folder.
type removeFile struct {
	Key string `json:"key"`
}

func (removeFile) Kind() string { return "acme.file.remove/1" }

func (r removeFile) Apply(tx *state.Tx) (any, error) {
	from, to := keyRange(r.Key)
	_, err := tx.Exec(`DELETE FROM acme_file WHERE key = ? OR key >= ? AND key < ?`, r.Key, from, to)
	return nil, err
}

// keyRange returns the half-open key range of a folder. For "a" it is ["a/", "a0"), because '0'
// follows '/'.
func keyRange(folder string) (from, to string) { return folder + "/", folder + "0" }

// acquireLock acquires or renews a lock. Its result reports whether Owner now holds it.
type acquireLock struct {
	Name  string `json:"name"`
	Owner string `json:"owner"`
	Lease int64  `json:"lease"` // milliseconds
}

func (acquireLock) Kind() string { return "acme.lock.take/1" }

func (l acquireLock) Apply(tx *state.Tx) (any, error) {
	var owner string
	var expires int64
	err := tx.QueryRow(`SELECT owner, expires FROM acme_lock WHERE name = ?`, l.Name).Scan(&owner, &expires)
	now := tx.Now().UnixMilli()
	switch {
	case errors.Is(err, sql.ErrNoRows): // nobody holds the lock
	case err != nil:
		return nil, fmt.Errorf("read lock: %w", err)
	case owner != l.Owner && expires > now:
		return false, nil
	}
	_, err = tx.Exec(`INSERT INTO acme_lock (name, owner, expires) VALUES (?, ?, ?)
		ON CONFLICT (name) DO UPDATE SET owner = excluded.owner, expires = excluded.expires`, l.Name, l.Owner, now+l.Lease)
	return true, err
}

// releaseLock releases a lock if Owner still holds it.
type releaseLock struct {
	Name  string `json:"name"`
	Owner string `json:"owner"`
}

func (releaseLock) Kind() string { return "acme.lock.release/1" }

func (r releaseLock) Apply(tx *state.Tx) (any, error) {
	_, err := tx.Exec(`DELETE FROM acme_lock WHERE name = ? AND owner = ?`, r.Name, r.Owner)
	return nil, err
}
