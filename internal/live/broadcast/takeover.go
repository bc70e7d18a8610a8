package broadcast

import (
	"cmp"
	"context"
	"errors"
	"time"

	"shoal/internal/media"
	"shoal/internal/sys/retry"
)

// displaceEncoder disconnects the current encoder, or returns ErrKeyInUse if that encoder must not
// be replaced.
func (a *actor) displaceEncoder(ctx context.Context, settings *Live, isFallback bool) error {
	if isFallback {
		return a.admitFallback(ctx)
	}
	old, err := a.replaceableSession(ctx, settings)
	if old != nil {
		a.lives.Log.Warn("encoder replaced by a new connection", "live", settings.Name, "silent", old.silence().Round(time.Second))
		old.evict(ctx, disconnectWait) // its remaining media must come before the new encoder's
	}
	return err
}

// replaceableSession returns the current session, which may be nil, or ErrKeyInUse if a new encoder
// must not replace it.
func (a *actor) replaceableSession(ctx context.Context, settings *Live) (*Session, error) {
	mayReplace := func(old *Session) bool {
		return old == nil || old.request.Fallback || settings.NewestWins || old.silence() >= a.lives.Config.Takeover
	}
	old, err := a.currentSession()
	if err != nil {
		return old, err
	}
	if mayReplace(old) {
		return old, nil
	}
	// An encoder that reconnects at once can arrive before its old connection has closed.
	old.wait(ctx, disconnectWait)
	old, err = a.currentSession()
	if err != nil {
		return old, err
	}
	if mayReplace(old) {
		return old, nil
	}
	return nil, ErrKeyInUse
}

// claimFromEncoders makes this node the stream's owner. It returns ErrKeyInUse if another node has an
// encoder for the stream that must not be replaced. A non-nil abortErr makes the call a dry run:
// where the claim would be made, it returns abortErr instead.
func (a *actor) claimFromEncoders(ctx context.Context, c Cluster, settings *Live, abortErr error) (media.Epoch, media.Position, error) {
	veto := func(others []Encoder) error {
		for _, e := range others {
			if !settings.NewestWins && e.Silent < a.lives.Config.Takeover {
				return ErrKeyInUse
			}
		}
		return abortErr
	}
	// ClaimIf makes the claim. It calls veto first, with the stream's encoders on other nodes.
	e, at, err := c.ClaimIf(ctx, a.id, ClaimConditions{May: veto})
	if !errors.Is(err, ErrKeyInUse) {
		return e, at, err
	}
	// As in replaceableSession, the other encoder may be about to disconnect.
	if retry.Sleep(ctx, disconnectWait) != nil {
		return e, at, ctx.Err()
	}
	return c.ClaimIf(ctx, a.id, ClaimConditions{May: veto})
}

// deferTakeover answers a source that has no media yet (see Request.AwaitsMedia), and changes
// nothing. It returns nil if the stream has no open broadcast on any node. Otherwise it returns
// ErrDeferred, or the error with which a new encoder would be rejected.
func (a *actor) deferTakeover(ctx context.Context, settings *Live) error {
	if _, err := a.replaceableSession(ctx, settings); err != nil {
		return err
	}
	if a.lives.responsibleNode(ctx, a.id) != "" {
		// Another node runs the broadcast. With ErrDeferred as abortErr, no claim is made.
		_, _, err := a.claimFromEncoders(ctx, a.lives.cluster(), settings, ErrDeferred)
		return cmp.Or(err, ErrDeferred)
	}
	if a.isOpen() {
		return ErrDeferred
	}
	return nil
}
