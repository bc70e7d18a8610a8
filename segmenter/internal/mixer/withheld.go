package mixer

import (
	"slices"
	"time"
)

type period struct{ from, until time.Time }

func (p period) contains(t time.Time) bool { return !t.Before(p.from) && t.Before(p.until) }

// periods lists when the interpreters' audio may belong to an unrecorded talk.
type periods []period

// add merges p with a period that it overlaps, and drops those that no audio in memory can be from.
func (all *periods) add(p period) {
	*all = slices.DeleteFunc(*all, func(old period) bool { return p.from.Sub(old.until) > 2*maxHistory })
	for i, old := range *all {
		if p.from.After(old.until) || old.from.After(p.until) {
			continue
		}
		(*all)[i].from = earlier(old.from, p.from)
		if p.until.After(old.until) {
			(*all)[i].until = p.until
		}
		return
	}
	*all = append(*all, p)
}

func (all *periods) contains(t time.Time) bool {
	return slices.ContainsFunc(*all, func(p period) bool { return p.contains(t) })
}
