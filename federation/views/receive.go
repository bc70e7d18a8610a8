package views

import (
	"context"
	"time"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
)

// Heard processes an incoming View activity. The caller must have verified that the activity comes
// from its actor. The sender argument is the actor that delivered it.
//
// A View has one of three forms:
//
//   - ViewCount adds views, which are permanent. Activity.ViewWeight returns how many.
//   - ViewViewer adds current viewers until it expires. Activity.ViewWeight returns how many.
//   - ViewCounter states the total number of current viewers until it expires.
//
// For a local video, each instance reports its own viewers. For a remote video, the origin reports
// its total and forwards the Views of other instances.
func (v *Views) Heard(ctx context.Context, sender string, a *activitypub.Activity) error {
	now, id := v.o.Now(), a.Object.ID()
	// Ignore a report of current viewers that has expired. A ViewCount has no expiry time.
	if a.ViewForm() != activitypub.ViewCount && !a.Expires.After(now) {
		return nil
	}
	if localURL, isLocal := v.o.At.Place(id); isLocal {
		return v.receiveForLocal(ctx, sender, a, localURL, now)
	}
	return v.receiveForRemote(ctx, sender, a, now)
}

// receiveForLocal processes a View whose object is a URL of this instance.
func (v *Views) receiveForLocal(ctx context.Context, sender string, a *activitypub.Activity, url activitypub.Place, now time.Time) error {
	isVideoURL := url.Kind == activitypub.VideoPlace && len(url.Below) == 0
	isForwarded := sender != a.Actor
	if !isVideoURL || isForwarded {
		return nil
	}
	video, err := v.o.Videos.Video(ctx, url.Name)
	if err != nil {
		return catalog.IgnoreNotFound(err)
	}
	if video.Remote != nil || !video.Privacy.IsOpen() {
		return nil
	}
	// Record current viewers, or add as many views as the host's hourly limit allows.
	host := activitypub.HostOf(sender)
	if a.ViewForm() != activitypub.ViewCount {
		v.remote.putViewers(host, video.UUID, a.ID, a.ViewWeight(), a.Expires.Time, now)
	} else if n := v.remote.allowViews(host, a.ViewWeight(), now); n > 0 {
		v.o.Add(video.UUID, n)
	}
	return nil
}

// receiveForRemote processes a View of a remote video. Only the video's origin may deliver it.
func (v *Views) receiveForRemote(ctx context.Context, sender string, a *activitypub.Activity, now time.Time) error {
	id := a.Object.ID()
	if a.ViewForm() == activitypub.ViewCount || !activitypub.SameHost(sender, id) {
		return nil // a remote video's view count comes with its object
	}
	video, err := v.o.Videos.VideoElsewhere(ctx, id)
	if err != nil {
		return catalog.IgnoreNotFound(err)
	}
	// Only the origin's own counter is the video's total. Any other View adds viewers.
	if a.ViewForm() == activitypub.ViewCounter && activitypub.SameHost(a.Actor, id) {
		v.remote.setTotal(video.UUID, a.Result.Count, a.Expires.Time, now)
	} else {
		v.remote.putViewers(activitypub.HostOf(sender), video.UUID, a.ID, a.ViewWeight(), a.Expires.Time, now)
	}
	return nil
}
