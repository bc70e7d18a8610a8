package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"shoal/cluster/agent"
	"shoal/internal/catalog/grants"
	"shoal/internal/network/control"
	"shoal/internal/sys/damage"
	"shoal/internal/sys/retry"
)

const (
	// revocationFile records the last revocation until an administrator dismisses it. The file is
	// in the cluster directory, so that it does not outlast the node's membership.
	revocationFile = "cluster/revocation.json"
	// revocationWait is how long Revoke waits for the result before it reports the revocation as
	// pending. The wait must be shorter than the 30 s limit of an HTTP request.
	revocationWait = 20 * time.Second
)

// Revoker removes stolen nodes and replaces the secrets that they held. Every step is idempotent,
// so after a crash the revocation starts again from the first step. A Revoker is safe for
// concurrent use.
type Revoker struct {
	Agent *agent.Agent
	Data  string // the data directory
	// Forget releases the recordings and streams of a removed node.
	Forget func(ctx context.Context, node string, remaining []string) error
	// ReplaceSecrets replaces the secrets in the replicated state. It leaves out the cluster's
	// certificate authority (CA) and the cluster secret, which Agent.Rotate replaces.
	ReplaceSecrets func(ctx context.Context, keepStreamKeys bool) error
	// Grants lists the keys, links and tokens that give access. It supplies their entries in the
	// checklist, which tells the administrator what remains to be done by hand after a revocation.
	Grants *grants.Registry
	// Uses is an unused field: nothing calls this function.
	//
	// Deprecated: Grants decides which checklist entries apply.
	Uses    func(ctx context.Context, item string) bool
	Restart func()
	Log     *slog.Logger

	wake chan struct{}
	// mu is held while a revocation is planned, and while the file is written or removed.
	mu        sync.Mutex
	last      *revocation
	lastError string // why the last attempt failed
}

// revocation is the content of revocationFile. Its exported fields are immutable once stored.
type revocation struct {
	Keep []string `json:"keep"` // IDs of the nodes that get new credentials
	// Drop holds the IDs of the nodes to remove. Result.Removed holds their names, in the same order.
	Drop           []string             `json:"drop"`
	KeepStreamKeys bool                 `json:"keepStreamKeys"`
	Result         control.RevokeResult `json:"result"`

	outcome   chan error // receives nil or agent.ErrMustRestart
	stepsDone int        // owned by Run
}

// Load prepares r, and reads a revocation that was interrupted. It must be called first.
func (r *Revoker) Load() error {
	r.wake = make(chan struct{}, 1)
	raw, err := os.ReadFile(filepath.Join(r.Data, revocationFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		r.last = &revocation{outcome: make(chan error, 1)}
		err = json.Unmarshal(raw, r.last)
	}
	if err == nil && len(r.last.Drop) != len(r.last.Result.Removed) {
		err = errors.New("inconsistent list of nodes")
	}
	if err != nil {
		return fmt.Errorf("read %s: %w; delete it and run \"shoal cluster revoke\" again", revocationFile, err)
	}
	return nil
}

// Revoke removes stolen nodes and replaces the secrets that they held. It implements control.Node.
func (r *Revoker) Revoke(ctx context.Context, req control.RevokeRequest) (control.RevokeResult, error) {
	job, err := r.plan(ctx, req)
	if err != nil {
		return control.RevokeResult{}, err
	}
	select {
	case r.wake <- struct{}{}:
	default:
	}
	// Run has been woken to carry out the job. The result starts out as pending, and stays so if Run
	// does not finish within revocationWait.
	result := job.Result
	select {
	case err := <-job.outcome:
		// The only possible error is agent.ErrMustRestart. The revocation then continues after the
		// restart, so it is reported as pending, not as failed.
		result.Pending = err != nil
	case <-time.After(revocationWait):
	case <-ctx.Done():
		return control.RevokeResult{}, ctx.Err()
	}
	return result, nil
}

// plan records a new revocation. If an earlier revocation is unfinished, the new revocation also
// removes the nodes that the earlier one named.
func (r *Revoker) plan(ctx context.Context, req control.RevokeRequest) (*revocation, error) {
	job := &revocation{KeepStreamKeys: req.KeepStreamKeys, outcome: make(chan error, 1)}
	job.Result = control.RevokeResult{Pending: true, Kept: []string{}, Removed: []string{}, Checklist: r.checklist(ctx, req.KeepStreamKeys)}
	r.mu.Lock()
	defer r.mu.Unlock()
	stolen := slices.Clone(req.Nodes)
	if r.last != nil && r.last.Result.Pending {
		for i, id := range r.last.Drop {
			if r.Agent.MayBeMember(ctx, id) { // still a member
				stolen = append(stolen, id)
			} else {
				// The node is already removed, but its recordings and streams may not be released yet.
				job.Drop = append(job.Drop, id)
				job.Result.Removed = append(job.Result.Removed, r.last.Result.Removed[i])
			}
		}
	}
	keep, drop, err := r.Agent.PlanRotation(ctx, stolen, req.Force)
	if err != nil {
		return nil, err
	}
	for _, n := range keep {
		job.Keep, job.Result.Kept = append(job.Keep, n.ID), append(job.Result.Kept, n.Name)
	}
	for _, n := range drop {
		job.Drop, job.Result.Removed = append(job.Drop, n.ID), append(job.Result.Removed, n.Name)
	}
	if err := r.store(job); err != nil {
		return nil, fmt.Errorf("record revocation: %w", err)
	}
	return job, nil
}

// store replaces the last revocation. The caller must hold r.mu.
func (r *Revoker) store(job *revocation) error {
	raw, err := json.Marshal(job)
	if err == nil {
		err = damage.WriteFile(filepath.Join(r.Data, revocationFile), raw)
	}
	if err == nil {
		r.last, r.lastError = job, ""
	}
	return err
}

// current returns the unfinished revocation, if there is one.
func (r *Revoker) current() *revocation {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.last == nil || !r.last.Result.Pending {
		return nil
	}
	return r.last
}

// Progress describes an unfinished revocation for the cluster's status. It is empty if none exists.
func (r *Revoker) Progress() string {
	const text = "The cluster's secrets are still being replaced"
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.last == nil || !r.last.Result.Pending:
		return ""
	case r.lastError == "":
		return text + "."
	}
	return fmt.Sprintf(`%s: %s. If this lasts, run "shoal cluster revoke" again.`, text, strings.TrimSuffix(r.lastError, "."))
}

