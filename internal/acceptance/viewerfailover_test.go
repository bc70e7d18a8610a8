//go:build linux

//shoal:test playback delivery

package acceptance

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"shoal/internal/network/nodes"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// stallMeter records the longest time without a new frame or, for radio, without progress.
const stallMeter = `{
	const video = document.querySelector('video');
	window.meter = { longest: 0, last: performance.now(), smoothSince: performance.now() };
	const progress = () => {
		const now = performance.now();
		meter.longest = Math.max(meter.longest, now - meter.last);
		if (now - meter.last > 500) meter.smoothSince = now;
		meter.last = now;
	};
	const frame = () => { progress(); video.requestVideoFrameCallback(frame); };
	let time = video.currentTime;
	if (video.videoWidth > 0) frame();
	else setInterval(() => { if (video.currentTime > time) progress(); time = video.currentTime; }, 50);
}`

// failoverCase is a viewer who opens a page at the last node of a cluster without cluster.url.
type failoverCase struct {
	name      string
	query     string // of the page
	transport string // as the statistics panel names it
	privacy   int
	radio     bool
	replay    bool
	mesh      bool
	// remote makes the cluster assign the viewer another node than the page's.
	remote bool
	// ingest is set if the encoder's node fails, and spare if the viewer's does not.
	ingest, spare bool
	kill          bool // the node's connections are reset; otherwise it fails silently
	// thenWithoutHLS continues with checkFailoverWithoutHLS, whose nodes must push only over WebSocket.
	thenWithoutHLS bool
}

// TestViewerFailover stops nodes under a player. Only the first case runs in CI.
func TestViewerFailover(t *testing.T) {
	parallelHeavy(t, 35*time.Second)
	cases := []failoverCase{
		{name: "password", query: "?transport=hls", transport: "HLS", privacy: 5, thenWithoutHLS: true},
		{name: "websocket", query: "?transport=websocket", transport: "WebSocket"},
		{name: "webtransport", query: "?transport=webtransport", transport: "WebTransport", remote: true},
		{name: "whep", query: "?transport=whep", transport: "WebRTC", remote: true},
		{name: "private", query: "?transport=hls", transport: "HLS", privacy: 3, remote: true},
		{name: "radio", radio: true},
		{name: "native", query: "?transport=native"},
		{name: "replay", query: "?transport=hls", replay: true},
		{name: "mesh", transport: "P2P", mesh: true},
		{name: "ingest", query: "?transport=hls", transport: "HLS", ingest: true},
		{name: "ingest-only", query: "?transport=hls", transport: "HLS", ingest: true, spare: true},
		{name: "ingest-websocket", query: "?transport=websocket", transport: "WebSocket", ingest: true},
		{name: "killed", query: "?transport=websocket", transport: "WebSocket", kill: true},
	}
	if !testenv.Bench() && !testenv.Soak() {
		cases = cases[:1]
	}
	b := browser.Start(t, peerFlags...)
	for _, tt := range cases {
		t.Run(tt.name, func(t *testing.T) {
			c := &cluster{t: t}
			for i := range 3 {
				args := []string{
					"--cluster.name", fmt.Sprint("n", i), "--moq.max-connections", "50", "--recordings.copies", "3",
					"--ingest.max-bit-rate", "100000000", "--icecast", "127.0.0.1:0",
				}
				if !tt.thenWithoutHLS {
					args = append(args, "--webtransport", "127.0.0.1:0", "--webrtc", "127.0.0.1:0")
				}
				c.nodes = append(c.nodes, node.Start(t, node.Options{Args: args}))
				c.data = append(c.data, c.nodes[i].Data)
			}
			c.joinAll()
			// The leader becomes the last node, so that most failures also cause an election.
			slices.Reverse(c.nodes)
			slices.Reverse(c.data)
			p := b.Open(t, smallWindow)
			tt.run(t, c, p)
			if tt.thenWithoutHLS {
				p.Goto("about:blank")
				checkFailoverWithoutHLS(t, c, b.Open(t, smallWindow))
			}
		})
	}
}

