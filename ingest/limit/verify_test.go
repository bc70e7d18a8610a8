package limit

import (
	"context"
	"log/slog"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/testkit/assert"
)

func TestWrongPassphrasesAreThrottled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New("test", DefaultConfig(), nil, slog.New(slog.DiscardHandler), nil)
		p, err := l.Admit(netip.MustParseAddrPort("192.0.2.1:1"), func() {})
		assert.NoError(t, err)
		defer p.Release()
		start := time.Now()
		for range wrongKeyBurst + 1 {
			_ = p.Verify(t.Context(), func(context.Context) error { return ErrPassphrase })
		}
		if got := time.Since(start); got != wrongKeyDelay {
			t.Errorf("the guesses took %v, want %v", got, wrongKeyDelay)
		}
	})
}
