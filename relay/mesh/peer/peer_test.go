package peer

import (
	"context"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/webrtc/v4"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/relay/mesh/scheduler"
	"shoal/relay/mesh/wire"
)

func TestMain(m *testing.M) { os.Exit(node.Main(m)) }

// background runs f until stop is called or the test ends.
func background(t *testing.T, f func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := f(ctx); ctx.Err() == nil {
			t.Errorf("stopped early: %v", err)
		}
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return stop
}

func timeoutContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

var eventually = assert.Poller{Timeout: time.Minute}

func sharingNode(t *testing.T, streams ...string) *node.Node {
	n := node.Start(t, node.Options{Lives: streams})
	root, settings := n.Root(t.Context()), map[string]any{}
	assert.NoError(t, root.Call(t.Context(), http.MethodGet, "/api/v1/shoal/settings", nil, &settings))
	settings["sharing"] = "on"
	assert.NoError(t, root.Call(t.Context(), http.MethodPut, "/api/v1/shoal/settings", settings, nil))
	return n
}

func publish(t *testing.T, n *node.Node, stream string, clip *encoder.Clip) (stop func()) {
	stop = background(t, (&encoder.Publisher{URL: n.PublishURL(stream), Source: clip.Loop(), Mark: true, Abort: true}).Run)
	_, err := n.AwaitFile(timeoutContext(t), stream, "main.m3u8")
	assert.NoError(t, err)
	return stop
}

// onSocket returns an API whose connections all use one UDP socket.
func onSocket(t *testing.T, conn net.PacketConn) *webrtc.API {
	mux := webrtc.NewICEUDPMux(nil, conn)
	t.Cleanup(func() { _ = mux.Close() })
	var settings webrtc.SettingEngine
	settings.SetICEUDPMux(mux)
	settings.SetIncludeLoopbackCandidate(true)
	settings.SetICEMulticastDNSMode(ice.MulticastDNSModeDisabled)
	return webrtc.NewAPI(webrtc.WithSettingEngine(settings), webrtc.WithMediaEngine(&webrtc.MediaEngine{}))
}

// viewer is a peer on loopback that records what happens to it, and can misbehave.
type viewer struct {
	scheduler.Host
	fault               wire.Reason
	leave               func()
	fromNode, fromPeers atomic.Int32
	drops               sync.Map // by reason
}

func watch(t *testing.T, playlist string, upload bool, fault wire.Reason) *viewer {
	conn, err := net.ListenPacket("udp4", "127.0.0.1:0")
	assert.NoError(t, err)
	if fault == wire.Unreachable {
		conn = blocked{conn}
	}
	v := &viewer{fault: fault}
	o := Options{Playlist: playlist, Upload: upload, WebRTC: onSocket(t, conn)}
	o.Intercept = func(h scheduler.Host) scheduler.Host {
		v.Host = h
		return v
	}
	o.OnPart = func(part wire.Part, data []byte, from wire.PeerID) {
		if wire.Hash(data) != part.Hash {
			t.Errorf("%s is corrupt", part.Name)
		}
		if from == 0 {
			v.fromNode.Add(1)
		} else {
			v.fromPeers.Add(1)
		}
	}
	v.leave = background(t, func(ctx context.Context) error { return Run(ctx, o) })
	return v
}

type blocked struct{ net.PacketConn }

func (blocked) WriteTo(b []byte, _ net.Addr) (int, error) { return len(b), nil }

func (v *viewer) Send(to wire.PeerID, frame []byte) {
	switch v.fault {
	case wire.Stalled:
		return
	case wire.Corrupt:
		frame[len(frame)-1]++
	case wire.Malformed:
		frame = frame[:3]
	case wire.Flood:
		for range 300 {
			v.Host.Send(to, wire.Frame{Kind: wire.Miss}.Encode())
		}
	}
	v.Host.Send(to, frame)
}

func (v *viewer) Request(r wire.Request) {
	switch {
	case v.fault != "" && r.Report != nil:
		r.Report.Slots = wire.MaxSlots
	case v.fault != "" && r.Drop != nil:
		return
	case r.Drop != nil:
		v.drops.Store(r.Drop.Reason, true)
	}
	v.Host.Request(r)
}

func awaitMore(t *testing.T, what string, count *atomic.Int32) {
	t.Helper()
	before := count.Load()
	eventually.True(t, what, func() bool { return count.Load() >= before+3 })
}

func TestFaultyParents(t *testing.T) {
	t.Parallel()
	var streams []string
	for _, fault := range wire.Reasons {
		streams = append(streams, string(fault))
	}
	n := sharingNode(t, streams...)
	clip, err := encoder.Demo()
	assert.NoError(t, err)
	var cases sync.WaitGroup // they mostly wait, so they all run at once
	defer cases.Wait()
	for _, stream := range streams {
		cases.Go(func() {
			t.Run(stream, func(t *testing.T) {
				publish(t, n, stream, clip)
				playlist, fault := n.HLS(stream, "main.m3u8"), wire.Reason(stream)
				watch(t, playlist, true, fault)
				victim := watch(t, playlist, false, "")
				eventually.True(t, "the parent is dropped", func() bool {
					_, dropped := victim.drops.Load(fault)
					return dropped
				})
				awaitMore(t, "parts from the node", &victim.fromNode)
			})
		})
	}
}

// TestRelayNode shares a stream that another node ingests, through an encoder reconnect and the
// departure of the parent.
func TestRelayNode(t *testing.T) {
	t.Parallel()
	ingest, relay := sharingNode(t, "stage"), node.Start(t, node.Options{})
	relay.Join(timeoutContext(t), ingest, "media")
	clip, err := encoder.Demo()
	assert.NoError(t, err)
	stop := publish(t, ingest, "stage", clip)
	playlist := strings.Replace(ingest.HLS("stage", "main.m3u8"), ingest.HTTP, relay.HTTP, 1)
	eventually.True(t, "the relay has the stream", func() bool {
		status, _, _ := relay.Get(t.Context(), playlist)
		return status == http.StatusOK
	})
	parent, child := watch(t, playlist, true, ""), watch(t, playlist, false, "")
	awaitMore(t, "parts from the parent", &child.fromPeers)

	stop()
	assert.NoError(t, ingest.AwaitState(timeoutContext(t), "stage", "interrupted"))
	publish(t, ingest, "stage", clip)
	for range 3 { // more than can still be in transit
		awaitMore(t, "parts from the parent after the reconnect", &child.fromPeers)
	}

	parent.leave()
	awaitMore(t, "parts from the node", &child.fromNode)
}
