package delivery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/federation/activitypub"
	"shoal/internal/catalog"
)

// A host or inbox that fails is in backoff: it is not tried again until a stored time. This file
// ends a backoff early in three cases. A caller asks for it (Retry), the host contacts this
// instance (RetryOnContact), or a live stream is running that the inbox has not been notified of
// (findStreams).

const (
	// maxStreamBackoff is the longest backoff for an inbox that has not been notified of a running
	// stream.
	maxStreamBackoff = 2 * time.Minute
	// streamsInterval is how often the leader looks for such streams while an inbox fails.
	streamsInterval = 15 * time.Second
	// contactInterval is the minimum time between retries that are triggered by incoming requests
	// from one host. Each node applies it separately.
	contactInterval = 30 * time.Second
	maxContacts     = 1024 // hosts whose last such retry is remembered
	retryTimeout    = 2 * time.Second
)

// inBackoffCondition selects the failure records of host ?1 and its inboxes whose next attempt
// ("next") is after time ?2. The "subject" column holds a host name or an inbox URL.
//
// The IN clause matches the host's own record, or every record if ?1 is empty. The two ranges match
// the URLs that start with the host and a slash, because '0' is the character after '/'.
const inBackoffCondition = `next > ?2 AND (?1 IN ('', subject)
	OR subject > 'https://' || ?1 || '/' AND subject < 'https://' || ?1 || '0'
	OR subject > 'http://' || ?1 || '/' AND subject < 'http://' || ?1 || '0')`

// retryHost is the command that makes a host's failure records due. The leader finds them at its
// next poll.
type retryHost struct {
	Host string `json:"host"`
}

func (retryHost) Kind() string { return "delivery.retry/1" }

func (r retryHost) Apply(tx *state.Tx) (any, error) {
	_, err := tx.Exec(`UPDATE delivery_trouble SET next = ?2 WHERE `+inBackoffCondition, r.Host, tx.Now().UnixMilli())
	return nil, err
}

// Retry asks the leader to try a failing host and its inboxes now, or all failing hosts if host is
// empty. It does nothing if the host and its inboxes are not in backoff, and returns
// state.ErrNotYet until all nodes are upgraded.
func (d *Delivery) Retry(ctx context.Context, host string) error {
	_, err := d.retry(ctx, host)
	return err
}

// retry is like Retry, and also reports whether the host or one of its inboxes was in backoff.
func (d *Delivery) retry(ctx context.Context, host string) (inBackoff bool, err error) {
	err = d.o.Facts.Read(ctx, func(q state.Querier) error {
		query := `SELECT EXISTS (SELECT 1 FROM delivery_trouble WHERE ` + inBackoffCondition + `)`
		return q.QueryRowContext(ctx, query, host, d.o.Now().UnixMilli()).Scan(&inBackoff)
	})
	if err != nil {
		return false, fmt.Errorf("read delivery state: %w", err)
	}
	if inBackoff {
		_, err = d.o.Proposer.Propose(ctx, retryHost{host})
	}
	return inBackoff, err
}

// RetryOnContact calls Retry for a host that has sent an authenticated request. Such a host is
// probably reachable again. The retries are rate-limited, because the host's inbox may still fail.
func (d *Delivery) RetryOnContact(ctx context.Context, host string) {
	if at, ok := d.contacts.Get(host); ok && time.Since(at) < contactInterval {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, retryTimeout)
	defer cancel()
	inBackoff, err := d.retry(ctx, host)
	if inBackoff {
		d.contacts.Add(host, time.Now())
	}
	if err != nil && !errors.Is(err, state.ErrNotYet) {
		d.o.Log.Debug("failed to request a delivery retry", "host", host, "error", err)
	}
}

// readRetries schedules an extra attempt for each failure record that Retry has made due.
func (l *leader) readRetries(ctx context.Context, q state.Querier, now time.Time) error {
	// If the query fails halfway, the records read so far are still applied.
	due, err := readFailures(ctx, q, now.UnixMilli())
	l.scheduler.mu.Lock()
	defer l.scheduler.mu.Unlock()
	for subject, stored := range due {
		// A due record is a retry request only if it has the current failure count and became due
		// after the last attempt. Any other due record comes from an outdated checkpoint.
		failure := l.scheduler.failureOf(subject)
		if failure != nil && failure.failures == stored.failures && stored.nextAt.After(failure.lastAttempt) {
			failure.retryRequested = true
		}
	}
	return err
}

// failureOf returns the failure record of a host or inbox, or nil. The caller must hold s.mu.
func (s *scheduler) failureOf(subject string) *failureState {
	if h := s.hosts[subject]; h != nil {
		return &h.failure
	}
	if in := s.inboxes[subject]; in != nil {
		return &in.failure
	}
	return nil
}

// findStreams finds the running streams that have not been announced to failing inboxes, and passes
// their change log entries to the scheduler.
// It does nothing if it has run within the last streamsInterval.
func (l *leader) findStreams(ctx context.Context) error {
	if time.Since(l.streamsCheckedAt) < streamsInterval {
		return nil
	}
	l.streamsCheckedAt = time.Now()
	var unannounced []catalog.News
	if after, ok := l.scheduler.oldestFailingCursor(); ok {
		var err error
		unannounced, err = l.runningStreamChanges(ctx, after)
		if err != nil {
			return fmt.Errorf("find unannounced streams: %w", err)
		}
	}
	l.scheduler.mu.Lock()
	defer l.scheduler.mu.Unlock()
	l.scheduler.runningStreams = unannounced
	return nil
}

// runningStreamChanges returns the change log entries of running streams after the given position.
func (l *leader) runningStreamChanges(ctx context.Context, after int64) ([]catalog.News, error) {
	streams, err := l.runningStreams(ctx)
	if err != nil {
		return nil, err
	}
	if len(streams) == 0 {
		return nil, nil
	}
	const pageSize = 500
	var found []catalog.News
	for {
		changes, err := l.o.Catalog.News(ctx, after, pageSize)
		if err != nil {
			return nil, err
		}
		for _, n := range changes {
			after = n.Seq // the next page starts after this entry
			if slices.ContainsFunc(streams, func(v catalog.Video) bool { return v.UUID == n.Video }) {
				found = append(found, n)
			}
		}
		if len(changes) != pageSize {
			return found, nil
		}
	}
}

// oldestFailingCursor returns the lowest cursor (position in the change log) of the failing
// inboxes. It ignores lost inboxes, which have failed for a week and are retried only daily. The ok
// result is false if there is no such inbox.
func (s *scheduler) oldestFailingCursor() (seen int64, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, in := range s.inboxes {
		inboxFailure, hostFailure := &in.failure, &in.host.failure
		isFailing := inboxFailure.failures+hostFailure.failures > 0
		isLost := inboxFailure.lost || hostFailure.lost
		isLowestSoFar := !ok || in.seen < seen
		if in.subscribed && isFailing && !isLost && isLowestSoFar {
			seen, ok = in.seen, true
		}
	}
	return seen, ok
}

// missesStream reports whether an inbox has not been notified of a running stream that it follows.
// The caller must hold s.mu.
func (s *scheduler) missesStream(in *inbox) bool {
	return slices.ContainsFunc(s.runningStreams, func(n catalog.News) bool {
		return in.subscribed && in.seen < n.Seq && followsAny([]string{activitypub.InstanceName, n.Account, n.Channel}, in.follows)
	})
}
