package cluster

import (
	"errors"
	"fmt"

	"golang.org/x/sys/unix"

	"shoal/cluster/state"
	"shoal/internal/sys/ballast"
)

// The ballast is a file that only occupies disk space. When the disk is full, the node shrinks the
// file to make room for essential commands (see state.Registry.MarkEssential).
//
// The reserve (Config.Reserve) is not a file. It is the amount of free space below which the node
// accepts only essential commands. The log messages below call the ballast "reserved space".

const (
	// ballastStepBytes is how many bytes are released from the ballast at a time when the disk is
	// full. The rest stays allocated, in case the program that filled the disk is still writing.
	ballastStepBytes = 2 << 20
	// minEssentialSpace is the number of free bytes that an essential command needs, counting the
	// ballast as free.
	minEssentialSpace = 512 << 10
)

// freeSpace returns the bytes that can still be written to dir.
func freeSpace(dir string) (int64, error) {
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return 0, fmt.Errorf("check free space in %s: %w", dir, err)
	}
	return int64(s.Bavail) * int64(s.Bsize), nil
}

// checkReserve returns an ErrDiskFull if less than Config.Reserve is free.
func (n *Node) checkReserve() error { return n.requireSpace(n.reserve, 0) }

// checkSpaceFor returns an ErrDiskFull if there is too little disk space for the command c.
// Essential commands may use the reserve and the ballast. If less than the reserve is free, a
// leader also tries to hand leadership to another node.
func (n *Node) checkSpaceFor(c state.Command) error {
	err := n.checkReserve()
	if err == nil {
		return nil
	}
	n.yieldLeadership(err)
	if c != nil && n.reg.Essential(c.Kind()) {
		return n.requireSpace(minEssentialSpace, ballast.Size(n.dir))
	}
	return err
}

// requireSpace returns an ErrDiskFull if the free space plus extraBytes is less than needBytes, or
// if a write to the Raft log (logFull) or to the database (stateFull) is already waiting for space.
func (n *Node) requireSpace(needBytes, extraBytes int64) error {
	if n.logFull.Load() || n.stateFull.Load() {
		return fmt.Errorf("%w: free up space in %s", ErrDiskFull, n.dir)
	}
	free, err := freeSpace(n.dir)
	if err == nil && free+extraBytes < needBytes {
		needMiB := (needBytes + 1<<20 - 1) >> 20
		return fmt.Errorf("%w: %d MiB free in %s, but %d MiB required. Free up disk space", ErrDiskFull, free>>20, n.dir, needMiB)
	}
	return err
}

// openBallast shrinks the ballast on a full disk, to make room for the files that a node writes when
// it starts.
func (n *Node) openBallast() {
	if ballast.Size(n.dir) > 0 {
		n.adjustBallast(ballastStepBytes)
	}
}

// adjustBallast shrinks the ballast until the wanted number of bytes is free, or restores the
// ballast to its full size if the disk has plenty of space. Failures are only logged, because the
// write that follows may still succeed.
func (n *Node) adjustBallast(wantFreeBytes int64) {
	free, err := freeSpace(n.dir)
	size := ballast.Size(n.dir)
	switch {
	case err != nil:
		return
	// Release space only when less than half of the wanted amount is left.
	case free < wantFreeBytes/2 && size > 0:
		err = ballast.Release(n.dir, wantFreeBytes-free)
		n.log.Warn("disk is full; using reserved space", "folder", n.dir, "remaining_bytes", ballast.Size(n.dir))
	// Refill only if the free space covers the reserve, a full ballast, and a margin of the same
	// size as the ballast.
	case size < ballast.FullSize && free >= n.reserve+2*ballast.FullSize:
		err = ballast.Fill(n.dir)
	}
	if err != nil && !errors.Is(err, errors.ErrUnsupported) {
		n.log.Warn("failed to adjust reserved disk space", "error", err)
	}
}
