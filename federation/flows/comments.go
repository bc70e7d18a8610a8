package flows

import (
	"context"

	"shoal/federation/activitypub"
)

// CommentHandler handles comments and ratings. *discussion.Discussion implements it.
type CommentHandler interface {
	// Take processes an activity and reports whether it concerned a comment or rating. The Videos
	// interface describes which errors make the sender retry.
	Take(ctx context.Context, sender string, a *activitypub.Activity) (handled bool, err error)
	// Forget removes all comments and ratings by an actor.
	Forget(ctx context.Context, actor string) error
}

// handleComment passes a direct or forwarded activity to CommentHandler unless its actor or sender
// is blocked. The actor is the author of the activity, and the sender is the actor that delivered
// it. The two differ if the activity was forwarded.
func (f *Flows) handleComment(ctx context.Context, sender string, a *activitypub.Activity) (handled bool, err error) {
	if f.o.Remarks == nil {
		return false, nil
	}
	blocked, err := f.isBlocked(ctx, a)
	if err != nil {
		return false, err
	}
	if blocked {
		// Report the activity as unhandled. Flows.Take then offers it to the other handlers, which
		// apply the block themselves, for example by rejecting a Follow.
		return false, nil
	}
	blocked, err = f.onBlocklist(ctx, activitypub.HostOf(sender))
	if err != nil {
		return false, err
	}
	if blocked {
		return false, nil
	}
	return f.o.Remarks.Take(ctx, sender, a)
}
