package crew

import (
	"context"
	"errors"
	"fmt"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
)

// Grants declares the unused invitations. The argument now returns the cluster's time.
func Grants(now func() time.Time) *grants.Kind {
	return &grants.Kind{
		Name: "invitation",
		List: func(ctx context.Context, v grants.View) ([]grants.Grant, error) { return listLinks(ctx, v, now()) },
		Revoke: func(ctx context.Context, r grants.Revocation) error {
			err := links{store: r.SiteConfig, setting: r.Grant.Subject, now: now()}.remove(ctx, r.Grant.Item)
			if errors.Is(err, errInvalidLink) {
				return catalog.ErrNotFound
			}
			return err
		},

		CrewLeft:  grants.NotForCrew,
		AdminLeft: grants.Keep("only the channel's owner can create or read it"),
		Theft:     grants.Keep("only its checksum is stored"),
		Restore:   grants.Revoke,
	}
}

// listLinks returns a grant for each unexpired invitation. Its Subject is the name of the setting that
// stores it, which also identifies the channel.
func listLinks(ctx context.Context, v grants.View, now time.Time) ([]grants.Grant, error) {
	list := grants.InSite(settingPrefix+"*", func(stored []link) (all []grants.Grant) {
		for _, l := range (links{now: now}).unexpired(&stored) {
			all = append(all, grants.Grant{Item: l.ID})
		}
		return all
	})
	all, err := list(ctx, v)
	if err != nil {
		return nil, err
	}
	for i := range all {
		g := &all[i]
		var account, channel int64
		var name string
		if _, err := fmt.Sscanf(g.Subject, settingFormat, &account, &channel, &name); err != nil {
			return nil, fmt.Errorf("parse setting name %q: %w", g.Subject, err)
		}
		if g.Place, err = grants.ChannelPlace(ctx, v, channel); err != nil {
			return nil, err
		}
		g.Author = g.Owner
		// g.Title is the current name of the channel with this ID. If it differs from the name in the
		// setting, the invitation's channel was deleted.
		g.Off = g.Title != name
	}
	return all, nil
}
