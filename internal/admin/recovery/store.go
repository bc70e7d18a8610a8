// Package recovery makes a node's automatic backups, and lets its owner restore one on a new SD card
// or after damage that the node cannot repair.
//
// Only someone with access to the machine can put a backup on the recordings disk or in the bucket,
// so an administrator's password in the newest one proves ownership. An uploaded backup proves
// nothing, because anyone can make one.
package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/cluster/backup"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/objects"
)

const (
	nameTimeFormat     = "20060102T150405Z"
	backupSuffix       = ".backup"
	restrictionsSuffix = ".restrictions"
	listTimeout        = 15 * time.Second
)

// entry describes a stored backup or list of restrictions. Its file name holds the details, so
// listing reads no files.
type entry struct {
	// sequence is higher than that of every backup that was visible when this one was made. It
	// orders backups without a clock. A list of restrictions (withdrawn content and revoked access)
	// uses the field for the ID of the branch of history on which it was written (lineage.branch).
	sequence uint64
	made     time.Time
	node     string
	index    uint64 // log index of the last command
	suffix   string
	size     int64
	location location
}

func (e entry) name() string {
	return fmt.Sprintf("%06d_%s_%s_%d%s", e.sequence, e.made.UTC().Format(nameTimeFormat), e.node, e.index, e.suffix)
}

// id identifies the backup in the API.
func (e entry) id() string { return e.location.String() + "_" + e.name() }

// parseName is the inverse of entry.name.
func parseName(name string) (e entry, ok bool) {
	e.suffix = filepath.Ext(name)
	fields := strings.Split(strings.TrimSuffix(name, e.suffix), "_")
	if len(fields) != 4 || strings.Contains(name, "/") {
		return e, false
	}
	// Parse errors are ignored, because an invalid field makes the final comparison of names fail.
	e.sequence, _ = strconv.ParseUint(fields[0], 10, 63)
	e.made, _ = time.Parse(nameTimeFormat, fields[1])
	e.node = fields[2]
	e.index, _ = strconv.ParseUint(fields[3], 10, 64)
	return e, e.name() == name
}

// Store holds the backups on the recordings disk and in the bucket, including those of other nodes
// and earlier installations. It is safe for concurrent use.
type Store struct {
	target    backup.Target
	locations []location
	log       *slog.Logger

	inspecting chan struct{}      // held while a backup is unpacked; guards owners
	owners     map[string]*owners // by entry.id; nil if damaged
}

// NewStore returns the store of the node that target describes. The bucket may be nil.
func NewStore(target backup.Target, bucket *objects.Bucket, log *slog.Logger) *Store {
	s := &Store{target: target, log: log, inspecting: make(chan struct{}, 1), owners: map[string]*owners{}}
	s.locations = []location{diskLocation(filepath.Join(target.Data, target.Recordings, diskDir))}
	if bucket != nil {
		s.locations = append(s.locations, bucketLocation{bucket: bucket, dataDir: target.Data})
	}
	return s
}

// list returns all backups, newest first. If a location fails, it returns those of the other
// together with the error.
func (s *Store) list(ctx context.Context) (all []entry, err error) {
	for _, l := range s.locations {
		found, listErr := s.listIn(ctx, l, backupSuffix)
		all = append(all, found...)
		err = errors.Join(err, listErr)
	}
	slices.SortStableFunc(all, func(a, b entry) int {
		return cmp.Or(cmp.Compare(b.sequence, a.sequence), cmp.Compare(b.index, a.index))
	})
	return all, err
}

// listIn returns a location's entries with the given suffix.
func (s *Store) listIn(ctx context.Context, l location, suffix string) (all []entry, err error) {
	if _, onDisk := l.(diskLocation); onDisk && blob.IsDiskMissing(s.target.Data) {
		// Any backups in the mount point predate the disk, and have outdated passwords.
		return nil, blob.ErrDiskMissing
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	err = l.list(ctx, func(name string, size int64) {
		if e, ok := parseName(name); ok && e.suffix == suffix {
			e.size, e.location = size, l
			all = append(all, e)
		}
	})
	return all, err
}
