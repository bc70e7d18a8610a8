package delivery

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"shoal/cluster/state"
	"shoal/federation/activitypub"
)

// directActivity is a queued direct activity, without its body.
type directActivity struct {
	id    int64
	inbox string
}

// scanEach runs a query, scans each row into the same destinations and calls onRow after each scan.
func scanEach(ctx context.Context, q state.Querier, onRow func(), dst []any, query string, args ...any) error {
	return state.Each(ctx, q, "delivery queue", func(r state.Row) error {
		err := r.Scan(dst...)
		if err == nil {
			onRow()
		}
		return err
	}, query, args...)
}

// readCursors returns each inbox's stored position in the change log. The "seen" column is the last
// entry that the inbox received, and "even" is its position when it was last fully caught up.
func readCursors(ctx context.Context, q state.Querier) (all []cursor, err error) {
	var c cursor
	query := `SELECT url, seen, even FROM delivery_inbox ORDER BY url`
	err = scanEach(ctx, q, func() { all = append(all, c) }, []any{&c.URL, &c.Seen, &c.Even}, query)
	return all, err
}

// readFailures returns the failure records whose next attempt is due by the given time, in Unix
// milliseconds.
func readFailures(ctx context.Context, q state.Querier, dueByMillis int64) (map[string]failureState, error) {
	all := map[string]failureState{}
	var subject string
	var since, next int64
	var failure failureState
	query := `SELECT subject, failures, since, next, error FROM delivery_trouble WHERE next <= ? ORDER BY subject`
	err := scanEach(ctx, q, func() {
		failure.failingSince, failure.nextAt = time.UnixMilli(since), time.UnixMilli(next)
		all[subject] = failure
	}, []any{&subject, &failure.failures, &since, &next, &failure.error}, query, dueByMillis)
	return all, err
}

// readDirect returns the queued direct activities whose ID is greater than the given ID, in order.
// The schema calls a direct activity, which goes to a single inbox, a letter.
func readDirect(ctx context.Context, q state.Querier, after int64) (all []directActivity, err error) {
	var activity directActivity
	query := `SELECT id, inbox FROM delivery_letter WHERE id > ? ORDER BY id`
	err = scanEach(ctx, q, func() { all = append(all, activity) }, []any{&activity.id, &activity.inbox}, query, after)
	return all, err
}

// loadDirect reads a direct activity's signer and body. The ok result is false if the activity no
// longer exists, or must no longer be sent.
func (d *Delivery) loadDirect(ctx context.Context, id int64) (actor string, body []byte, ok bool, err error) {
	err = d.o.Facts.Read(ctx, func(q state.Querier) error {
		return q.QueryRowContext(ctx, `SELECT actor, body FROM delivery_letter WHERE id = ?`, id).Scan(&actor, &body)
	})
	if err != nil {
		// RowError returns its last argument, here nil, if the row is missing.
		return "", nil, false, state.RowError(err, "queued activity", nil)
	}
	if d.o.IsWithdrawn == nil {
		return actor, body, true, nil
	}
	withdrawn, err := d.o.IsWithdrawn(ctx, body)
	return actor, body, !withdrawn, err
}

// Inbox is the delivery status of a remote inbox.
type Inbox struct {
	URL     string
	Host    string
	Seen    int64 // the inbox's position in the change log; 0 if it receives no public changes
	Letters int   // number of queued direct activities
	// Failures counts consecutive failed attempts to reach the inbox or its host. The remaining
	// fields are set only if it is positive.
	Failures int
	Since    time.Time // time of the first of those failures
	Next     time.Time // time of the next attempt
	Error    string    // short description
	Lost     bool      // the inbox has failed for a week and is retried daily
}

// Health lists the committed status of all inboxes, which may lag by 2 s. If an inbox and its host
// are both failing, the host's failure is reported.
func (d *Delivery) Health(ctx context.Context) ([]Inbox, error) {
	found := map[string]*Inbox{}
	inboxFor := func(url string) *Inbox {
		if found[url] == nil {
			found[url] = &Inbox{URL: url, Host: activitypub.HostOf(url)}
		}
		return found[url]
	}
	var failures map[string]failureState
	err := d.o.Facts.Read(ctx, func(q state.Querier) error {
		clear(found)
		cursors, err := readCursors(ctx, q)
		if err != nil {
			return err
		}
		for _, c := range cursors {
			inboxFor(c.URL).Seen = c.Seen
		}
		direct, err := readDirect(ctx, q, 0) // all, because IDs start at 1
		if err != nil {
			return err
		}
		for _, activity := range direct {
			inboxFor(activity.inbox).Letters++
		}
		failures, err = readFailures(ctx, q, math.MaxInt64) // all, whenever they are due
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read delivery state: %w", err)
	}
	now := d.o.Now()
	all := make([]Inbox, 0, len(found))
	for _, in := range found {
		failure, failing := failures[in.Host]
		if !failing {
			failure, failing = failures[in.URL]
		}
		if failing {
			in.Failures = failure.failures
			in.Since = failure.failingSince
			in.Next = failure.nextAt
			in.Error = failureText.Replace(failure.error)
			in.Lost = now.Sub(failure.failingSince) >= lostAfter
		}
		all = append(all, *in)
	}
	slices.SortFunc(all, func(a, b Inbox) int { return strings.Compare(a.URL, b.URL) })
	return all, nil
}