func (tt failoverCase) run(t *testing.T, c *cluster, p *browser.Page) {
	const (
		retryDelay = time.Second
		survivor   = 0
		home       = 2
	)
	c.awaitServers()
	used, source, limit := home, survivor, 2*time.Second
	if tt.remote {
		used = 1
	}
	victim := used
	if tt.ingest {
		if tt.spare {
			victim = 1
		}
		source, limit = victim, 5*time.Second+retryDelay
	}

	h := logInAsRoot(t, c.nodes[survivor])
	settings := map[string]any{"privacy": max(1, tt.privacy)}
	if tt.privacy == 5 {
		settings["videoPasswords"] = []string{"open sesame"}
	}
	v, in := h.createLive(tt.name, settings)
	if tt.mesh {
		h.enableSharing()
	}
	c.awaitConverged()
	media := clip(t, "25 small")
	publish := func(i int) {
		runPublisher(t, &encoder.Publisher{URL: c.nodes[i].Server() + "/" + in.Key, Source: media.Loop()})
	}
	if tt.replay {
		path, err := clipFile(t, media)
		assert.NoError(t, err)
		h.awaitEncoderExit(runProgram(t, "ffmpeg", "-v error -readrate 12 -stream_loop 7 -i", path, "-c", "copy", "-f", "flv", c.nodes[source].Server()+"/"+in.Key))
		h.awaitVideo(v.UUID, "a replay", isReplay)
		c.await(c.within(30*time.Second), "all nodes store the replay", func() error {
			if !c.hasReplay(1) || !c.hasReplay(home) {
				return errors.New("not yet")
			}
			return nil
		})
	} else if tt.radio {
		sendTone(t, c.nodes[source], in.Key, 400, "-b:a 128k -f mp3")
	} else {
		publish(source)
	}
	c.crowdAllBut(used)
	if tt.mesh {
		ignoreSwarms(p)
	}

	tt.open(p, c.nodes[home], v.UUID)
	playing := playsAnything
	if tt.transport != "" {
		playing = playsOver(tt.transport)
	}
	p.Wait(waitTimeout, playing)
	if testenv.Bench() {
		c.awaitViewer(p, used)
	} else {
		c.awaitViewer(p, 0, 1, 2) // on a busy machine, the player may leave a node that is only slow
	}

	startMeter(p, !tt.replay)
	if testenv.Bench() {
		logPlayer(t, p)
	}
	if tt.kill {
		c.kill(victim)
	} else {
		c.nodes[victim].Signal(syscall.SIGSTOP)
		defer c.nodes[victim].Signal(syscall.SIGCONT)
	}
	if tt.replay {
		p.Do(`document.querySelector('video').currentTime = 90`) // beyond the buffer
	}
	if tt.ingest {
		time.Sleep(retryDelay)
		publish(survivor)
	}
	if !tt.spare {
		c.awaitViewer(p, survivor, 1+home-victim)
	}
	checkStall(t, p, limit)
	if testenv.Bench() && !browser.Eval[bool](p, "!!"+playing) {
		t.Errorf("the player has left %s", tt.transport)
	}

	// The page learns of the end although its own node may be gone.
	if !tt.replay {
		c.await(c.within(20*time.Second), "the stream ends", func() error {
			return h.Call(waitContext(t), http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/end", nil, nil)
		})
		p.Wait(waitTimeout, `document.querySelector('.player:is([data-phase=ended], [data-phase=offered])')`)
	}
}

// checkFailoverWithoutHLS stops the page's node before the player has downloaded hls.js. The tab's
// cache must be empty.
func checkFailoverWithoutHLS(t *testing.T, c *cluster, p *browser.Page) {
	c.awaitServers()
	c.awaitConverged() // a node may just have resumed
	h, home := logInAsRoot(t, c.nodes[0]), c.nodes[2]
	v, in := h.createLive("stage", nil)
	c.awaitConverged()
	runPublisher(t, &encoder.Publisher{URL: c.nodes[0].Server() + "/" + in.Key, Source: clip(t, "25 small").Loop()})
	h.awaitPlayable(v.UUID)

	// The download is due as late as possible, and there is no native HLS, as in Firefox.
	p.AddInitScript(`{
		const random = Math.random;
		Math.random = () => 0.99 + random() / 100;
		HTMLMediaElement.prototype.canPlayType = () => '';
	}`)
	openOver(t, p, home.URL("/w/"+v.UUID), "WebSocket")
	home.Signal(syscall.SIGSTOP)
	defer home.Signal(syscall.SIGCONT)
	awaitFrames(p, 4*paintedFrameRate) // more than the buffer holds

	// Once WebSockets fail too, only a page from another node can play.
	p.Do(`window.WebSocket = function () { throw new Error('blocked') }`)
	p.Press("a")
	p.Wait(waitTimeout, fmt.Sprintf(`location.host !== %q && %s`, home.HTTP, playsAnything))
}

// TestViewerFailoverOnLAN has nodes with the default listeners, and unplugs the one that served the page.
func TestViewerFailoverOnLAN(t *testing.T) {
	if !testenv.Bench() {
		testenv.SoakOnly(t)
	}
	c := newEthernetCluster(t, 3, node.Options{Lives: []string{"stage"}, Args: []string{"--moq.max-connections", "50"}})
	c.encodeInLoop("flv", "rtmp://"+c.hosts[0].Addr.String()+"/live/"+c.keys["stage"])
	c.crowdAllBut(2)
	p := browser.StartInNamespace(t, c.client.Namespace(), "no-proxy-server").Open(t, smallWindow)
	p.Goto(c.url(2, "/w/"+c.id("stage")))
	p.Wait(waitTimeout, playsAnything)
	c.awaitViewer(p, 2)
	startMeter(p, true)
	c.powerOff(2)
	c.awaitViewer(p, 0, 1)
	checkStall(t, p, 2*time.Second)
}

// awaitViewer waits until one of some nodes counts a viewer besides its crowd.
func (c *cluster) awaitViewer(p *browser.Page, among ...int) {
	c.t.Helper()
	c.await(c.within(20*time.Second), "the viewer is counted", func() error {
		for _, i := range among {
			if n, err := c.nodes[i].Metric(waitContext(c.t), "shoal_audience_viewers"); err == nil && int(n)%crowd == 1 {
				return nil
			}
		}
		return fmt.Errorf("not on nodes %v: %q", among, p.Errors())
	})
}

// awaitPlayback waits for a condition and for playback, which in the bench suite must be smooth.
func awaitPlayback(p *browser.Page, condition string) {
	moving := `performance.now() - meter.last < 1000`
	if testenv.Bench() {
		moving = `performance.now() - meter.last < 500 && performance.now() - meter.smoothSince > 3000`
	}
	p.Wait(waitTimeout, condition+" && "+playsAnything+" && "+moving)
}

// startMeter begins a measurement. With drain, checkStall first waits for the buffer to run out.
func startMeter(p *browser.Page, drain bool) {
	p.Do(stallMeter)
	awaitPlayback(p, "true")
	p.Do(fmt.Sprintf(`{
		const { buffered, currentTime } = document.querySelector('video');
		const ahead = %t && buffered.length > 0 ? buffered.end(buffered.length - 1) - currentTime : 0;
		meter.longest = 0;
		meter.drainedAt = performance.now() + 1000 * ahead;
	}`, drain))
}

func checkStall(t *testing.T, p *browser.Page, limit time.Duration) {
	t.Helper()
	awaitPlayback(p, `performance.now() - meter.drainedAt > 4000`)
	stall := time.Duration(browser.Eval[float64](p, `meter.longest`) * float64(time.Millisecond))
	testenv.Within(t, "the longest stall", ms(stall), limit)
	for _, warnings := range p.Errors() {
		if strings.Contains(warnings, "Content Security Policy") || strings.Contains(warnings, "CORS") {
			t.Error(warnings)
		}
	}
}

func (tt failoverCase) open(p *browser.Page, n *node.Node, uuid string) {
	if tt.radio { // Safari's vendor string makes the player use /listen
		p.AddInitScript(`Object.defineProperty(navigator, 'vendor', {value: 'Apple Computer, Inc.'})`)
	}
	if tt.privacy == 3 {
		p.Goto(n.URL("/login"))
		p.Wait(waitTimeout, `document.querySelector('#login-form button')`)
		p.Click("#username")
		p.Press("root")
		p.Click("#password")
		p.Press(node.RootPassword + "\r")
		p.Wait(waitTimeout, `location.pathname !== '/login'`)
	}
	p.Goto(n.URL("/w/" + uuid + tt.query))
	if tt.privacy == 5 {
		p.Wait(waitTimeout, `document.querySelector('#gate-password')`)
		p.Click("#gate-password")
		p.Press("open sesame\r")
	}
}

// crowd is the number of simulated viewers on a crowded node.
const crowd = 10

// ignoreSwarms has a page assigned to a node like one that does not share, so that crowdAllBut applies.
func ignoreSwarms(p *browser.Page) {
	p.AddInitScript(`{
		const plain = window.fetch;
		window.fetch = (url, init) => plain(typeof url === 'string' ? url.replace('sharing=true', 'sharing=false') : url, init);
	}`)
}

// crowdAllBut keeps viewers on all nodes but one until the test ends, so that a new viewer is
// assigned that one. It returns once all nodes know this.
func (c *cluster) crowdAllBut(spared int) {
	t := c.t
	v, _ := logInAsRoot(t, c.nodes[0]).createLive("crowd", nil)
	c.awaitConverged()
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	t.Cleanup(func() { cancel(); wg.Wait() })
	for i, n := range c.nodes {
		if i == spared {
			continue
		}
		wg.Go(func() {
			for ctx.Err() == nil {
				for viewer := range crowd {
					_ = sendHeartbeat(ctx, n, v.UUID, viewer) // the node may be stopped
				}
				select {
				case <-ctx.Done():
				case <-time.After(2 * time.Second):
				}
			}
		})
	}
	c.await(c.within(30*time.Second), "only the crowds are counted", func() error {
		for i, n := range c.nodes {
			want := crowd
			if i == spared {
				want = 0
			}
			if got, err := n.Metric(ctx, "shoal_audience_viewers"); err != nil || int(got) != want {
				return fmt.Errorf("n%d has %v viewers (%w)", i, got, err)
			}
		}
		return nil
	})
	time.Sleep(3 * nodes.SampleInterval) // nodes report to each other at this interval
}
