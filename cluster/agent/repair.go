package agent

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"shoal/cluster/join"
	"shoal/internal/sys/damage"
)

const (
	// initializedFile marks a data directory in which a node has run before. The file is outside the
	// cluster directory. If that directory is lost, the node therefore refuses to start, instead of
	// starting as a new node that any visitor could set up.
	initializedFile = "initialized"
	peersFile       = "cluster/peers.json"
)

// savedPeers lists the other members as of a log index. A node whose database is damaged needs it
// to reach them.
type savedPeers struct {
	Index uint64      `json:"index"`
	Peers []join.Peer `json:"peers"`
	// KnownBy lists the members that have accepted a connection with this node in Generation.
	KnownBy    []string `json:"knownBy,omitempty"`
	Generation uint64   `json:"generation,omitempty"`
}

// repairFiles verifies and repairs the files that the agent reads before the replicated state.
func (a *Agent) repairFiles() error {
	dir := filepath.Join(a.opts.Data, "cluster")
	identity := filepath.Join(dir, "node.json")
	isInitialized := !isMissing(filepath.Join(a.opts.Data, initializedFile))
	if isInitialized && isMissing(identity) && isMissing(identity+damage.SpareSuffix) {
		return &damage.Error{Part: damage.Identity, File: identity, Err: fmt.Errorf(
			"%s is missing from an initialized node. Restore a backup, or empty the data directory to start again", identity)}
	}
	if a.Standalone() {
		return nil
	}
	// Each file has a spare copy to repair it from. The node starts without an Expendable file if
	// both copies are damaged. A missing Permanent file counts as lost, not as deleted on purpose.
	err := damage.RepairFiles(a.opts.Data,
		damage.File{Name: peersFile, Part: damage.Settings, Expendable: true},
		damage.File{Name: "cluster/joined.json", Part: damage.Credentials, Permanent: true},
		damage.File{Name: "cluster/ca.pem", Part: damage.Credentials, Permanent: true},
		damage.File{Name: "cluster/node.pem", Part: damage.Credentials, Permanent: true},
		damage.File{Name: "cluster/secret", Part: damage.Credentials, Permanent: true},
		damage.File{Name: "cluster/next.json", Part: damage.Credentials},
	)
	// Load the saved peers even if the repair failed. Open uses them to tell that this node is a
	// cluster member, which can rejoin instead of restoring a backup.
	if raw, readErr := os.ReadFile(filepath.Join(a.opts.Data, peersFile)); readErr == nil {
		_ = json.Unmarshal(raw, &a.savedPeers) // without the list, the database is used
	}
	return err
}

// markInitialized creates initializedFile. After a failure, the next start tries again.
func (a *Agent) markInitialized() {
	if path := filepath.Join(a.opts.Data, initializedFile); isMissing(path) {
		_ = os.WriteFile(path, nil, 0o600)
	}
}

func isMissing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// newestPeers returns the newer of two peer lists: a.savedPeers, and the argument peers, which the
// caller has read from the database at or after the given log index. The saved list is newer only
// if the database has lost changes. If the database's list is newer and differs, it replaces
// a.savedPeers, and the next call of savePeers writes it to disk. The caller must hold a.peersMu.
func (a *Agent) newestPeers(index uint64, peers []join.Peer) []join.Peer {
	if index < a.savedPeers.Index {
		return a.savedPeers.Peers
	}
	samePeer := func(p, q join.Peer) bool { return p.ID == q.ID && slices.Equal(p.Addresses, q.Addresses) }
	if slices.EqualFunc(peers, a.savedPeers.Peers, samePeer) {
		return peers
	}
	// Read the index again, because peers may include changes that were applied after index.
	a.savedPeers.Index, a.savedPeers.Peers, a.peersUnsaved = a.node.Index(), peers, true
	return peers
}

// savePeers writes the peers if they have changed. After a failure, the next change or start tries
// again.
func (a *Agent) savePeers() {
	a.peersMu.Lock()
	peers, unsaved := a.savedPeers, a.peersUnsaved
	a.peersUnsaved = false
	a.peersMu.Unlock()
	if !unsaved {
		return
	}
	raw, err := json.Marshal(peers)
	if err == nil {
		err = damage.WriteFile(filepath.Join(a.opts.Data, peersFile), raw)
	}
	if err != nil {
		a.log.Warn("failed to save the list of cluster members", "error", err)
	}
}
