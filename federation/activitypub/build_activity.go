package activitypub

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

// In this file, an empty To or Cc is a non-nil slice, so that it is encoded as [] instead of being
// omitted.

// Follow builds a follow request. The actor argument is the follower, object is the actor to
// follow, and id is the follow's local ID.
func (b Builder) Follow(actor, object, id string) *Activity {
	return &Activity{Context: contextPlain, Type: TypeFollow, ID: FollowID(actor, id), Actor: actor, Object: URL(object)}
}

// Accept builds the Accept for a Follow, to be sent to the follower's own inbox. id is the follow's
// local ID.
func (b Builder) Accept(follow *Activity, id string) *Activity {
	return b.answerFollow(TypeAccept, b.At.AcceptID(id), follow)
}

// Reject builds the activity that declines a Follow or revokes an earlier Accept.
func (b Builder) Reject(follow *Activity, id string) *Activity {
	return b.answerFollow(TypeReject, b.At.RejectID(id), follow)
}

// answerFollow builds an Accept or Reject that embeds the Follow.
func (b Builder) answerFollow(kind, id string, follow *Activity) *Activity {
	embedded := &Activity{Type: TypeFollow, ID: follow.ID, Actor: follow.Actor, Object: URL(follow.Object.ID())}
	return &Activity{Context: contextPlain, Type: kind, ID: id, Actor: follow.Object.ID(), Object: Whole(embedded)}
}

// Undo builds the reversal of a local activity. It embeds the original activity and has the same
// audience.
func (b Builder) Undo(undone *Activity) *Activity {
	embedded := *undone
	embedded.Context = nil
	return &Activity{
		Context: undone.Context,
		To:      undone.To,
		Cc:      undone.Cc,
		Type:    TypeUndo,
		ID:      UndoID(undone.ID),
		Actor:   undone.Actor,
		Object:  Whole(&embedded),
	}
}

// Announce builds the share of a local video by the instance or a channel. id is the actor's local
// ID, which keeps the share's ID stable. The followers argument lists additional collections to
// address.
func (b Builder) Announce(actor, videoUUID, id string, followers ...string) *Activity {
	return &Activity{
		Context: contextPlain, To: append([]string{Public}, followers...), Cc: []string{}, Type: TypeAnnounce,
		ID: b.At.Announce(videoUUID, id), Actor: actor, Object: URL(b.At.Video(videoUUID)),
	}
}

// Create builds the Create of a local *Video, *Note, *CacheFile, *WatchAction or *Playlist. It is
// addressed to the object's audience and to extraTo. For a CacheFile, which has no audience, pass
// the followers of the video's account.
func (b Builder) Create(actor string, o Object, extraTo ...string) (*Activity, error) {
	a, err := b.wrap(TypeCreate, CreateID(o.ObjectID()), actor, o)
	if err == nil && len(extraTo) > 0 {
		a.To = append(slices.Clone(a.To), extraTo...)
	}
	return a, err
}

// Update builds the Update of a local object or *Actor at the given time.
func (b Builder) Update(actor string, o Object, at time.Time) (*Activity, error) {
	return b.wrap(TypeUpdate, UpdateID(o.ObjectID(), At(at)), actor, o)
}

// wrap wraps o in an activity. It moves the object's @context to the activity and copies the
// object's audience.
func (b Builder) wrap(kind, id, actor string, o Object) (*Activity, error) {
	a := &Activity{Type: kind, ID: id, Actor: actor}
	// hoist moves an object's @context to the activity and sets the activity's audience. Each case
	// below passes it the @context of a copy, so that the caller's object is not changed.
	hoist := func(context *json.RawMessage, to, cc []string) {
		a.Context, *context = *context, nil
		a.To, a.Cc = to, cc
	}
	public, followers := []string{Public}, []string{Followers(actor)}
	switch o := o.(type) {
	case *Video:
		inner := *o
		hoist(&inner.Context, o.To, o.Cc)
		a.Object = Whole(&inner)
	case *Note:
		inner := *o
		hoist(&inner.Context, o.To, o.Cc)
		a.Object = Whole(&inner)
	case *WatchAction:
		inner := *o
		hoist(&inner.Context, o.To, o.Cc)
		a.Object = Whole(&inner)
	case *Playlist:
		inner := *o
		hoist(&inner.Context, o.To, o.Cc)
		a.Object = Whole(&inner)
	case *CacheFile:
		inner := *o
		hoist(&inner.Context, public, []string{})
		a.Object = Whole(&inner)
	case *Actor:
		inner := *o
		hoist(&inner.Context, public, followers)
		a.Object = Whole(&inner)
	default:
		return nil, fmt.Errorf("build %s activity: unsupported object type %s", kind, o.ObjectType())
	}
	return a, nil
}

