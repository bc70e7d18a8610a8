package linemeter

import (
	"net/netip"
	"testing"
	"time"
)

// phase is a time during which the line delivers a rate, in Mbit/s.
type phase struct {
	length    time.Duration
	rate      float64
	condition condition
}

func TestEstimator(t *testing.T) {
	const ms = time.Millisecond
	steady := phase{3 * time.Second, 3, flowing}
	keyframe := phase{300 * ms, 5, queued}
	after := phase{100 * ms, 3, flowing}
	for _, c := range []struct {
		name      string
		phases    []phase
		speed     float64
		congested bool
	}{
		{"no queue", []phase{steady}, 0, false},
		{"keyframe", []phase{steady, keyframe, after}, 5, false},
		{"brief queue", []phase{steady, {100 * ms, 4, queued}, after}, 0, false},
		{"pause", []phase{steady, {600 * ms, 0.5, behind}, after}, 0, false},
		{"faster than measured", []phase{steady, keyframe, {2 * time.Second, 9, flowing}}, 9, false},
		{"slower than measured", []phase{steady, keyframe, {20 * time.Second, 2, behind}}, 2, true},
		{"never confirmed", []phase{steady, keyframe, {3 * time.Minute, 4, flowing}}, 5.5, false},
		{"unused", []phase{steady, keyframe, {61 * time.Minute, 0, flowing}}, 0, false},
	} {
		var e estimator
		now := time.Now()
		for _, p := range c.phases {
			for range p.length / minInterval {
				now = now.Add(minInterval)
				e.add(now, int64(p.rate*1e6/8*minInterval.Seconds()), p.condition)
			}
		}
		speed := float64(e.speed()) / 1e6
		if speed < 0.99*c.speed || speed > 1.01*c.speed || e.isCongested(now) != c.congested {
			t.Errorf("%s: speed %.2f, congested %t; want %.2f, %t", c.name, speed, e.isCongested(now), c.speed, c.congested)
		}
	}
}

func TestDownloadCountsAsOneViewer(t *testing.T) {
	const bitRate, seconds = 1_000_000, 60
	now := time.Now()
	s := flow{openedAt: now, sampledAt: now}
	var total int64
	for range seconds {
		now = now.Add(time.Second)
		total += s.sustain(10*bitRate/8, bitRate, now)
	}
	if rate := total * 8 / seconds; rate < bitRate || rate > allowance*bitRate {
		t.Errorf("the download counts for %d bit/s, want about %d", rate, bitRate)
	}
}

func TestIsOutside(t *testing.T) {
	own := netip.MustParseAddr("203.0.113.1")
	m := New(func(a netip.Addr) (outside, known bool) { return false, a == own })
	m.links[netip.MustParsePrefix("2001:db8:1::/64")] = true
	for addr, want := range map[string]bool{
		"203.0.113.7": true, "::ffff:203.0.113.7": true, "2001:db8:2::7": true,
		"203.0.113.1": false, "2001:db8:1::7": false, "192.168.1.7": false, "127.0.0.1": false, "fe80::7": false,
	} {
		if got := m.IsOutside(netip.MustParseAddr(addr)); got != want {
			t.Errorf("IsOutside(%s) = %t, want %t", addr, got, want)
		}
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
		m := New(func(netip.Addr) (outside, known bool) { return false, false })
		to, now := netip.MustParseAddr(c.to), time.Now()
		for range 10 {
			now = now.Add(time.Second)
			m.ledger.add(to.Unmap(), -c.watched, now)
			m.Count(to, 1000)
			m.sample(now)
		}
		want := Reading{Delivered: 10 * c.want, Sustained: 7 * c.want}
		if got := m.Reading(); got != want {
			t.Errorf("%s: reading = %+v, want %+v", c.name, got, want)
		}
		m.sample(now.Add(2 * accountTimeout))
		if len(m.ledger.accounts) > 0 {
			t.Errorf("%s: the address is kept after its traffic has ended", c.name)
		}
	}
}
