//go:build linux

//shoal:test playback delivery

package acceptance

import (
	"encoding/json"
	"flag"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/proc"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
	"shoal/internal/testkit/whepclient"
)

var mobileDuration = flag.Duration("mobile", 3*time.Minute, "how long TestMeshRelayOnMobile measures")

// TestMeshRelayOnMobile has a home relay, whose router maps its port, serve 3 Mbit/s to three
// browsers behind symmetric NAT on the mobile link.
func TestMeshRelayOnMobile(t *testing.T) {
	if !testenv.Bench() {
		t.Skip("runs in make bench; TestRelayReachesPhones is the short form")
	}
	network := testnet.NewInternet(t, testenv.Seed(t, 1))
	server, router := network.Host(t, "node"), network.Router(t, "relay")
	server.UseCUBIC(t)
	router.StartMiniUPnPd(t, "enable_upnp=yes")
	var phones []*testnet.Host
	for i := range 3 {
		phones = append(phones, network.SymmetricNAT(t, fmt.Sprint("phone", i)))
	}
	network.All(mobileViewerLink.rule)
	network.SetBetween(server, router.Host, testnet.Rule{Delay: 10 * time.Millisecond})
	network.LimitUplink(router.Host, 30e6)
	host := server.Addr.String()
	n, _ := shareFrom(t, server, paddedClip(t, 16*time.Second, 3000),
		"--cluster.listen", host+":4433", "--https", host+":8443", "--tls.local-ca", "--tls.hosts", host)
	_, invitation := logInAsRoot(t, n).inviteRelay("Ada")
	relay := startRelayOn(t, router.Inside, invitation, node.Options{Args: []string{"--upload-limit", "15", "--map-port"}, Env: []string{withoutAES}})
	awaitSample(t, relay, "shoal_relay_reachable 1")
	defer func() {
		t.Logf("%s", awaitBody(t, relay, "/api/v1/shoal/relay", "state"))
	}()
	traffic := func() [3]int64 {
		return [3]int64{network.Traffic(server, router.Host).Bytes, bytesSent(network, []*testnet.Host{server}, phones), bytesSent(network, []*testnet.Host{router.Host}, phones)}
	}
	// measure returns the bytes in one copy of the stream.
	measure := func(t *testing.T) float64 {
		before, sampler := traffic(), proc.Start(relay.PID())
		time.Sleep(*mobileDuration)
		after, usage := traffic(), sampler.Stop()
		var live struct{ Bitrate float64 }
		assert.NoError(t, json.Unmarshal(awaitBody(t, n, "/api/v1/shoal/lives/stage", "bitrate"), &live))
		oneCopy := live.Bitrate / 8 * mobileDuration.Seconds()
		copies := func(i int) float64 { return float64(after[i]-before[i]) / oneCopy }
		t.Logf("at %.2f Mbit/s, the node sent %.2f copies to the relay and %.2f to the phones; the relay sent %.2f", live.Bitrate/1e6, copies(0), copies(1), copies(2))
		t.Logf("the relay used %.2f cores, and everything else %.2f", usage.Cores(), usage.OtherCPU)
		if copies(0)+copies(1) > 1.5 {
			t.Error("want at most 1.5 copies from the node")
		}
		return oneCopy
	}
	// These peers decode nothing, so they test the network even on a machine too slow for the browsers.
	t.Run("Go peers", func(t *testing.T) {
		var received []*atomic.Int64
		for _, h := range phones {
			received = append(received, joinAsPhone(t, n, h))
		}
		awaitFed(waitContext(t), t, received)
		for _, r := range received {
			r.Store(0)
		}
		oneCopy := measure(t)
		for i, r := range received {
			t.Logf("phone %d got %.2f copies from the relay", i, float64(r.Load())/oneCopy)
		}
	})
	t.Run("browsers", func(t *testing.T) {
		var pages []*browser.Page
		for _, h := range phones {
			p := browser.StartInNamespace(t, h.Namespace(), "no-proxy-server", "ignore-certificate-errors").Open(t, smallWindow)
			p.AddInitScript(`Object.defineProperty(navigator, 'connection', {value: {type: 'cellular'}});` + recordEvents)
			pages = append(pages, p)
		}
		for _, p := range pages {
			joinMesh(p, "https://"+host+":8443/w/stage")
		}
		time.Sleep(10 * time.Second) // the node recruits the relay, and the links open
		const decoded = `document.querySelector('video').getVideoPlaybackQuality().totalVideoFrames`
		for _, p := range pages {
			p.Do(strings.Replace(watchFreezes, "> 400", "> 250", 1) + `window.decodedBefore = ` + decoded + `; window.began = performance.now()`)
		}
		measure(t)
		for i, p := range pages {
			var frozen time.Duration
			freezes := browser.Eval[[]freeze](p, `freezes`)
			for _, f := range freezes {
				frozen += time.Duration(f.To-f.From) * time.Millisecond
			}
			share := 100 * frozen.Seconds() / mobileDuration.Seconds()
			frames := 100 * browser.Eval[float64](p, `(`+decoded+` - decodedBefore) / (performance.now() - began) * 1000`) / linkFrameRate
			t.Logf("phone %d: %.2f%% frozen in %d freezes, %.1f%% of the frames decoded", i, share, len(freezes), frames)
			if share > 0.5 || frames < 98 {
				t.Errorf("want at most 0.5%% frozen and at least 98%% of the frames: %q", browser.Eval[[]string](p, `events`))
			}
		}
	})
}

