package streamconfig

// Authorship records who entered an address that receives or supplies a stream's media. A setting
// embeds it next to the address.
type Authorship struct {
	// AddedBy is a user's ID. It is 0 if 0.4.0 or an earlier release saved the setting last.
	AddedBy int64 `json:"addedBy,omitempty" narrow:"none"`
	// Suspended means that the address is not used, because its author may have lost access.
	Suspended bool `json:"suspended,omitempty" narrow:"prefer=true"`
}

// An AuthorFilter selects addresses by their Authorship.AddedBy. The byAdmin argument says that an
// administrator entered the address.
type AuthorFilter func(addedBy int64, byAdmin bool) bool

// Suspend suspends the address if filter selects it, and reports whether that is a change.
func (a *Authorship) Suspend(filter AuthorFilter, byAdmin bool) bool {
	if a.Suspended || !filter(a.AddedBy, byAdmin) {
		return false
	}
	a.Suspended = true
	return true
}
