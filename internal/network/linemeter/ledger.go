package linemeter

import (
	"net/netip"
	"time"
)

const (
	settleInterval = time.Second
	// accountTimeout outlasts the pause between two segments of an HLS viewer.
	accountTimeout = 10 * time.Second
	// maxUnreported is how many bytes may have been written to a viewer's sockets but not yet
	// reported. An output reports a write only when it has returned.
	maxUnreported = 256 << 10
)

// ledger finds the traffic that bypasses the TCP sockets that the Meter watches: UDP, other ports
// and viewers behind a proxy. The outputs (the code that sends media to viewers) report all their
// bytes through Meter.Count. The ledger adds those to the address's balance, and subtracts the
// bytes written to its watched sockets. The rest is unwatched traffic, so an output need not know
// how its bytes travel.
type ledger struct {
	accounts  map[netip.Addr]*account
	settledAt time.Time
	rate      float64 // of the last settlement's sustained traffic, in bit/s
}

type account struct {
	allowance       // its method sustain separates steady playback from bursts
	balance   int64 // reported bytes, less those written to watched sockets
	usedAt    time.Time
}

// add changes an address's balance.
func (l *ledger) add(addr netip.Addr, bytes int64, now time.Time) {
	if bytes == 0 {
		return
	}
	addr = addr.Unmap()
	a := l.accounts[addr]
	if a == nil {
		a = new(account)
		l.accounts[addr] = a
	}
	a.balance += bytes
	a.usedAt = now
}

// settle returns the unwatched bytes since the last settlement, and the part of them that is steady
// playback instead of a burst. It returns zeros until settleInterval has passed.
func (l *ledger) settle(viewerBitRate int64, now time.Time) (total, sustained int64) {
	elapsed := now.Sub(l.settledAt)
	if elapsed < settleInterval {
		return 0, 0
	}
	for addr, a := range l.accounts {
		// A positive balance is unwatched traffic. A negative one is carried over, up to
		// maxUnreported, because the outputs may yet report those bytes.
		unwatched := max(a.balance, 0)
		a.balance = max(a.balance-unwatched, -maxUnreported)
		total += unwatched
		sustained += a.sustain(unwatched, viewerBitRate, min(elapsed, 2*settleInterval))
		if now.Sub(a.usedAt) > accountTimeout {
			delete(l.accounts, addr)
		}
	}
	l.settledAt = now
	l.rate = bitRate(sustained, elapsed)
	return total, sustained
}

// expected returns the unwatched bytes that cross the line in a time, at their recent rate.
func (l *ledger) expected(d time.Duration) int64 { return int64(l.rate / 8 * d.Seconds()) }
