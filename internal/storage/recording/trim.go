package recording

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"shoal/internal/media"
)

// TrimOldest deletes a rendition's oldest runs, as long as the remaining runs last longer than
// minDuration. It returns the number of bytes freed, and is meant for recordings that exist only
// for rewinding (DVR). It does not compare the dates of different runs, because the clock may have
// been stepped between them.
func TrimOldest(dir string, id media.RenditionID, minDuration time.Duration) (int64, error) {
	r, err := Open(dir)
	if err != nil {
		return 0, err
	}
	runs := r.Runs(id)
	var freed int64
	first := len(runs) // index of the first run that is kept
	for kept := time.Duration(0); first > 0 && kept <= minDuration; {
		first--
		kept += r.runDuration(runs[first])
	}
	for i := range first {
		path := filepath.Join(dir, runs[i].Name)
		for _, file := range [...]string{path + mediaExt, path + indexExt} {
			if info, err := os.Stat(file); err == nil {
				freed += info.Size()
			}
		}
		shrinkHashCache(dir)
		_ = os.Remove(string(sampleCacheOf(dir, id))) // it would grow without limit
		// Delete the index last, because media without an index would never be cleaned up.
		if err := errors.Join(os.Remove(path+mediaExt), os.Remove(path+indexExt)); err != nil {
			return freed, fmt.Errorf("trim recording: %w", err)
		}
	}
	return freed, nil
}

// runDuration returns a run's duration, or 0 if the run is empty or unreadable.
func (r *Recording) runDuration(run Run) time.Duration {
	x, err := openIndex(r.dir, &run)
	if err != nil {
		return 0
	}
	defer x.close()
	last, ok, err := x.last()
	if err != nil {
		return 0
	}
	if !ok {
		return 0
	}
	first, err := x.readEntry(0)
	if err != nil {
		return 0
	}
	return last.Start + last.Duration - first.Start
}
