package provision

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"shoal/firmware/helper"
)

const (
	callTasks      = "provision/tasks"
	callTaskResult = "provision/result"

	taskPassword = "password"
	taskJoin     = "join"

	helperRetryDelay = time.Second
	// The delay between attempts at a task doubles between these limits.
	minTaskRetryDelay = 2 * time.Second
	maxTaskRetryDelay = time.Minute
	maxResultLength   = 500
)

// ErrRetry marks the error of a task that may succeed later. Any other error ends the task.
var ErrRetry = errors.New("still trying")

// Tasks holds the values from the setup file that only the node can apply. The helper keeps each
// one until the node reports its result.
type Tasks struct {
	AdminPassword string   `json:"adminPassword,omitempty"`
	JoinToken     string   `json:"joinToken,omitempty"`
	JoinAddresses []string `json:"joinAddresses,omitempty"`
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
	default:
		return struct{}{}, nil // a repeated report
	}
	if !r.Retry {
		if err := s.sys.saveState(next); err != nil {
			return struct{}{}, err
		}
		s.state = next
	}
	if r.Error == "" {
		s.sys.note("%s", success)
	} else {
		s.sys.note("%s: %.*s", failure, maxResultLength, r.Error)
	}
	return struct{}{}, nil
}

// Node is the part of a node that tasks act on. Its methods wrap ErrRetry for temporary failures.
type Node interface {
	SetAdminPassword(ctx context.Context, password string) error
	Join(ctx context.Context, token string, addresses []string) error
}

// RunTasks fetches the tasks from the helper and applies them. It waits for the helper, retries
// temporary failures, and returns an error only if ctx ends. It reports whether the node has joined
// a cluster and must restart.
func RunTasks(ctx context.Context, client *helper.Client, node Node, log *slog.Logger) (joined bool, err error) {
	call := func(name string, in, out any) {
		for attempt := 1; ; attempt++ {
			err := client.Call(ctx, name, in, out)
			if err == nil || !sleep(ctx, helperRetryDelay) {
				return
			}
			if attempt == 30 { // the helper may start later than the node
				log.Warn("waiting for the appliance helper", "call", name, "error", err)
			}
		}
	}
	run := func(task string, do func() error) bool {
		reported := false
		for delay := minTaskRetryDelay; ; delay = min(2*delay, maxTaskRetryDelay) {
			err := do()
			result := taskResult{Task: task, Retry: errors.Is(err, ErrRetry)}
			if err != nil {
				result.Error = fmt.Sprint(err)
				log.Warn("setup task failed", "task", task, "error", err)
			}
			// The first attempts usually fail because the network is still starting. Reporting only
			// one of the later ones spares the card.
			if ctx.Err() == nil && (!result.Retry || !reported && delay >= 4*minTaskRetryDelay) {
				call(callTaskResult, result, &struct{}{})
				reported = true
			}
			if !result.Retry || !sleep(ctx, delay) {
				return err == nil
			}
		}
	}
	var tasks Tasks
	call(callTasks, struct{}{}, &tasks)
	if tasks.AdminPassword != "" {
		run(taskPassword, func() error { return node.SetAdminPassword(ctx, tasks.AdminPassword) })
	}
	if tasks.JoinToken != "" {
		joined = run(taskJoin, func() error { return node.Join(ctx, tasks.JoinToken, tasks.JoinAddresses) })
	}
	return joined, ctx.Err()
}
