package admin

import (
	"context"

	"shoal/internal/catalog/subscriptions"
)

// ReplaceSecrets ends all login sessions, revokes the relays, and replaces the signing secrets, the
// feed tokens and, unless keepStreamKeys is set, the streams' keys and secret links. It implements
// Revoker.ReplaceSecrets.
func (s *Service) ReplaceSecrets(ctx context.Context, keepStreamKeys bool) error {
	// ResetSecrets ends all login sessions and resets every secret except those listed. The
	// namespace must stay because configured streams derive their UUIDs from it, and the OAuth
	// client's credentials are public. This step comes first, so that a stolen session cannot read
	// the new keys.
	if err := s.Catalog.ResetSecrets(ctx, "lives.namespace", "oauth.id", "oauth.secret"); err != nil {
		return err
	}
	if !keepStreamKeys {
		if err := s.replaceStreamSecrets(ctx); err != nil {
			return err
		}
	}
	if err := subscriptions.New(s.Node(), s.Node()).RenewFeeds(ctx); err != nil {
		return err
	}
	if s.RevokeRelays != nil {
		if err := s.RevokeRelays(ctx); err != nil {
			return err
		}
	}
	if s.ReplaceACMEKeys != nil {
		if err := s.ReplaceACMEKeys(ctx); err != nil {
			return err
		}
	}
	return s.Auth.CreateSecrets(ctx)
}

func (s *Service) replaceStreamSecrets(ctx context.Context) error {
	if s.ReplaceLinks != nil {
		if err := s.ReplaceLinks(ctx); err != nil {
			return err
		}
	}
	// This comes last, because it also keeps the streams that have ended with their old links from
	// continuing.
	return s.Catalog.RotateAllKeys(ctx)
}
