package health

import (
	"fmt"
	"hash/crc32"
	"slices"
	"sync"
	"time"
)

// A check reports one Result for each "promise", which is something that should be working, such as
// a stream's recording. This file adds the rules that depend on time. A promise is "troubled" while
// its results are Bad or Unknown. A new problem is shown as Unknown during its "grace" period, in
// case it passes quickly. A problem that has disappeared is "held", that is, still listed, for a
// while. Results are "stale", and shown as Unknown, once their check has failed or is overdue.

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
	// troubledAt is when the promise's current run of troubled results began. It is zero if the
	// result is not troubled.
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

// isTroubled reports whether the result shows that its promise is not being kept at present. That
// excludes a result that another node is expected to report (Elsewhere), and an event, which is a
// past occurrence and not a lasting state.
func (r *Result) isTroubled() bool { return r.State != Good && !r.Elsewhere && r.Event == "" }

func newTracker(c Check) *tracker { return &tracker{Check: c, validUntil: time.Now()} }

// begin starts a run. It returns false if the check is running or not due.
func (t *tracker) begin(now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	hasFailed := t.err != nil
	// A failed check is retried in every round. Any other check is due half a round before its
	// interval has passed, so that timer jitter does not delay it by a whole round.
	isDue := hasFailed || now.Sub(t.startedAt) > t.Interval-roundInterval/2
	if t.isRunning || !isDue {
		return false
	}
	t.isRunning, t.startedAt = true, now
	return true
}

// finish records the outcome of a run. After an error it keeps the previous results, but makes them
// stale at once. Otherwise the new results are valid until StaleAfter past the next scheduled run.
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
	t.results = t.withHeld(t.withHistory(found, now), now)
}

// withHistory adds the history to the new results. A result keeps its since time if the previous run
// had the same result, and its troubledAt time if its promise was troubled already.
func (t *tracker) withHistory(found []Result, now time.Time) []tracked {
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
		// Skip a result that was no problem, was never reported, or has been held long enough.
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
	// The trouble began when the check failed, which is validUntil. If the check is overdue
	// instead, it began when the next run was due, which is StaleAfter earlier. For a check that
	// has never started, validUntil is the tracker's creation time, and needs no correction.
	troubledAt := t.validUntil
	if t.err == nil && !t.startedAt.IsZero() {
		troubledAt = troubledAt.Add(-StaleAfter)
	}
	troubledAt = orElse(r.troubledAt, troubledAt) // a problem must not vanish because its check hangs
	return tracked{Result: unknown, since: troubledAt, troubledAt: troubledAt}
}

// show returns a result as it is to be displayed, with its age. A problem in its grace period
// becomes Unknown. An Unknown result becomes an Unchecked warning once it has lasted for
// the duration patience. A problem that users may dismiss gets an ID.
func (t *tracker) show(r tracked, now time.Time) Result {
	shown := r.Result
	switch {
	case t.isInGrace(&r, now):
		shown = r.unknown()
	case r.State == Unknown && r.isTroubled() && now.Sub(r.since) >= patience:
		shown.Reason, shown.Warning = Unchecked.Code, true
	case r.State == Bad && t.reason(r.Reason).Dismissible:
		// Event also holds the ID under which a dismissal is stored. The ID changes when the problem
		// recurs, which is then listed again.
		shown.Event = fmt.Sprintf("%x-%x", r.troubledAt.UnixMilli(), crc32.ChecksumIEEE([]byte(r.Item)))
	}
	shown.Seconds = int64(now.Sub(r.since) / time.Second)
	return shown
}

// clear removes the results that have the given reason code.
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
