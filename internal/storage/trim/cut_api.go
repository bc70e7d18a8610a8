package trim

import (
	"errors"
	"net/http"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/event/talks"
	"shoal/internal/storage/recording"
)

// States of a request to move a cut.
const (
	moveIdle    = "idle"
	moveRunning = "moving"
	moveFailed  = "failed"
	moveNoSpace = "no_space"
)

// ErrUnavailable is the reply to an edit of media that this node lacks.
var ErrUnavailable = api.CodeErrorf(http.StatusServiceUnavailable, "cut_unavailable",
	"Some of the recording has not reached this server. Connect the device that recorded it, and try again later.")

type cutChange struct {
	Offset  int64  `json:"offset" rule:"required,min=-86400000,max=86400000" doc:"Milliseconds by which the replay starts later, or earlier if negative. The nearest keyframe is used."`
	Version string `json:"version" rule:"required,max=64" doc:"From getCut, so that a repeated request does not move the cut twice."`
}

type cutReply struct {
	Previous         string  `json:"previous" doc:"UUID of the replay that ends at the cut."`
	PreviousDuration int64   `json:"previousDuration" doc:"Of its untrimmed recording, in milliseconds."`
	Offsets          []int64 `json:"offsets" doc:"The possible values of offset."`
	Version          string  `json:"version" doc:"Changes with either replay."`
	State            string  `json:"state" enum:"idle,moving,failed,no_space" doc:"Of the last request to move this cut."`
}

func (t Routes) cutOperations() []api.Operation {
	const path = "/videos/{id}/cut"
	all := []api.Operation{
		api.Handle(api.Operation{
			ID:      "getCut",
			Method:  "GET",
			Path:    path,
			Summary: "Get the cut between a talk's replay and the previous one.",
		}, t.getCut),
		api.Handle(api.Operation{
			ID: "moveCut", Method: "POST", Path: path, Status: http.StatusAccepted,
			Summary: "Move the cut at the start of a talk's replay. Both recordings are copied in the background.",
		}, t.moveCut),
	}
	for i := range all {
		// Wrap each handler, so that it runs on a node that has both recordings.
		run := all[i].Run
		all[i].Subject, all[i].Access = api.VideoSubject, api.Owner
		all[i].Run = func(c *api.Call) error {
			forwarded, err := t.forwardCut(c)
			if err != nil {
				return err
			}
			if forwarded {
				return nil
			}
			return run(c)
		}
	}
	return all
}

// forwardCut passes the request to a node that has both recordings, if this node does not.
func (t Routes) forwardCut(c *api.Call) (forwarded bool, err error) {
	cut, err := t.Editor.findCut(c.Context(), c.Video.UUID)
	if err != nil {
		return false, err
	}
	return t.Forward(c, []string{cut.parts[earlier].Recording, cut.parts[later].Recording}), nil
}

// Forward passes a request to a node that has some recordings, if this node lacks any of them. It
// reports whether that node has replied.
func (t Routes) Forward(c *api.Call, sessions []string) bool {
	lacks := func(session string) bool {
		if _, err := t.Replicas.Open(session); err != nil {
			return true
		}
		return t.Replicas.Truncated(session)
	}
	return slices.ContainsFunc(sessions, lacks) && t.Replicas.Pass(c.Writer, c.Request, sessions)
}

// openCut finds and opens the cut at the start of the call's video. The caller must be allowed to
// manage the earlier replay too.
func (t Routes) openCut(c *api.Call, open Opener) (*openedCut, error) {
	cut, err := t.Editor.findCut(c.Context(), c.Video.UUID)
	if err != nil {
		return nil, err
	}
	previous, err := t.Editor.Catalog.Video(c.Context(), cut.parts[earlier].Video)
	if err != nil {
		return nil, err
	}
	if err := c.CheckOwner(c.CanManage(&previous)); err != nil {
		return nil, err
	}
	opened, err := t.Editor.openCut(c.Context(), cut, open)
	if IsUnavailable(err) {
		return nil, ErrUnavailable
	}
	return opened, err
}

func (t Routes) getCut(c *api.Call, _, _ *api.None) (cutReply, error) {
	// Read the state first, so that a finished move is reported with its result.
	// The key of a move is the UUID of the replay that starts at the cut.
	progress := t.Editor.Recuts.progress(func(_, key string) bool { return key == c.Video.UUID })
	cut, err := t.openCut(c, t.Replicas.Open)
	if err != nil {
		return cutReply{}, err
	}
	return cut.reply(moveState(progress)), nil
}

func moveState(p Progress) string {
	switch {
	case p.Running:
		return moveRunning
	case errors.Is(p.Err, errNoSpace):
		return moveNoSpace
	case p.Err != nil:
		return moveFailed
	}
	return moveIdle
}

func (c *openedCut) reply(moveState string) cutReply {
	reply := cutReply{
		Previous:         c.parts[earlier].Video,
		PreviousDuration: c.sources[earlier].Duration.Milliseconds(),
		Offsets:          []int64{},
		Version:          c.version,
		State:            moveState,
	}
	for _, p := range c.targets {
		reply.Offsets = append(reply.Offsets, p.Time.Milliseconds())
	}
	return reply
}

func (t Routes) moveCut(c *api.Call, _ *api.None, body *cutChange) (cutReply, error) {
	ctx := c.Context()
	cut, err := t.openCut(c, func(session string) (*recording.Recording, error) { return t.Replicas.OpenFullLength(ctx, session) })
	if err != nil {
		return cutReply{}, err
	}
	if body.Version != cut.version {
		return cutReply{}, errCutChanged
	}
	target, ok := cut.nearestTarget(time.Duration(body.Offset) * time.Millisecond)
	if !ok {
		return cutReply{}, api.Invalid("offset", "must leave a keyframe and a whole segment in both replays")
	}
	if target.Time == 0 { // the nearest keyframe is where the cut already is
		return cut.reply(moveIdle), nil
	}
	edit := cut.moveTo(target)
	err = t.Editor.reader.Read(ctx, func(q state.Querier) error {
		losing, gaining := edit.move.From, 1-edit.move.From // indexes of the cut's two replays
		return talks.CheckMove(ctx, q, cut.parts[losing].Video, cut.parts[gaining].Video)
	})
	if err != nil {
		return cutReply{}, err
	}
	err = t.Editor.Submit(ctx, edit)
	if errors.Is(err, ErrBusy) {
		return cutReply{}, api.CodeErrorf(http.StatusServiceUnavailable, api.CodeServerBusy,
			"Other cuts are being moved. Try again when they are done.")
	}
	if err != nil {
		return cutReply{}, err
	}
	return cut.reply(moveRunning), nil
}
