package cluster

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"shoal/cluster/fsm"
	"shoal/internal/sys/atomicfile"
	"shoal/internal/sys/damage"
)

// The base copy is a compressed copy of the database that covers the entries deleted from the log.
// Together with the log, it can rebuild a damaged database. A node keeps one only if it is the
// cluster's only voter, because any other node can get the state from the leader. The file's name
// holds the last log index that the copy covers.
const (
	baseCopyFormat  = "snapshot-%d.zst"
	baseCopyScratch = "snapshot.new"
)

// baseCopy returns the base copy, or "" and 0 if there is none.
func (n *Node) baseCopy() (path string, index uint64) {
	entries, _ := os.ReadDir(n.dir)
	for _, e := range entries {
		var i uint64
		if _, err := fmt.Sscanf(e.Name(), baseCopyFormat, &i); err == nil && i > index {
			path, index = n.path(e.Name()), i
		}
	}
	return path, index
}

// coverWithBaseCopy writes a new base copy and deletes the old one, unless the old one already
// includes the log entry at index. That entry must have been applied. The function does nothing
// while the node is starting or if it is not the only voter. It reports whether it wrote a copy.
func (n *Node) coverWithBaseCopy(index uint64) (bool, error) {
	if !n.started.Load() || !n.isOnlyVoter() {
		return false, nil
	}
	n.baseCopyMu.Lock()
	defer n.baseCopyMu.Unlock()
	old, covered := n.baseCopy()
	if covered >= index {
		return false, nil
	}
	err := n.writeBaseCopy(index)
	if err != nil && !n.closing() {
		n.log.Warn("failed to copy the database for future repairs", "error", err)
	}
	if err == nil && old != "" {
		_ = os.Remove(old)
	}
	return err == nil, err
}

func (n *Node) writeBaseCopy(index uint64) error {
	info, err := os.Stat(n.path(stateName))
	if err != nil {
		return err
	}
	// The copy is first written uncompressed, so allow for two copies besides the disk reserve.
	const noExtraSpace = 0 // the space that is reserved for emergencies does not count as free
	if err := n.requireSpace(n.reserve+2*info.Size(), noExtraSpace); err != nil {
		return err
	}
	f, err := os.OpenFile(n.path(baseCopyScratch), os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	applied, err := n.writeCompressedCopy(f)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	// Name the copy after the last entry that it covers. applied counts only commands, so index is
	// higher if the log ends with other entries, which do not change the database.
	if err := os.Rename(f.Name(), n.path(fmt.Sprintf(baseCopyFormat, max(index, applied)))); err != nil {
		return err
	}
	return atomicfile.Sync(n.dir)
}

// checkBaseCopy replaces a base copy that is damaged, or that is missing or outdated after an
// upgrade, a restore or a repair. It deletes the copy if this node is no longer the only voter.
func (n *Node) checkBaseCopy() {
	var report damage.Repair
	n.baseCopyMu.Lock()
	if path, _ := n.baseCopy(); path != "" {
		if !n.isOnlyVoter() {
			_ = os.Remove(path)
		} else if err := verifyBaseCopy(path); err != nil {
			n.log.Warn("the copy of the database is damaged; replacing it", "file", path, "error", err)
			report = damage.Repair{
				Part:   damage.Database,
				File:   filepath.Join(dirName, filepath.Base(path)),
				Source: damage.FromDatabase,
				Kept:   damage.Keep(n.dataDir(), path),
			}
			_ = os.Remove(path)
		}
	}
	n.baseCopyMu.Unlock()
	// Find the log's first and last index.
	span, err := readSpan(n.store)
	if err != nil {
		return
	}
	// The copy must cover everything before the log's first entry. report.File is set only if a
	// damaged copy was removed above.
	if wrote, _ := n.coverWithBaseCopy(span.first - 1); wrote && report.File != "" {
		n.recordRepair(report)
	}
}

// verifyBaseCopy reads a base copy, which makes the decompressor verify its checksum.
func verifyBaseCopy(path string) error {
	r, err := openCompressedCopy(path)
	if err != nil {
		return err
	}
	defer r.Close()
	size, err := io.Copy(io.Discard, r)
	if err == nil && size == 0 {
		return io.ErrUnexpectedEOF
	}
	return err
}

func restoreBaseCopy(m *fsm.Machine, path string) error {
	r, err := openCompressedCopy(path)
	if err != nil {
		return err
	}
	return m.Restore(r)
}
