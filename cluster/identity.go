package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/google/uuid"

	"shoal/internal/sys/atomicfile"
)

const (
	identityVersion = 1
	identityFile    = "node.json"
)

// identity holds a node's ID and generation. It is read before any other file is opened.
type identity struct {
	Version int    `json:"version"`
	ID      string `json:"id"` // a UUID, used as Raft's server ID and address
	// Generation increases with each forced promotion. Nodes with a lower generation are rejected.
	Generation uint64 `json:"generation,omitempty"`
}

// identityRecord is the content of node.json.
type identityRecord struct {
	identity
	Begun bool `json:"begun,omitempty"` // the node's Raft log has been created
}

// loadIdentity reads node.json. A missing file is created only if isNew is set, which means that
// there is no log yet.
func loadIdentity(dir string, isNew bool) (identityRecord, error) {
	path := filepath.Join(dir, identityFile)
	raw, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		if !isNew {
			return identityRecord{}, fmt.Errorf("%s is missing, but a Raft log exists. Restore the whole data directory from a backup", path)
		}
		i := identity{Version: identityVersion, ID: uuid.NewString()}
		return identityRecord{identity: i}, i.save(dir)
	}
	if err != nil {
		return identityRecord{}, fmt.Errorf("read node identity: %w", err)
	}
	var record identityRecord
	if err := json.Unmarshal(raw, &record); err != nil {
		return identityRecord{}, fmt.Errorf("read %s: %w. Restore the whole data directory from a backup", path, err)
	}
	if record.Version != identityVersion {
		return identityRecord{}, fmt.Errorf("read %s: format version is %d, but this binary supports %d. Install a newer version of Shoal", path, record.Version, identityVersion)
	}
	if err := uuid.Validate(record.ID); err != nil {
		return identityRecord{}, fmt.Errorf("read %s: invalid node ID: %w. Restore the whole data directory from a backup", path, err)
	}
	return record, nil
}

// save writes node.json for a node that has no log yet.
func (i identity) save(dir string) error {
	return identityRecord{identity: i}.save(dir)
}

func (r identityRecord) save(dir string) error {
	raw, err := json.Marshal(r)
	if err == nil {
		err = atomicfile.Write(filepath.Join(dir, identityFile), append(raw, '\n'), 0o600)
	}
	if err != nil {
		return fmt.Errorf("write node identity: %w", err)
	}
	return nil
}

// markLogCreated records that the node has a log. A node that loses its log must not be mistaken
// for a new node, because its peers rely on its votes and entries.
func (i identity) markLogCreated(dir string) error { return identityRecord{i, true}.save(dir) }

// Identity returns the node ID and the cluster generation stored in a data directory. It creates
// the ID if there is none yet. It returns the same errors as Open.
func Identity(dataDir string) (id string, generation uint64, err error) {
	dir := filepath.Join(dataDir, dirName)
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", 0, fmt.Errorf("open cluster: %w", err)
	}
	_, err = os.Stat(filepath.Join(dir, logFile))
	i, err := loadIdentity(dir, errors.Is(err, fs.ErrNotExist))
	return i.ID, i.Generation, err
}

// Enlist stores the generation of a newly joined cluster in the data directory. Without it, the
// other nodes would reject this node as belonging to an older generation. Enlist must be called
// before the first Open.
func Enlist(dataDir string, generation uint64) error {
	dir := filepath.Join(dataDir, dirName)
	i, err := loadIdentity(dir, true)
	if err != nil {
		return err
	}
	i.Generation = generation
	return i.save(dir)
}
