package stations

import (
	"context"
	"slices"

	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/streamconfig"
)

// PresenterGrants declares the presenters' passwords.
var PresenterGrants = &grants.Kind{
	Name:           "presenter",
	IsStreamSecret: true,
	List: grants.InStreams(PresenterPrefix+"*", func(s grants.Stored[Presenter]) []grants.Grant {
		g := s.Grant(s.Value.Name, s.Value.Password)
		g.Label = s.Value.Name
		g.Author = s.Value.AddedBy
		return []grants.Grant{g}
	}),
	Revoke: replacePassword,

	CrewLeft:  grants.Revoke,
	AdminLeft: grants.RevokeOwnAskOthers,
	Theft:     grants.Revoke,
	Restore:   grants.Revoke,

	AdviceIfRevoked: grants.NewLinks,
	AdviceIfKept: grants.Advice{
		Item: "presenters",
		Text: "Remove the radio presenters and add them again, which gives them new passwords. Until then, the thief can broadcast.",
	},
}

// replacePassword gives a presenter a new password. It adds the new one before it deletes the old
// one, so that a failure loses no presenter. A failure in between leaves the name with two
// passwords, and the next call then only deletes the old one.
func replacePassword(ctx context.Context, r grants.Revocation) error {
	stream, old := r.Grant.Stream, Presenter{Name: r.Grant.Item, Password: r.Grant.Version}
	entries, err := r.Settings.ListPrefix(ctx, PresenterPrefix)
	if err != nil {
		return err
	}
	hasOther := slices.ContainsFunc(entries, func(e streamconfig.Entry) bool {
		var p Presenter
		return e.Stream == stream && e.Decode(&p) == nil && p.Name == old.Name && p.Password != old.Password
	})
	if !hasOther {
		next := newPresenter(old.Name)
		const byAdmin = false
		if err := r.Settings.Set(ctx, stream, next.settingName(), next, byAdmin); err != nil {
			return err
		}
	}
	return r.Settings.Delete(ctx, stream, old.settingName())
}
