package flows

import (
	"context"

	"shoal/federation/activitypub"
)

// Mirrors handles activities about video mirrors. *mirrors.Exchange implements it.
type Mirrors interface {
	// Take processes an activity and reports whether it concerned a mirror. The Videos interface
	// describes which errors make the sender retry.
	Take(ctx context.Context, sender string, a *activitypub.Activity) (handled bool, err error)
}

// handleMirror passes a direct or forwarded activity to Mirrors unless its actor or sender is
// blocked. The actor is the author of the activity, and the sender is the actor that delivered it.
// A blocked activity is dropped by reporting it as handled.
func (f *Flows) handleMirror(ctx context.Context, sender string, a *activitypub.Activity) (handled bool, err error) {
	// A mirror is offered as a CacheFile, and withdrawn by an Undo whose object is the Create.
	mayConcernMirror := a.Object.Type() == activitypub.TypeCacheFile || a.Object.Type() == activitypub.TypeCreate
	if f.o.Mirrors == nil || !mayConcernMirror {
		return false, nil
	}
	blocked, err := f.isBlocked(ctx, a)
	if err != nil {
		return blocked, err
	}
	if blocked {
		return true, nil
	}
	blocked, err = f.onBlocklist(ctx, activitypub.HostOf(sender))
	if err != nil {
		return blocked, err
	}
	if blocked {
		return true, nil
	}
	return f.o.Mirrors.Take(ctx, sender, a)
}
