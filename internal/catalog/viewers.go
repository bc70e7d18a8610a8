package catalog

import "slices"

// Viewers says who may watch a video. Every comparison of two audiences goes through it.
//
// Released Raft commands call its methods and must always give the same result, so the rules must
// not change.
type Viewers struct {
	Privacy Privacy
	// Passwords are hashes, and count only if Privacy is PasswordProtected. The lists that are
	// compared must be in the same order.
	Passwords []string
}

// Exceeds reports whether v admits any viewer that limit excludes.
func (v Viewers) Exceeds(limit Viewers) bool {
	return v.Privacy.MorePublicThan(limit.Privacy) || v.hasOtherPasswords(limit)
}

// hasOtherPasswords reports whether v and other are both password-protected, but by different
// passwords. Each then admits viewers that the other excludes.
func (v Viewers) hasOtherPasswords(other Viewers) bool {
	bothProtected := v.Privacy == PasswordProtected && other.Privacy == PasswordProtected
	return bothProtected && !slices.Equal(v.Passwords, other.Passwords)
}

// Within returns the widest audience that admits nobody whom v or limit excludes.
func (v Viewers) Within(limit Viewers) Viewers {
	switch {
	case !v.Exceeds(limit):
		return v
	case !limit.Exceeds(v):
		return limit
	}
	// Each admits viewers that the other excludes, so only Private is within both.
	return Viewers{Privacy: Private}
}

// ExceedsReplay reports whether stream v admits any viewer that one of its replays excludes.
// privacy is the replay's. accessChanged says that the replay's privacy or passwords have changed
// since it was created.
//
// The real passwords are not compared. A replay starts with its stream's passwords, so they count
// as equal unless accessChanged is set.
func (v *Video) ExceedsReplay(privacy Privacy, accessChanged bool) bool {
	replay := Viewers{Privacy: privacy}
	if accessChanged {
		replay.Passwords = []string{"unknown"} // any value that differs from the stream's empty list below
	}
	return Viewers{Privacy: v.Privacy}.Exceeds(replay)
}
