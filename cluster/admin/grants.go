package admin

import (
	"context"
	"errors"

	"shoal/cluster/members"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
)

// A grant is anything that gives access, such as a key or a token. This file declares the cluster's
// kinds of grant. Each grants.Kind says what happens to its grants when a crew member or an
// administrator leaves, when a node is stolen, and when a backup is restored.

// ReplaceSecrets revokes the grants that a stolen node has exposed. It implements Revoker.ReplaceSecrets.
func (s *Service) ReplaceSecrets(ctx context.Context, keepStreamKeys bool) error {
	_, err := s.Grants.Run(ctx, grants.Event{Type: grants.Theft, KeepStreamKeys: keepStreamKeys})
	return err
}

// SigningKeys declares the instance's own keys as one grant. Revoking this grant also ends all
// logins. It must therefore be the first kind in the registry, because a thief with a stolen login
// could otherwise read the new secrets of the other kinds.
func (s *Service) SigningKeys() *grants.Kind {
	return &grants.Kind{
		Name:   "signing keys",
		List:   listSigningKeys,
		Revoke: s.replaceSigningKeys,

		CrewLeft:  grants.NotForCrew,
		AdminLeft: grants.Keep("only a node or a backup reveals them"),
		Theft:     grants.Revoke,
		Restore:   grants.Revoke,
	}
}

// listSigningKeys returns the single grant that stands for all signing keys. A grant's Version must
// change when the grant is replaced. The key that signs media tokens serves as the Version, because
// that key is only ever replaced together with all the other keys.
func listSigningKeys(ctx context.Context, v grants.View) ([]grants.Grant, error) {
	scan := func(row state.Row) (g grants.Grant, err error) {
		var hasLocalCA, federates bool
		err = row.Scan(&g.Version, &hasLocalCA, &federates)
		if hasLocalCA {
			g.Advice = append(g.Advice, grants.Advice{
				Item: ItemLocalCA,
				Text: "Remove the old local CA certificate from all devices, and install the new one.",
			})
		}
		if federates {
			g.Advice = append(g.Advice, grants.Advice{
				Item: ItemFederation,
				Text: "Followers are sent the new signing key. " +
					"Other instances may trust the old one for two days, " +
					"so ask those that you follow to refresh your accounts and channels.",
			})
		}
		return g, err
	}
	return grants.Rows(ctx, v, "secret", scan, `SELECT coalesce((SELECT value FROM secret WHERE name = 'media.token'), ''),
		EXISTS (SELECT 1 FROM secret WHERE name GLOB 'tls.ca*'), EXISTS (SELECT 1 FROM secret WHERE name GLOB 'federation.*')`)
}

// replaceSigningKeys replaces the instance's secrets and ACME account keys, and ends all logins.
func (s *Service) replaceSigningKeys(ctx context.Context, _ grants.Revocation) error {
	// Replace the ACME keys first. A retried restore calls this function again only while the
	// grant's Version is unchanged, and ResetSecrets changes the Version. A failed ACME step after
	// ResetSecrets would therefore never be repeated.
	if s.ReplaceACMEKeys != nil {
		if err := s.ReplaceACMEKeys(ctx); err != nil {
			return err
		}
	}
	// Delete all secrets except the three named here. Configured streams derive their UUIDs from
	// the namespace, so it must not change, and the OAuth client's credentials are public anyway.
	if err := s.Catalog.ResetSecrets(ctx, "lives.namespace", "oauth.id", "oauth.secret"); err != nil {
		return err
	}
	return s.Auth.CreateSecrets(ctx)
}

// JoinTokens declares the tokens with which a machine can become a node, and so read everything.
func (s *Service) JoinTokens() *grants.Kind {
	scan := func(row state.Row) (g grants.Grant, err error) {
		err = row.Scan(&g.Subject)
		g.Label = g.Subject
		return g, err
	}
	return &grants.Kind{
		Name: "join token",
		List: func(ctx context.Context, v grants.View) ([]grants.Grant, error) {
			return grants.Rows(ctx, v, "member_token", scan,
				`SELECT id FROM member_token WHERE uses > 0 AND expires > ? ORDER BY id`, s.Node().Now().UnixMilli())
		},
		Revoke: func(ctx context.Context, r grants.Revocation) error {
			err := s.Agent.RevokeToken(ctx, r.Grant.Subject)
			if errors.Is(err, members.ErrNoToken) {
				// Package grants expects this error for a grant that is already gone.
				return catalog.ErrNotFound
			}
			return err
		},

		CrewLeft:  grants.NotForCrew,
		AdminLeft: grants.Revoke, // a token is short-lived, and easily replaced
		Theft:     grants.Revoke,
		Restore:   grants.Revoke,
	}
}
