//go:build linux

package acceptance

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"path"
	"testing"
	"time"

	"shoal/internal/live/capacity"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/moqclient"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

const (
	countPeerConnections = `window.peerConnections = 0;
window.RTCPeerConnection = class extends RTCPeerConnection {
	createDataChannel(...args) { peerConnections++; return super.createDataChannel(...args); }
}`
	questionText = `document.querySelector(".share-question [role=status]").textContent`
	hasJoined    = `peerConnections > 0 && performance.getEntriesByType("resource").some((r) => /master.m3u8\?(share|resume)=1/.test(r.name))`
	isPlayingNow = `document.querySelector(".player[data-phase=playing]")`
)

// settlingTime is how long viewers must watch to count as having played well.
const settlingTime = 7 * time.Second

// fillingLine is a new site whose viewers are behind NATs on the Internet.
type fillingLine struct {
	*site
	network *testnet.Network
	server  *testnet.Host
	stream  string
}

func newFillingLine(t *testing.T) *fillingLine {
	l := newEmptyLine(t)
	v, ingest := l.createLive("Assembly", nil)
	publishFrom(t, l.server, ingest.address(), clip(t, "25 small"))
	l.awaitStream(v.UUID)
	return l
}

func (l *fillingLine) awaitStream(uuid string) {
	l.stream = uuid
	l.waitFor("the stream has a bit rate", func() bool { return l.status(l.server, l.stream).Bitrate > 0 })
}

func newEmptyLine(t *testing.T) *fillingLine {
	l := &fillingLine{network: testnet.NewInternet(t, 1)}
	l.server = l.network.Host(t, "node")
	at := l.server.Addr.String() + ":0"
	o := node.Options{Binary: node.Binary(t), HTTP: l.server.HTTP(), Args: []string{"--http", at, "--webrtc", at}}
	var n *node.Node
	assert.NoError(t, l.server.Do(func() { n = node.Start(t, o) }))
	l.site = logInAsRoot(t, n)
	return l
}

func (l *fillingLine) newHome() *testnet.Host {
	home := l.network.NAT(l.T, "home")
	l.network.SetBetween(home, l.server, testnet.Rule{Delay: 10 * time.Millisecond})
	return home
}

// lineOffer is the part of a stream's status that concerns sharing.
type lineOffer struct {
	Bitrate int
	Full    bool
	Line    string
	Mesh    *struct{ Ask bool }
}

// status returns what a guest on a host is told about a stream.
func (l *fillingLine) status(from *testnet.Host, stream string) (live lineOffer) {
	body, err := getBody(from.HTTP(), l.node.URL("/api/v1/shoal/lives/"+stream))
	assert.NoError(l.T, err)
	assert.NoError(l.T, json.Unmarshal([]byte(body), &live))
	return live
}

func (l *fillingLine) line() capacity.LineStatus {
	var report capacity.Report
	l.mustCall(http.MethodGet, "/api/v1/shoal/capacity", nil, &report)
	return report.Line
}

// push adds a viewer who never shares. It returns nil if the viewer is refused.
func (l *fillingLine) push(from *testnet.Host) (c *moqclient.Client) {
	var err error
	assert.NoError(l.T, from.Do(func() { c, err = moqclient.Dial(waitContext(l.T), "ws://"+l.node.HTTP+"/moq/"+l.stream) }))
	if refusal, ok := errors.AsType[*moqclient.StatusError](err); ok && refusal.Status == http.StatusServiceUnavailable {
		return nil
	}
	assert.NoError(l.T, err)
	l.Cleanup(c.Close)
	l.waitFor("the catalog arrives", func() bool { return len(c.Tracks("video")) > 0 })
	for _, kind := range []string{"video", "audio"} {
		for track := range c.Tracks(kind) {
			c.Subscribe(track)
		}
	}
	return c
}

