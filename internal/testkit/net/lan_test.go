//go:build linux

package testnet

import (
	"context"
	"net/netip"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

func TestLAN(t *testing.T) {
	lan := NewLAN(t)
	a, b := lan.Host("a"), lan.Host("b")
	expect := func(step string, want bool) {
		t.Helper()
		l, err := b.Listen(0)
		assert.NoError(t, err)
		defer l.Close()
		timeout := 100 * time.Millisecond
		if want {
			timeout = time.Minute
		}
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		c, err := a.Dial(ctx, "tcp", l.Addr().String())
		if err == nil {
			_ = c.Close()
		}
		if (err == nil) != want {
			t.Fatalf("%s: dial returned %v, want success = %t", step, err, want)
		}
	}
	if out := lan.IP(b, "address show tentative"); out != "" {
		t.Errorf("a new host has addresses that are not usable yet:\n%s", out)
	}
	expect("connected", true)
	lan.Isolate(b)
	expect("isolated", false)
	lan.Reconnect(b)
	expect("reconnected", true)
	lan.Renumber(a, 7)
	lan.Renumber(b, 7)
	expect("renumbered", true)
	if lan.HasAddress(a, netip.MustParseAddr("10.98.0.1")) || !lan.HasAddress(a, netip.MustParseAddr("10.98.7.1")) {
		t.Errorf("addresses after Renumber:\n%s", lan.IP(a, "address"))
	}
	lan.Unplug(b)
	expect("unplugged", false)
}
