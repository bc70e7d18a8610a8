package linemeter

import (
	"cmp"
	"context"
	"maps"
	"math"
	"net/netip"
	"slices"
	"time"

	"shoal/internal/sys/retry"
)

// This file takes the Meter's periodic samples of the "line", the node's Internet connection.
//
// Traffic is "watched" if it passes a TCP socket whose statistics the Meter reads. The ledger
// accounts for the "unwatched" rest, such as UDP, from the byte counts that outputs report.
// "Sustained" traffic is what players need to keep playing, without pages, downloads and start-up
// bursts. A connection has a "backlog" if its data is waiting to be delivered. Its purpose is Bulk
// if it carries a page or a download instead of media.

const (
	// The time between two samples grows with the number of sockets, which bounds the CPU cost.
	minInterval       = 100 * time.Millisecond
	maxInterval       = time.Second
	intervalPerSocket = time.Millisecond
)

// Run samples the connections until ctx ends. It sleeps while the line is unused.
func (m *Meter) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		if len(m.viewers) == 0 && len(m.ledger.accounts) == 0 {
			select {
			case <-m.wake:
			case <-ctx.Done():
			}
		}
		sockets := m.sample(time.Now())
		_ = retry.Sleep(ctx, sampleInterval(sockets, m.timeline.count)) // the loop checks ctx
	}
	return nil
}

// sampleInterval varies with the number of the sample. At a fixed interval, every sample might fall
// just after a batch of frames, and find a backlog.
func sampleInterval(sockets, number int) time.Duration {
	// Multiples of the golden ratio have fractional parts that spread evenly from 0 to 1.
	_, phase := math.Modf(float64(number) * math.Phi)
	interval := min(max(time.Duration(sockets)*intervalPerSocket, minInterval), maxInterval)
	return interval + time.Duration(phase*float64(minInterval))
}

// sample reads all connections, updates the viewers and the estimate of the line's speed, applies
// the rate limits and publishes a new Reading. It returns the number of connections.
func (m *Meter) sample(now time.Time) int {
	elapsed := m.timeline.advance(now)
	policy, sockets := m.takeInput(now)
	total := m.observe(sockets, now)
	m.applyFavors()

	var (
		watching  audience
		sustained int64
	)
	for key, v := range m.viewers {
		v.update(&m.timeline)
		bytes := v.history[m.timeline.index(0)].bytes
		players := int64(max(v.mediaSockets, 1)) // each counts as one player
		sustained += v.allowance.sustain(bytes, players*policy.ViewerBitRate, elapsed)
		switch {
		case len(v.sockets) == 0 && v.hasLeft(now):
			delete(m.viewers, key)
		case !v.arrivedAt.IsZero() && (len(v.sockets) > 0 || v.isWatching()):
			// The viewer has received media, and is still connected or was receiving a moment ago.
			watching = append(watching, v)
		}
	}
	slices.SortFunc(watching, func(v, w *viewer) int { return cmp.Or(v.arrivedAt.Compare(w.arrivedAt), v.key.Compare(w.key)) })

	unwatched, unwatchedSustained := m.ledger.settle(policy.ViewerBitRate, now)
	delivered := total.bytes + unwatched
	// The ledger settles only once a second. Give the estimator this sample's share of the unwatched
	// traffic at its recent rate, instead of a burst at each settlement.
	total.bytes += m.ledger.expected(elapsed)
	m.estimator.total[m.timeline.index(0)] = total
	m.estimator.update(&m.timeline, watching, policy)
	m.applyThrottle(sockets, policy)
	m.publish(watching, policy, delivered, sustained+unwatchedSustained)
	return len(sockets)
}

// takeInput collects what the other goroutines have reported.
func (m *Meter) takeInput(now time.Time) (Policy, []*socket) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for addr, bytes := range m.reported {
		m.ledger.add(addr, bytes, now)
	}
	clear(m.reported)
	for _, s := range m.sockets {
		s.readMarks()
	}
	return m.policy, slices.Collect(maps.Values(m.sockets))
}

