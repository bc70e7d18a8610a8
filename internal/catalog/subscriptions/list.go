package subscriptions

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"shoal/cluster/state"
)

// Subscription is a user's subscription to a channel.
type Subscription struct {
	Channel
	Since time.Time
}

// List returns a user's subscriptions, ordered by channel name.
func (s *Subscriptions) List(ctx context.Context, user int64) ([]Subscription, error) {
	return state.Get(ctx, s.reader, func(q state.Querier) ([]Subscription, error) {
		return state.List(ctx, q, "subscriptions", func(r state.Row) (sub Subscription, err error) {
			var since int64
			err = r.Scan(&sub.Name, &sub.URL, &since)
			sub.Since = time.UnixMilli(since).UTC()
			return sub, err
		}, `SELECT s.channel, coalesce(e.url, ''), s.since FROM subscription s LEFT JOIN subscription_elsewhere e ON e.channel = s.channel
			WHERE s.user = ? ORDER BY s.channel`, user)
	})
}

// Names returns the names of a user's subscribed channels, in order. The result is never nil.
func (s *Subscriptions) Names(ctx context.Context, user int64) ([]string, error) {
	names := []string{}
	err := s.reader.Read(ctx, func(q state.Querier) error {
		all, err := state.List(ctx, q, "subscriptions", state.ScanColumn[string],
			`SELECT channel FROM subscription WHERE user = ? ORDER BY channel`, user)
		names = append(names[:0], all...)
		return err
	})
	return names, err
}

// Has reports for each of the channels whether the user is subscribed. The result is keyed by the
// names as given.
func (s *Subscriptions) Has(ctx context.Context, user int64, channels ...string) (map[string]bool, error) {
	return queryEach[bool](ctx, s, channels, `SELECT EXISTS (SELECT 1 FROM subscription WHERE channel = ?1 AND user = ?2)`, user)
}

// Count returns the number of local subscribers of each channel. The result is keyed by the names
// as given.
func (s *Subscriptions) Count(ctx context.Context, channels ...string) (map[string]int, error) {
	return queryEach[int](ctx, s, channels, `SELECT count(*) FROM subscription WHERE channel = ?1`)
}

// queryEach runs a query for each channel, with its name as the first argument.
func queryEach[T any](ctx context.Context, s *Subscriptions, channels []string, query string, args ...any) (map[string]T, error) {
	all := make(map[string]T, len(channels))
	if len(channels) == 0 {
		return all, nil
	}
	err := s.reader.Read(ctx, func(q state.Querier) (err error) {
		for _, c := range channels {
			if all[c], err = queryValue[T](ctx, q, query, append([]any{c}, args...)...); err != nil {
				return err
			}
		}
		return nil
	})
	return all, err
}

// Elsewhere returns the remote channels that have a local subscriber, ordered by name.
func (s *Subscriptions) Elsewhere(ctx context.Context) ([]Channel, error) {
	return state.Get(ctx, s.reader, func(q state.Querier) ([]Channel, error) {
		return state.List(ctx, q, "remote channels", func(r state.Row) (c Channel, err error) {
			err = r.Scan(&c.Name, &c.URL)
			return c, err
		}, `SELECT channel, url FROM subscription_elsewhere ORDER BY channel`)
	})
}

// HasSubscriber reports whether any of the remote channels with these ActivityPub IDs has a local
// subscriber.
func (s *Subscriptions) HasSubscriber(ctx context.Context, urls ...string) (found bool, err error) {
	list, err := json.Marshal(urls)
	if err != nil {
		return false, fmt.Errorf("look up subscriptions: %w", err)
	}
	err = s.reader.Read(ctx, func(q state.Querier) (err error) {
		found, err = queryValue[bool](ctx, q,
			`SELECT EXISTS (SELECT 1 FROM subscription_elsewhere WHERE url IN (SELECT value FROM json_each(?)))`,
			string(list))
		return err
	})
	return found, err
}
