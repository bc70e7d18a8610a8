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
	minRetryDelay = 5 * time.Second
	// rejectedRetryDelay applies after ErrRejected, which means a wrong name or wrong credentials, and
	// after ErrRefused, which means that the service declines only this request.
	rejectedRetryDelay = 24 * time.Hour

	// An update that has no effect within confirmTimeout is reported, and repeated after
	// resendInterval.
	confirmTimeout  = time.Minute
	confirmInterval = 5 * time.Second
	resendInterval  = time.Hour
)

// Record is the last update of a name.
type Record struct {
	Address netip.Addr `json:"address,omitzero"`
	Updated time.Time  `json:"updated,omitzero"`
}

func (r Record) isRecent(addr netip.Addr, maxAge time.Duration) bool {
	return r.Address == addr && time.Since(r.Updated).Abs() < maxAge
}

// Follow keeps host pointed at the result of the address function until ctx ends. After each check
// it yields the last update, and an error if that may be out of date.
func (c *Client) Follow(
	ctx context.Context,
	host string,
	last Record,
	address func(context.Context) (netip.Addr, error),
) iter.Seq2[Record, error] {
	f := &follower{client: c, host: host, address: address, last: last}
	return func(yield func(Record, error) bool) {
		backoff := retry.Backoff{Min: minRetryDelay, Max: checkInterval}
		for {
			err := f.check(ctx)
			if ctx.Err() != nil || !yield(f.last, err) || retry.Sleep(ctx, nextDelay(err, &backoff)) != nil {
				return
			}
		}
	}
}

// follower is the state of Follow between its checks.
//
// An update is stored in sent once the DNS service has answered the request, with success or a
// refusal. It is copied to last once it counts as working: a DNS look-up has shown the address, or
// no look-up is needed or possible (see confirm).
type follower struct {
	client  *Client
	host    string
	address func(context.Context) (netip.Addr, error)

	verified  bool   // Client.Verify has accepted the credentials
	last      Record // the last update that is known to have worked
	confirmed bool   // a look-up has shown the latest update
	sent      Record // the last update that the service has answered
	refusal   error  // the ErrRefused with which it answered, or nil
}

// check finds the current address, and sends it to the service unless the name already has it. It
// does not repeat a recent or refused update of the same address, which could get the account
// blocked.
func (f *follower) check(ctx context.Context) error {
	addr, err := f.address(ctx)
	if err == nil && !f.verified {
		err = f.client.Verify(ctx)
		f.verified = err == nil
	}
	if err != nil {
		return err
	}
	// Nothing needs to be sent if this address was set within refreshInterval and the name has it.
	if f.last.isRecent(addr, refreshInterval) && f.confirm(ctx, addr) == nil {
		return nil
	}
	switch {
	case f.refusal != nil && f.sent.isRecent(addr, rejectedRetryDelay):
		// The service has recently refused this address, so report that again without asking.
		return f.refusal
	case f.sent.isRecent(addr, resendInterval):
		// This address was sent recently, so only look whether the update has taken effect by now.
		err = f.confirm(ctx, addr)
	default:
		err = f.update(ctx, addr)
	}
	if err == nil {
		f.last = f.sent
	}
	return err
}

// update sends an address, and waits until the name has it.
func (f *follower) update(ctx context.Context, addr netip.Addr) error {
	err := f.client.Publish(ctx, f.host, addr)
	if err != nil && !errors.Is(err, ErrRefused) {
		return err
	}
	// The service has accepted or refused the update. Remember either outcome, so that check does not repeat it.
	f.sent, f.refusal = Record{Address: addr, Updated: time.Now()}, err
	if err != nil {
		return err
	}
	// Mark the last working update as out of date, even if this one is never confirmed. The service
	// may apply this one late, so if the previous address comes back, it must be sent again.
	f.last.Updated, f.confirmed = time.Time{}, false
	for range retry.Poll(ctx, confirmInterval) {
		err = f.confirm(ctx, addr)
		if err == nil || time.Since(f.sent.Updated) >= confirmTimeout {
			return err
		}
	}
	return ctx.Err()
}

// confirm returns ErrMismatch if a look-up shows that the name does not have the address. It skips
// the look-up if an earlier one has confirmed the latest update. It also skips it for the deSEC
// service, which reports every failed update as an error.
func (f *follower) confirm(ctx context.Context, addr netip.Addr) error {
	isDeSEC := f.client.account.Token != "" // only deSEC accounts have a token
	if f.confirmed || isDeSEC {
		return nil
	}
	err := f.client.checkName(ctx, f.host, addr)
	f.confirmed = err == nil
	if errors.Is(err, errNoAnswer) {
		return nil // a failed look-up does not show that the update has failed
	}
	return err
}

// nextDelay returns how long to wait after a check that ended with err. A success resets backoff.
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
