package rooms

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/media"
)

// SuspendUnauthorized suspends every address whose author may no longer manage its stream.
func (r Revoker) SuspendUnauthorized(ctx context.Context) error {
	ctx = withoutQueue(ctx)
	return r.eachStream(ctx, func(stream media.LiveID) error { return r.checkAuthors(ctx, stream, catalog.User{}) })
}

// RevokeAdmin is like SuspendUnauthorized, for when an administrator loses that role. The argument
// is the user after the change, which need not be stored yet.
func (r Revoker) RevokeAdmin(ctx context.Context, former catalog.User) error {
	ctx = withoutQueue(ctx)
	err := r.eachStream(ctx, func(stream media.LiveID) error { return r.checkAuthors(ctx, stream, former) })
	if err != nil {
		return err
	}
	return r.Catalog.ForgetEndedStreamsFrom(ctx, former.ID, slices.Collect(maps.Keys(r.Suspenders))...)
}

// checkAuthors suspends a stream's addresses whose authors may not manage it. Unless formerAdmin is
// the zero User, it counts as the author of what an unknown administrator has entered.
func (r Revoker) checkAuthors(ctx context.Context, stream media.LiveID, formerAdmin catalog.User) error {
	v, err := r.Catalog.Video(ctx, string(stream))
	if err != nil {
		return err
	}
	var lookupErr error
	err = r.suspend(ctx, stream, func(addedBy int64, byAdmin bool) bool {
		if addedBy == 0 && byAdmin {
			addedBy = formerAdmin.ID
		}
		switch addedBy {
		case 0:
			return false
		case formerAdmin.ID:
			return !mayManage(formerAdmin, &v)
		}
		author, err := r.Catalog.User(ctx, addedBy)
		if catalog.IgnoreNotFound(err) != nil {
			lookupErr = err
			return false
		}
		isDeleted := err != nil
		return isDeleted || !mayManage(author, &v)
	})
	return cmp.Or(err, lookupErr)
}

// mayManage reports whether a stream may use the addresses that a user has entered. A blocked owner's
// are kept, because the stream cannot go live.
func mayManage(u catalog.User, v *catalog.Video) bool {
	if u.Blocked {
		return auth.CanPublish(u, &v.Channel)
	}
	return auth.CanManageStreamKey(u, v)
}
