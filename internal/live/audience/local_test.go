package audience

import (
	"net/netip"
	"testing"
	"time"
)

type homeLine struct{}

func (homeLine) IsOutside(addr netip.Addr) bool { return !addr.IsPrivate() }

func TestLocalViewers(t *testing.T) {
	cfg := DefaultConfig()
	cfg.Line = homeLine{}
	a := newAudience(t, cfg)
	for _, step := range []struct {
		session, from string
		want          int
	}{{"a", "192.168.0.2", 1}, {"b", "192.168.0.2", 2}, {"c", "203.0.113.1", 2}, {"a", "203.0.113.2", 1}} {
		a.Watch(Heartbeat{Video: concert, Session: step.session, From: a.Address(netip.MustParseAddr(step.from))}, day)
		if got := a.Local(day); got != step.want {
			t.Errorf("after %s from %s: got %d, want %d", step.session, step.from, got, step.want)
		}
	}
	if got := a.Local(day.Add(time.Minute)); got != 0 {
		t.Errorf("%d viewers remain", got)
	}
}
