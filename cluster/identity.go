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

// identity is what a node knows of itself before it opens anything else.
type identity struct {
	Version int    `json:"version"`
	ID      string `json:"id"` // a UUID; raft's server ID and address
	// Generation counts how often a standby was promoted by hand: who has a lower one was left behind.
	Generation uint64 `json:"generation,omitempty"`
}

// form is what node.json holds.
type form struct {
	identity
	Begun bool `json:"begun,omitempty"` // the node has a log
}

// loadIdentity reads node.json, or makes it, which is right only if there is no log yet.
func loadIdentity(folder string, fresh bool) (form, error) {
	path := filepath.Join(folder, identityFile)
	raw, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		if !fresh {
			return form{}, fmt.Errorf("%s is missing, but a Raft log exists. Restore the whole data directory from a backup", path)
		}
		i := identity{Version: identityVersion, ID: uuid.NewString()}
		return form{identity: i}, i.save(folder)
	}
	if err != nil {
		return form{}, fmt.Errorf("read node identity: %w", err)
	}
	var f form
	if err := json.Unmarshal(raw, &f); err != nil {
		return form{}, fmt.Errorf("read %s: %w. Restore the whole data directory from a backup", path, err)
	}
	if f.Version != identityVersion {
		return form{}, fmt.Errorf("read %s: format version is %d, but this binary supports %d. Install a newer version of Shoal", path, f.Version, identityVersion)
	}
	if err := uuid.Validate(f.ID); err != nil {
		return form{}, fmt.Errorf("read %s: invalid node ID: %w. Restore the whole data directory from a backup", path, err)
	}
	return f, nil
}

// save writes node.json of a node that has no log yet.
func (i identity) save(folder string) error {
	return form{identity: i}.save(folder)
}

// save writes node.json.
func (f form) save(folder string) error {
	raw, err := json.Marshal(f)
	if err == nil {
		err = atomicfile.Write(filepath.Join(folder, identityFile), append(raw, '\n'), 0o600)
	}
	if err != nil {
		return fmt.Errorf("write node identity: %w", err)
	}
	return nil
}

// begin notes that the node has a log, so that one which loses it is not taken for a new one: it has promised the others its
// vote, and what it holds.
func (i identity) begin(folder string) error { return form{i, true}.save(folder) }

// Identity gives the ID of the node that has a data folder, and the generation of the cluster that it knows, and makes an ID
// for one that has none yet. Errors are those of Open.
func Identity(data string) (id string, generation uint64, err error) {
	folder := filepath.Join(data, folderName)
	if err := os.Mkdir(folder, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", 0, fmt.Errorf("open cluster: %w", err)
	}
	_, err = os.Stat(filepath.Join(folder, logFile))
	i, err := loadIdentity(folder, errors.Is(err, fs.ErrNotExist))
	return i.ID, i.Generation, err
}

// Enlist notes the generation of the cluster that the node of a data folder has been let into: nodes of a lower one are
// refused. To be called before the node is opened for the first time.
func Enlist(data string, generation uint64) error {
	folder := filepath.Join(data, folderName)
	i, err := loadIdentity(folder, true)
	if err != nil {
		return err
	}
	i.Generation = generation
	return i.save(folder)
}
