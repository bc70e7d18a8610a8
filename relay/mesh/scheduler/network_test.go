package scheduler

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"time"

	"shoal/relay/mesh/internal/ration"
	"shoal/relay/mesh/tree"
	"shoal/relay/mesh/wire"
)

// The simulated network runs the real Scheduler and Planner on a virtual clock. It models uplink
// queues, delay and retransmission, but not congestion control or downlinks.
const (
	partDuration = 200 * time.Millisecond
	scale        = 1000 // one byte of a simulated part stands for this many on the network
	packetSize   = 1200
	packetHeader = 80
	packetLoss   = 0.01
	httpHeader   = 400 // bytes per response
	patchSize    = 110 // bytes of playlist patch per part
	sdpSize      = 900 // bytes
	joinSize     = 8e5 // bytes: the playlists and three seconds of media
)

type behavior int

const (
	honest behavior = iota
	downloadOnly
	lying
	stalling
	flooding
	firewalled
)

type event struct {
	at   time.Duration
	peer *simPeer // if set, the event is void once this peer has left
	run  func()
}

// events is a binary heap. container/heap would allocate for each event.
type events []event

func (q *events) push(e event) {
	*q = append(*q, e)
	h, i := *q, len(*q)-1
	for ; i > 0 && h[(i-1)/2].at > e.at; i = (i - 1) / 2 {
		h[i] = h[(i-1)/2]
	}
	h[i] = e
}

func (q *events) pop() event {
	h := *q
	first, last, i := h[0], h[len(h)-1], 0
	for child := 1; child < len(h)-1; i, child = child, 2*child+1 {
		if h[child+1].at < h[child].at {
			child++
		}
		if h[child].at >= last.at {
			break
		}
		h[i] = h[child]
	}
	h[i], *q = last, h[:len(h)-1]
	return first
}

type network struct {
	now     time.Duration
	events  events
	random  *rand.Rand
	planner tree.Planner
	peers   []*simPeer // by ID - 1
	parts   [][]byte   // part n is announced at (n+1) * partDuration
	drops   map[wire.Reason]int
	corrupt int // parts that were delivered with the wrong bytes
	// nodeUplink, if set, limits the parts that the node sends, in bit/s.
	nodeUplink int64
	rations    ration.Queue
	totals
}

type totals struct {
	nodeBytes, playedBytes int64
	stalled                time.Duration
	latencies              []time.Duration
}

func newNetwork(seed uint64) *network {
	n := &network{random: rand.New(rand.NewPCG(seed, 0)), drops: map[wire.Reason]int{}}
	n.every(partDuration, n.publish)
	n.every(tree.PlanInterval, func() {
		for _, change := range n.planner.Plan(n.now) {
			p := n.peers[change.Peer-1]
			p.fromNode(jsonSize(wire.Update{Route: &change.Route}), func() { p.scheduler.SetRoute(n.now, change.Route) })
		}
	})
	n.every(TickInterval, func() {
		n.serveRations()
		for _, p := range n.peers {
			switch {
			case p.gone:
			case p.relay != nil:
				p.tickRelay()
			default:
				p.scheduler.Tick(n.now)
				p.play()
			}
		}
	})
	return n
}

func jsonSize(u wire.Update) int {
	data, _ := json.Marshal(u)
	return len(data)
}

func (n *network) after(d time.Duration, run func()) { n.events.push(event{n.now + d, nil, run}) }

func (n *network) every(d time.Duration, run func()) {
	n.after(d, func() {
		run()
		n.every(d, run)
	})
}

func (n *network) run(d time.Duration) {
	for end := n.now + d; n.events[0].at <= end; {
		e := n.events.pop()
		if n.now = e.at; e.peer == nil || !e.peer.gone {
			e.run()
		}
	}
}

// publish announces a part of a 2 Mbit/s stream with a keyframe every two seconds.
func (n *network) publish() {
	seq, size := len(n.parts), 45
	if seq%10 == 0 {
		size = 95
	}
	data := fmt.Appendf(nil, "%0*d", size, seq)
	n.parts = append(n.parts, data)
	part := &wire.Part{Seq: uint32(seq), Name: fmt.Sprintf("main-1-%d.%d.mp4", seq/10, seq%10), Hash: wire.Hash(data)}
	size = jsonSize(wire.Update{Parts: []wire.Part{*part}}) + patchSize
	for _, p := range n.peers {
		if !p.gone {
			p.fromNode(size, func() { p.scheduler.Announce(n.now, *part) })
		}
	}
}

// transit returns the bytes on the wire and the delay of a message. A loss costs two round trips.
func (n *network) transit(size int, oneWay time.Duration) (int64, time.Duration) {
	packets := size/packetSize + 1
	if n.random.Float64() < packetLoss*float64(packets) {
		oneWay *= 5
		size += min(size, packetSize)
	}
	return int64(size + packets*packetHeader), oneWay
}

type simPeer struct {
	*network
	id         wire.PeerID
	gone       bool
	relay      *machine // nil for a viewer
	playAt     time.Duration
	playhead   int
	buffer     [20]uint64 // one bit for each part of the longest simulation
	behavior   behavior
	delay      time.Duration // one way, to the node; between peers it is the sum
	uplink     int64         // bit/s
	uplinkFree time.Duration
	socketFree time.Duration
	scheduler  Scheduler
}

// join adds a viewer who starts at once, with media from the node.
func (n *network) join(b behavior) {
	n.add(b)
	n.nodeBytes += joinSize
}

// joinFromPeers adds a viewer who waits for its parents.
func (n *network) joinFromPeers(b behavior) *simPeer {
	p := n.add(b)
	p.scheduler.AwaitParents(n.now)
	p.playhead += int(joinTimeout / partDuration)
	p.playAt += joinTimeout
	return p
}

