package activitypub

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

// Follow makes an actor's wish to follow another; id is the follow's here.
func (b Builder) Follow(actor, object, id string) *Activity {
	return &Activity{Context: contextPlain, Type: TypeFollow, ID: FollowID(actor, id), Actor: actor, Object: URL(object)}
}

// Accept answers yes to a Follow; id is the follow's here. It goes to the follower's own inbox.
func (b Builder) Accept(follow *Activity, id string) *Activity {
	return b.answer(TypeAccept, b.At.AcceptID(id), follow)
}

// Reject answers no, or takes a yes back.
func (b Builder) Reject(follow *Activity, id string) *Activity {
	return b.answer(TypeReject, b.At.RejectID(id), follow)
}

func (b Builder) answer(kind, id string, follow *Activity) *Activity {
	whole := &Activity{Type: TypeFollow, ID: follow.ID, Actor: follow.Actor, Object: URL(follow.Object.ID())}
	return &Activity{Context: contextPlain, Type: kind, ID: id, Actor: follow.Object.ID(), Object: Whole(whole)}
}

// Undo takes an activity of ours back. It has the activity as a whole, and goes where that went.
func (b Builder) Undo(done *Activity) *Activity {
	whole := *done
	whole.Context = nil
	return &Activity{
		Context: done.Context, To: done.To, Cc: done.Cc, Type: TypeUndo, ID: UndoID(done.ID), Actor: done.Actor, Object: Whole(&whole),
	}
}

// Announce makes the share of one of our videos by the instance or a channel. id is the actor's here: the share keeps its id
// for ever. followers are the collections that it also goes to.
func (b Builder) Announce(actor, videoUUID, id string, followers ...string) *Activity {
	return &Activity{
		Context: contextPlain, To: append([]string{Public}, followers...), Cc: []string{}, Type: TypeAnnounce,
		ID: b.At.Announce(videoUUID, id), Actor: actor, Object: URL(b.At.Video(videoUUID)),
	}
}

// Create makes the creation of a *Video, *Note, *CacheFile, *WatchAction or *Playlist of ours by an actor. It is addressed as
// the object is, and to more: a CacheFile, which has no audience, to the followers of the video's account.
func (b Builder) Create(actor string, o Object, more ...string) (*Activity, error) {
	a, err := b.about(TypeCreate, CreateID(o.ObjectID()), actor, o)
	if err == nil && len(more) > 0 {
		a.To = append(slices.Clone(a.To), more...)
	}
	return a, err
}

// Update makes the change of an object of ours, also of an *Actor, at a time.
func (b Builder) Update(actor string, o Object, at time.Time) (*Activity, error) {
	return b.about(TypeUpdate, UpdateID(o.ObjectID(), At(at)), actor, o)
}

// about wraps an object: the context moves outside, the audience is the object's.
func (b Builder) about(kind, id, actor string, o Object) (*Activity, error) {
	a := &Activity{Type: kind, ID: id, Actor: actor}
	lift := func(context *json.RawMessage, to, cc []string) {
		a.Context, *context, a.To, a.Cc = *context, nil, to, cc
	}
	everybody, followers := []string{Public}, []string{Followers(actor)}
	switch o := o.(type) {
	case *Video:
		inner := *o
		lift(&inner.Context, o.To, o.Cc)
		a.Object = Whole(&inner)
	case *Note:
		inner := *o
		lift(&inner.Context, o.To, o.Cc)
		a.Object = Whole(&inner)
	case *WatchAction:
		inner := *o
		lift(&inner.Context, o.To, o.Cc)
		a.Object = Whole(&inner)
	case *Playlist:
		inner := *o
		lift(&inner.Context, o.To, o.Cc)
		a.Object = Whole(&inner)
	case *CacheFile:
		inner := *o
		lift(&inner.Context, everybody, []string{})
		a.Object = Whole(&inner)
	case *Actor:
		inner := *o
		lift(&inner.Context, everybody, followers)
		a.Object = Whole(&inner)
	default:
		return nil, fmt.Errorf("build %s activity: unsupported object type %s", kind, o.ObjectType())
	}
	return a, nil
}

