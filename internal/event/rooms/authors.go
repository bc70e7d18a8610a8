package rooms

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/media"
)

// SuspendUnauthorized suspends every address whose author may no longer manage its stream.
func (r Revoker) SuspendUnauthorized(ctx context.Context) error {
	return r.checkAuthors(withoutQueue(ctx), r.storedAuthor)
}

// RevokeAdmin is like SuspendUnauthorized, for when an administrator loses that role. The argument
// is the user after the change, which need not be stored yet.
func (r Revoker) RevokeAdmin(ctx context.Context, former catalog.User) error {
	ctx = withoutQueue(ctx)
	err := r.checkAuthors(ctx, func(ctx context.Context, addedBy int64, byAdmin bool) (catalog.User, error) {
		byUnknownAdmin := addedBy == unrecordedAuthor && byAdmin
		if addedBy == former.ID || byUnknownAdmin {
			return former, nil
		}
		return r.storedAuthor(ctx, addedBy, byAdmin)
	})
	if err != nil {
		return err
	}
	return r.Catalog.ForgetEndedStreamsFrom(ctx, former.ID, slices.Collect(maps.Keys(r.Suspenders))...)
}

// unrecordedAuthor is streamconfig.Authorship.AddedBy of an address that 0.4.0 or earlier saved.
const unrecordedAuthor = 0

var errUnknownAuthor = errors.New("the author of the address is unknown")

// An authorFinder returns the user who entered an address; see streamconfig.AuthorFilter. It can
// return errUnknownAuthor, or catalog.ErrNotFound for a deleted user.
type authorFinder func(ctx context.Context, addedBy int64, byAdmin bool) (catalog.User, error)

// storedAuthor is the authorFinder that reads the catalog.
func (r Revoker) storedAuthor(ctx context.Context, addedBy int64, _ bool) (catalog.User, error) {
	if addedBy == unrecordedAuthor {
		return catalog.User{}, errUnknownAuthor
	}
	return r.Catalog.User(ctx, addedBy)
}

// checkAuthors suspends the addresses whose authors were deleted or may not manage their streams.
func (r Revoker) checkAuthors(ctx context.Context, findAuthor authorFinder) error {
	return r.eachStream(ctx, func(stream media.LiveID) error {
		v, err := r.Catalog.Video(ctx, string(stream))
		if err != nil {
			return err
		}
		var lookupErr error
		err = r.suspend(ctx, stream, func(addedBy int64, byAdmin bool) bool {
			author, err := findAuthor(ctx, addedBy, byAdmin)
			switch {
			case errors.Is(err, errUnknownAuthor):
				return false
			case errors.Is(err, catalog.ErrNotFound):
				return true
			case err != nil:
				lookupErr = err
				return false
			}
			return !mayManage(author, &v)
		})
		return cmp.Or(err, lookupErr)
	})
}

// mayManage reports whether a stream may use the addresses that a user has entered. A blocked owner's
// are kept, because the stream cannot go live.
func mayManage(u catalog.User, v *catalog.Video) bool {
	if u.Blocked {
		return auth.CanPublish(u, &v.Channel)
	}
	return auth.CanManageStreamKey(u, v)
}
