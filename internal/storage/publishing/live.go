package publishing

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/media"
	"shoal/internal/storage/publishing/remote"
)

// This file sends local streams to a PeerTube account. A "remote live" is a permanent live stream
// on that account, which is reused for one local stream after another. To "prepare" it is to give
// it a stream's texts and privacy and to set up the restream. To "release" it is to end the
// restream and make it private. The fields of remoteLive are:
//
//   - Stream: the local stream that the user has assigned to it.
//   - Chosen: that stream's privacy when the user turned it on, or 0 while it is off.
//   - UsedBy: the stream whose viewers know its link. It lags behind Stream after a reassignment.
//   - InUse: it may not be private on the server, so it has yet to be released.
//   - Details: a digest of what it was prepared with, or "" if it is not prepared.

// Restreams sends streams to accounts; restream.Accounts implements it.
type Restreams interface {
	// Set adds or replaces a target, which gets the stream unless it is restricted beyond privacy.
	Set(ctx context.Context, stream media.LiveID, id, address, key string, privacy catalog.Privacy, admin bool) error
	// Remove removes a target if it exists.
	Remove(ctx context.Context, stream media.LiveID, id string) error
	// Status returns the state of a target's connection, or nil.
	Status(c *api.Call, stream media.LiveID, id string) *api.JobStatus
}

// streamOf returns the local stream that is to be sent to a remote live. It returns nil if the user
// has turned that off, or if the stream has been deleted, restricted or ended for good.
func (q *Queue) streamOf(ctx context.Context, l remoteLive) (*catalog.Video, error) {
	if l.isOff() {
		return nil, nil
	}
	v, err := q.Catalog.Video(ctx, l.Stream)
	if err != nil && !errors.Is(err, catalog.ErrNotFound) {
		return nil, err
	}
	if !v.IsLive || v.State == catalog.LiveEnded || l.Chosen.MorePublicThan(v.Privacy) {
		return nil, nil
	}
	return &v, nil
}

// liveDetails changes whenever the remote live must be prepared again.
func liveDetails(d *destination, v *catalog.Video) string {
	return digest(d.Channel.ID, v.UUID, v.Name, v.Description, v.Tags, v.NSFW,
		v.Privacy, v.Licence, v.Category, v.Language, v.Comments, v.Download, v.Poster)
}

// isOff reports whether the user has turned the remote live off. Otherwise, Chosen is the privacy that
// the stream had when it was turned on.
func (l remoteLive) isOff() bool { return l.Chosen == 0 }

func (l *remoteLive) forgetRef() { l.Ref, l.Details = remote.Ref{}, "" }

// isSettled reports whether there is nothing to do, given the result of streamOf.
func (l remoteLive) isSettled(d *destination, stream *catalog.Video) bool {
	if stream == nil {
		return l.isOff() && !l.InUse
	}
	return l.Details == liveDetails(d, stream)
}

// mustRelease reports whether the remote live must be released next: either no stream is to be sent
// to it (stream, the result of streamOf, is nil), or it is still in use for a previous stream.
func (l remoteLive) mustRelease(stream *catalog.Video) bool {
	return stream == nil || l.InUse && l.UsedBy != l.Stream
}

// liveOf returns the remote live that was last assigned to a stream, or nil.
func (d *destination) liveOf(stream string) *remoteLive {
	return find(d.Lives, func(l remoteLive) bool { return l.Stream == stream })
}

func find[T any](list []T, match func(T) bool) *T {
	i := slices.IndexFunc(list, match)
	if i < 0 {
		return nil
	}
	return &list[i]
}

// assignLive makes a stream also go live on the account. It reuses the stream's own remote live, or
// else one that is off, before it adds a new one.
func (d *destination) assignLive(v *catalog.Video) {
	l := d.liveOf(v.UUID)
	if l == nil {
		l = find(d.Lives, remoteLive.isOff)
	}
	if l == nil {
		d.Lives = append(d.Lives, remoteLive{ID: rand.Text()[:12]})
		l = &d.Lives[len(d.Lives)-1]
	}
	l.Stream, l.Chosen, l.Details = v.UUID, v.Privacy, ""
}

// takeOverLive is for a remote live, waiting, that the server refuses to create. If another one
// exists on the server and is off, the two swap their streams, and waiting is turned off.
func (d *destination) takeOverLive(waiting *remoteLive) {
	unused := find(d.Lives, func(l remoteLive) bool { return l.isOff() && l.Ref.ID != "" })
	if unused == nil {
		return
	}
	unused.Stream, waiting.Stream = waiting.Stream, unused.Stream
	unused.Chosen, waiting.Chosen = waiting.Chosen, 0
	unused.Details = ""
}

func (q *Queue) saveLive(ctx context.Context, t task, change func(*remoteLive)) error {
	return q.Store.updateDestination(ctx, t.to.ID, func(d *destination) { change(t.liveIn(d)) })
}

// liveIn returns a task's subject. A destination never loses one of its Lives.
func (t task) liveIn(d *destination) *remoteLive {
	return find(d.Lives, func(l remoteLive) bool { return l.ID == t.subject })
}

// syncLive does the next step for a remote live.
func (q *Queue) syncLive(ctx context.Context, t task) error {
	l := *t.liveIn(t.to)
	stream, err := q.streamOf(ctx, l)
	switch {
	case err != nil: // returned below
	case l.mustRelease(stream):
		turnOff := stream == nil
		err = q.releaseLive(ctx, t, l, turnOff)
	case l.Ref.ID == "": // it does not exist on the server
		return q.createLive(ctx, t, l)
	case l.UsedBy != l.Stream && stream.Privacy != catalog.Public:
		// Another stream's viewers know this remote live's link, which must now be a secret.
		// Delete the live, so that the next step creates one with a new link.
		if err := q.account(t.to).Delete(ctx, l.Ref); err != nil {
			return err
		}
		return q.saveLive(ctx, t, (*remoteLive).forgetRef)
	default:
		err = q.prepareLive(ctx, t, l, stream)
	}
	if errors.Is(err, remote.ErrGone) {
		// The live was deleted on the server. Forget it, so that the next step creates another.
		return errors.Join(err, q.saveLive(ctx, t, (*remoteLive).forgetRef))
	}
	return err
}

