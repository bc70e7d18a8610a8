package rollout

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/firmware/helper"
	"shoal/firmware/update"
)

// States of a Plan.
const (
	Running   = "running"
	Succeeded = "succeeded"
	Failed    = "failed" // also the state of the step that failed
	Canceled  = "canceled"
)

// States of a Step. The last three are reasons for skipping a node.
const (
	Pending      = "pending"
	Updated      = "updated"
	NotAppliance = "not_appliance" // also a Node.Status
	OtherBoard   = "other_board"   // the bundle is for another board type
	UpToDate     = "up_to_date"
)

// Plan is a rollout and its progress. Nodes of different versions share it, so it may only gain
// fields.
type Plan struct {
	ID      string        `json:"id"`
	Bundle  update.Bundle `json:"bundle"`
	Source  string        `json:"source"` // the node that stores the bundle
	State   string        `json:"state"`
	Force   bool          `json:"force"` // do not wait for streams
	Started time.Time     `json:"started"`
	Steps   []Step        `json:"steps"`
	// Automatic is set if no administrator has started the rollout; see Request.
	Automatic bool `json:"automatic,omitempty"`

	revision int64 // revision of the stored plan that this value replaces; 0 if there is none
}

// Step is one node's part of a Plan.
type Step struct {
	Node  string        `json:"node"` // node ID
	Name  string        `json:"name"` // node name
	State string        `json:"state"`
	Error *helper.Error `json:"error,omitempty"`
}

// currentStep returns the step whose turn it is, or nil if the rollout is not running.
func (p *Plan) currentStep() *Step {
	i := slices.IndexFunc(p.Steps, func(s Step) bool { return s.State == Pending })
	if p.State != Running || i < 0 {
		return nil
	}
	return &p.Steps[i]
}

// finishStep returns the plan after its current step has succeeded, or has failed with the given
// error. A nil error means success.
func (p Plan) finishStep(cause *helper.Error) Plan {
	p.Steps = slices.Clone(p.Steps)
	step := p.currentStep()
	if cause != nil {
		step.State, step.Error, p.State = Failed, cause, Failed
		return p
	}
	step.State = Updated
	if p.currentStep() == nil {
		p.State = Succeeded
	}
	return p
}

// errConflict refuses a change to a plan that has changed since it was read.
var errConflict = &state.Refusal{Code: update.CodeBusy, Text: "The update was changed by another request. Reload the page and try again."}

// Register adds the package's command and table.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "rollout", Steps: []string{`
CREATE TABLE rollout (
	one      INTEGER PRIMARY KEY CHECK (one = 1),
	revision INTEGER NOT NULL,
	plan     TEXT NOT NULL -- a Plan as JSON
) STRICT;`}})
	reg.AddSince(state.CommandSetRollouts, putPlan{})
}

// putPlan replaces the plan if it still has the given revision.
type putPlan struct {
	Revision int64  `json:"revision"`
	Plan     string `json:"plan"`
}

func (putPlan) Kind() string { return "rollout.plan.put/1" }

func (c putPlan) Apply(tx *state.Tx) (any, error) {
	// The table has at most one row, whose key "one" is always 1. It does not exist until the
	// schema has been migrated. An empty table counts as revision 0.
	if tx.Versions().Schemas["rollout"] == 0 {
		return nil, state.ErrNotYet
	}
	var revision int64
	if err := tx.QueryRow(`SELECT coalesce(max(revision), 0) FROM rollout`).Scan(&revision); err != nil {
		return nil, fmt.Errorf("read rollout: %w", err)
	}
	if revision != c.Revision {
		return nil, errConflict
	}
	_, err := tx.Exec(`INSERT INTO rollout (one, revision, plan) VALUES (1, ?, ?)
		ON CONFLICT (one) DO UPDATE SET revision = excluded.revision, plan = excluded.plan`, revision+1, c.Plan)
	return nil, err
}

// loadPlan returns the latest plan that this node has applied. Its ID is empty if there is none.
func (s *Service) loadPlan(ctx context.Context) (p Plan, err error) {
	err = state.TableReader(s.opts.State, "rollout").Read(ctx, func(q state.Querier) error {
		var text []byte
		if err := q.QueryRowContext(ctx, `SELECT revision, plan FROM rollout`).Scan(&p.revision, &text); err != nil {
			return err
		}
		return json.Unmarshal(text, &p)
	})
	return p, state.RowError(err, "rollout", nil) // nil: a missing row is not an error
}

// loadLatestPlan is like loadPlan, but uses a linearizable read. It fails without a quorum.
func (s *Service) loadLatestPlan(ctx context.Context) (Plan, error) {
	if err := s.opts.State.Consistent(ctx); err != nil {
		return Plan{}, err
	}
	return s.loadPlan(ctx)
}

// storePlan replaces the replicated plan with p, and wakes this node's driver to act on it. It
// returns errConflict if the stored plan has changed since p was read.
func (s *Service) storePlan(ctx context.Context, p Plan) error {
	text, err := json.Marshal(p)
	if err != nil {
		return err
	}
	if _, err = s.opts.State.Propose(ctx, putPlan{p.revision, string(text)}); err != nil {
		return err
	}
	select {
	case s.wake <- struct{}{}:
	default:
	}
	return nil
}
