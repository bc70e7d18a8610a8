package capacity

import (
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"testing/synctest"
	"time"

	"golang.org/x/time/rate"

	"shoal/internal/network/linemeter"
)

const (
	modelStep = 50 * time.Millisecond
	// ackBytes is what one acknowledgment covers.
	ackBytes = 2 * 1448
	// socketBytes is how much unsent data a socket accepts.
	socketBytes = 64 << 10
)

// modelNetwork is a fluid model of TCP connections that share a line. It runs in fake time.
type modelNetwork struct {
	site      *lineSite
	random    *rand.Rand
	position  time.Duration // in the stream
	steppedAt time.Time

	speed      float64       // in bit/s
	isFair     bool          // the router has a queue for each connection
	bufferTime time.Duration // of a full queue

	mu      sync.Mutex // guards the flows, which the meter reads
	flows   []*modelFlow
	clients int
}

func newModelNetwork(site *lineSite, random *rand.Rand) *modelNetwork {
	// The order of simultaneous timers is random, so the steps avoid the Limiter's samples.
	time.Sleep(time.Millisecond)
	return &modelNetwork{site: site, random: random, position: time.Minute, bufferTime: 200 * time.Millisecond}
}

// modelFlow is a client with its connection. Amounts are in bytes.
type modelFlow struct {
	network    *modelNetwork
	addr       netip.Addr
	link       ownLink
	player     player
	isDownload bool
	isGone     bool

	media      []modelChunk // that has not arrived, oldest first
	segment    float64      // media that is not yet available to a segment player
	isSkipping bool

	available, written, arrived float64 // totals
	inFlight                    float64
	acks                        []float64 // earlier values of arrived, oldest first
	ackPhase                    int64
	rtt                         time.Duration
	maxRate                     float64 // in bit/s

	linkLevel, weight float64 // as logarithms; both wander
	slowUntil         time.Duration
	slowRate          float64 // in bit/s
	demand, granted   float64 // in the current step
	pull              float64 // on a full line, the flows' shares follow this
}

type modelChunk struct {
	at  time.Duration
	end float64
}

func (n *modelNetwork) setSpeed(bitRate float64) { n.speed = bitRate }

func (n *modelNetwork) watch(link ownLink, p player) client {
	f := &modelFlow{link: link, player: p}
	// A player starts with a backlog.
	backlog := time.Second
	if p == segmentPlayer {
		backlog = 3 * gopDuration
	}
	f.available = n.site.stream.bitRate / 8 * backlog.Seconds()
	n.add(f)
	return f
}

func (n *modelNetwork) download(link ownLink) client {
	f := &modelFlow{link: link, isDownload: true}
	n.site.meter.Mark(n.add(f), linemeter.Bulk)
	return f
}

func (n *modelNetwork) add(f *modelFlow) (peer netip.AddrPort) {
	f.network = n
	f.rtt = f.link.roundTrip
	f.ackPhase = n.random.Int64N(ackBytes)
	f.acks = make([]float64, 2+f.link.roundTrip/modelStep)
	n.mu.Lock()
	n.flows = append(n.flows, f)
	n.clients++
	n.mu.Unlock()
	peer = netip.AddrPortFrom(netip.AddrFrom4([4]byte{203, 0, byte(n.clients >> 8), byte(n.clients)}), 50000)
	f.addr = peer.Addr()
	n.site.meter.WatchConn(f, peer)
	synctest.Wait()
	return peer
}

// keepOnlyRough makes the given clients' links rough, and removes all other clients.
func (n *modelNetwork) keepOnlyRough(clients []client) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, f := range n.flows {
		f.link.isRough = true
		f.isGone = !slices.Contains(clients, client(f))
	}
}

func (n *modelNetwork) wait(d time.Duration) {
	for range d / modelStep {
		n.mu.Lock()
		n.step()
		n.mu.Unlock()
		time.Sleep(modelStep)
	}
}

func (n *modelNetwork) step() {
	n.position += modelStep
	n.steppedAt = time.Now()
	n.flows = slices.DeleteFunc(n.flows, func(f *modelFlow) bool { return f.isGone })
	media := n.site.stream.bytesIn(n.position, modelStep)
	downloadBytes := n.downloadAllowance()
	for _, f := range n.flows {
		if f.isDownload {
			f.available = f.written + downloadBytes
		} else {
			f.offer(media)
		}
		f.write()
		f.demand = min(f.written-f.arrived, f.capacity())
	}
	isFull := n.divideLine()
	for _, f := range n.flows {
		f.deliver(isFull)
	}
}

// downloadAllowance returns what the Limiter lets each download write in a step.
func (n *modelNetwork) downloadAllowance() float64 {
	downloads := 0
	for _, f := range n.flows {
		if f.isDownload {
			downloads++
		}
	}
	limit := n.site.line.downloads.pacer.limiter.Limit()
	if limit == rate.Inf || downloads == 0 {
		return 1e12
	}
	return float64(limit) * modelStep.Seconds() / float64(downloads)
}

// divideLine grants each flow its demand, or else a share by its pull. It reports whether the line is full.
func (n *modelNetwork) divideLine() (isFull bool) {
	left := n.speed / 8 * modelStep.Seconds()
	var demand float64
	for _, f := range n.flows {
		f.granted = f.demand
		demand += f.demand
	}
	if demand <= left {
		return false
	}
	var pull float64
	for _, f := range n.flows {
		f.pull = 1
		if !n.isFair {
			f.weight += -0.02*f.weight + 0.05*n.random.NormFloat64()
			f.pull = math.Exp(f.weight - f.link.weakness + 0.5*n.random.NormFloat64())
		}
		pull += f.pull
	}
	byNeed := slices.Clone(n.flows)
	slices.SortFunc(byNeed, func(f, g *modelFlow) int { return int(math.Copysign(1, f.demand/f.pull-g.demand/g.pull)) })
	for _, f := range byNeed {
		f.granted = min(f.demand, left*f.pull/pull)
		left -= f.granted
		pull -= f.pull
	}
	return true
}

