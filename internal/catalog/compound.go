package catalog

import (
	"context"
	"errors"

	"shoal/cluster/state"
)

// A compound is a command that applies several older commands in one transaction, so that a request
// takes effect either completely or not at all. The older commands are called its steps.
type compound interface {
	state.Command
	steps() []state.Command // the first step returns a Video
}

// proposeCompound proposes a compound command and returns the video as it is after the last step.
// While the cluster has nodes that do not support the command, it proposes the steps one by one. In
// that case, if a step after the first fails, it returns both a video and an error.
func (c *Catalog) proposeCompound(ctx context.Context, cmd compound) (Video, error) {
	if len(cmd.steps()) > 1 {
		v, err := state.Do[Video](ctx, c.proposer, cmd)
		supported := !errors.Is(err, state.ErrNotYet)
		if supported {
			return v, err
		}
	}
	return runSteps(cmd, func(step state.Command) (any, error) { return c.proposer.Propose(ctx, step) })
}

// applyCompound applies all steps of a compound command in one transaction.
func applyCompound(tx *state.Tx, cmd compound) (any, error) {
	return runSteps(cmd, func(step state.Command) (any, error) { return step.Apply(tx) })
}

// runSteps calls run for each step until one fails, and returns the last Video that a step
// produced.
func runSteps(cmd compound, run func(state.Command) (any, error)) (v Video, err error) {
	for _, step := range cmd.steps() {
		result, err := run(step)
		if err != nil {
			return v, err
		}
		if changed, ok := result.(Video); ok {
			v = changed
		}
	}
	return v, nil
}

// appendStep appends a step to the list, unless the step is nil.
func appendStep[C state.Command](steps []state.Command, step *C) []state.Command {
	if step == nil {
		return steps
	}
	return append(steps, *step)
}

// createLiveV2 is a compound command that creates a stream. It can also set the stream's Event and
// the video fields that createLive lacks.
type createLiveV2 struct {
	Create createLive   `json:"create"`
	Event  *updateEvent `json:"event,omitempty"`
	Video  *updateVideo `json:"video,omitempty"`
}

func (createLiveV2) Kind() string { return "catalog.live.create/2" }

func (c createLiveV2) Apply(tx *state.Tx) (any, error) { return applyCompound(tx, c) }

func (c createLiveV2) steps() []state.Command {
	return appendStep(appendStep([]state.Command{c.Create}, c.Event), c.Video)
}

// updateLiveV2 is a compound command that updates a stream's live settings and, optionally, its
// Event.
type updateLiveV2 struct {
	Update updateLive   `json:"update"`
	Event  *updateEvent `json:"event,omitempty"`
}

func (updateLiveV2) Kind() string { return "catalog.live.update/2" }

func (u updateLiveV2) Apply(tx *state.Tx) (any, error) { return applyCompound(tx, u) }

func (u updateLiveV2) steps() []state.Command { return appendStep([]state.Command{u.Update}, u.Event) }

// createUploadV2 is a compound command that creates an uploaded video and, optionally, sets its
// thumbnail.
type createUploadV2 struct {
	Create createUpload `json:"create"`
	Video  *updateVideo `json:"video,omitempty"`
}

func (createUploadV2) Kind() string { return "catalog.upload.create/2" }

func (c createUploadV2) Apply(tx *state.Tx) (any, error) { return applyCompound(tx, c) }

func (c createUploadV2) steps() []state.Command {
	return appendStep([]state.Command{c.Create}, c.Video)
}
