package dyndns

import (
	"context"
	"errors"
	"iter"
	"net/netip"
	"time"

	"shoal/internal/network/fetch"
	"shoal/internal/sys/retry"
)

const (
	checkInterval = 3 * time.Minute
	// refreshInterval keeps a service from deleting the name as unused. More frequent updates of an
	// unchanged address get an account blocked.
	refreshInterval = 28 * 24 * time.Hour
	// minRetryDelay is short, because a board may start before its network and clock.
	minRetryDelay      = 5 * time.Second
	rejectedRetryDelay = 24 * time.Hour
)

// Record is the last update of a name.
type Record struct {
	Address netip.Addr `json:"address,omitzero"`
	Updated time.Time  `json:"updated,omitzero"`
}

// Follow keeps host pointed at the result of the address function until ctx ends. After each check
// it yields the last update, and an error if that may be out of date.
func (c *Client) Follow(ctx context.Context, host string, last Record, address func(context.Context) (netip.Addr, error)) iter.Seq2[Record, error] {
	verified := false
	check := func() error {
		addr, err := address(ctx)
		if err == nil && !verified {
			err = c.Verify(ctx)
			verified = err == nil
		}
		isCurrent := addr == last.Address && time.Since(last.Updated).Abs() < refreshInterval
		if err != nil || isCurrent {
			return err
		}
		if err := c.Publish(ctx, host, addr); err != nil {
			return err
		}
		last = Record{Address: addr, Updated: time.Now()}
		return nil
	}
	return func(yield func(Record, error) bool) {
		backoff := retry.Backoff{Min: minRetryDelay, Max: checkInterval}
		for {
			err := check()
			if ctx.Err() != nil || !yield(last, err) || retry.Sleep(ctx, nextDelay(err, &backoff)) != nil {
				return
			}
		}
	}
}

func nextDelay(err error, backoff *retry.Backoff) time.Duration {
	status, hasStatus := errors.AsType[*fetch.StatusError](err)
	switch {
	case err == nil:
		backoff.Reset()
		return checkInterval
	case errors.Is(err, ErrRejected):
		return rejectedRetryDelay
	case hasStatus:
		return max(status.RetryAfter, backoff.Next())
	}
	return backoff.Next()
}