// fillAtSpeed enters a speed that has no room for another viewer, and has a newcomer refused. The
// refusal marks the line as filling, which the present viewers alone would not.
func (l *fillingLine) fillAtSpeed(home *testnet.Host, speed int64) {
	l.mustCall(http.MethodPut, "/api/v1/shoal/settings/uplink", capacity.Uplink{BitRate: speed, InternetOnly: true}, nil)
	l.waitFor("the entered speed applies", func() bool { return l.line().Speed == speed })
	l.waitFor("a newcomer is refused", func() bool {
		c := l.push(home)
		if c != nil {
			c.Close()
		}
		return c == nil
	})
}

func (l *fillingLine) watch(b *browser.Browser) adminTab {
	p := adminTab{b.Open(l.T, smallWindow), l.T}
	p.AddInitScript(countPeerConnections)
	p.Goto(l.node.URL("/w/" + l.stream))
	return p
}

// TestFillingLine lets viewers fill the line of a site with default settings.
func TestFillingLine(t *testing.T) {
	parallelHeavy(t, 45*time.Second)
	l := newFillingLine(t)
	home := l.newHome()
	b := browser.StartInNamespace(t, home.Namespace(), "no-proxy-server", browser.WithoutMDNS)
	first := l.watch(b)
	first.Wait(waitTimeout, isPlayingNow)
	bitRate := int64(l.status(home, l.stream).Bitrate)
	if live := l.status(home, l.stream); live.Mesh != nil || live.Line != "" {
		t.Fatalf("sharing is offered on an empty line: %+v", live.Mesh)
	}

	studio := adminTab{browser.StartInNamespace(t, l.server.Namespace(), "no-proxy-server").Open(t, laptopWindow), t}
	studio.Goto(l.node.URL("/login"))
	studio.logIn()
	studio.Goto(l.node.URL("/studio/" + l.stream))

	var homes []*testnet.Host
	for range 6 {
		homes = append(homes, l.newHome())
	}
	var others []*moqclient.Client
	for i, from := range homes {
		if i == 3 {
			// The limit comes only now. Under it, the burst after a busy moment of the host would
			// take seconds to drain, and the first viewers would not have played well.
			l.sleep(settlingTime)
			l.network.LimitUplink(l.server, 5*bitRate)
		}
		if c := l.push(from); c != nil {
			others = append(others, c)
		}
	}
	filledAt := time.Now()
	l.waitFor("the line is filling", func() bool { return l.line().Filling })
	t.Logf("after %v with %d viewers of %d bit/s: %+v", time.Since(filledAt), 1+len(others), bitRate, l.line())

	const measuredLimit = `#limit-list [data-kind=measured]`
	studio.awaitText(measuredLimit, "slowed down")
	studio.Click(measuredLimit + " button")
	studio.awaitText(measuredLimit, "Lifted until the broadcast ends")
	studio.checkLayout("studio-measured-line") // only now, because a measured speed expires meanwhile
	l.waitFor("nobody is slowed", func() bool { return l.line().Slowed == 0 })
	if live := l.status(home, l.stream); live.Full {
		t.Error("the line refuses viewers after it was lifted")
	}

	// From here on, an entered speed keeps the line exactly full: two copies, and less than one for push.
	for _, c := range others[1:] {
		c.Close()
	}
	l.network.LimitUplink(l.server, 0)
	l.fillAtSpeed(home, bitRate*27/10)
	first.Wait(waitTimeout, questionText+`.includes("will see your IP address") && document.querySelector("#share-decline").checkVisibility()`)
	first.checkLayout("share-question")

	if live := l.status(l.server, l.stream); live.Mesh != nil || live.Full || l.push(l.server) == nil {
		t.Errorf("a local viewer is asked or refused: %+v", live)
	}
	unlisted, _ := l.createLive("Rehearsal", map[string]any{"privacy": 2})
	if live := l.status(home, unlisted.UUID); live.Mesh != nil || live.Line != "" {
		t.Errorf("the viewers of an unlisted stream are asked: %+v", live)
	}

	second := l.watch(b)
	second.Wait(waitTimeout, questionText+`.includes("The server is full") && !document.querySelector("#share-decline").checkVisibility()`)
	second.checkLayout("share-or-wait")
	for _, p := range []adminTab{first, second} {
		p.Wait(waitTimeout, `peerConnections === 0`)
	}

	first.Do(`document.querySelector("#share-agree").focus()`)
	first.Press(" ")
	first.Wait(waitTimeout, questionText+` === "" && document.activeElement.closest(".controls")`)
	second.Click("#share-agree")
	for _, p := range []adminTab{first, second} {
		p.Emulate(smallWindow)
		p.Wait(waitTimeout, hasJoined)
		awaitSharing(p.Page, true)
	}

	l.waitFor("one page feeds the other", func() bool {
		var use struct{ Saved int64 }
		l.mustCall(http.MethodGet, "/api/v1/shoal/studio/"+l.stream+"/line-use", nil, &use)
		return use.Saved > 0
	})

	studio.Wait(waitTimeout, `/Sharing saves \d.*2 taking part/.test(document.querySelector("#line-saved")?.textContent)`)
	studio.awaitText("#line-advice", "is asked to share")
	studio.checkLayout("studio-line")
	if !testenv.Soak() {
		return
	}

	studio.Goto("about:blank")
	second.Goto("about:blank")
	first.Wait(time.Minute, playsOver("WebSocket")+" || "+playsOver("WebRTC")) // it has no peer any more
}

