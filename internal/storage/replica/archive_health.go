package replica

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"shoal/internal/network/outage"
	"shoal/internal/network/uplink"
	"shoal/internal/storage/objects"
)

// An operation is a class of bucket requests that fail together. A full bucket, for example,
// rejects writes but still serves reads and deletions.
type operation int

const (
	opRead operation = iota
	opWrite
	opDelete
	numOperations
)

func (op operation) String() string { return [...]string{"read", "upload", "delete"}[op] }

// maxRejectedDelay is the maximum backoff after the server has rejected an upload. It is long
// because each attempt is costly: some servers check their quota only after receiving the whole
// recording.
const maxRejectedDelay = 6 * time.Hour

// probeName is the temporary object that confirmRecovery writes.
const probeName = recordingsPrefix + "write-test"

// A backoff delays an operation after a failure. The zero value means that the operation works.
type backoff struct {
	delay    time.Duration
	retryAt  time.Time
	rejected bool // the server is reachable, but refuses uploads
	failures outage.Streak
}

// do runs a request and records its result, or returns errBackingOff if op is backing off. A
// successful request resets only the backoff for reads. Only confirmRecovery resets the backoff for
// writes and deletions.
func (a *archive) do(ctx context.Context, op operation, f func(context.Context) error) error {
	if a.backingOff(op) {
		return errBackingOff
	}
	err := f(ctx)
	switch {
	case errors.Is(ctx.Err(), context.Canceled),
		errors.Is(err, ErrGone), errors.Is(err, errLocal), errors.Is(err, errBackingOff), errors.Is(err, uplink.ErrHeld):
		// The bucket is not at fault: the request was canceled, the recording was deleted or is
		// unreadable locally, a nested request is backing off, or the uplink does not allow
		// transfers.
	case err == nil, op != opWrite && errors.Is(err, fs.ErrNotExist):
		// The bucket has answered, if only that the object is missing, so reads work.
		a.markWorking(opRead)
	default:
		a.markFailed(op, err)
	}
	return err
}

// confirmRecovery clears write and delete failures by writing and deleting a small object. Call it
// only after trying all pending work, since a nearly full bucket still accepts small objects.
func (a *archive) confirmRecovery(ctx context.Context) error {
	hasFailed := a.hasFailed(opWrite) || a.hasFailed(opDelete)
	if !hasFailed || a.backingOff(opWrite, opDelete) {
		return nil
	}
	if err := a.put(ctx, probeName, []byte("ok")); err != nil {
		return err
	}
	a.markWorking(opWrite)
	if err := a.remove(ctx, probeName); err != nil {
		return err
	}
	a.markWorking(opDelete)
	return nil
}

// markWorking resets the backoff of op, and logs the recovery once all operations work again.
func (a *archive) markWorking(op operation) {
	a.mu.Lock()
	failed := a.backoff[op].delay > 0
	a.backoff[op] = backoff{}
	a.hasAnswered = true
	healthy := a.backoff == [numOperations]backoff{}
	if healthy {
		a.metrics.working.Set(1)
	}
	a.mu.Unlock()
	if failed && healthy {
		a.log.Info("S3 bucket is available again")
	}
}

// markFailed doubles the backoff delay of op. It logs the first failure, and logs again if the
// server changes between being unreachable and rejecting uploads.
func (a *archive) markFailed(op operation, err error) {
	rejected := op == opWrite &&
		(errors.Is(err, objects.ErrFull) || errors.Is(err, objects.ErrDenied) || errors.Is(err, objects.ErrDamaged))
	limit := maxBackoff
	if rejected {
		limit = maxRejectedDelay
	}
	a.mu.Lock()
	previous := a.backoff[op]
	delay := min(max(2*previous.delay, minBackoff), limit)
	a.backoff[op] = backoff{delay: delay, retryAt: a.now().Add(delay), rejected: rejected, failures: previous.failures.After(err)}
	a.metrics.working.Set(0)
	a.mu.Unlock()
	a.metrics.failed.Inc()
	if previous.delay == 0 || previous.rejected != rejected {
		a.log.Error("S3 bucket unavailable; keeping recordings on disk and retrying", "operation", op.String(), "error", err)
	}
}

// hasFailed reports whether op has failed and not yet recovered.
func (a *archive) hasFailed(op operation) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.backoff[op].delay > 0
}

// backingOff reports whether any of the operations is backing off.
func (a *archive) backingOff(ops ...operation) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.ContainsFunc(ops, func(op operation) bool { return a.now().Before(a.backoff[op].retryAt) })
}

// retryUploads allows the next upload at once, without clearing a failure.
func (a *archive) retryUploads() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.backoff[opWrite].retryAt = time.Time{}
}
