package auth

import "shoal/internal/catalog"

// Anonymous is the zero User, which stands for a client that is not logged in. Its Role equals
// catalog.Admin, so every permission check must first test that the user's ID is not 0.
var Anonymous catalog.User

// Access is what a viewer still needs in order to watch a video.
type Access uint8

// The kinds of access.
const (
	Open          Access = iota // nothing
	NeedsPassword               // one of the video's passwords
	NeedsLogIn                  // a login
	Denied                      // a different user's login; this user may not watch
)

// CanWatch returns what a user needs in order to watch a video. A result of Open does not mean that
// no token is needed. Unless a video is public or unlisted, its media always requires a media
// token. Every viewer who may watch the video can get a token.
func CanWatch(u catalog.User, v *catalog.Video) Access {
	if CanEdit(u, v) {
		return Open
	}
	if v.State == catalog.Processing || v.State == catalog.ProcessingFailed {
		// The video is hidden until it is playable.
		if u.ID == 0 {
			return NeedsLogIn
		}
		return Denied
	}
	switch v.Privacy {
	case catalog.Public, catalog.Unlisted, catalog.RemotePublic:
		return Open
	case catalog.PasswordProtected:
		return NeedsPassword
	case catalog.Internal:
		if u.ID != 0 {
			return Open
		}
		return NeedsLogIn
	}
	if u.ID == 0 {
		return NeedsLogIn // the viewer may be the owner
	}
	return Denied
}

// NeedsToken reports whether a video's media requires a media token (see Auth.MediaToken).
func NeedsToken(v *catalog.Video) bool {
	return !v.Privacy.AllowsGuests()
}

// Owns reports whether a user owns a video.
func Owns(u catalog.User, v *catalog.Video) bool {
	return u.ID != 0 && v.Channel.Account.UserID == u.ID
}

// CanEdit reports whether a user may edit, end or delete a video or stream, and see its status.
// Nobody may edit a remote video.
func CanEdit(u catalog.User, v *catalog.Video) bool {
	return v.Privacy != catalog.RemotePublic && (CanStream(u, &v.Channel) || CanModerate(u))
}

// CanManageStreamKey reports whether a user may see and change a stream's key, which allows
// publishing as its owner.
func CanManageStreamKey(u catalog.User, v *catalog.Video) bool {
	return v.Privacy != catalog.RemotePublic && (CanStream(u, &v.Channel) || CanAdminister(u))
}

// CanEditChannel reports whether a user may edit a channel. Nobody may edit a remote channel.
func CanEditChannel(u catalog.User, c *catalog.Channel) bool {
	return c.URL == "" && (CanPublish(u, c) || CanModerate(u))
}

// CanPublish reports whether a user may add uploads and playlists to a channel. Only the owner may.
func CanPublish(u catalog.User, c *catalog.Channel) bool {
	return u.ID != 0 && c.Account.UserID == u.ID
}

// CanStream reports whether a user may create and run a channel's streams and edit its videos,
// whatever the user's role. The owner and the crew may.
func CanStream(u catalog.User, c *catalog.Channel) bool {
	return CanPublish(u, c) || u.Crew.Contains(c.ID)
}

// CanModerate reports whether a user may change other users' content and list all users.
func CanModerate(u catalog.User) bool {
	return u.ID != 0 && !u.Blocked && (u.Role == catalog.Admin || u.Role == catalog.Moderator)
}

// CanAdminister reports whether a user may change the instance settings and see the node's status.
func CanAdminister(u catalog.User) bool {
	return u.ID != 0 && !u.Blocked && u.Role == catalog.Admin
}

// CanGrant reports whether a user may create users with a role.
func CanGrant(u catalog.User, r catalog.Role) bool {
	return CanAdminister(u) || CanModerate(u) && r == catalog.RegularUser
}

// CanManage reports whether a user may edit, block or delete another user. The catalog ensures that
// at least one administrator remains.
func CanManage(u, other catalog.User) bool { return other.ID != 0 && CanGrant(u, other.Role) }
