package subscriptions

import (
	"context"

	"github.com/google/uuid"

	"shoal/cluster/state"
)

// FeedToken returns the token with which a feed reader can read a user's subscription feed. It is
// created on first use.
func (s *Subscriptions) FeedToken(ctx context.Context, user int64) (token string, err error) {
	if err := s.reader.Read(ctx, func(q state.Querier) (err error) {
		token, err = queryValue[string](ctx, q, `SELECT token FROM subscription_feed WHERE user = ?`, user)
		return err
	}); err != nil {
		return token, err
	}
	if token != "" {
		return token, nil
	}
	return state.Do[string](ctx, s.proposer, putFeed{User: user, Token: uuid.NewString()})
}

// RenewFeed replaces a user's feed token, which invalidates the old one.
func (s *Subscriptions) RenewFeed(ctx context.Context, user int64) (token string, err error) {
	return state.Do[string](ctx, s.proposer, putFeed{User: user, Token: uuid.NewString(), Renew: true})
}

// FeedOf returns the ID of the user with a feed token, or 0 if the token is unknown.
func (s *Subscriptions) FeedOf(ctx context.Context, token string) (int64, error) {
	return state.Get(ctx, s.reader, func(q state.Querier) (int64, error) {
		return queryValue[int64](ctx, q, `SELECT user FROM subscription_feed WHERE token = ?`, token)
	})
}

// putFeed sets a user's feed token. Its result is the token now in effect.
type putFeed struct {
	User  int64  `json:"user"`
	Token string `json:"token"`
	Renew bool   `json:"renew,omitempty"` // replace an existing token
}

func (putFeed) Kind() string { return "subscriptions.feed.put/1" }

func (p putFeed) Apply(tx *state.Tx) (any, error) {
	if _, err := tx.Exec(`INSERT INTO subscription_feed (user, token) SELECT id, ?2 FROM user WHERE id = ?1
		ON CONFLICT (user) DO UPDATE SET token = excluded.token WHERE ?3`, p.User, p.Token, p.Renew); err != nil {
		return nil, err
	}
	return queryValue[string](context.Background(), tx, `SELECT token FROM subscription_feed WHERE user = ?`, p.User)
}
