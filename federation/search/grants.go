package search

import (
	"cmp"
	"context"

	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/siteconfig"
)

// storedSettings is the stored form of Settings.
type storedSettings struct {
	Settings
	AddedBy int64 `json:"addedBy,omitempty" narrow:"none"` // the user who entered IndexURL
}

// Declaration declares the setting to package siteconfig. The "narrow" tags of its fields say which
// of two values publishes less (see package narrow).
var Declaration = siteconfig.Declare[storedSettings](SettingName)

// saveSettings validates new settings and returns the form to store. It records the current user as
// the author only if the mode or the index URL has changed. The old settings may be nil.
func (s *Service) saveSettings(ctx context.Context, in Settings, old *storedSettings) (next storedSettings, err error) {
	old = cmp.Or(old, &storedSettings{})
	next.Settings, err = s.Prepare(ctx, in, &old.Settings)
	next.AddedBy = auth.UserOf(ctx)
	if next.Mode == old.Mode && next.IndexURL == old.IndexURL {
		next.AddedBy = old.AddedBy
	}
	return next, err
}

// Grants declares the remote index as a grant, which is an address that receives data from this
// instance: here, what users search for. The last four fields say what happens to the grant when a
// crew member leaves, an administrator leaves, secrets are stolen or a backup is restored. When the
// administrator who entered the URL leaves, the owner is asked to decide. A restore turns the
// remote index off.
var Grants = &grants.Kind{
	Name: "search index",
	List: grants.InSite(SettingName, func(s storedSettings) []grants.Grant {
		return []grants.Grant{{Version: s.IndexURL, Label: grants.Host(s.IndexURL), Author: s.AddedBy, Off: s.Mode != ModeRemote}}
	}),
	Revoke: turnOff,

	CrewLeft:  grants.NotForCrew,
	AdminLeft: grants.AskAboutOwn,
	Theft:     grants.Keep("it holds no secret"),
	Restore:   grants.Revoke,
}

// turnOff turns fediverse search off. It returns catalog.ErrNotFound if the revoked URL is no
// longer the index in use.
func turnOff(ctx context.Context, r grants.Revocation) error {
	_, err := siteconfig.Update(ctx, r.SiteConfig, SettingName, func(s *storedSettings) (storedSettings, error) {
		if s == nil || s.Mode != ModeRemote || s.IndexURL != r.Grant.Version {
			return storedSettings{}, catalog.ErrNotFound
		}
		s.Mode = ModeOff
		return *s, nil
	})
	return err
}
