package retention

import (
	"slices"
	"time"

	"shoal/internal/media"
)

// How long a warning must have lasted before the deletion.
const (
	noticePeriod    = 24 * time.Hour // for episodes and talks
	spareTimeNotice = 10 * time.Minute
	// fullDiskNotice replaces spareTimeNotice once recording has paused, because a talk is being lost.
	fullDiskNotice = 10 * time.Second
)

// Kind says which of a stream's replays a Warning is about.
type Kind string

// The kinds. They are part of the keys in Clock.Warnings.
const (
	Episodes  Kind = ""
	Talks     Kind = "talks"
	SpareTime Kind = "spare"
)

func (k Kind) notice() time.Duration {
	if k == SpareTime {
		return spareTimeNotice
	}
	return noticePeriod
}

// cause is what has run out.
type cause int

const (
	limitCause cause = iota
	diskCause
	quotaCause
)

// Warning reports that some of a stream's replays are about to be deleted, or are being deleted.
type Warning struct {
	Stream media.LiveID
	Kind   Kind
	// Limits identifies the limits. Changing one starts a new warning, with its own notice period. It is
	// empty for SpareTime.
	Limits string
}

func (w Warning) key() string { return string(w.Stream) + "+" + w.Limits + string(w.Kind) }

// Warnings returns the warnings of the last check. It is safe to call while Run is running.
func (e *Enforcer) Warnings() []Warning {
	warnings := e.warnings.Load()
	if warnings == nil {
		return nil
	}
	return *warnings
}

// warn replaces the warnings that have one cause. The list may have duplicates.
func (e *Enforcer) warn(c cause, warnings []Warning) {
	if len(warnings) == 0 && len(e.warningsOf[c]) == 0 && (c != limitCause || e.clock.Warnings.IsNew()) {
		// Most nodes never need the file of ages. After a start, only the limits' check may clear it, because
		// it runs first, and its warnings have the long notice.
		return
	}
	e.warningsOf[c] = warnings
	var all []Warning
	keys := map[string]bool{}
	for _, w := range slices.Concat(e.warningsOf[limitCause], e.warningsOf[diskCause], e.warningsOf[quotaCause]) {
		if !keys[w.key()] {
			keys[w.key()] = true
			all = append(all, w)
		}
	}
	e.warnings.Store(&all)
	e.warnUnsaved(e.clock.Warnings.Update(keys))
}

// warnedFor returns how long a warning had lasted at the last call of warn.
func (e *Enforcer) warnedFor(w Warning) time.Duration { return e.clock.Warnings.Age(w.key()) }