// TestMeshRelayCost compares the CPU time that ten more viewers of 3 Mbit/s cost a relay and, over
// WHEP, a node. The stream has no audio, which WHEP would have to convert.
func TestMeshRelayCost(t *testing.T) {
	if !testenv.Bench() {
		t.Skip("runs in make bench")
	}
	const few, many = 2, 12
	o := whepOptions()
	o.Replay = false
	h := newSite(t, o)
	h.enableSharing()
	runPublisher(t, &encoder.Publisher{URL: h.node.PublishURL("stage"), Source: paddedClip(t, 8*time.Second, 3000).Only(encoder.Video).Loop()})
	h.awaitPlayable(h.node.ID("stage"))
	time.Sleep(12 * time.Second) // the node is busy at the start of a stream
	// measure returns the percentage of a core per viewer. join returns a viewer's count of bytes.
	measure := func(t *testing.T, pid int, join func() *atomic.Int64) float64 {
		var viewers []*atomic.Int64
		var cpu [2]float64
		for i, count := range []int{few, many} {
			for len(viewers) < count {
				viewers = append(viewers, join())
			}
			awaitFed(longContext(t), t, viewers)
			time.Sleep(2 * time.Second)
			for _, v := range viewers {
				v.Store(0)
			}
			before, err := proc.ReadCPU(pid) // without the ffmpeg that makes thumbnails
			assert.NoError(t, err)
			time.Sleep(*whepDuration)
			after, err := proc.ReadCPU(pid)
			assert.NoError(t, err)
			cpu[i] = 100 * (after - before).Seconds() / whepDuration.Seconds()
			slowest := viewers[0].Load()
			for _, v := range viewers {
				slowest = min(slowest, v.Load())
			}
			mbits := float64(slowest) * 8 / whepDuration.Seconds() / 1e6
			t.Logf("%d viewers: %.1f%% of a core, %.1f MB, %.2f Mbit/s to the slowest", count, cpu[i], anonMemory(t, pid)/1e6, mbits)
			if mbits < 2.7 {
				t.Error("a viewer did not receive the whole stream")
			}
		}
		return (cpu[1] - cpu[0]) / (many - few)
	}
	var whep, relay float64
	t.Run("WHEP", func(t *testing.T) {
		whep = measure(t, h.node.PID(), func() *atomic.Int64 {
			c, err := whepclient.Dial(t.Context(), h.node.URL("/whep/"+h.node.ID("stage")), whepclient.Options{NoAudio: true, Discard: true})
			assert.NoError(t, err)
			t.Cleanup(c.Close)
			return &c.Video.Bytes
		})
	})
	t.Run("relay", func(t *testing.T) {
		_, invitation := h.inviteRelay("Ada")
		r := node.StartRelay(t, invitation, node.Options{Args: []string{"--upload-limit", "100"}})
		relay = measure(t, r.PID(), func() *atomic.Int64 { return joinAsPhone(t, h.node, nil) })
	})
	t.Logf("a viewer costs a relay %.2f%% of a core and a node %.2f%%: %.2f times as much", relay, whep, relay/whep)
	if relay > 1.5*whep {
		t.Error("want at most 1.5 times")
	}
}
