package recovery

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"shoal/internal/admin/recovery/restrictions"
	"shoal/internal/sys/atomicfile"
)

// Position is a point in a site's history. A restore or a forced promotion starts a new generation.
type Position struct {
	Generation uint64 `json:"generation"`
	Index      uint64 `json:"index"`
	Promoted   bool   `json:"promoted,omitempty"` // a forced promotion continues from here
}

// markerPath returns the file that holds a Position until a location's later lists have been applied.
func markerPath(dataDir string, l location) string {
	return filepath.Join(dataDir, "cluster", "behind-"+l.String()+".json")
}

// MarkBehind records that the state in a data directory may lack the changes after p, so that
// Scheduler.CatchUp looks for them. An earlier mark is kept.
func MarkBehind(dataDir string, p Position) error {
	content, err := json.Marshal(p)
	if err != nil {
		return err
	}
	for _, l := range []location{diskLocation(""), bucketLocation{}} {
		path := markerPath(dataDir, l)
		_, err := os.Stat(path)
		if errors.Is(err, fs.ErrNotExist) {
			err = atomicfile.Write(path, content, 0o600)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// CatchUp applies the stored restrictions that a restored or promoted state has missed. It must be
// called before the node serves requests. KeepRestrictions retries and reports any failure.
func (s *Scheduler) CatchUp(ctx context.Context) {
	for _, k := range s.keepers {
		_ = k.catchUp(ctx)
	}
}

func (k *keeper) catchUp(ctx context.Context) error {
	if k.caughtUp {
		return nil
	}
	content, err := os.ReadFile(markerPath(k.store.target.Data, k.location))
	if errors.Is(err, fs.ErrNotExist) {
		k.caughtUp = true
		return nil
	} else if err != nil {
		return err
	}
	known, err := k.src.readLineage(ctx)
	if err == nil && known.Branches[k.src.Generation] == 0 {
		err = k.src.extendLineage(ctx)
	}
	if err != nil || k.isDiskAway() {
		return err
	}
	var position Position
	_ = json.Unmarshal(content, &position) // with a damaged marker, every list applies
	err = k.applyMissed(ctx, known, position)
	k.caughtUp = err == nil
	return err
}

func (k *keeper) applyMissed(ctx context.Context, known lineage, position Position) error {
	lists, err := k.store.listIn(ctx, k.location, restrictionsSuffix)
	if err != nil {
		return err
	}
	lists = slices.DeleteFunc(lists, func(e entry) bool { return e.node == k.src.Node })
	if _, onDisk := k.location.(diskLocation); onDisk && len(lists) == 0 {
		return nil // the old disk may be mounted before a later start
	}
	for _, e := range lists {
		if !known.includes(e, position) {
			err = errors.Join(err, k.applyList(ctx, e, position))
		}
	}
	if err != nil {
		return err
	}
	if err := k.src.extendLineage(ctx, lists...); err != nil {
		return err
	}
	marker := markerPath(k.store.target.Data, k.location)
	return errors.Join(os.Remove(marker), atomicfile.Sync(filepath.Dir(marker)))
}

func (k *keeper) applyList(ctx context.Context, e entry, position Position) error {
	content, err := readAll(ctx, e)
	if err != nil {
		return err
	}
	var list []restrictions.Restriction
	err = restrictions.Read(content, func(r restrictions.Restriction) { list = append(list, r) })
	if err != nil {
		k.store.log.Error("ignoring damaged restrictions; check who can see your videos", "name", e.name(), "error", err)
		return nil
	}
	target := k.src.State
	// The lost voter may have been stolen, and its thief must not lock the owner out.
	target.KeepAdmins = position.Promoted
	return k.src.keepingLogin(ctx, func() error { return target.Apply(ctx, list) })
}