func (n *network) add(b behavior) *simPeer {
	uplinks := []int64{1e6, 5e6, 10e6, 20e6, 50e6}
	p := &simPeer{
		network: n, id: wire.PeerID(len(n.peers) + 1), behavior: b, playhead: len(n.parts),
		delay: time.Duration(5+n.random.IntN(26)) * time.Millisecond, uplink: uplinks[n.random.IntN(len(uplinks))],
	}
	p.playAt = time.Duration(p.playhead+1)*partDuration + p.delay + PlayoutDelay
	p.scheduler = *New(p)
	p.scheduler.AllowUpload(b != downloadOnly)
	n.peers = append(n.peers, p)
	n.planner.Join(p.id, "")
	return p
}

// leave removes the peer. Relays and every other viewer vanish silently, so the node has to time them
// out.
func (p *simPeer) leave() {
	p.gone = true
	timeout := time.Duration(p.id%2) * 20 * time.Second
	if p.relay != nil {
		timeout = 6 * time.Second // the idle timeout of its QUIC connection
	} else {
		p.after(5*time.Second, func() { p.planner.Report(p.id, wire.Report{}) }) // its slots expire
	}
	p.after(timeout, func() { p.planner.Leave(p.id) })
}

// play models a player that waits for a missing part, and never catches up. It gives up on a part
// that the scheduler has discarded.
func (p *simPeer) play() {
	if p.now < p.playAt {
		return
	}
	if p.buffer[p.playhead/64]>>(p.playhead%64)&1 == 0 {
		p.playAt += TickInterval
		p.stalled += TickInterval
		if p.now > time.Duration(p.playhead+1)*partDuration+retentionPeriod {
			p.playhead = int((p.now - PlayoutDelay) / partDuration)
		}
		return
	}
	p.playedBytes += int64(len(p.parts[p.playhead])) * scale
	p.latencies = append(p.latencies, p.playAt-time.Duration(p.playhead)*partDuration)
	p.playhead++
	p.playAt += partDuration
}

func (p *simPeer) later(d time.Duration, run func()) { p.events.push(event{p.now + d, p, run}) }

func (p *simPeer) fromNode(size int, run func()) {
	sent, delay := p.transit(size, p.delay)
	p.nodeBytes += sent
	p.socketFree = max(p.socketFree+1, p.now+delay) // a WebSocket keeps the order
	p.later(p.socketFree-p.now, run)
}

func (p *simPeer) Connect(id wire.PeerID) {
	p.nodeBytes += sdpSize + 3*packetHeader
	if other := p.peers[id-1]; !other.gone && p.behavior != firewalled && other.behavior != firewalled {
		p.later(12*(p.delay+other.delay), func() { p.scheduler.Opened(id) }) // SDP, ICE, DTLS, SCTP
	}
}

func (p *simPeer) Disconnect(wire.PeerID) {}

func (p *simPeer) Send(to wire.PeerID, frame []byte) {
	other, size, copies := p.peers[to-1], len(frame), 1
	if f, _ := wire.ParseFrame(frame); f.Kind == wire.Data {
		size = f.Size * scale
		switch p.behavior {
		case lying:
			frame[len(frame)-1]++
		case stalling:
			return
		case flooding:
			copies = 2 * maxWastedFrames
		}
	}
	sent, delay := p.transit(size, p.delay+other.delay)
	p.uplinkFree = max(p.uplinkFree, p.now) + time.Duration(sent*8*int64(time.Second)/p.uplink)
	other.later(p.uplinkFree-p.now+delay, func() {
		for range copies {
			other.scheduler.Receive(p.now, p.id, frame)
		}
	})
}

func (p *simPeer) Fetch(part wire.Part) {
	data := p.parts[part.Seq]
	if p.relay != nil { // the part is on its way already
		arrival := time.Duration(part.Seq+1)*partDuration + p.pathDelay(p.relay, len(data)*scale)
		p.later(max(0, arrival-p.now), func() { p.scheduler.Fetched(p.now, part.Seq, data) })
		return
	}
	if p.nodeUplink > 0 {
		p.later(p.delay, func() {
			p.rations.Add(ration.Request{
				Peer:     p.id,
				Seq:      part.Seq,
				Size:     len(data) * scale,
				Audience: p.planner.Audience(p.id, int(part.Seq%wire.Trees)),
				Deadline: time.Duration(part.Seq+1)*partDuration + 3*time.Second,
			})
			p.serveRations()
		})
		return
	}
	sent, delay := p.transit(len(data)*scale+httpHeader, p.delay)
	p.nodeBytes += sent
	p.later(3*p.delay+delay, func() { p.scheduler.Fetched(p.now, part.Seq, data) })
}

func (n *network) serveRations() {
	served, _ := n.rations.Take(n.now, n.nodeUplink)
	for _, r := range served {
		p := n.peers[r.Peer-1]
		p.fromNode(r.Size, func() { p.scheduler.Fetched(n.now, r.Seq, n.parts[r.Seq]) })
	}
}

func (p *simPeer) Deliver(part wire.Part, data []byte, _ wire.PeerID) {
	p.buffer[part.Seq/64] |= 1 << (part.Seq % 64)
	if !bytes.Equal(data, p.parts[part.Seq]) {
		p.corrupt++
	}
}

func (p *simPeer) Request(r wire.Request) {
	p.nodeBytes += packetHeader
	p.after(p.delay, func() {
		if r.Report != nil {
			if p.behavior == lying || p.behavior == stalling {
				r.Report.Slots = wire.MaxSlots
			}
			p.planner.Report(p.id, *r.Report)
		} else if p.planner.Drop(p.now, p.id, r.Drop.Peer) {
			p.drops[r.Drop.Reason]++
		}
	})
}