// TestListenersShareWithoutHLS lets two listeners share a station's line, which is too slow for hls.js.
func TestListenersShareWithoutHLS(t *testing.T) {
	parallel(t, 40*time.Second)
	l := newEmptyLine(t)
	l.awaitStream(path.Base(l.startStation()))
	home := l.newHome()
	b := browser.StartInNamespace(t, home.Namespace(), "no-proxy-server", browser.WithoutMDNS)
	first := l.watch(b)
	first.Wait(waitTimeout, isPlayingNow)
	l.fillAtSpeed(home, 2*int64(l.status(home, l.stream).Bitrate))

	// The newcomer is on another site, in a sandboxed frame.
	tab := b.Open(t, wordPressWindow)
	tab.AddInitScript(countPeerConnections)
	second := adminTab{pasteIntoWordPress(tab, l.node.URL("/w/"+l.stream)), t}
	second.Wait(waitTimeout, questionText+`.includes("The server is full") && peerConnections === 0`)
	keepScreenshot(t, "wordpress-full.png", tab)
	for _, p := range []adminTab{first, second} {
		p.Wait(waitTimeout, `document.querySelector("#share-agree")?.checkVisibility()`)
		p.Click("#share-agree")
	}
	for _, p := range []adminTab{first, second} {
		p.Wait(waitTimeout, hasJoined+" && "+isPlayingNow)
		awaitSharing(p.Page, true)
		awaitProgress(p.Page, 3)
		if browser.Eval[bool](p.Page, `performance.getEntriesByType("resource").some((r) => r.decodedBodySize > 300e3 || /\.mp4/.test(r.name) && !r.name.includes("/assets/"))`) {
			t.Error("a listener has loaded hls.js, or media over HTTP")
		}
	}

	// Guests' pages get a tenth of this line, at which these requests would take minutes.
	const largestScript = `performance.getEntriesByType("resource").filter((r) => r.name.endsWith(".js"))
		.sort((a, b) => b.encodedBodySize - a.encodedBodySize)[0].name`
	script, ctx := browser.Eval[string](first.Page, largestScript), waitContext(t)
	for range 40 {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, script, nil)
		assert.NoError(t, err)
		req.Header.Set("Authorization", "Bearer "+l.Token())
		res, err := home.HTTP().Do(req)
		assert.NoError(t, err)
		_, err = io.Copy(io.Discard, res.Body)
		assert.NoError(t, errors.Join(err, res.Body.Close()))
	}
}
