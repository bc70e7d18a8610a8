package limit

import (
	"context"
	"errors"
	"fmt"
	"time"

	"shoal/internal/live/broadcast"
	"shoal/internal/sys/retry"
)

const (
	// A network may send wrongKeyBurst wrong keys, and one more every wrongKeyInterval. Beyond
	// that, each of its attempts waits wrongKeyDelay. Attempts are delayed instead of refused, so
	// that one misconfigured encoder does not lock out others behind the same router.
	wrongKeyBurst    = 10
	wrongKeyInterval = 5 * time.Second
	wrongKeyDelay    = time.Second

	maxThrottledNetworks = 4096
)

// ErrPassphrase reports a wrong passphrase, for a protocol that has one besides the stream key.
var ErrPassphrase = errors.New("incorrect passphrase")

// ErrThrottled means that the context ended while an attempt was being delayed because of earlier
// wrong secrets. The returned error also wraps the context's error.
var ErrThrottled = errors.New("too many incorrect stream keys from this address; try again later")

// Verify tests a secret without publishing, by calling the check function. For a wrong secret, that
// function must return broadcast.ErrUnknownKey or ErrPassphrase. Wrong secrets are throttled and
// logged as in Open.
func (p *Peer) Verify(ctx context.Context, check func(context.Context) error) error {
	err := p.throttle(ctx, check)
	switch {
	case errors.Is(err, broadcast.ErrUnknownKey):
		p.RefuseEncoder("unknown_key", err)
	case errors.Is(err, ErrPassphrase):
		p.RefuseEncoder("passphrase", err)
	}
	return err
}

// throttle calls the check function with the publish timeout. It first sleeps if the peer's network
// has sent too many wrong secrets.
func (p *Peer) throttle(ctx context.Context, check func(context.Context) error) error {
	l := p.limiter
	ctx, cancel := context.WithTimeout(ctx, l.cfg.PublishTimeout)
	defer cancel()
	if l.wrongGuesses.Delay(p.network, time.Now()) > 0 {
		if err := retry.Sleep(ctx, wrongKeyDelay); err != nil {
			return fmt.Errorf("%w: %w", ErrThrottled, err)
		}
	}
	err := check(ctx)
	if errors.Is(err, broadcast.ErrUnknownKey) || errors.Is(err, ErrPassphrase) {
		l.wrongGuesses.Allow(p.network, time.Now()) // count the wrong guess by consuming a token
	}
	return err
}
