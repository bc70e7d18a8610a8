package subscriptions

import (
	"context"
	"fmt"
	"strings"

	"shoal/cluster/state"
)

// Limits. A subscription takes about 100 bytes on every node. A remote channel takes about 700 more
// bytes, and causes one outgoing activity a day. Raft commands enforce these values and must behave
// the same in every release, so changing a value requires a new command.
const (
	maxPerUser = 1_000
	maxTotal   = 100_000
	maxRemote  = 10_000 // remote channels
	maxName    = 500    // characters
	maxURL     = 500    // the same limit as for followed actors
)

// Errors. errors.Is compares their codes.
var (
	ErrChannelNotFound = &state.Refusal{Code: "channel_not_found", Text: "Channel not found."}
	ErrFull            = &state.Refusal{
		Code: "subscriptions_full",
		Text: fmt.Sprintf("You have reached the limit of %d subscriptions. Unsubscribe from a channel first.", maxPerUser),
	}
	ErrInstanceFull = &state.Refusal{
		Code: "subscriptions_full_here",
		Text: "This instance has reached its subscription limit. Contact an administrator.",
	}
)

// Channel identifies a channel to subscribe to.
type Channel struct {
	Name string // catalog name: "name" or "name@host"
	URL  string // ActivityPub ID if remote, otherwise ""
}

// valid checks the lengths, and that a channel has a URL if and only if its name is remote.
func (c Channel) valid() bool {
	return c.Name != "" && len(c.Name) <= maxName && len(c.URL) <= maxURL && strings.Contains(c.Name, "@") == (c.URL != "")
}

// Subscriptions stores users' subscriptions. It is safe for concurrent use.
type Subscriptions struct {
	proposer state.Proposer
	reader   state.Reader
}

// New returns a Subscriptions for the replicated state.
func New(p state.Proposer, r state.Reader) *Subscriptions {
	return &Subscriptions{state.TableProposer(p, r, "subscription"), state.TableReader(r, "subscription")}
}

// Subscribe subscribes a user to a channel. An existing subscription is not an error. It can return
// ErrChannelNotFound, ErrFull or ErrInstanceFull.
func (s *Subscriptions) Subscribe(ctx context.Context, user int64, c Channel) error {
	if !c.valid() {
		return ErrChannelNotFound
	}
	_, err := state.Do[bool](ctx, s.proposer, putSubscription{user, c.Name, c.URL})
	return err
}

// putSubscription adds a subscription. Its result is whether the subscription is new.
type putSubscription struct {
	User    int64  `json:"user"`
	Channel string `json:"channel"`
	URL     string `json:"url,omitempty"`
}

func (putSubscription) Kind() string { return "subscriptions.subscription.put/1" }

func (p putSubscription) Apply(tx *state.Tx) (any, error) {
	if err := p.checkLimits(tx); err != nil {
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

// checkLimits returns an error if the user or the local channel does not exist, or if a new
// subscription would exceed a limit.
func (p putSubscription) checkLimits(tx *state.Tx) error {
	// ?3 is the channel's URL, which is empty for a local channel. The table subscription_elsewhere
	// has a row for each remote channel that has a subscriber.
	var exists, subscribed, userFull, instanceFull bool
	if err := tx.QueryRow(`SELECT EXISTS (SELECT 1 FROM user WHERE id = ?1)
		AND (?3 <> '' OR EXISTS (SELECT 1 FROM channel WHERE name = ?2)),
		EXISTS (SELECT 1 FROM subscription WHERE user = ?1 AND channel = ?2),
		(SELECT count(*) FROM subscription WHERE user = ?1) >= ?4,
		(SELECT count(*) FROM subscription) >= ?5 OR ?3 <> '' AND NOT EXISTS (SELECT 1 FROM subscription_elsewhere WHERE channel = ?2)
			AND (SELECT count(*) FROM subscription_elsewhere) >= ?6`,
		p.User, p.Channel, p.URL, maxPerUser, maxTotal, maxRemote).Scan(&exists, &subscribed, &userFull, &instanceFull); err != nil {
		return fmt.Errorf("count subscriptions: %w", err)
	}
	switch {
	case !exists:
		return ErrChannelNotFound
	case subscribed:
		return nil
	case userFull:
		return ErrFull
	case instanceFull:
		return ErrInstanceFull
	}
	return nil
}

// Unsubscribe removes a user's subscription, and reports whether it existed.
func (s *Subscriptions) Unsubscribe(ctx context.Context, user int64, channel string) (removed bool, err error) {
	return state.Do[bool](ctx, s.proposer, dropSubscription{user, channel})
}

// dropSubscription removes a subscription. Its result is whether the subscription existed.
type dropSubscription struct {
	User    int64  `json:"user"`
	Channel string `json:"channel"`
}

func (dropSubscription) Kind() string { return "subscriptions.subscription.drop/1" }

func (d dropSubscription) Apply(tx *state.Tx) (any, error) {
	n, err := tx.Exec(`DELETE FROM subscription WHERE user = ? AND channel = ?`, d.User, d.Channel)
	return n > 0, err
}

// RemoveChannel removes all subscriptions to a remote channel that has been deleted, given its
// ActivityPub ID.
func (s *Subscriptions) RemoveChannel(ctx context.Context, url string) error {
	known, err := s.HasSubscriber(ctx, url)
	if err != nil {
		return err
	}
	if !known {
		return nil
	}
	_, err = state.Do[bool](ctx, s.proposer, forgetChannel{url})
	return err
}

// forgetChannel removes all subscriptions to a remote channel. Its result is whether there were
// any.
type forgetChannel struct {
	URL string `json:"url"`
}

func (forgetChannel) Kind() string { return "subscriptions.channel.forget/1" }

func (f forgetChannel) Apply(tx *state.Tx) (any, error) {
	n, err := tx.Exec(`DELETE FROM subscription WHERE channel IN (SELECT channel FROM subscription_elsewhere WHERE url = ?)`, f.URL)
	return n > 0, err
}

// queryValue runs a query that returns one value. It returns the zero value if there is no row.
func queryValue[T any](ctx context.Context, q state.Querier, query string, args ...any) (T, error) {
	return state.One(ctx, q, "subscriptions", nil, state.ScanColumn[T], query, args...)
}
