package streamconfig

import (
	"slices"

	"shoal/internal/catalog"
)

// Authorship records who entered an address that receives or supplies a stream's media. A setting
// embeds it next to the address.
type Authorship struct {
	// AddedBy is a user's ID. It is 0 if 0.4.0 or an earlier release saved the setting last.
	AddedBy int64 `json:"addedBy,omitempty"`
	// Suspended means that the address is not used, because its author may have lost access.
	Suspended bool `json:"suspended,omitempty"`
}

// Suspend suspends the address if one of the users may have entered it, and reports whether that is
// a change. The byAdmin argument says that an administrator entered it.
func (a *Authorship) Suspend(users []catalog.User, byAdmin bool) bool {
	mayBeAuthor := func(u catalog.User) bool {
		if a.AddedBy != 0 {
			return a.AddedBy == u.ID
		}
		return !byAdmin || u.Role == catalog.Admin
	}
	if a.Suspended || !slices.ContainsFunc(users, mayBeAuthor) {
		return false
	}
	a.Suspended = true
	return true
}
