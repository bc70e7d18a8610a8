package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"

	"shoal/internal/sys/damage"
)

const (
	identityVersion = 1
	// resyncVersion is written to node.json instead of identityVersion while the node abstains, which
	// means that it does not vote until the leader has refilled its damaged log. Older releases of
	// Shoal do not know about abstaining, and would vote or create a new cluster with the incomplete
	// log. The higher version number makes them refuse to start.
	resyncVersion = 2
	identityFile  = "node.json"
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
	// Members is a copy of Raft's configuration. A node that has lost its log learns from it whether
	// it was the only voter, and may therefore repair the log without a leader.
	Members membership   `json:"members,omitzero"`
	Resync  *resyncState `json:"resync,omitempty"`
}

// membership is Raft's configuration as of a log index.
type membership struct {
	Index   uint64        `json:"index"`
	Servers []raft.Server `json:"servers"`
}

func singleVoter(id string) []raft.Server {
	return []raft.Server{{ID: raft.ServerID(id), Address: raft.ServerAddress(id)}}
}

// hasNoState reports whether a cluster directory has neither a log nor a database.
func hasNoState(dir string) bool {
	return isMissing(filepath.Join(dir, logFile)) && isMissing(filepath.Join(dir, stateName))
}

// loadIdentity repairs and reads node.json. A missing file is created only if isNew is set.
func loadIdentity(dir string, isNew bool) (identityRecord, error) {
	path := filepath.Join(dir, identityFile)
	file := damage.File{Name: filepath.Join(dirName, identityFile), Part: damage.Identity, Permanent: true}
	if err := file.Repair(filepath.Dir(dir)); err != nil {
		return identityRecord{}, err
	}
	raw, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		if !isNew {
			return identityRecord{}, identityError(path, errors.New("it is missing, but a Raft log or a database exists"))
		}
		i := identity{Version: identityVersion, ID: uuid.NewString()}
		return identityRecord{identity: i}, i.save(dir)
	}
	if err != nil {
		return identityRecord{}, fmt.Errorf("read node identity: %w", err)
	}
	var record identityRecord
	if err := json.Unmarshal(raw, &record); err != nil {
		return identityRecord{}, identityError(path, err)
	}
	if record.Version > record.formatVersion() {
		return identityRecord{}, fmt.Errorf("read %s: format version is %d, but this binary supports %d. Install a newer version of Shoal",
			path, record.Version, identityVersion)
	}
	if err := uuid.Validate(record.ID); err != nil {
		return identityRecord{}, identityError(path, fmt.Errorf("invalid node ID: %w", err))
	}
	return record, nil
}

func identityError(path string, cause error) error {
	return &damage.Error{Part: damage.Identity, File: path, Err: fmt.Errorf("read %s: %w. Restore a backup", path, cause)}
}

// formatVersion returns the version number with which this release writes r. A file with a higher
// number comes from a newer release.
func (r identityRecord) formatVersion() int {
	if r.Resync != nil && r.Resync.Abstain {
		return resyncVersion
	}
	return identityVersion
}

// save writes node.json for a node that has no log yet.
func (i identity) save(dir string) error {
	return identityRecord{identity: i}.save(dir)
}

func (r identityRecord) save(dir string) error {
	r.Version = r.formatVersion()
	raw, err := json.Marshal(r)
	if err == nil {
		err = damage.WriteFile(filepath.Join(dir, identityFile), append(raw, '\n'))
	}
	if err != nil {
		return fmt.Errorf("write node identity: %w", err)
	}
	return nil
}

// updateRecord changes node.json.
func (n *Node) updateRecord(change func(*identityRecord)) error {
	n.recordMu.Lock()
	defer n.recordMu.Unlock()
	r := *n.record.Load()
	change(&r)
	if err := r.save(n.dir); err != nil {
		return err
	}
	n.record.Store(&r)
	return nil
}

// recordMembers stores Raft's configuration in node.json if the servers have changed. An abstaining
// node receives old configurations again while the leader refills its log, so such a node ignores a
// configuration that is older than the stored one.
func (n *Node) recordMembers(m membership) error {
	old := n.record.Load().Members
	if slices.Equal(old.Servers, m.Servers) {
		return nil
	}
	if n.abstains() && m.Index < old.Index {
		return nil
	}
	return n.updateRecord(func(r *identityRecord) { r.Members = m })
}

// Identity returns the node ID and the cluster generation stored in a data directory. It creates
// the ID if there is none yet. It returns the same errors as Open.
func Identity(dataDir string) (id string, generation uint64, err error) {
	dir := filepath.Join(dataDir, dirName)
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", 0, fmt.Errorf("open cluster: %w", err)
	}
	i, err := loadIdentity(dir, hasNoState(dir))
	return i.ID, i.Generation, err
}

// StoreGeneration stores the generation of a newly joined cluster in the data directory. Without
// it, the other nodes would reject this node as belonging to an older generation. StoreGeneration
// must be called before the first Open.
func StoreGeneration(dataDir string, generation uint64) error {
	dir := filepath.Join(dataDir, dirName)
	const createIfMissing = true
	i, err := loadIdentity(dir, createIfMissing)
	if err != nil {
		return err
	}
	i.Generation = generation
	return i.save(dir)
}
