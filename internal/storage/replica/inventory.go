package replica

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"shoal/internal/storage/recording"
)

const (
	// inventoryTimeout allows for a disk that has to spin up.
	inventoryTimeout = 15 * time.Second
	// maxInventory is the size in bytes of an inventory of about 200,000 recordings.
	maxInventory = 16 << 20
)

// inventory lists the recordings that a node has on its disk now. The replicated state is no
// substitute, because it lacks replicas that are not registered yet, and still lists those on a
// missing disk.
type inventory struct {
	DiskFailed bool                   `json:"diskFailed,omitempty"` // the node may have more than it lists
	Recordings map[string]storedFiles `json:"recordings"`           // by session
}

// storedFiles describes a node's files of one recording.
type storedFiles struct {
	Bytes   int64 `json:"bytes"`
	Staged  int64 `json:"staged,omitempty"` // bytes of an unfinished transfer
	Growing bool  `json:"growing,omitempty"`
	Damaged bool  `json:"damaged,omitempty"`
}

// localInventory measures this node's recordings. It reads directories, but no files.
func (m *Manager) localInventory() *inventory {
	finished, finishedErr := m.store.Sessions()
	growing, growingErr := m.store.InProgress()
	staged, _ := m.store.StagedSessions() // they only show progress
	inv := &inventory{
		DiskFailed: errors.Join(finishedErr, growingErr, m.store.Err()) != nil,
		Recordings: map[string]storedFiles{},
	}
	for _, session := range slices.Concat(finished, growing) {
		inv.Recordings[session] = storedFiles{
			Bytes:   directorySize(m.store.Recording(session)),
			Growing: m.store.IsGrowing(session),
			Damaged: errors.Is(m.verifier.result(session).damage, recording.ErrDamaged),
		}
	}
	for _, session := range staged {
		files := inv.Recordings[session]
		files.Staged = directorySize(m.store.StagingDir(session))
		inv.Recordings[session] = files
	}
	return inv
}

// directorySize returns the size of a recording's directory, or 0 if it cannot be read. It takes
// both results of a call that returns the directory, and also returns 0 if that call has failed.
func directorySize(dir string, err error) int64 {
	if err != nil {
		return 0
	}
	size, _ := recording.Size(dir)
	return size
}

// inventories returns the inventories of the given nodes. It omits the nodes that do not answer,
// which include those that run Shoal 0.6.0.
func (m *Manager) inventories(ctx context.Context, nodes []string) map[string]*inventory {
	ctx, cancel := context.WithTimeout(ctx, inventoryTimeout)
	defer cancel()
	results := make([]*inventory, len(nodes))
	var wg sync.WaitGroup
	for i, node := range nodes {
		wg.Go(func() { results[i] = m.inventoryOf(ctx, node) })
	}
	wg.Wait()
	byNode := map[string]*inventory{}
	for i, inv := range results {
		if inv != nil {
			byNode[nodes[i]] = inv
		}
	}
	return byNode
}

// inventoryOf returns a node's inventory, or nil if the node does not answer.
func (m *Manager) inventoryOf(ctx context.Context, node string) *inventory {
	if node == m.self {
		return m.localInventory()
	}
	if !m.network.Alive(node) {
		return nil
	}
	p, err := m.dial(ctx, node)
	if err != nil {
		return nil
	}
	defer p.close()
	inv, err := requestJSON[inventory](p, request{Type: requestInventory}, maxInventory)
	if err != nil {
		return nil
	}
	return &inv
}
