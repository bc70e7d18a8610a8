//go:build linux

//shoal:test playback

package acceptance

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	benchviewer "shoal/internal/simulate/viewer"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// TestMoQFallback plays the watch page through a firewall that silently drops more and more.
//
//shoal:test delivery
func TestMoQFallback(t *testing.T) {
	if !testenv.Bench() {
		testenv.SoakOnly(t)
	}
	// The page looks for WebTransport on 127.0.0.1, where the firewall listens.
	h := newSite(t, moqOptions("--webtransport", "127.0.0.2:0", "--webrtc", "127.0.0.1:0"))
	runPublisher(t, &encoder.Publisher{URL: h.node.PublishURL("stage"), Source: clip(t, "25 small").Loop()})
	firewall, target := &iceFirewall{}, listenerAddress(t, h.node, "webtransport")
	udp, err := net.ListenPacket("udp", strings.Replace(target, "127.0.0.2", "127.0.0.1", 1))
	assert.NoError(t, err)
	firewall.target.Store(target)
	firewall.running.Go(func() { firewall.forwardUDP(udp) })
	defer firewall.running.Wait()
	defer udp.Close()

	var blockWebSocket atomic.Bool
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: h.node.HTTP})
	proxy.ModifyResponse = func(res *http.Response) error {
		if res.Header.Get("Content-Type") != "application/sdp" {
			return nil
		}
		// WHEP connects, but its first track, the video, never plays.
		defer res.Body.Close()
		answer, err := io.ReadAll(res.Body)
		res.Body = io.NopCloser(bytes.NewReader(bytes.Replace(answer, []byte("a=sendonly"), []byte("a=inactive"), 1)))
		return err
	}
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if blockWebSocket.Load() && strings.HasPrefix(r.URL.Path, "/moq/") {
			<-r.Context().Done()
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)

	p, page := pushBrowser(t).Open(t, smallWindow), front.URL+"/w/stage"
	fallsBack := func(what, to string) {
		t.Helper()
		began := time.Now()
		p.Wait(waitTimeout, playsOver(to)+" || "+playsOver("HLS"))
		testenv.Within(t, what, time.Since(began), fallbackLimit)
		if testenv.Bench() { // a busy machine may skip to HLS
			p.Wait(time.Second, playsOver(to))
		}
	}
	firewall.dropEvery.Store(100)
	openOver(t, p, page+"?transport=webtransport", "WebTransport")
	awaitFrames(p, 3*paintedFrameRate)
	firewall.blockUDP.Store(true)
	fallsBack("UDP blocked during playback", "WebSocket")
	p.Reload()
	fallsBack("UDP blocked", "WebSocket")
	p.Goto(page + "?transport=whep")
	fallsBack("WHEP without video", "WebSocket")
	blockWebSocket.Store(true)
	p.Reload()
	fallsBack("WHEP without video, and WebSocket blocked", "HLS")
}

// TestMoQBusyNode opens an HTTPS page before, while and after a crowd keeps the node busy.
func TestMoQBusyNode(t *testing.T) {
	testenv.SoakOnly(t)
	o := moqOptions("--https", "127.0.0.1:0", "--tls.local-ca", "--tls.hosts", "127.0.0.1", "--webrtc", "127.0.0.1:0",
		"--moq.max-connections", "1000")
	o.Env = []string{"GOMAXPROCS=1"}
	h := newSite(t, o)
	id := h.node.ID("stage")
	runPublisher(t, &encoder.Publisher{URL: h.node.PublishURL("stage"), Source: clip(t, "ladder 360").Loop()})
	h.awaitPlayable(id)
	p := browser.Start(t, browser.WithoutMDNS, "no-proxy-server", "ignore-certificate-errors").Open(t, smallWindow)
	page := "https://" + listenerAddress(t, h.node, "https") + "/w/stage?transport=webtransport"
	openOver(t, p, page, "WebTransport")

	offered := func() bool {
		var live struct {
			MoQ     struct{ WebTransportURL string }
			WHEPURL string
		}
		h.mustCall(http.MethodGet, "/api/v1/shoal/lives/"+id, nil, &live)
		return live.MoQ.WebTransportURL != "" || live.WHEPURL != ""
	}
	ctx, leave := context.WithCancel(t.Context())
	var viewers sync.WaitGroup
	defer viewers.Wait()
	defer leave()
	url := "https://" + listenerAddress(t, h.node, "webtransport") + "/moq/" + id
	const group = 25
	for size, busy := 0, false; !busy; size += group {
		if size >= 20*group {
			t.Fatalf("the node still offers WebTransport or WHEP to viewer %d", size)
		}
		busy = !offered() // one more group keeps the load clear of the threshold
		t.Logf("busy with %d WebTransport viewers: %t", size, busy)
		for range group {
			v := &benchviewer.Push{URL: url, Counts: &benchviewer.Counters{}}
			viewers.Go(func() { _ = v.Run(ctx) }) // an overloaded node refuses it
		}
		time.Sleep(3 * time.Second) // arrivals withdraw the offer too, until the node has measured their cost
	}
	openOver(t, p, page, "WebSocket")
	leave()
	h.waitFor("WebTransport is offered again", offered)
	openOver(t, p, page, "WebTransport")
}

// TestMoQLossyNetwork plays an HTTPS page behind NAT, with a 40 ms round trip and 1% loss.
func TestMoQLossyNetwork(t *testing.T) {
	testenv.SoakOnly(t)
	network := testnet.New(t, testenv.Seed(t, 1))
	server, viewer := network.Host(t, "node"), network.NAT(t, "viewer")
	network.All(testnet.Rule{Delay: 20 * time.Millisecond, Loss: 0.01, Rate: 5e6})
	at := server.Addr.String() + ":8443"
	o := moqOptions("--https", at, "--webtransport", at, "--tls.local-ca", "--tls.hosts", server.Addr.String())
	o.HTTP = server.HTTP()
	var n *node.Node
	if err := server.Do(func() { n = node.Start(t, o) }); err != nil || n == nil {
		t.Fatalf("start the node: %v", err)
	}
	publisher := encoder.Publisher{URL: n.PublishURL("stage"), Source: clip(t, "25 closed B").Loop()}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { _ = server.Do(func() { _ = publisher.Run(t.Context()) }) }) // a failure stops playback

	p := browser.StartInNamespace(t, viewer.Namespace(), "no-proxy-server", "ignore-certificate-errors").Open(t, smallWindow)
	for _, transport := range []string{"WebTransport", "WebSocket"} {
		openOver(t, p, "https://"+at+"/w/stage?transport=webtransport", transport)
		awaitProgress(p, 40) // longer than any idle timeout
		p.Wait(waitTimeout, playsOver(transport))
		t.Log(browser.Eval[string](p, `document.querySelector('#player-panel dl').textContent`))
		network.BlockUDP(viewer)
	}
}