// Delete makes the deletion of an object of ours: of a video by the account that owns it, of an account by itself. It goes to
// cc beside everybody.
func (b Builder) Delete(actor, object string, cc ...string) *Activity {
	return &Activity{
		Context: contextPlain, To: []string{Public}, Cc: append([]string{}, cc...), Type: TypeDelete, ID: DeleteID(object), Actor: actor,
		Object: URL(object),
	}
}

// Like makes an account's like; id is its own here. owner is the video's account.
func (b Builder) Like(account, video, owner, id string) *Activity {
	return b.rate(TypeLike, LikeID(account, id), account, video, owner)
}

// Dislike makes an account's dislike.
func (b Builder) Dislike(account, video, owner, id string) *Activity {
	return b.rate(TypeDislike, DislikeID(account, id), account, video, owner)
}

func (b Builder) rate(kind, id, account, video, owner string) *Activity {
	return &Activity{
		Context: contextPlain, To: []string{owner}, Cc: []string{}, ID: id, Type: kind, Actor: account, Object: URL(video),
	}
}

// ViewCount tells of one view more. id is the video's here, viewer the view's own; to is the owner of a foreign video, or
// everybody and the followers of our own.
func (b Builder) ViewCount(video, id, viewer string, to ...string) *Activity {
	return &Activity{
		Context: contextView, To: append([]string{}, to...), Cc: []string{}, ID: ViewID(b.At.Instance(), id, viewer), Type: TypeView,
		Actor: b.At.Instance(), Object: URL(video),
	}
}

// ViewViewer tells of one viewer, until a time.
func (b Builder) ViewViewer(video, id, viewer string, until time.Time, to ...string) *Activity {
	a := b.ViewCount(video, id, viewer, to...)
	t := At(until)
	a.Expires = &t
	return a
}

// ViewCounter tells how many watch one of our lives, 0 included, until a time; it replaces what was told before.
func (b Builder) ViewCounter(video, id, viewer string, count int64, until time.Time, to ...string) *Activity {
	a := b.ViewViewer(video, id, viewer, until, to...)
	a.Result = &Counter{Type: typeCounter, InteractionType: watching, Count: count}
	return a
}

// Report makes a Flag of an object by an account of ours; owner is the account that is reported. categories are PeerTube's
// (spamOrMisleading, ...). from and until are seconds, nil if not said.
func (b Builder) Report(id, account, object, owner, content string, categories []string, from, until *int64) *Activity {
	a := &Activity{
		Context: contextFlag, To: []string{owner}, Cc: []string{}, ID: b.At.ReportID(id), Actor: account, Type: TypeFlag,
		Content: content, MediaType: Markdown, Object: URL(object), StartAt: from, EndAt: until,
	}
	for _, c := range categories {
		a.Tag = append(a.Tag, Tag{Type: TypeHashtag, Name: c})
	}
	return a
}

// ApproveReply tells a commenter that a comment on one of our videos may be seen.
func (b Builder) ApproveReply(account, comment, inReplyTo, id string) *Activity {
	return b.reply(TypeApproveReply, ApproveID(b.At.Base()+"/comments/"+id), account, comment, inReplyTo)
}

// RejectReply tells that it may not.
func (b Builder) RejectReply(account, comment, inReplyTo, id string) *Activity {
	return b.reply(TypeRejectReply, RejectReplyID(b.At.Base()+"/comments/"+id), account, comment, inReplyTo)
}

func (b Builder) reply(kind, id, account, comment, inReplyTo string) *Activity {
	return &Activity{Context: contextReply, Type: kind, ID: id, Actor: account, Object: URL(comment), InReplyTo: inReplyTo}
}