func (q *Queue) createLive(ctx context.Context, t task, l remoteLive) error {
	if err := q.checkChannel(ctx, t.to); err != nil {
		return err
	}
	ref, err := q.account(t.to).CreateLive(ctx, "Shoal "+l.ID)
	if remote.ReasonOf(err) == remote.LiveLimit {
		return errors.Join(err, q.Store.updateDestination(ctx, t.to.ID, func(d *destination) { d.takeOverLive(t.liveIn(d)) }))
	}
	if err != nil {
		return err
	}
	return q.saveLive(ctx, t, func(saved *remoteLive) { saved.Ref, saved.UsedBy = ref, l.Stream })
}

// prepareLive gives a remote live the stream's thumbnail, texts and privacy, and sets up the restream to it.
func (q *Queue) prepareLive(ctx context.Context, t task, l remoteLive, stream *catalog.Video) error {
	if err := q.checkChannel(ctx, t.to); err != nil {
		return err
	}
	// Record the use before changing anything on the server, so that the remote live is released
	// later even if this step is interrupted. Leave Chosen alone if the user has changed it
	// meanwhile.
	err := q.saveLive(ctx, t, func(saved *remoteLive) {
		saved.UsedBy, saved.InUse = l.Stream, true
		if saved.Stream == l.Stream && saved.Chosen == l.Chosen {
			saved.Chosen = stream.Privacy // it may have widened
		}
	})
	if err != nil {
		return err
	}
	// End the restream first, because the server refuses to change the privacy during a broadcast.
	if l.InUse && l.Chosen != stream.Privacy {
		if err := q.Restreams.Remove(ctx, stream.LiveID(), l.ID); err != nil {
			return err
		}
	}
	// Requests with this context, and remote.Authorize, fail once the live is no longer wanted or
	// the stream's details have changed.
	guarded := q.guardLive(ctx, t, stream)
	// The thumbnail goes first, because a reused live must not be revealed with its last stream's.
	if err := q.sendLiveThumbnail(guarded, t.to, l, stream); err != nil {
		return err
	}
	address, key, err := q.account(t.to).PrepareLive(guarded, l.Ref, stream, remotePrivacy(stream.Privacy))
	if err != nil {
		return err
	}
	if err := remote.Authorize(guarded); err != nil {
		return err
	}
	if err := q.Restreams.Set(ctx, stream.LiveID(), l.ID, address, key, stream.Privacy, t.to.Admin); err != nil {
		return err
	}
	// A request that has turned the live off just now may have found no restream to remove.
	if err := remote.Authorize(guarded); err != nil {
		return errors.Join(err, q.Restreams.Remove(ctx, stream.LiveID(), l.ID))
	}
	err = q.saveLive(ctx, t, func(l *remoteLive) { l.Details = liveDetails(t.to, stream) })
	if errors.Is(err, catalog.ErrNotFound) { // disconnected meanwhile
		return q.Restreams.Remove(ctx, stream.LiveID(), l.ID)
	}
	return err
}

// sendLiveThumbnail ignores a refusal, because the stream can go live without a thumbnail.
func (q *Queue) sendLiveThumbnail(ctx context.Context, d *destination, l remoteLive, stream *catalog.Video) error {
	jpeg, err := q.Media.Thumbnail(stream)
	if err != nil {
		return err
	}
	_, err = splitRefusal(q.account(d).PutThumbnail(ctx, l.Ref, jpeg))
	return err
}

// watchStep returns the step that checks a stream's prepared live again and again.
func watchStep(stream *catalog.Video) step {
	if stream.OnAir() {
		return stepWatchOnAir
	}
	return stepWatchIdle
}

// watchLive has a live prepared again if it was deleted or blocked on the server.
func (q *Queue) watchLive(ctx context.Context, t task) error {
	l := *t.liveIn(t.to)
	err := q.account(t.to).CheckLive(ctx, l.Ref)
	isGoneOrBlocked := errors.Is(err, remote.ErrGone) || remote.ReasonOf(err) == remote.Moderation
	if !isGoneOrBlocked {
		return err // nil if the live is fine
	}
	if err := q.Restreams.Remove(ctx, media.LiveID(l.UsedBy), l.ID); err != nil {
		return err
	}
	// Empty details mark the live as not prepared.
	return q.saveLive(ctx, t, func(l *remoteLive) { l.Details = "" })
}

// releaseLive ends the restream and makes the remote live private. With turnOff, it also turns the
// live off, unless its record has changed meanwhile.
func (q *Queue) releaseLive(ctx context.Context, t task, l remoteLive, turnOff bool) error {
	err := q.saveLive(ctx, t, func(saved *remoteLive) {
		if turnOff && *saved == l {
			saved.Chosen = 0
		}
		saved.Details = ""
	})
	if err != nil {
		return err
	}
	if !l.InUse {
		return nil
	}
	if err := q.Restreams.Remove(ctx, media.LiveID(l.UsedBy), l.ID); err != nil {
		return err
	}
	if l.Ref.ID != "" {
		if err := q.account(t.to).Restrict(ctx, l.Ref, catalog.Private); err != nil {
			return err
		}
	}
	return q.saveLive(ctx, t, func(l *remoteLive) { l.InUse = false })
}
