//go:build linux

package acceptance

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/firmware/helper"
	"shoal/firmware/provision"
	"shoal/internal/testkit/assert"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// runnerOn returns a function that runs programs in a host's network namespace.
func runnerOn(t *testing.T, h *testnet.Host) helper.Runner {
	nsenter := testenv.Program(t, "nsenter")
	return func(ctx context.Context, name string, args ...string) ([]byte, error) {
		return helper.Run(ctx, nsenter, append([]string{"--net=" + h.Namespace(), name}, args...)...)
	}
}

// startRouteHelper serves shoal-helper's call that changes a host's routes, and no other.
func startRouteHelper(t *testing.T, h *testnet.Host) (socket string) {
	all, offered := http.NewServeMux(), http.NewServeMux()
	provision.NewService(&provision.System{Run: runnerOn(t, h)}, provision.DefaultTiming()).Register(all)
	offered.Handle("/"+provision.CallNetworkPrefer, all)
	socket = filepath.Join(t.TempDir(), "s")
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	serving.Go(func() {
		if err := helper.Serve(t.Context(), socket, offered); err != nil {
			t.Error(err)
		}
	})
	return socket
}

// TestSpareLine gives a board a router and a phone, each with its own NAT. The router loses its
// uplink while the cable stays connected.
func TestSpareLine(t *testing.T) {
	parallel(t, 45*time.Second)
	t.Run("QUIC", func(t *testing.T) { testSpareLine(t, false) })
	t.Run("TCP", func(t *testing.T) {
		testenv.SoakOnly(t)
		testSpareLine(t, true)
	})
}

func testSpareLine(t *testing.T, blockUDP bool) {
	network, lan := testnet.New(t, 1), testnet.NewLAN(t)
	u := &uplink{boardHost: lan.Host("board"), serverHost: network.Host(t, "server")}
	u.netCluster = &netCluster{&cluster{t: t}, network, []*testnet.Host{u.boardHost, u.serverHost}}
	addLine := func(iface string, subnet, metric int) *testnet.Host {
		gateway, prefix := network.Host(t, iface), fmt.Sprintf("192.168.%d.", subnet)
		lan.IP(u.boardHost, "link add "+iface+" up type veth peer name inside netns "+gateway.Namespace(), "address add "+prefix+"2/24 dev "+iface,
			fmt.Sprintf("route add default via %s1 metric %d congctl cubic", prefix, metric))
		lan.IP(gateway, "link set inside up", "address add "+prefix+"1/24 dev inside")
		_, err := runnerOn(t, gateway)(t.Context(), testenv.Program(t, "nft"),
			"add table nat; add chain nat out { type nat hook postrouting priority 100; }; add rule nat out ip saddr "+prefix+"2 masquerade")
		assert.NoError(t, err)
		assert.NoError(t, gateway.Do(func() { err = os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0) }))
		assert.NoError(t, err)
		return gateway
	}
	router, phone := addLine("eth1", 1, 100), addLine("usb0", 42, 700)
	network.All(venueLine(0))
	if blockUDP {
		network.BlockUDP(u.serverHost)
	}
	options := node.Options{HTTP: u.boardHost.HTTP(), Args: []string{"--cluster.listen", ":4433", "--appliance.helper", startRouteHelper(t, u.boardHost)}}
	assert.NoError(t, u.boardHost.Do(func() { u.board = node.Start(t, options) }))
	u.server = u.start(1, node.Options{Args: []string{"--http", ":8080"}})
	u.nodes = []*node.Node{u.board, u.server}
	u.server.Pair(waitContext(t), u.board)
	hall, world := logInAsRoot(t, u.board), logInAsRoot(t, u.server)
	moves := 0
	awaitRoute := func(iface string) {
		t.Helper()
		start := time.Now()
		moves++
		hall.waitFor("the board moves to "+iface, func() bool { return strings.Count(u.board.Log(), "Internet line changed") >= moves })
		if route := lan.IP(u.boardHost, "route get "+u.serverHost.Addr.String()); !strings.Contains(route, iface) {
			t.Fatalf("the route is %s\n%s", route, u.board.Log())
		}
		t.Logf("moved to %s after %v", iface, time.Since(start).Round(100*time.Millisecond))
	}

	// Only the board has the first broadcast when the phone gets a signal.
	early, in := hall.createLive("Matinee", nil)
	network.Cut(router, u.serverHost)
	network.Cut(phone, u.serverHost)
	u.encode(in.Key)
	hall.awaitSegments(early.UUID, 1)
	hall.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+early.UUID+"/end", nil, nil)
	network.Uncut(phone, u.serverHost)
	awaitRoute("usb0")
	early, _ = world.awaitVideo(early.UUID, "a replay", isReplay)
	serverHasReplay := func() bool {
		status, _, _ := u.server.Get(t.Context(), early.StreamingPlaylists[0].Files[0].Download)
		return status == http.StatusOK
	}

	v, in := hall.createLive("Concert", nil)
	media := noisyClip(t, "3M")
	publishFrom(t, u.boardHost, u.board.Server()+"/"+in.Key, media)
	start := time.Now()
	world.awaitSegments(v.UUID, 2)
	frames := readFrames(t, u.serverHost, media, "-live_start_index", "0", "-i", u.server.URL("/static/streaming-playlists/hls/"+v.UUID+"/classic-main.m3u8"))
	if serverHasReplay() {
		t.Error("the replay was sent over the phone")
	}
	network.Heal()
	awaitRoute("eth1")
	world.waitFor("the replay is available", serverHasReplay)
	world.awaitNewSegment(v.UUID)
	network.Isolate(router)
	awaitRoute("usb0")
	world.awaitNewSegment(v.UUID)
	// Without a safety delay, a move can skip media on a busy machine.
	if testenv.Soak() {
		u.checkWhole("server", frames, (int(time.Since(start).Seconds())+6)*paintedFrameRate)
	}
}