// recordProblem logs why an attempt failed, unless the previous attempt failed in the same way.
func (r *Revoker) recordProblem(err error) {
	r.mu.Lock()
	repeated := r.lastError == err.Error()
	r.lastError = err.Error()
	r.mu.Unlock()
	if !repeated {
		r.Log.Warn("failed to replace the cluster's secrets; retrying", "error", err)
	}
}

// Run carries out revocations until ctx ends.
func (r *Revoker) Run(ctx context.Context) error {
	backoff := retry.Backoff{Min: 500 * time.Millisecond, Max: 10 * time.Second}
	for {
		var retryTimer <-chan time.Time
		if job := r.current(); job != nil {
			switch err := r.attempt(ctx, job); {
			case err == nil:
				r.Log.Warn("cluster secrets replaced", "removed", job.Drop)
				job.outcome <- nil
			case errors.Is(err, agent.ErrMustRestart):
				job.outcome <- err
				// Restart only requests the restart. Wait for the shutdown; the next start resumes the job.
				r.Restart()
				<-ctx.Done()
				return nil
			case ctx.Err() == nil:
				r.recordProblem(err)
				retryTimer = time.After(backoff.Next())
			}
		}
		select {
		case <-r.wake:
			backoff.Reset()
		case <-retryTimer:
		case <-ctx.Done():
			return nil
		}
	}
}

// attempt runs the steps of job that have not succeeded yet, and then records it as finished.
func (r *Revoker) attempt(ctx context.Context, job *revocation) error {
	// Replace the CA first. Until then, a node with a stolen certificate could still receive the
	// Raft log, which will contain the other new secrets.
	steps := []func() error{func() error { return r.Agent.Rotate(ctx, job.Keep, job.Drop) }}
	// Forget comes next. It turns the streams that a removed node's configuration file defined into
	// ordinary streams, so that the last step can replace their keys.
	for _, id := range job.Drop {
		steps = append(steps, func() error { return r.Forget(ctx, id, job.Keep) })
	}
	steps = append(steps, func() error { return r.ReplaceSecrets(ctx, job.KeepStreamKeys) })
	for ; job.stepsDone < len(steps); job.stepsDone++ {
		if err := steps[job.stepsDone](); err != nil {
			return err
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.last != job {
		return nil // a newer revocation has replaced job, and its record must not be overwritten
	}
	done := *job
	done.Result.Pending = false
	return r.store(&done)
}
