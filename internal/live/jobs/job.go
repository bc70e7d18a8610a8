package jobs

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"shoal/internal/media"
	"shoal/internal/network/fetch"
	"shoal/internal/sys/retry"
)

const (
	minRetryDelay = time.Second
	maxRetryDelay = 15 * time.Second
	// If a job has run for stableAfter before it fails, its retry delay is reset to minRetryDelay.
	stableAfter = 30 * time.Second
	// maxErrorLength bounds error texts, which can quote remote servers.
	maxErrorLength = 300
)

// ErrFinished is the cause of a job's cancellation if no node will continue the job, because its
// setting was removed or the broadcast has ended.
var ErrFinished = errors.New("job is no longer needed")

// State is the state of a job.
type State string

// Job states.
const (
	Waiting  State = "waiting"  // for the stream to be live, or for review
	Starting State = "starting" // the job has not called Job.Running yet
	Running  State = "running"
	Retrying State = "retrying" // the last attempt failed
	Offline  State = "offline"  // the job's node is unreachable or has no quorum
)

// Status describes a job to the stream's owner.
type Status struct {
	Part   string    `json:"part"` // which of the setting's jobs, such as one restream destination
	State  State     `json:"state"`
	Since  time.Time `json:"since"`
	Node   string    `json:"node"`   // display name; empty on a standalone node
	Reason string    `json:"reason"` // a code for Error, such as "unauthorized", which the web UI translates
	Error  string    `json:"error"`
	// Standby reports that this node leaves an outbound job to another node.
	Standby bool `json:"standby,omitempty"`
}

// failure is an error with a reason; see NewError.
type failure struct {
	error
	reason string
}

func (f failure) Unwrap() error { return f.error }

// NewError wraps a job's error with a reason code such as "unauthorized". The web UI shows each
// reason as a translated message.
func NewError(reason string, err error) error { return failure{err, reason} }

// WithReason is like NewError, but looks up the reason in a map from reasons to sentinel errors. It
// uses the reason whose sentinel matches err. If no sentinel matches, it returns err unchanged.
func WithReason(err error, reasons map[string]error) error {
	for reason, sentinel := range reasons {
		if errors.Is(err, sentinel) {
			return NewError(reason, err)
		}
	}
	return err
}

// Reason returns the reason of a job's error, or "" if it has none.
func Reason(err error) string {
	if errors.Is(err, fetch.ErrForbidden) {
		return "private_address"
	}
	f, _ := errors.AsType[failure](err)
	return f.reason
}

// Job is one running job. It is passed to Spec.Run, which uses it to report its status.
type Job struct {
	Stream media.LiveID
	Key    string // the stream key when the job started; see StreamKey
	Admin  bool   // an administrator saved the setting, so it may name private addresses

	supervisor *Supervisor
	id         jobID
	version    string // the job restarts when this changes
	cancel     context.CancelCauseFunc
	done       chan struct{}

	mu     sync.Mutex
	status Status

	// For the job's check:
	deliveredAt  time.Time
	late         time.Duration // at deliveredAt
	mediaSince   time.Time     // since when the check has seen the stream with media
	drops        [2]time.Time  // when the job last failed after it had worked, latest first
	dropError    string
	hasRecovered bool // status.Error is in the past
}

// Running reports that the job works, for example that media flows. It clears the last error.
func (j *Job) Running() { j.setStatus(Running, nil) }

// Degraded reports that the job works, but has a problem that the owner should see.
func (j *Job) Degraded(err error) { j.setStatus(Running, err) }

// Recovered reports that the job works as intended again after the given problem. The job's status
// still shows that problem to the owner, but its health check passes.
func (j *Job) Recovered(err error) { j.setStatus(Running, pastError{err}) }

// pastError is the argument of Job.Recovered.
type pastError struct{ error }

func (e pastError) Unwrap() error { return e.error }

// Waiting reports that the job is idle until something happens to the stream.
func (j *Job) Waiting() { j.setStatus(Waiting, nil) }

// setStatus sets the job's state and error. It also records a change from Running to Retrying in
// j.drops, from which the health check recognizes a job that keeps failing.
func (j *Job) setStatus(state State, err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	hasDropped := j.status.State == Running && state == Retrying
	if j.status.State != state {
		j.status.State, j.status.Since = state, time.Now()
	}
	j.status.Reason, j.status.Error = Reason(err), ""
	_, j.hasRecovered = err.(pastError)
	if err != nil {
		j.status.Error = fmt.Sprintf("%.*s", maxErrorLength, strings.ReplaceAll(err.Error(), "\n", ": "))
	}
	if hasDropped {
		j.drops, j.dropError = [2]time.Time{time.Now(), j.drops[0]}, j.status.Error
	}
}

func (j *Job) setStandby(standby bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.status = Status{Part: j.status.Part, State: Starting, Since: time.Now(), Standby: standby}
}

// Status returns the job's current status.
func (j *Job) Status() Status {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.status
}

// retry calls run until ctx ends, with exponential backoff.
func (j *Job) retry(ctx context.Context, run func(context.Context, *Job) error, log *slog.Logger) {
	backoff := retry.Backoff{Min: minRetryDelay, Max: maxRetryDelay}
	for ctx.Err() == nil {
		err := j.Authorize(ctx)
		if err == nil {
			err = run(ctx, j)
		}
		if ctx.Err() != nil {
			return
		}
		before := j.Status()
		wasStable := before.State == Running && time.Since(before.Since) >= stableAfter
		if err == nil || wasStable {
			backoff.Reset()
		}
		if err == nil {
			j.setStatus(Starting, nil)
		} else {
			j.reportFailure(err, before, log)
		}
		_ = backoff.Wait(ctx)
	}
}

// reportFailure sets the status after a failed attempt. before is the status until then. A failure that
// repeats is not logged again, because a camera that is off for a week must not fill the log.
func (j *Job) reportFailure(err error, before Status, log *slog.Logger) {
	j.setStatus(Retrying, err)
	after := j.Status()
	if before.State != Retrying || before.Reason != after.Reason {
		log.Warn("stream job failed; retrying", "error", after.Error)
	}
}