// Delete builds the public Delete of a local object. The actor is the object's owner. When an actor
// is deleted, it is both the actor and the object.
func (b Builder) Delete(actor, object string, cc ...string) *Activity {
	return &Activity{
		Context: contextPlain, To: []string{Public}, Cc: append([]string{}, cc...), Type: TypeDelete, ID: DeleteID(object), Actor: actor,
		Object: URL(object),
	}
}

// Like builds an account's Like. The id argument is the rating's local ID, and the owner is the
// account that owns the video.
func (b Builder) Like(account, video, owner, id string) *Activity {
	return b.rating(TypeLike, LikeID(account, id), account, video, owner)
}

// Dislike builds an account's Dislike. The arguments are the same as for Like.
func (b Builder) Dislike(account, video, owner, id string) *Activity {
	return b.rating(TypeDislike, DislikeID(account, id), account, video, owner)
}

func (b Builder) rating(kind, id, account, video, owner string) *Activity {
	return &Activity{
		Context: contextPlain, To: []string{owner}, Cc: []string{}, ID: id, Type: kind, Actor: account, Object: URL(video),
	}
}

// ViewCount builds a View that adds one view. The id argument is the video's local ID, and the
// viewer argument makes the activity's ID unique. For a remote video, the recipient is the video's
// owner. For a local video, the recipients are Public and the followers.
func (b Builder) ViewCount(video, id, viewer string, recipients ...string) *Activity {
	return &Activity{
		Context: contextView,
		To:      append([]string{}, recipients...),
		Cc:      []string{},
		ID:      ViewID(b.At.Instance(), id, viewer),
		Type:    TypeView,
		Actor:   b.At.Instance(),
		Object:  URL(video),
	}
}

// ViewViewer builds a View that reports one viewer until the given time.
func (b Builder) ViewViewer(video, id, viewer string, until time.Time, recipients ...string) *Activity {
	a := b.ViewCount(video, id, viewer, recipients...)
	t := At(until)
	a.Expires = &t
	return a
}

// ViewCounter builds a View that reports a local stream's viewer count, which may be 0. The count
// replaces the previous one and expires at the given time.
func (b Builder) ViewCounter(video, id, viewer string, count int64, until time.Time, recipients ...string) *Activity {
	a := b.ViewViewer(video, id, viewer, until, recipients...)
	a.Result = &Counter{Type: typeCounter, InteractionType: interactionWatch, Count: count}
	return a
}

// Report builds a local account's Flag, which reports an object to its instance's moderators. The
// owner is the reported account, and the categories are PeerTube's predefined reasons, such as
// spamOrMisleading. startSeconds and endSeconds optionally mark the reported part of a video.
func (b Builder) Report(id, account, object, owner, content string, categories []string, startSeconds, endSeconds *int64) *Activity {
	a := &Activity{
		Context: contextFlag, To: []string{owner}, Cc: []string{}, ID: b.At.ReportID(id), Actor: account, Type: TypeFlag,
		Content: content, MediaType: Markdown, Object: URL(object), StartAt: startSeconds, EndAt: endSeconds,
	}
	for _, c := range categories {
		a.Tag = append(a.Tag, Tag{Type: TypeHashtag, Name: c})
	}
	return a
}

// ApproveReply builds the notice that a comment on a local video was approved.
// The account is the actor that decides, comment is the comment's URL, inReplyTo is the URL that
// the comment replies to, and id is the comment's local ID.
func (b Builder) ApproveReply(account, comment, inReplyTo, id string) *Activity {
	return b.replyDecision(TypeApproveReply, ApproveID(b.At.Base()+"/comments/"+id), account, comment, inReplyTo)
}

// RejectReply builds the notice that a comment on a local video was rejected.
func (b Builder) RejectReply(account, comment, inReplyTo, id string) *Activity {
	return b.replyDecision(TypeRejectReply, RejectReplyID(b.At.Base()+"/comments/"+id), account, comment, inReplyTo)
}

func (b Builder) replyDecision(kind, id, account, comment, inReplyTo string) *Activity {
	return &Activity{Context: contextReply, Type: kind, ID: id, Actor: account, Object: URL(comment), InReplyTo: inReplyTo}
}
