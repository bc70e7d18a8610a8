//go:build linux

package acceptance

import (
	"fmt"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser/paint"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// venue is a cluster whose first node is behind NAT and ingests the stream "stage". Each of the other
// nodes is public and has a viewer.
type venue struct {
	*netCluster
	viewers map[int]*viewer // by node
}

// newVenue runs a board that publishes the clip, and three public nodes with a viewer each.
func newVenue(t *testing.T, clip *encoder.Clip) *venue {
	network := testnet.New(t, testenv.Seed(t, 1))
	a := &netCluster{&cluster{t: t, ids: map[string]string{}}, network, []*testnet.Host{network.NAT(t, "venue")}}
	a.nodes = []*node.Node{nil}
	for i := range 3 {
		a.hosts = append(a.hosts, network.Host(t, fmt.Sprint("n", i+1)))
		o := node.Options{Args: []string{"--http", ":8080"}}
		if i == 0 {
			o.Lives = []string{"stage"}
		}
		a.nodes = append(a.nodes, a.start(i+1, o))
	}
	a.nodes[0] = a.start(0, node.Options{})
	for _, h := range a.hosts {
		h.UseCUBIC(t)
	}
	network.All(testnet.Rule{Delay: 20 * time.Millisecond}) // links remember their shortest round trip
	founder, ctx := a.nodes[1], a.within(5*time.Minute)
	a.ids["stage"] = founder.ID("stage")
	for _, n := range a.nodes {
		if n != founder {
			n.Join(ctx, founder, "media")
		}
	}
	a.promote(ctx, 1, 2) // so that any public node may fail
	a.await(ctx, "a third node votes too", func() error { return a.checkVoters(3) })
	a.awaitConverged()
	network.All(testnet.Rule{Delay: 20 * time.Millisecond, Loss: 0.01})
	network.LimitUplink(a.hosts[0], 10e6)
	publishFrom(t, a.hosts[0], a.nodes[0].Server()+"/"+founder.Key("stage"), clip)
	v := &venue{a, map[int]*viewer{}}
	for i := 1; i < len(a.nodes); i++ {
		v.viewers[i] = a.watch(i, "stage")
	}
	return v
}

// awaitMedia waits until every viewer has seen a new segment.
func (v *venue) awaitMedia() {
	v.t.Helper()
	for _, viewer := range v.viewers {
		before, _, _ := viewer.progress()
		v.awaitSequence("the viewer gets new media", 10*time.Second, func(top uint64, _ string) bool { return top > before }, viewer)
	}
}

// awaitGateway waits until the venue feeds one node, and the public nodes each other. It returns the
// one with the most followers. Links that connected late can measure slower, and then the tree is a chain.
func (v *venue) awaitGateway() (gateway int) {
	v.t.Helper()
	ctx := v.within(20 * time.Second)
	v.await(ctx, "one node passes the stream on", func() error {
		followers := map[int]float64{}
		for _, i := range v.running() {
			var err error
			if followers[i], err = v.nodes[i].Metric(ctx, "shoal_peer_followers_count"); err != nil {
				return err
			}
		}
		var most, total float64
		for i := range v.viewers {
			if total += followers[i]; followers[i] > most {
				gateway, most = i, followers[i]
			}
		}
		if followers[0] != 1 || int(total) != len(v.viewers)-1 {
			return fmt.Errorf("followers by node: %v", followers)
		}
		return nil
	})
	return gateway
}

// copiesOut measures how many copies of the clip leave the venue, including all other traffic, and
// how many copies of its media the node at index to receives.
func (v *venue) copiesOut(clip *encoder.Clip, to int) (sent, received float64) {
	sample := func() (sent, received float64) {
		received, err := v.nodes[to].Metric(waitContext(v.t), "shoal_peer_received_bytes_total")
		assert.NoError(v.t, err)
		return float64(bytesSent(v.net, v.hosts[:1], v.hosts[1:])), received
	}
	sentBefore, receivedBefore := sample()
	start := time.Now()
	time.Sleep(20 * time.Second)
	sent, received = sample()
	encoded := encodedBytes(clip, time.Since(start))
	return (sent - sentBefore) / encoded, (received - receivedBefore) / encoded
}

// encodedBytes returns how much media an encoder sends while it loops a clip for the given time.
func encodedBytes(clip *encoder.Clip, d time.Duration) float64 {
	size := 0
	for _, frame := range clip.Frames {
		size += len(frame.Data)
	}
	return float64(size) * d.Seconds() / clip.Duration.Seconds()
}

// noisyClip returns a short clip that fills a bit rate, given as for ffmpeg.
func noisyClip(t *testing.T, bitRate string) *encoder.Clip {
	return paint.Clip(t, 4*time.Second, paintedFrameRate, 2*paintedFrameRate, "-vf", "noise=c0s=12:c0f=t", "-b:v", bitRate, "-maxrate", bitRate, "-bufsize", bitRate)
}

//shoal:test delivery
func TestVenueSendsOneCopy(t *testing.T) {
	measure := testenv.Bench() || testenv.Soak()
	parallel(t, 20*time.Second)
	media := clip(t, "25 small")
	if measure {
		media = noisyClip(t, "2M")
	}
	v := newVenue(t, media)
	v.awaitMedia()
	gateway := v.awaitGateway()
	if measure {
		copies, received := v.copiesOut(media, gateway)
		// The margin is for the media that is on its way when the measurement ends.
		if t.Logf("the gateway receives %.2f of the encoded bytes", received); received < 0.95 {
			t.Error("want at least 0.95")
		}
		if t.Logf("the uplink carries %.2f copies", copies); testenv.Bench() && copies > 1.2 {
			t.Error("want at most 1.2")
		}
	}

	delete(v.viewers, gateway)
	for _, viewer := range v.viewers {
		viewer.mu.Lock()
		viewer.stall = 0
		viewer.mu.Unlock()
	}
	v.net.Isolate(v.hosts[gateway])
	v.kill(gateway)
	v.awaitGateway()
	v.awaitMedia()
	for _, viewer := range v.viewers {
		viewer.mu.Lock()
		testenv.Within(t, "repairing the tree", viewer.stall, 2*time.Second)
		viewer.mu.Unlock()
	}
}
