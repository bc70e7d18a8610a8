package health

import (
	"fmt"
	"hash/crc32"
	"slices"
	"sync"
	"time"
)

// tracker follows the results of one check over time.
type tracker struct {
	Check

	mu        sync.Mutex
	isRunning bool
	startedAt time.Time // of the latest run
	// validUntil is when the results become Unknown. It has passed if the latest run failed.
	validUntil time.Time
	err        error // of the latest run
	results    []tracked
}

// tracked is a result with its history.
type tracked struct {
	Result
	since      time.Time // when it was first observed
	observedAt time.Time // when it was last observed
	// troubledAt is when its promise was last observed to stop being kept. It is zero if it is kept.
	troubledAt time.Time
}

// identity tells whether two observations have the same result.
type identity struct {
	promise
	state            State
	reason, event    string
	elsewhere, quiet bool
}

func (r *Result) identity() identity {
	return identity{promise: r.promise(), state: r.State, reason: r.Reason, event: r.Event, elsewhere: r.Elsewhere, quiet: r.Quiet}
}

// isTroubled reports whether the result starts or continues the time in which a promise is not kept.
func (r *Result) isTroubled() bool { return r.State != Good && !r.Elsewhere && r.Event == "" }

func newTracker(c Check) *tracker { return &tracker{Check: c, validUntil: time.Now()} }

// begin starts a run. It returns false if the check is running or not due.
func (t *tracker) begin(now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	hasFailed := t.err != nil
	// Allow half a round, so that jitter does not delay a check by a whole one.
	isDue := hasFailed || now.Sub(t.startedAt) > t.Interval-roundInterval/2
	if t.isRunning || !isDue {
		return false
	}
	t.isRunning, t.startedAt = true, now
	return true
}

// finish records the outcome of a run.
func (t *tracker) finish(found []Result, err error, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.isRunning, t.err = false, err
	if err != nil {
		if now.Before(t.validUntil) {
			t.validUntil = now
		}
		return
	}
	t.validUntil = now.Add(max(t.Interval, roundInterval) + StaleAfter)
	t.results = t.withHeld(t.continued(found, now), now)
}

// continued returns the new results with the history that they take over from the previous ones.
func (t *tracker) continued(found []Result, now time.Time) []tracked {
	since := make(map[identity]time.Time, len(t.results))
	troubledAt := map[promise]time.Time{}
	for i := range t.results {
		old := &t.results[i]
		since[old.identity()] = old.since
		if old.isTroubled() {
			troubledAt[old.promise()] = old.troubledAt
		}
	}
	all := make([]tracked, len(found))
	for i, r := range found {
		all[i] = tracked{Result: r, since: orElse(since[r.identity()], now), observedAt: now}
		if r.isTroubled() {
			all[i].troubledAt = orElse(troubledAt[r.promise()], now)
		}
	}
	return all
}

// withHeld adds the previous problems that are no longer observed, but stay listed for the duration
// Reason.Hold. They replace the Good results of their promises. A problem that never outlasted its
// grace period was not reported, and is not added.
func (t *tracker) withHeld(current []tracked, now time.Time) []tracked {
	for _, old := range t.results {
		if old.State != Bad || t.isInGrace(&old, old.observedAt) || now.Sub(old.observedAt) > t.reason(old.Reason).Hold {
			continue
		}
		if slices.ContainsFunc(current, func(r tracked) bool { return r.identity() == old.identity() }) {
			continue
		}
		current = slices.DeleteFunc(current, func(r tracked) bool { return r.State == Good && r.promise() == old.promise() })
		current = append(current, old)
	}
	return current
}

// isInGrace reports whether a problem is younger than Reason.Grace, and so is not reported yet.
func (t *tracker) isInGrace(r *tracked, now time.Time) bool {
	return r.State == Bad && r.isTroubled() && now.Sub(r.troubledAt) < t.reason(r.Reason).Grace
}

// appendResults appends the results as they are to be shown at the given time.
func (t *tracker) appendResults(all []Result, now time.Time) []Result {
	t.mu.Lock()
	defer t.mu.Unlock()
	isStale := !now.Before(t.validUntil)
	for _, r := range t.results {
		if isStale && r.Event == "" { // an event has happened, so it stays true
			r = t.stale(r)
		}
		all = append(all, t.show(r, now))
	}
	// A stale check may also have missed new promises, so add one Unknown result for the whole
	// check.
	if isStale {
		whole := tracked{Result: Result{Check: t.Name, Scope: t.Scope, AllSubjects: true}}
		all = append(all, t.show(t.stale(whole), now))
	}
	return all
}

// stale returns what is known about a result once its check has failed or is overdue.
func (t *tracker) stale(r tracked) tracked {
	unknown := r.unknown()
	unknown.Detail = fmt.Sprintf("The check %q has not reported.", t.Name)
	if t.err != nil {
		unknown.Detail = fmt.Sprintf("The check %q has failed: %v.", t.Name, t.err)
	}
	// An overdue check has been silent since it was due, although its results counted for longer.
	troubledAt := t.validUntil
	if t.err == nil && !t.startedAt.IsZero() {
		troubledAt = troubledAt.Add(-StaleAfter)
	}
	return tracked{Result: unknown, since: troubledAt, troubledAt: orElse(r.troubledAt, troubledAt)}
}

// show applies the rules that depend on how long a result has lasted.
func (t *tracker) show(r tracked, now time.Time) Result {
	shown := r.Result
	switch {
	case t.isInGrace(&r, now):
		shown = r.unknown()
	case r.State == Unknown && r.isTroubled() && now.Sub(r.troubledAt) >= patience:
		shown.Reason, shown.Warning = Unchecked.Code, true
	case r.State == Bad && t.reason(r.Reason).Dismissible:
		// A dismissal is stored under this ID. It changes when the problem recurs, which is then
		// listed again.
		shown.Event = fmt.Sprintf("%x-%x", r.troubledAt.UnixMilli(), crc32.ChecksumIEEE([]byte(r.Item)))
	}
	shown.Seconds = int64(now.Sub(r.since) / time.Second)
	return shown
}

func (t *tracker) clear(code string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.results = slices.DeleteFunc(t.results, func(r tracked) bool { return r.Reason == code })
}

// unknown returns an Unknown result for the same promise.
func (r *Result) unknown() Result {
	return Result{
		State:       Unknown,
		Check:       r.Check,
		Scope:       r.Scope,
		Subject:     r.Subject,
		Name:        r.Name,
		Item:        r.Item,
		Label:       r.Label,
		Detail:      r.Detail,
		Quiet:       r.Quiet,
		Elsewhere:   r.Elsewhere,
		AllSubjects: r.AllSubjects,
	}
}

// orElse returns t, or the fallback if t is zero.
func orElse(t, fallback time.Time) time.Time {
	if t.IsZero() {
		return fallback
	}
	return t
}
