package catalog

import (
	"context"

	"shoal/cluster/state"
)

// updateLiveV3 is an update that turns on a stream's rehearsal (see Event.Rehearsal), and that waits in
// the offline queue of a node without quorum. A rehearsal keeps media private, so it must be turned on
// even if the cluster later refuses the rest of the update. Restrict does that.
type updateLiveV3 struct{ updateLiveV2 }

func (updateLiveV3) Kind() string { return "catalog.live.update/3" }

// Queued returns the form in which u waits in the offline queue. It returns nil, so that u waits as it
// is, unless u turns on a rehearsal that was off.
func (u updateLiveV2) Queued(q state.Querier) (state.Command, error) {
	if u.Event == nil || u.Event.Rehearsal == nil || !*u.Event.Rehearsal {
		return nil, nil
	}
	wasOn, err := state.Value[bool](context.Background(), q, "rehearsal",
		`SELECT EXISTS (SELECT 1 FROM live_event WHERE rehearsal AND video_id = (SELECT id FROM video WHERE uuid = ?))`, u.Update.UUID)
	if err != nil {
		return nil, err
	}
	if wasOn {
		return nil, nil
	}
	return updateLiveV3{u}, nil
}

// Older returns the command of Shoal 0.6.0.
func (u updateLiveV3) Older() state.Command { return u.updateLiveV2 }

// Restrict implements effect.Restrictor. It only turns on the rehearsal.
func (u updateLiveV3) Restrict(tx *state.Tx) error {
	_, err := updateEvent{UUID: u.Update.UUID, Rehearsal: new(true)}.Apply(tx)
	return err
}