// observe adds a sample of each connection to its viewer's history, and forgets closed connections.
// It returns the sum of the samples. The sum is marked as backlogged only by a backlog that is
// evidence of a full line.
func (m *Meter) observe(sockets []*socket, now time.Time) (total observation) {
	for _, v := range m.viewers {
		v.beginSample(&m.timeline)
	}
	for _, s := range sockets {
		stats, ok := s.conn.Stats()
		if !ok {
			m.forget(s)
			continue
		}
		// Subtract the bytes newly written to this socket from what the outputs report for its address.
		// The ledger is then left with the traffic that passes no watched socket.
		m.ledger.add(s.peer.Addr(), s.written-stats.Written, now)
		o := s.observe(stats, now)
		total.bytes += o.bytes
		key := viewerOf(s.peer)
		v := m.viewers[key]
		if v == nil {
			v = &viewer{key: key}
			m.viewers[key] = v
		}
		v.add(&m.timeline, s, o)
		if o.backlogged && m.isBacklogEvidence(s, v) {
			total.backlogged = true
		}
	}
	return total
}

// applyFavors exempts the viewers from throttling that Favor has named since the last sample.
func (m *Meter) applyFavors() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for key := range m.favored {
		if v := m.viewers[key]; v != nil {
			v.isFavored = true
		}
	}
	clear(m.favored)
}

// isBacklogEvidence reports whether a backlog on a connection is evidence that the line is full. It
// is not if the Meter's own rate limit could have caused it.
func (m *Meter) isBacklogEvidence(s *socket, v *viewer) bool {
	isUnlimited := s.maxRate == 0
	if s.purpose == Bulk {
		// To retest the speed, applyThrottle raises the limit of pages and downloads above what the
		// line should carry. Their backlog then counts in spite of the limit.
		return isUnlimited || m.estimator.isRetesting
	}
	// A witness is a viewer who has played well before. Its backlog does not count here, because
	// estimator.isFullAgain examines the witnesses separately.
	return isUnlimited && !v.isWitness()
}

func (m *Meter) forget(s *socket) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.sockets[s.peer] == s { // the peer may have used its port again
		delete(m.sockets, s.peer)
	}
}

// viewerOf returns the key of the viewer to which a connection belongs. Connections from one IPv4
// address or IPv6 /64 count as one viewer, because they may share a slow link. A private address
// belongs to a router that hides many clients, so each of its connections counts as a viewer.
func viewerOf(peer netip.AddrPort) netip.AddrPort {
	addr := peer.Addr().WithZone("")
	if addr.IsPrivate() {
		return peer
	}
	network := netip.PrefixFrom(addr, min(64, addr.BitLen())).Masked()
	return netip.AddrPortFrom(network.Addr(), 0)
}

// applyThrottle limits the sending rates of throttled viewers, pages and downloads to what the
// other viewers leave of a full line. Pages and downloads also have a pacer outside this package,
// but that cannot hold back what they have already written to a socket.
func (m *Meter) applyThrottle(sockets []*socket, p Policy) {
	e := &m.estimator
	limitsBulk := p.Throttles && e.speed() > 0
	// Limit a page or download only if it has a backlog, or is busy while nothing is left of the
	// line. The others are left to their pacer, which serves them in order instead of evenly.
	needsLimit := func(s *socket) bool {
		return s.purpose == Bulk && (s.isBacklogged || e.throttle.rest == 0 && s.isBusy(m.timeline.now))
	}
	busyBulk := 0
	for _, s := range sockets {
		if needsLimit(s) {
			busyBulk++
		}
	}
	viewerRate, bulkRate := e.throttle.rates(e.speed(), busyBulk)
	if e.isRetesting {
		bulkRate += roundRate(retestShare * e.speed() / float64(max(1, busyBulk)))
	}
	for _, v := range m.viewers {
		for _, s := range v.sockets {
			switch {
			case s.purpose == Media && v.isThrottled:
				s.setMaxRate(viewerRate)
			case limitsBulk && needsLimit(s) && !v.isFavored:
				s.setMaxRate(bulkRate)
			default:
				s.setMaxRate(0) // no limit
			}
		}
	}
}

func (m *Meter) publish(watching audience, p Policy, delivered, sustained int64) {
	e := &m.estimator
	var surplus audience
	if e.speed() > 0 {
		const reserve = 0 // set nothing aside for viewers who are catching up
		surplus, _ = watching.surplus(e.speed(), reserve, p.ViewerBitRate)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.reading = Reading{
		Speed:     int64(e.speed()),
		LastSpeed: int64(e.lastSpeed),
		Tentative: e.isTentative && e.speed() > 0,
		Retesting: e.isRetesting,
		Congested: e.isCongested,
		Surplus:   len(surplus),
		Throttled: len(e.throttle.viewers),
		Delivered: m.reading.Delivered + delivered,
		Sustained: m.reading.Sustained + sustained,
	}
}
