package calendar

import (
	"reflect"
	"slices"

	"shoal/internal/catalog/streamconfig"
	"shoal/internal/sys/recurrence"
)

// Withdrawals implements streamconfig.Withdrawer for a time that was removed, and for End stream and
// Skip.
func (c calendar) Withdrawals(stored streamconfig.Entry) (all []streamconfig.Withdrawal, err error) {
	var old calendar
	if err := stored.Decode(&old); err != nil {
		return nil, err
	}
	hasEnded := c.Ended.After(old.Ended) || c.EndPending && !old.EndPending
	hasSkipped := slices.ContainsFunc(c.Skipped, func(p recurrence.Period) bool { return !old.isSkipped(p) })
	if hasEnded || hasSkipped {
		// An empty Withdrawal only marks the change as a withdrawal. It needs no content, because
		// offline.Overrides.Restrict merges the ends and skips of conflicting versions.
		all = append(all, streamconfig.Withdrawal{})
	}
	if len(c.Times) >= len(old.Times) {
		return all, nil // a time that has only moved is no withdrawal
	}
	for _, was := range old.Times {
		if !slices.ContainsFunc(c.Times, func(r recurrence.Rule) bool { return reflect.DeepEqual(r, was) }) {
			all = append(all, streamconfig.Withdrawal{
				Path:   []string{"times"},
				Where:  streamconfig.Fields{"days": was.Days, "start": was.Start, "end": was.End, "date": omitEmpty(was.Date)},
				Remove: true,
			})
		}
	}
	return all, nil
}

// omitEmpty returns the value of a string field that JSON omits when it is empty.
func omitEmpty(s string) any {
	if s == "" {
		return nil
	}
	return s
}
