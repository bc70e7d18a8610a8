package rooms

import (
	"context"
	"fmt"
	"slices"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/stations"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/event/controllink"
	"shoal/internal/event/languages"
	"shoal/internal/event/livecaptions"
	"shoal/internal/event/secretlink"
	"shoal/internal/media"
)

// A Suspender turns off the addresses that a filter selects in one of a stream's settings,
// and reports whether there were any.
type Suspender func(context.Context, *streamconfig.Store, media.LiveID, streamconfig.AuthorFilter) (bool, error)

// Revoker ends the access that former crew members have without a login. It replaces the secret links
// that feed or control a stream, and suspends the addresses that the members entered.
type Revoker struct {
	Catalog    *catalog.Catalog
	Now        func() time.Time
	Settings   *streamconfig.Store
	Stations   *stations.Store
	Suspenders map[string]Suspender // by the setting's name
	// OnReplaced is called for each stream that has got new links, and OnSuspended for each setting in
	// which an address was suspended.
	OnReplaced, OnSuspended func(context.Context, media.LiveID)
}

// withoutQueue returns a context whose changes fail without quorum, because the old links would still
// work on the other nodes. Only changes that name their user are queued.
func withoutQueue(ctx context.Context) context.Context { return auth.WithUser(ctx, 0) }

// RevokeChannel revokes the members' access to all of a channel's streams.
func (r Revoker) RevokeChannel(ctx context.Context, channel int64, members []catalog.User) error {
	ctx = withoutQueue(ctx)
	streams, err := r.Catalog.ChannelStreams(ctx, channel)
	if err != nil {
		return err
	}
	for _, stream := range streams {
		err := r.revokeStream(ctx, stream, members)
		if catalog.IgnoreNotFound(err) != nil { // a stream may have been deleted meanwhile
			return fmt.Errorf("revoke access to stream %s: %w", stream, err)
		}
	}
	return r.forgetEndedStreams(ctx, channel)
}

// RevokeVideo revokes the members' access to one stream, which may have become its replay.
func (r Revoker) RevokeVideo(ctx context.Context, v *catalog.Video, members []catalog.User) error {
	ctx = withoutQueue(ctx)
	if v.IsLive {
		return r.revokeStream(ctx, v.LiveID(), members)
	}
	canReopen, err := r.Catalog.CanReopen(ctx, v.UUID, r.Now())
	if err != nil || !canReopen {
		return err
	}
	return r.forgetEndedStreams(ctx, v.Channel.ID)
}

// forgetEndedStreams keeps one-time streams from continuing with their old links and addresses.
func (r Revoker) forgetEndedStreams(ctx context.Context, channel int64) error {
	names := []string{livecaptions.SettingName, languages.SettingName, controllink.SettingName, stations.PresenterPrefix}
	for name := range r.Suspenders {
		names = append(names, name)
	}
	return r.Catalog.ForgetEndedStreamsWith(ctx, channel, names...)
}

func (r Revoker) revokeStream(ctx context.Context, stream media.LiveID, members []catalog.User) error {
	if err := r.suspend(ctx, stream, streamconfig.AnyOf(members)); err != nil {
		return err
	}
	return r.replaceLinks(ctx, stream)
}

func (r Revoker) suspend(ctx context.Context, stream media.LiveID, filter streamconfig.AuthorFilter) error {
	for _, suspend := range r.Suspenders {
		changed, err := suspend(ctx, r.Settings, stream, filter)
		if err != nil {
			return err
		}
		if changed {
			r.OnSuspended(ctx, stream)
		}
	}
	return nil
}

func (r Revoker) replaceLinks(ctx context.Context, stream media.LiveID) error {
	hasControl, err := secretlink.Replace(ctx, r.Settings, controllink.SettingName, stream)
	if err != nil {
		return err
	}
	hasCaptions, err := secretlink.Replace(ctx, r.Settings, livecaptions.SettingName, stream)
	if err != nil {
		return err
	}
	hasLanguages, err := languages.ReplaceKeys(ctx, r.Settings, stream)
	if err != nil {
		return err
	}
	hasPresenters, err := r.Stations.ReplacePasswords(ctx, stream)
	if err != nil {
		return err
	}
	if hasControl || hasCaptions || hasLanguages || hasPresenters {
		r.OnReplaced(ctx, stream)
	}
	return nil
}

// eachStream calls f for each stream that has settings.
func (r Revoker) eachStream(ctx context.Context, f func(media.LiveID) error) error {
	settings, err := r.Settings.List(ctx, "")
	if err != nil {
		return err
	}
	isSameStream := func(a, b streamconfig.Entry) bool { return a.Stream == b.Stream }
	for _, setting := range slices.CompactFunc(settings, isSameStream) {
		err := f(setting.Stream)
		if catalog.IgnoreNotFound(err) != nil { // a stream may have been deleted meanwhile
			return fmt.Errorf("revoke access to stream %s: %w", setting.Stream, err)
		}
	}
	return nil
}
