package limit

import (
	"log/slog"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/testkit/assert"
)

func TestMistakes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New("srt", DefaultConfig(), nil, slog.New(slog.DiscardHandler), nil)
		p, err := l.AdmitWithoutTimeout(netip.MustParseAddrPort("192.0.2.1:1"), func() {})
		assert.NoError(t, err)
		defer p.Release()
		p.Refuse("too_many", ErrTooMany)
		if m, ok := l.Mistakes.Latest(); ok {
			t.Errorf("a port scan counts as a mistake: %+v", m)
		}
		p.Refuse("passphrase", ErrPassphrase)
		if m, ok := l.Mistakes.Latest(); !ok || m.Cause != "passphrase" || m.IsEncoder {
			t.Errorf("got %+v, %v", m, ok)
		}
		time.Sleep(mistakeLifetime)
		if _, ok := l.Mistakes.Latest(); ok {
			t.Error("the mistake has not expired")
		}
	})
}
