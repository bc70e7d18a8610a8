package linemeter

// The rules are tested together with the Limiter in package capacity, in a model and with real sockets.

import (
	"net/netip"
	"testing"
	"time"
)

func TestBurstCountsAsOneViewer(t *testing.T) {
	const bitRate, seconds = 1_000_000, 60
	var (
		a     allowance
		total int64
	)
	for range seconds {
		total += a.sustain(10*bitRate/8, bitRate, time.Second)
	}
	if rate := total * 8 / seconds; rate < bitRate || rate > allowedFactor*bitRate {
		t.Errorf("the burst counts for %d bit/s, want about %d", rate, bitRate)
	}
}

func TestReportedBytesCountOnce(t *testing.T) {
	for _, c := range []struct {
		name, to      string
		watched, want int64 // of 1,000 bytes a second
	}{
		{"UDP or a proxy", "203.0.113.7", 0, 1000},
		{"a watched connection with TLS", "::ffff:203.0.113.7", 1050, 0},
		{"both", "203.0.113.7", 300, 700},
		{"the hall", "192.168.1.7", 0, 0},
	} {
		m := New(func(a netip.Addr) bool { return !a.IsPrivate() })
		to, now := netip.MustParseAddr(c.to), time.Now()
		for range 10 {
			now = now.Add(time.Second)
			m.ledger.add(to.Unmap(), -c.watched, now)
			m.Count(to, 1000)
			m.sample(now)
		}
		want := Reading{Delivered: 10 * c.want, Sustained: 10 * c.want}
		if got := m.Reading(); got != want {
			t.Errorf("%s: reading = %+v, want %+v", c.name, got, want)
		}
		m.sample(now.Add(2 * accountTimeout))
		if len(m.ledger.accounts) > 0 {
			t.Errorf("%s: the address is kept after its traffic has ended", c.name)
		}
	}
}

type fakeConn struct{ stats Stats }

func (c *fakeConn) Stats() (Stats, bool) { return c.stats, true }
func (c *fakeConn) SetMaxRate(int64)     {}

// TestMediaFollowsPage uses one connection that never drains, as HTTP/2 does on a slow link.
func TestMediaFollowsPage(t *testing.T) {
	const pageBytes, step = 100_000, 10_000
	m, conn := New(func(netip.Addr) bool { return true }), new(fakeConn)
	peer, now := netip.MustParseAddrPort("203.0.113.7:50000"), time.Now()
	m.WatchConn(conn, peer)
	done := m.Mark(peer, Bulk)
	conn.stats.Written = pageBytes
	done()
	m.sample(now)
	for conn.stats.Acked < 3*pageBytes {
		now = now.Add(minInterval)
		conn.stats.Written += step
		conn.stats.Acked += step
		m.sample(now)
	}
	if got := m.Reading(); got.Delivered != 3*pageBytes || got.Sustained != 2*pageBytes {
		t.Errorf("reading = %+v, want all but the page sustained", got)
	}
}
