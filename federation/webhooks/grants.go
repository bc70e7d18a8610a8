package webhooks

import (
	"context"
	"errors"
	"fmt"

	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/sys/effect/precondition"
)

// authorPrefix and a webhook's ID name the instance-wide setting that holds its authorship.
const authorPrefix = "webhook-author/"

// AuthorDeclaration declares the setting that holds a webhook's author.
var AuthorDeclaration = siteconfig.PublishesNothing(authorPrefix)

// authorship records which user entered a webhook's URL.
type authorship struct {
	AddedBy int64 `json:"addedBy"`
	// URL is the URL that this user has entered. An older node can change a webhook's URL without
	// recording by whom, so AddedBy counts only while the two URLs match.
	URL string `json:"url"`
}

// Grants declares the webhooks as grants, which are addresses that receive data from this instance.
// Revoking one disables it. The fields CrewLeft, AdminLeft, Theft and Restore say what happens to a
// webhook when a crew member leaves, an administrator leaves, secrets are stolen or a backup is
// restored.
var Grants = &grants.Kind{
	Name:         "webhook",
	ActsByItself: true,
	List:         listGrants,
	Revoke: func(ctx context.Context, r grants.Revocation) error {
		return New(r.Proposer, r.Reader).Update(ctx, r.Grant.Subject, Change{Enabled: new(false)})
	},

	CrewLeft:  grants.NotForCrew,
	AdminLeft: grants.RevokeOwn,
	Theft:     grants.AskOwner,
	Restore:   grants.Revoke,

	AdviceIfKept: grants.Advice{Item: "webhooks", Text: "Replace the webhooks' secrets and any secret URLs."},
}

const grantsQuery = `SELECT id, url, secret, name, NOT enabled FROM webhook`

// scanGrant reads a row of grantsQuery. The grant's Subject is the webhook's ID, its Item is the
// URL, and its Version is the secret.
func scanGrant(row state.Row) (g grants.Grant, err error) {
	var name string
	err = row.Scan(&g.Subject, &g.Item, &g.Version, &name, &g.Off)
	g.Label = fmt.Sprintf("%s (%s)", name, grants.Host(g.Item))
	return g, err
}

func listGrants(ctx context.Context, v grants.View) ([]grants.Grant, error) {
	all, err := grants.Rows(ctx, v, "webhook", scanGrant, grantsQuery+` ORDER BY created, id`)
	if err != nil {
		return nil, err
	}
	if len(all) == 0 {
		return nil, nil
	}
	// Authors are stored in separate settings. An author counts only if the setting's name matches
	// the webhook's ID and its URL matches the webhook's current URL.
	listAuthors := grants.InSite(authorPrefix+"*", func(a authorship) []grants.Grant {
		return []grants.Grant{{Item: a.URL, Author: a.AddedBy}}
	})
	authors, err := listAuthors(ctx, v)
	for i, g := range all {
		for _, a := range authors {
			if a.Subject == authorPrefix+g.Subject && a.Item == g.Item {
				all[i].Author = a.Author
			}
		}
	}
	return all, err
}

// grant returns a webhook without its author, or the zero value if it does not exist.
func (s *Store) grant(ctx context.Context, id string) (grants.Grant, error) {
	found, err := query(ctx, s, scanGrant, grantsQuery+` WHERE id = ?`, id)
	if len(found) == 0 {
		return grants.Grant{}, err
	}
	return found[0], nil
}

// recordAuthor records the calling user as a webhook's author, if the webhook has a new URL or was
// enabled again. The before argument is the webhook before the change.
//
// When an administrator leaves, the webhooks that they authored are disabled. A webhook without a
// recorded author would escape that, so recordAuthor disables the webhook if it cannot store the
// author.
func (s *Store) recordAuthor(c *api.Call, id string, before grants.Grant) error {
	ctx := context.WithoutCancel(c.Context())
	after, err := s.grant(ctx, id)
	if err != nil {
		return err
	}
	isResumed := before.Off && !after.Off
	hasSameURL := after.Item == before.Item
	if hasSameURL && !isResumed {
		return nil
	}
	err = c.Server.SiteConfig.Set(ctx, authorPrefix+id, authorship{AddedBy: c.User.ID, URL: after.Item})
	if err == nil {
		return nil
	}
	// The request's preconditions must not prevent this cleanup.
	return errors.Join(err, s.Update(precondition.Without(ctx), id, Change{Enabled: new(false)}))
}
