package subscriptions

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"

	"shoal/cluster/state"
)

// Bounds. A subscription takes some 100 bytes on every node, a channel of another instance some 700 more, and a letter a day. The
// commands count by them, so that other bounds, once these are released, are other commands.
const (
	mostOfUser    = 1_000
	most          = 100_000
	mostElsewhere = 10_000 // channels
	maxName       = 500    // characters
	maxURL        = 500    // as of whom we follow
)

// What is refused. errors.Is compares their codes.
var (
	ErrChannel = &state.Refusal{Code: "channel_not_found", Text: "Channel not found."}
	ErrFull    = &state.Refusal{
		Code: "subscriptions_full",
		Text: fmt.Sprintf("You have reached the limit of %d subscriptions. Unsubscribe from a channel first.", mostOfUser),
	}
	ErrFullHere = &state.Refusal{Code: "subscriptions_full_here", Text: "This instance has reached its subscription limit. Contact an administrator."}
)

// Channel is one that can be followed.
type Channel struct {
	Name string // as the catalog has it
	URL  string // its id, if it is one of another instance; else ""
}

func (c Channel) valid() bool {
	return c.Name != "" && len(c.Name) <= maxName && len(c.URL) <= maxURL && strings.Contains(c.Name, "@") == (c.URL != "")
}

// Subscriptions changes and reads who follows what. It is safe for concurrent use.
type Subscriptions struct {
	proposer state.Proposer
	reader   state.Reader
}

// New makes it over the state.
func New(p state.Proposer, r state.Reader) *Subscriptions { return &Subscriptions{p, r} }

// Subscribe has a user follow a channel; one who does already still does. ErrChannel, ErrFull, ErrFullHere.
func (s *Subscriptions) Subscribe(ctx context.Context, user int64, c Channel) error {
	if !c.valid() {
		return ErrChannel
	}
	_, err := propose[bool](ctx, s, putSubscription{user, c.Name, c.URL})
	return err
}

// putSubscription has a user follow a channel. Its result is whether that is new.
type putSubscription struct {
	User    int64  `json:"user"`
	Channel string `json:"channel"`
	URL     string `json:"url,omitempty"`
}

func (putSubscription) Kind() string { return "subscriptions.subscription.put/1" }

func (p putSubscription) Apply(tx *state.Tx) (any, error) {
	if err := p.room(tx); err != nil {
		return nil, err
	}
	if p.URL != "" {
		if _, err := tx.Exec(`INSERT INTO subscription_elsewhere (channel, url) VALUES (?, ?)
			ON CONFLICT (channel) DO UPDATE SET url = excluded.url`, p.Channel, p.URL); err != nil {
			return nil, err
		}
	}
	n, err := tx.Exec(`INSERT INTO subscription (user, channel, since) VALUES (?, ?, ?) ON CONFLICT (user, channel) DO NOTHING`,
		p.User, p.Channel, tx.Now().UnixMilli())
	return n > 0, err
}

// room refuses what cannot be followed, and one more than there can be.
func (p putSubscription) room(tx *state.Tx) error {
	var here, known, full, fullHere bool
	if err := tx.QueryRow(`SELECT EXISTS (SELECT 1 FROM user WHERE id = ?1) AND (?3 <> '' OR EXISTS (SELECT 1 FROM channel WHERE name = ?2)),
		EXISTS (SELECT 1 FROM subscription WHERE user = ?1 AND channel = ?2),
		(SELECT count(*) FROM subscription WHERE user = ?1) >= ?4,
		(SELECT count(*) FROM subscription) >= ?5 OR ?3 <> '' AND NOT EXISTS (SELECT 1 FROM subscription_elsewhere WHERE channel = ?2)
			AND (SELECT count(*) FROM subscription_elsewhere) >= ?6`,
		p.User, p.Channel, p.URL, mostOfUser, most, mostElsewhere).Scan(&here, &known, &full, &fullHere); err != nil {
		return fmt.Errorf("count subscriptions: %w", err)
	}
	switch {
	case !here:
		return ErrChannel
	case known:
		return nil
	case full:
		return ErrFull
	case fullHere:
		return ErrFullHere
	}
	return nil
}

// Unsubscribe has a user follow a channel no more, and says whether they did.
func (s *Subscriptions) Unsubscribe(ctx context.Context, user int64, channel string) (did bool, err error) {
	return propose[bool](ctx, s, dropSubscription{user, channel})
}

// dropSubscription has a user follow a channel no more. Its result is whether they did.
type dropSubscription struct {
	User    int64  `json:"user"`
	Channel string `json:"channel"`
}

func (dropSubscription) Kind() string { return "subscriptions.subscription.drop/1" }

func (d dropSubscription) Apply(tx *state.Tx) (any, error) {
	n, err := tx.Exec(`DELETE FROM subscription WHERE user = ? AND channel = ?`, d.User, d.Channel)
	return n > 0, err
}

// Forget ends all subscriptions to a channel of another instance, by its id: it is gone there.
func (s *Subscriptions) Forget(ctx context.Context, url string) error {
	known, err := s.Wanted(ctx, url)
	if err != nil || !known {
		return err
	}
	_, err = propose[bool](ctx, s, forgetChannel{url})
	return err
}

// forgetChannel ends all subscriptions to a channel of another instance. Its result is whether there were any.
type forgetChannel struct {
	URL string `json:"url"`
}

func (forgetChannel) Kind() string { return "subscriptions.channel.forget/1" }

func (f forgetChannel) Apply(tx *state.Tx) (any, error) {
	n, err := tx.Exec(`DELETE FROM subscription WHERE channel IN (SELECT channel FROM subscription_elsewhere WHERE url = ?)`, f.URL)
	return n > 0, err
}

// propose brings a command into the log, if the tables are there.
func propose[R any](ctx context.Context, s *Subscriptions, c state.Command) (R, error) {
	var none R
	there := false
	if err := s.read(ctx, func(state.Querier) error { there = true; return nil }); err != nil {
		return none, err
	}
	if !there {
		return none, state.ErrNotYet
	}
	return state.Do[R](ctx, s.proposer, c)
}

// read runs queries, unless the tables are not there yet: in a cluster that is upgraded they come when all nodes know them.
func (s *Subscriptions) read(ctx context.Context, do func(state.Querier) error) error {
	return s.reader.Read(ctx, func(q state.Querier) error {
		there, err := state.HasTable(ctx, q, "subscription")
		if err != nil || !there {
			return err
		}
		return do(q)
	})
}

// value reads one value; its zero value if there is no row.
func value[T any](ctx context.Context, q state.Querier, query string, args ...any) (v T, err error) {
	if err = q.QueryRowContext(ctx, query, args...).Scan(&v); err != nil && !errors.Is(err, sql.ErrNoRows) {
		return v, fmt.Errorf("read subscriptions: %w", err)
	}
	return v, nil
}
