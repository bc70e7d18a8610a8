//go:build linux

//shoal:test playback delivery

package acceptance

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pion/webrtc/v4"

	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/browser/paint"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
	meshpeer "shoal/relay/mesh/peer"
	"shoal/relay/mesh/scheduler"
	"shoal/relay/mesh/wire"
	"shoal/relay/volunteer/link"
)

// relaySite is a node with HTTPS, a host for a relay with an uplink of 20 Mbit/s, and viewers who
// cannot upload, each behind its own NAT. All round trips take 40 ms and lose 1% each way.
type relaySite struct {
	t                 *testing.T
	network           *testnet.Network
	server, relayHost *testnet.Host
	viewers           []*testnet.Host
	node              *node.Node
	sent              *sendTimes
	invitation        string
	pages             []*browser.Page

	minShare     int // percent of its media that each viewer must get from the relay
	shareTimeout time.Duration
}

func newRelaySite(t *testing.T, clip *encoder.Clip, viewers int, relayHost func(*testnet.Network, testing.TB, string) *testnet.Host) *relaySite {
	network := testnet.New(t, testenv.Seed(t, 1))
	s := &relaySite{t: t, network: network, server: network.Host(t, "node"), relayHost: relayHost(network, t, "relay")}
	s.minShare, s.shareTimeout = 30, waitTimeout
	for i := range viewers {
		s.viewers = append(s.viewers, network.NAT(t, fmt.Sprint("viewer", i)))
	}
	network.LimitUplink(s.relayHost, 20e6)
	network.All(testnet.Rule{Delay: 20 * time.Millisecond, Loss: 0.01})
	host := s.server.Addr.String()
	s.node, s.sent = shareFrom(t, s.server, clip, "--cluster.listen", host+":4433", "--https", host+":8443", "--tls.local-ca", "--tls.hosts", host)
	t.Cleanup(func() {
		_, metrics, _ := s.node.Get(context.Background(), s.node.URL("/metrics"))
		t.Logf("dropped links: %s", regexp.MustCompile(`(?m)^shoal_mesh_dropped.*`).FindAll(metrics, -1))
	})
	_, s.invitation = logInAsRoot(t, s.node).inviteRelay("Volunteer")
	return s
}

func (s *relaySite) startRelay() *node.Node {
	return startRelayOn(s.t, s.relayHost, s.invitation, node.Options{Args: []string{"--upload-limit", "15"}})
}

// watch opens the viewers' pages, and waits until the relay feeds all of them.
func (s *relaySite) watch() {
	for _, h := range s.viewers {
		p := browser.StartInNamespace(s.t, h.Namespace(), "no-proxy-server", "ignore-certificate-errors").Open(s.t, smallWindow)
		// The routers have private addresses, so sharing is off until the viewer turns it on.
		p.AddInitScript(`localStorage.setItem('shoal.sharing', 'on'); Object.defineProperty(navigator, 'connection', {value: {type: 'cellular'}})`)
		s.pages = append(s.pages, p)
	}
	for _, p := range s.pages {
		p.Goto(fmt.Sprintf("https://%s:8443/w/stage", s.server.Addr))
		awaitSharing(p, true)
	}
	for _, p := range s.pages {
		p.Click(".more-options")
		p.Click(".control.stats")
		p.Wait(s.shareTimeout, fmt.Sprint(statistic("Received from peers"), " >= ", s.minShare))
		p.Click(".more-options")
		p.Click(".control.stats")
	}
}

// TestMeshRelayBehindNAT measures what six viewers cost the node, and what they cost the relay.
func TestMeshRelayBehindNAT(t *testing.T) {
	s := newRelaySite(t, meshClip(t, 1000), 6, (*testnet.Network).NAT)
	relay := s.startRelay()
	s.watch()
	type sample struct {
		at                 time.Time
		toRelay, toViewers int64
	}
	var samples []sample
	written, err := relay.Written()
	assert.NoError(t, err)
	measureMesh(t, s.pages, s.sent, 75, func() int64 {
		now := sample{time.Now(), s.network.Traffic(s.server, s.relayHost).Bytes, bytesSent(s.network, []*testnet.Host{s.server}, s.viewers)}
		samples = append(samples, now)
		return now.toRelay + now.toViewers
	})
	first, last := samples[0], samples[len(samples)-1]
	bitRate := browser.Eval[float64](s.pages[0], `fetch('/api/v1/shoal/lives/stage').then(r => r.json()).then(live => live.bitrate)`)
	oneCopy := bitRate / 8 * last.at.Sub(first.at).Seconds()
	toRelay := float64(last.toRelay-first.toRelay) / oneCopy
	copies := toRelay + float64(last.toViewers-first.toViewers)/oneCopy
	memory, err := relay.Memory()
	assert.NoError(t, err)
	writtenNow, err := relay.Written()
	assert.NoError(t, err)
	t.Logf("the node sent %.2f copies, %.2f of them to the relay, which uses %.1f MB and wrote %d bytes", copies, toRelay, float64(memory)/1e6, writtenNow-written)
	if testenv.Bench() && copies > 1.5 || memory > 40e6 || writtenNow != written {
		t.Error("want at most 1.5 copies, at most 40 MB and no writes")
	}
}