// offer makes a step's media available to a viewer.
func (f *modelFlow) offer(bytes float64) {
	position := f.network.position
	isKeyframe := position%gopDuration == 0
	if f.player == segmentPlayer {
		f.segment += bytes
		if !isKeyframe {
			return
		}
		bytes, f.segment = f.segment, 0
	} else if f.available-f.written > f.network.site.stream.bitRate/8*skipDelay.Seconds() {
		f.isSkipping = true
		f.available = f.written
		f.media = []modelChunk{{at: position - skipDelay, end: f.written}}
	}
	f.isSkipping = f.isSkipping && !isKeyframe
	if !f.isSkipping {
		f.available += bytes
		f.media = append(f.media, modelChunk{at: position, end: f.available})
	}
}

func (f *modelFlow) write() {
	window := f.link.rate / 8 * 2 * modelStep.Seconds()
	if f.network.speed < f.link.rate {
		window *= f.network.speed / f.link.rate
	}
	written := max(f.written, min(f.available, f.arrived+window+socketBytes))
	if f.isDownload {
		f.network.site.line.downloads.sent.Add(int64(written - f.written))
	}
	f.written = written
}

// capacity returns what the flow could deliver in a step on a free line.
func (f *modelFlow) capacity() float64 {
	random, position := f.network.random, f.network.position
	happensEvery := func(d time.Duration) bool { return random.Float64() < modelStep.Seconds()/d.Seconds() }
	slowDown := func(bitRate, minSeconds, maxSeconds float64) {
		f.slowRate = bitRate
		f.slowUntil = position + time.Duration(uniform(random, minSeconds, maxSeconds)*float64(time.Second))
	}
	bitRate := f.link.rate
	if f.link.isRough {
		f.linkLevel += -0.01*f.linkLevel + 0.02*random.NormFloat64()
		bitRate *= math.Exp(f.linkLevel)
		if happensEvery(30 * time.Second) {
			slowDown(0, 0.2, 3)
		}
	}
	// With loss, BBR often slows down for some seconds after a keyframe, and a lost packet stalls the flow.
	if f.link.loss > 0 && position >= f.slowUntil {
		switch {
		case position%gopDuration == 0 && random.Float64() < 12*f.link.loss:
			slowDown(min(bitRate, f.network.site.stream.bitRate)*uniform(random, 0.6, 1), 1, 3)
		case happensEvery(time.Duration(0.05 / f.link.loss * float64(time.Second))):
			slowDown(0, f.link.roundTrip.Seconds(), 0.2+f.link.roundTrip.Seconds())
		}
	}
	if position < f.slowUntil {
		bitRate = f.slowRate
	}
	if f.maxRate > 0 {
		bitRate = min(bitRate, f.maxRate)
	}
	return bitRate / 8 * modelStep.Seconds()
}

func (f *modelFlow) deliver(isLineFull bool) {
	n := f.network
	f.arrived += f.granted
	for len(f.media) > 0 && f.media[0].end <= f.arrived+1 {
		f.media = f.media[1:]
	}
	copy(f.acks, f.acks[1:])
	f.acks[len(f.acks)-1] = f.arrived

	var queue time.Duration
	waiting := f.written - f.arrived
	switch {
	case isLineFull && !n.isFair:
		queue = n.bufferTime
	case f.granted < f.demand:
		queue = 15 * time.Millisecond
	}
	if waiting > 1 && f.granted == f.demand && f.maxRate == 0 {
		queue += 100 * time.Millisecond // of its own link
	}
	if f.link.isRough {
		queue += time.Duration(30 * math.Exp(-4*f.linkLevel) * float64(time.Millisecond))
	}
	f.inFlight = min(waiting, f.granted*queue.Seconds()/modelStep.Seconds())
	if f.granted > 0 {
		f.rtt += (f.link.roundTrip + queue - f.rtt) / 2
	}
}

// Stats implements linemeter.Conn.
func (f *modelFlow) Stats() (linemeter.Stats, bool) {
	f.network.mu.Lock()
	defer f.network.mu.Unlock()
	acked := int64(f.acks[1] + 0.5)
	if f.arrived+1 < f.written {
		progress := time.Since(f.network.steppedAt).Seconds() / modelStep.Seconds()
		acked = int64(f.acks[0] + min(progress, 1)*(f.acks[1]-f.acks[0]))
		acked -= (acked + f.ackPhase) % ackBytes
	}
	written := int64(f.written + 0.5)
	return linemeter.Stats{
		Written: written,
		Acked:   min(acked, written),
		Unsent:  int64(f.written - f.arrived - f.inFlight),
		RTT:     f.rtt,
		MinRTT:  f.link.roundTrip,
	}, !f.isGone
}

// SetMaxRate implements linemeter.Conn.
func (f *modelFlow) SetMaxRate(bitRate int64) {
	f.network.mu.Lock()
	defer f.network.mu.Unlock()
	f.maxRate = float64(bitRate)
}

func (f *modelFlow) delay() time.Duration {
	if len(f.media) == 0 {
		return 0
	}
	return f.network.position - f.media[0].at
}

func (f *modelFlow) address() netip.Addr { return f.addr }

func (f *modelFlow) leave() {
	f.network.mu.Lock()
	defer f.network.mu.Unlock()
	f.isGone = true
}
