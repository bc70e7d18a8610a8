package provision

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"shoal/firmware/helper"
	"shoal/internal/sys/retry"
)

const (
	callTasks      = "provision/tasks"
	callTaskResult = "provision/result"

	taskPassword = "password"
	taskJoin     = "join"
	taskRelay    = "relay"

	maxResultLength = 500
	// A temporary failure is logged on the card only once, at attempt number reportedAttempt.
	// Earlier attempts often fail because the network is still starting, and logging every later
	// attempt would wear out the card.
	reportedAttempt = 5
)

// retryUnit is the shortest delay before a retry. A task's delay doubles up to 64 units. Tests
// shorten it.
var retryUnit = time.Second

// ErrRetry marks the error of a task that may succeed later. Any other error ends the task.
var ErrRetry = errors.New("still trying")

// Tasks holds the values from the setup file that only the node can apply. The helper keeps each
// value until the node reports its result.
type Tasks struct {
	AdminPassword string     `json:"adminPassword,omitempty"`
	JoinToken     string     `json:"joinToken,omitempty"`
	JoinAddresses []string   `json:"joinAddresses,omitempty"`
	Relay         *RelayTask `json:"relay,omitempty"`
}

type taskResult struct {
	Task  string `json:"task"`
	Error string `json:"error"` // empty on success
	Retry bool   `json:"retry"`
}

// finishTask records a result on the card and forgets the task unless the node will retry it.
func (s *Service) finishTask(r taskResult) (struct{}, error) {
	next := s.state
	var success, failure string
	switch {
	case r.Task == taskPassword && next.Tasks.AdminPassword != "":
		success, failure = "The password of the user root was set.", "Could not set the password of the user root"
		next.Tasks.AdminPassword = ""
	case r.Task == taskJoin && next.Tasks.JoinToken != "":
		success, failure = "Joined the cluster.", "Could not join the cluster"
		next.Tasks.JoinToken, next.Tasks.JoinAddresses = "", nil
	case r.Task == taskRelay && next.Tasks.Relay != nil:
		success, failure = "The relay settings were applied.", "Could not apply the relay settings"
		next.Tasks.Relay = nil
	default:
		return struct{}{}, nil // a repeated report
	}
	hasEnded := !r.Retry
	// After a factory reset during an unconfirmed update, a rollback would repeat the reset and need
	// the tasks again. They then stay in the saved state, until finishReset saves it later.
	resetMayRepeat := next.ResetSlot != ""
	if hasEnded && !resetMayRepeat {
		if err := s.sys.saveState(next); err != nil {
			return struct{}{}, err
		}
	}
	if hasEnded {
		s.state = next
	}
	if r.Error == "" {
		s.sys.logToCard("%s", success)
	} else {
		s.sys.logToCard("%s: %.*s", failure, maxResultLength, r.Error)
	}
	return struct{}{}, nil
}

// Node is the part of a node that tasks act on. Its methods wrap ErrRetry for temporary failures.
type Node interface {
	SetAdminPassword(ctx context.Context, password string) error
	Join(ctx context.Context, token string, addresses []string) error
}

// TaskRunner applies tasks on the node's side. Its methods wait for the helper, which may start
// later than the node, until their context ends.
type TaskRunner struct {
	Helper *helper.Client
	Node   Node
	Relay  RelayStore // may be nil
	Log    *slog.Logger
}

// Fetch returns the pending tasks. It fails only if ctx ends.
func (r TaskRunner) Fetch(ctx context.Context) (tasks Tasks, err error) {
	r.call(ctx, callTasks, struct{}{}, &tasks)
	return tasks, ctx.Err()
}

// Run applies tasks and reports the results to the helper. It retries temporary failures, and
// reports whether the node has joined a cluster.
func (r TaskRunner) Run(ctx context.Context, tasks Tasks) (joined bool) {
	if tasks.AdminPassword != "" {
		r.run(ctx, taskPassword, func() error { return r.Node.SetAdminPassword(ctx, tasks.AdminPassword) })
	}
	if tasks.JoinToken == "" {
		return false
	}
	return r.run(ctx, taskJoin, func() error { return r.Node.Join(ctx, tasks.JoinToken, tasks.JoinAddresses) })
}

// run retries a task until it succeeds or fails permanently, and sends the result to the helper. It
// reports whether the task succeeded.
func (r TaskRunner) run(ctx context.Context, task string, do func() error) bool {
	backoff := retry.Backoff{Min: 2 * retryUnit, Max: 64 * retryUnit}
	for attempt := 1; ctx.Err() == nil; attempt++ {
		err := do()
		result := taskResult{Task: task, Retry: errors.Is(err, ErrRetry)}
		if err != nil {
			result.Error = err.Error()
			r.Log.Warn("setup task failed", "task", task, "error", err)
		}
		if !result.Retry || attempt == reportedAttempt {
			r.call(ctx, callTaskResult, result, nil)
		}
		if !result.Retry {
			return err == nil
		}
		_ = backoff.Wait(ctx)
	}
	return false
}

// call calls the helper, and retries until it answers or ctx ends.
func (r TaskRunner) call(ctx context.Context, name string, in, out any) {
	const quietAttempts = 30
	for attempt := 1; ctx.Err() == nil; attempt++ {
		err := r.Helper.Call(ctx, name, in, out)
		if err == nil {
			return
		}
		if e, ok := errors.AsType[*helper.Error](err); ok && e.Code == helper.CodeUnknownCall {
			return // a helper without these calls has no tasks
		}
		if attempt == quietAttempts {
			r.Log.Warn("waiting for the appliance helper", "call", name, "error", err)
		}
		_ = retry.Sleep(ctx, retryUnit)
	}
}
