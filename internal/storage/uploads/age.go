package uploads

import (
	"errors"
	"fmt"
)

// agesFile is the name of the file that stores the ages of unfinished and failed uploads. Their
// timestamps are unreliable after a restart, because the clock may have been wrong.
const agesFile = ".ages"

// ageKey returns the file's key in agesFile. The key changes when data arrives or the file becomes
// complete. A new key resets the age. The caller must hold Uploads.mu.
func (f *file) ageKey() string { return fmt.Sprintf("%s/%d/%t", f.Video.UUID, f.received, f.Whole) }

// restoreAge recomputes a file's timestamps from its stored age after a restart.
func (u *Uploads) restoreAge(f *file) {
	switch since := u.Now().Add(-u.ages.Age(f.ageKey())); {
	case !f.Failed.IsZero():
		f.Failed = since
	case !f.Whole:
		f.lastDataAt = since
	}
}

// measureAges updates the ages, and saves them if a periodic save is due or this is the final call.
func (u *Uploads) measureAges(isFinal bool) {
	waiting := map[string]bool{}
	u.mu.Lock()
	for _, f := range u.files {
		if !f.Whole || !f.Failed.IsZero() {
			waiting[f.ageKey()] = true
		}
	}
	u.mu.Unlock()
	if len(waiting) == 0 && u.ages.IsNew() {
		return // do not create the file until it is needed
	}
	err := u.ages.Update(waiting)
	if isFinal {
		err = errors.Join(err, u.ages.Save())
	}
	if err != nil {
		u.Log.Warn("failed to save the age of uploads; they may be kept longer", "error", err)
	}
}