func TestMeshRelayKilled(t *testing.T) {
	parallelHeavy(t, 40*time.Second)
	var s *relaySite
	if testenv.Soak() || testenv.Bench() {
		s = newRelaySite(t, meshClip(t, 1000), 3, (*testnet.Network).NAT)
	} else {
		// A node uses a relay only once it sends two copies itself.
		s = newRelaySite(t, paint.Clip(t, 4*time.Second, 10, 20), 2, (*testnet.Network).NAT)
		// On a busy machine, many transfers miss their deadline even without loss. These viewers
		// cannot upload, so any share shows that the relay feeds them.
		s.network.All(testnet.Rule{})
		s.minShare, s.shareTimeout = 5, playerTimeout
	}
	relay := s.startRelay()
	s.watch()
	s.checkPlaybackSurvives(relay.Kill)
}

func TestMeshRelayLies(t *testing.T) {
	s := newRelaySite(t, meshClip(t, 1000), 3, (*testnet.Network).Host)
	var lying atomic.Bool
	s.startLiar(&lying)
	s.watch()
	s.checkPlaybackSurvives(func() { lying.Store(true) })
	if n, err := s.node.Metric(waitContext(t), "shoal_mesh_dropped_links_total", "reason", "corrupt"); err != nil || n == 0 {
		t.Errorf("viewers reported %v corrupt links, %v", n, err)
	}
}

// checkPlaybackSurvives checks that all viewers play the right frames, with no long stall, after a fault.
func (s *relaySite) checkPlaybackSurvives(fault func()) {
	for _, p := range s.pages {
		paint.Watch(p)
	}
	awaitProgress(s.pages[0], 2)
	fault()
	awaitProgress(s.pages[0], 10) // the node notices a dead relay after 6 s
	for i, p := range s.pages {
		awaitProgress(p, 1)
		seen, longest := paint.Read(p), time.Duration(0)
		for n := 1; n < len(seen.Frames); n++ {
			longest = max(longest, seen.Frames[n].At.Sub(seen.Frames[n-1].At))
		}
		testenv.Within(s.t, fmt.Sprint("the longest frame of viewer ", i), longest, time.Second)
		if len(seen.Frames) == 0 || seen.Unreadable > 0 || browser.Eval[bool](p, `!!document.querySelector('video').error`) {
			s.t.Errorf("viewer %d showed %d frames and %d wrong ones, or could not decode", i, len(seen.Frames), seen.Unreadable)
		}
	}
}

// corruptingHost inverts the second half of the data frames that it sends, once lying is set.
type corruptingHost struct {
	scheduler.Host
	lying *atomic.Bool
}

func (l corruptingHost) Send(to wire.PeerID, frame []byte) {
	if f, err := wire.ParseFrame(frame); err == nil && f.Kind == wire.Data && l.lying.Load() {
		f.Payload = bytes.Clone(f.Payload)
		for i := len(f.Payload) / 2; i < len(f.Payload); i++ {
			f.Payload[i] ^= 0xff
		}
		frame = f.Encode()
	}
	l.Host.Send(to, frame)
}

// startLiar runs a modified relay inside the test, with its sockets on the relay's host.
func (s *relaySite) startLiar(lying *atomic.Bool) {
	t := s.t
	invitation, err := link.ParseInvitation(s.invitation)
	assert.NoError(t, err)
	control, err := s.relayHost.ListenUDP(0)
	assert.NoError(t, err)
	media, err := s.relayHost.ListenUDP(0)
	assert.NoError(t, err)
	mux := webrtc.NewICEUDPMux(nil, media)
	settings := meshpeer.RelaySettings()
	settings.SetICEUDPMux(mux)
	web := s.relayHost.HTTP()
	o := meshpeer.RelayOptions{
		WebRTC: webrtc.NewAPI(webrtc.WithSettingEngine(settings)), Slots: func() int { return wire.MaxRelaySlots },
		Intercept: func(h scheduler.Host) scheduler.Host { return corruptingHost{h, lying} },
		Fetch: func(_ context.Context, part wire.Part) ([]byte, error) {
			res, err := web.Get(s.node.HLS("stage", part.Name))
			if err != nil {
				return nil, err
			}
			defer res.Body.Close()
			return io.ReadAll(res.Body)
		},
	}
	conn, report, hangUp := dialAsRelay(t, control, invitation, s.node.Cluster, 100e6)
	var running sync.WaitGroup
	t.Cleanup(func() { hangUp(); running.Wait(); _ = mux.Close() })
	running.Go(func() {
		for range retry.Every(conn.Context(), link.ReportInterval) {
			report()
		}
	})
	running.Go(func() {
		for stream, err := conn.Accept(t.Context()); err == nil; stream, err = conn.Accept(t.Context()) {
			_ = meshpeer.RunRelay(t.Context(), withoutSTUN(stream), o)
		}
	})
}

var stunField = regexp.MustCompile(`,"stun":"[^"]*"`)

// withoutSTUN drops a swarm's link.Join, and the STUN server from its first update: pion would contact
// that from a socket of its own, outside the host's namespace.
func withoutSTUN(stream net.Conn) net.Conn {
	lines := bufio.NewReader(stream)
	_, _ = lines.ReadBytes('\n')
	welcome, _ := lines.ReadBytes('\n') // an error shows in the next read
	return replacedReader{stream, io.MultiReader(bytes.NewReader(stunField.ReplaceAll(welcome, nil)), lines)}
}

type replacedReader struct {
	net.Conn
	r io.Reader
}

func (c replacedReader) Read(b []byte) (int, error) { return c.r.Read(b) }
