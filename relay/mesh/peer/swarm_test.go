//go:build linux

//shoal:test delivery

package peer

import (
	"bytes"
	"context"
	"math/rand/v2"
	"net"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/time/rate"

	"shoal/internal/simulate/encoder"
	"shoal/internal/simulate/stamp"
	"shoal/internal/testkit/assert"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/testenv"
	"shoal/relay/mesh/scheduler"
	"shoal/relay/mesh/wire"
)

// TestSwarm measures a swarm for a minute. Each peer has its own network namespace with a 40 ms
// round trip, 1% loss and a limited uplink. A fifth cannot upload, and five are replaced. The
// node's traffic is counted in IP bytes.
func TestSwarm(t *testing.T) {
	if !testenv.Bench() && !testenv.Soak() {
		t.Skip("runs in make bench and make soak; TestRelayNode is the short form")
	}
	// This process runs all peers and the network between them, which takes about a core for 50
	// peers. The soak suite shares the CPU with other tests. A starved network delays and drops
	// packets until the node disconnects peers as idle.
	peers := 15
	if testenv.Bench() {
		peers = 50
	}
	const replaced = 5
	seed := testenv.Seed(t, 1)
	network := testnet.New(t, seed)
	server, hosts := network.Host(t, "node"), make([]*testnet.Host, peers+replaced)
	for i := range hosts {
		hosts[i] = network.Host(t, "peer")
	}
	network.All(testnet.Rule{Delay: 20 * time.Millisecond, Loss: 0.01})
	nodeBytes := func() (total int64) {
		for _, h := range hosts {
			total += network.Traffic(server, h).Bytes
		}
		return total
	}
	n := sharingNode(t, "stage")
	publish(t, n, "stage", swarmClip(t))
	l, err := server.Listen(80)
	assert.NoError(t, err)
	testnet.Forward(t, l, n.HTTP)

	var players []*player
	join := func() {
		i, p := len(players), &player{parts: map[uint32]arrival{}}
		conn, err := hosts[i].ListenUDP(0)
		assert.NoError(t, err)
		o := Options{
			Playlist: strings.Replace(n.HLS("stage", "main.m3u8"), n.HTTP, server.Addr.String(), 1),
			Upload:   i%5 != 4, OnPart: p.receive, Dial: hosts[i].Dial,
			WebRTC: onSocket(t, newUplink(t, conn, []int{1e6, 2e6, 5e6, 10e6}[i%4])),
		}
		p.leave = background(t, func(ctx context.Context) error { return Run(ctx, o) })
		players = append(players, p)
	}
	for range peers {
		join()
		time.Sleep(300 * time.Millisecond)
	}
	time.Sleep(15 * time.Second)
	m, before := measurement{from: time.Now()}, nodeBytes()
	for _, i := range rand.New(rand.NewPCG(seed, 0)).Perm(peers)[:replaced] {
		players[i].left = time.Now()
		players[i].leave()
		join()
		time.Sleep(time.Minute / replaced)
	}
	sent, end := nodeBytes()-before, time.Now()
	for _, p := range players {
		if p.leave(); p.left.IsZero() {
			p.left = end
		}
		if len(p.parts) == 0 {
			t.Fatal("a peer received nothing")
		}
		m.replay(p)
	}

	slices.Sort(m.latencies)
	seconds := end.Sub(m.from).Seconds() * float64(peers)
	offload, stalled := 100*(1-float64(sent)/float64(m.bytes)), 100*m.stalled.Seconds()/seconds
	t.Logf("%d peers at %.0f kbit/s: offload %.1f%%, stalled %.2f%%", peers, float64(m.bytes)*8/1000/seconds, offload, stalled)
	testenv.Within(t, "latency (95th percentile)", m.latencies[len(m.latencies)*95/100], 3*time.Second)
	if !slices.ContainsFunc(players, func(p *player) bool { return p.usedPeer }) {
		t.Error("no part came from a peer")
	}
	// Peers that are short of CPU stop uploading, so offload is enforced only on an idle machine.
	if testenv.Bench() && (offload < 90 || stalled >= 0.5) {
		t.Error("want offload >= 90% and stalled < 0.5%")
	}
}

func swarmClip(t *testing.T) *encoder.Clip {
	flv, err := exec.Command(testenv.Program(t, "ffmpeg"), strings.Fields("-v error -f lavfi -i testsrc2=size=320x180:rate=25 -t 10 "+
		"-c:v libx264 -preset ultrafast -tune zerolatency -b:v 400k -maxrate 400k -bufsize 400k -g 50 -f flv -")...).Output()
	assert.NoError(t, err)
	clip, err := encoder.LoadFLV(bytes.NewReader(flv))
	assert.NoError(t, err)
	return clip
}

type arrival struct {
	sent, at time.Time // sent is when the encoder sent the first frame
	size     int
}

type player struct {
	parts    map[uint32]arrival
	first    uint32
	leave    func()
	left     time.Time
	usedPeer bool // a part came from another peer
}

func (p *player) receive(part wire.Part, data []byte, from wire.PeerID) {
	p.usedPeer = p.usedPeer || from != 0
	if len(p.parts) == 0 {
		p.first = part.Seq
	}
	a := arrival{at: time.Now(), size: len(data)}
	stamp.Scan(data, func(_ int, m stamp.Mark) {
		if a.sent.IsZero() {
			a.sent = m.Sent
		}
	})
	p.parts[part.Seq] = a
}

type measurement struct {
	from      time.Time
	bytes     int64
	stalled   time.Duration
	latencies []time.Duration
}

// replay models playback from a peer's arrival times. Like the browser, the player waits for a late
// part and then plays 10% faster until it is back at its target. A lost part counts as a stall.
func (m *measurement) replay(p *player) {
	const partDuration = 200 * time.Millisecond
	var behind time.Duration
	due := p.parts[p.first].sent.Add(partDuration + scheduler.PlayoutDelay)
	for seq := p.first; due.Before(p.left); seq, due = seq+1, due.Add(partDuration) {
		switch a, arrived := p.parts[seq]; {
		case due.Before(m.from):
		case !arrived:
			m.stalled += partDuration
		default:
			wait := max(0, a.at.Sub(due)-behind)
			m.bytes += int64(a.size)
			m.stalled += wait
			m.latencies = append(m.latencies, due.Sub(a.sent)+behind+wait)
			behind = max(0, behind+wait-partDuration/11)
		}
	}
}

// uplink limits what a socket sends to all destinations together, with a 200 ms drop-tail queue.
type uplink struct {
	net.PacketConn
	queue chan datagram
}

type datagram struct {
	data []byte
	to   net.Addr
}

func newUplink(t *testing.T, conn net.PacketConn, bitrate int) *uplink {
	u := &uplink{conn, make(chan datagram, bitrate/8/1200/5)}
	background(t, func(ctx context.Context) error {
		const headers, burst = 28, 3000
		limit := rate.NewLimiter(rate.Limit(bitrate/8), burst)
		for {
			select {
			case d := <-u.queue:
				if limit.WaitN(ctx, len(d.data)+headers) == nil {
					_, _ = conn.WriteTo(d.data, d.to)
				}
			case <-ctx.Done():
				return nil
			}
		}
	})
	return u
}

func (u *uplink) WriteTo(b []byte, to net.Addr) (int, error) {
	select {
	case u.queue <- datagram{slices.Clone(b), to}:
	default:
	}
	return len(b), nil
}
