package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"shoal/cluster/backup"
	"shoal/internal/sys/diskio"
)

const (
	stagingFile = "backup.part"
	// minFree is the space in bytes that a backup leaves for the database, which may share its disk.
	minFree = 32 << 20
	// A node keeps its keepNewest newest backups in each location, whatever their dates, and then
	// the last one of each earlier day, up to keepTotal.
	keepNewest, keepTotal = 2, 5
)

// save ensures that a location has an intact backup of the current state, and returns its log
// index. After writing one, it removes this node's expired backups there.
func (s *Store) save(ctx context.Context, l location, src Source) (index uint64, err error) {
	// List all locations, so that the new backup gets the highest sequence number. The error is
	// ignored: a failure of the other location must not prevent this backup, and a failure of l is
	// reported when the backup is stored.
	all, _ := s.list(ctx)
	e := entry{sequence: 1, node: src.Node, suffix: backupSuffix, location: l}
	if len(all) > 0 {
		e.sequence = all[0].sequence + 1
	}
	// Only this node's backups are ever removed. A new SD card has a new node ID, so the backups
	// of the card that it replaces stay.
	own := slices.DeleteFunc(all, func(e entry) bool { return e.node != src.Node || e.location != l })
	if len(own) > 0 && own[0].index == src.Index() && isIntact(ctx, own[0]) {
		return own[0].index, nil
	}
	if e, err = create(ctx, e, src); err != nil {
		return 0, err
	}
	s.log.Info("saved backup", "location", l.String(), "name", e.name(), "bytes", e.size)
	for _, old := range expired(slices.Insert(own, 0, e)) {
		if err := l.remove(ctx, old); err != nil {
			s.log.Warn("failed to remove old backup", "name", old.name(), "error", err)
		}
	}
	return e.index, nil
}

func isIntact(ctx context.Context, e entry) bool {
	r, err := e.location.open(ctx, e)
	if err != nil {
		return false
	}
	defer r.Close()
	_, err = backup.Check(ctx, r)
	return err == nil
}

// create writes, verifies and stores a backup. It returns e with its time, index and size.
func create(ctx context.Context, e entry, src Source) (entry, error) {
	dir := e.location.stagingDir()
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return e, err
	}
	f, err := os.OpenFile(filepath.Join(dir, stagingFile), os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return e, err
	}
	defer os.Remove(f.Name())
	defer f.Close()
	w := &reserveWriter{file: f}
	if err := src.Write(ctx, w); err != nil {
		return e, err
	}
	if err := f.Sync(); err != nil {
		return e, err
	}
	// Drop the file from the page cache, so that the check reads what is on the disk.
	diskio.Evict(f)
	summary, err := backup.Check(ctx, io.NewSectionReader(f, 0, w.written))
	if err != nil {
		return e, fmt.Errorf("verify backup: %w", err)
	}
	e.made, e.index, e.size = summary.Made, summary.Index, w.written
	return e, e.location.put(ctx, e, f)
}

// reserveWriter writes to a file for as long as that leaves minFree bytes on its disk.
type reserveWriter struct {
	file    *os.File
	written int64
}

func (w *reserveWriter) Write(p []byte) (int, error) {
	var disk unix.Statfs_t
	isKnown := unix.Fstatfs(int(w.file.Fd()), &disk) == nil && disk.Blocks > 0
	free := disk.Bavail * uint64(disk.Bsize)
	if isKnown && free < minFree+uint64(len(p)) {
		return 0, unix.ENOSPC
	}
	n, err := w.file.Write(p)
	w.written += int64(n)
	return n, err
}

// expired returns the backups to remove from a list that is sorted newest first. Dates only thin
// out the list, so a wrong clock never removes the newest backups.
func expired(own []entry) (remove []entry) {
	days, kept := map[string]bool{}, 0
	for _, e := range own {
		// Keep the newest backups, and then one per day until keepTotal are kept.
		if day := e.made.Format(time.DateOnly); kept < keepNewest || kept < keepTotal && !days[day] {
			days[day] = true
			kept++
		} else {
			remove = append(remove, e)
		}
	}
	return remove
}
