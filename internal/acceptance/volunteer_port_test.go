//go:build linux

package acceptance

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pion/transport/v5"
	"github.com/pion/transport/v5/stdnet"
	"github.com/pion/webrtc/v4"

	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
	meshpeer "shoal/relay/mesh/peer"
	"shoal/relay/mesh/wire"
)

// withoutAES makes a program choose its ciphers as on a Raspberry Pi 4.
const withoutAES = "GODEBUG=cpu.aes=off"

// hostNet makes pion open its sockets on a simulated host.
type hostNet struct {
	transport.Net
	host *testnet.Host
}

func (n hostNet) Interfaces() (all []*transport.Interface, err error) {
	enterErr := n.host.Do(func() { all, err = n.Net.Interfaces() })
	return all, errors.Join(enterErr, err)
}

func (n hostNet) ListenUDP(network string, addr *net.UDPAddr) (c transport.UDPConn, err error) {
	enterErr := n.host.Do(func() { c, err = n.Net.ListenUDP(network, addr) })
	return c, errors.Join(enterErr, err)
}

// joinAsPhone runs a mesh peer that does not upload until the test ends, on a host or, if that is
// nil, on loopback. It returns the count of the bytes that other peers send it.
func joinAsPhone(t *testing.T, n *node.Node, h *testnet.Host) *atomic.Int64 {
	received, settings := new(atomic.Int64), meshpeer.RelaySettings()
	o := meshpeer.Options{Playlist: n.HLS("stage", "main.m3u8"), OnPart: func(_ wire.Part, data []byte, from wire.PeerID) {
		if from != 0 {
			received.Add(int64(len(data)))
		}
	}}
	if h == nil {
		// Loopback delivers a whole part at once, which would overflow the default buffer.
		socket, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
		assert.NoError(t, err)
		assert.NoError(t, socket.SetReadBuffer(2<<20))
		mux := webrtc.NewICEUDPMux(nil, socket)
		t.Cleanup(func() { _ = mux.Close() })
		settings.SetICEUDPMux(mux)
		settings.SetIPFilter(net.IP.IsLoopback)
		settings.SetRemoteIPFilter(net.IP.IsLoopback)
		settings.SetIncludeLoopbackCandidate(true)
	} else {
		var std *stdnet.Net
		var err error
		assert.NoError(t, h.Do(func() { std, err = stdnet.NewNet() }))
		assert.NoError(t, err)
		settings.SetNet(hostNet{std, h})
		o.Dial = h.Dial
	}
	o.WebRTC = webrtc.NewAPI(webrtc.WithSettingEngine(settings), webrtc.WithMediaEngine(&webrtc.MediaEngine{}))
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		for range retry.Poll(t.Context(), 500*time.Millisecond) { // the stream may not have started
			_ = meshpeer.Run(t.Context(), o)
		}
	})
	return received
}

// awaitFed waits until every phone has received something from a peer.
func awaitFed(ctx context.Context, t *testing.T, phones []*atomic.Int64) {
	t.Helper()
	for i, received := range phones {
		for received.Load() == 0 {
			if retry.Sleep(ctx, 100*time.Millisecond) != nil {
				t.Fatalf("phone %d of %d gets nothing from the relay", i+1, len(phones))
			}
		}
	}
}

func startRelayOn(t *testing.T, h *testnet.Host, invitation string, o node.Options) (relay *node.Node) {
	o.HTTP = h.HTTP()
	if err := h.Do(func() { relay = node.StartRelay(t, invitation, o) }); err != nil || relay == nil {
		t.Fatalf("start the relay: %v", err)
	}
	return relay
}

// TestRelayReachesPhones puts a relay behind several kinds of router, and its viewers behind
// symmetric NAT. What the relay and Admin report must agree with what the viewers get.
func TestRelayReachesPhones(t *testing.T) {
	parallel(t, 30*time.Second)
	network := testnet.NewInternet(t, testenv.Seed(t, 1))
	server := network.Host(t, "node")
	network.EnableIPv6(t, server)
	n, _ := shareFrom(t, server, clip(t, "25 small"), "--webrtc", ":8189", "--cluster.listen", ":4433",
		"--cluster.advertise", fmt.Sprintf("%s:4433,[%s]:4433", server.Addr, server.IPv6))
	admin := logInAsRoot(t, n)
	_, invitation := admin.inviteRelay("Ada")
	for _, tc := range []struct {
		name               string
		daemon             []string // miniupnpd's configuration
		ipv4, ipv6, router string
		unserved, soak     bool
	}{
		{name: "UPnP", daemon: []string{"enable_upnp=yes", "enable_natpmp=no"}, ipv4: "open", ipv6: "absent", router: "granted"},
		{
			name: "NAT-PMP grants another port", ipv4: "open", ipv6: "absent", router: "granted",
			daemon: []string{"enable_upnp=no", "enable_natpmp=yes", "deny 8190 0.0.0.0/0 0-65535"},
		},
		{name: "IPv6 through two firewalls", ipv4: "closed", ipv6: "closed", router: "off"},
		{name: "forwarded by hand", ipv4: "open", ipv6: "absent", router: "off", soak: true},
		{
			name: "refused", ipv4: "closed", ipv6: "absent", router: "failed", unserved: true, soak: true,
			daemon: []string{"enable_upnp=yes", "enable_natpmp=no", "deny 0-65535 0.0.0.0/0 0-65535"},
		},
	} {
		if tc.soak && !testenv.Soak() {
			continue
		}
		t.Run(tc.name, func(t *testing.T) {
			carrier, router := network.SymmetricNAT(t, "phones"), network.Router(t, "relay")
			home, o := router.Inside, node.Options{Env: []string{withoutAES}, Args: []string{"--port", "8190"}}
			switch {
			case tc.daemon != nil:
				router.StartMiniUPnPd(t, tc.daemon...)
				o.Args = []string{"--map-port"}
			case tc.ipv6 == "absent":
				router.ForwardUDP(t, 8190)
			default:
				home = network.NAT(t, "relay")
				network.EnableIPv6(t, home, carrier)
			}
			relay := startRelayOn(t, home, invitation, o)
			status := fmt.Sprintf(`"port":8190,"ipv4":%q,"ipv6":%q,"localAddress":%q,"router":%q`, tc.ipv4, tc.ipv6, home.Addr, tc.router)
			t.Logf("%s", awaitBody(t, relay, "/api/v1/shoal/relay", status))
			phones := []*atomic.Int64{joinAsPhone(t, n, carrier), joinAsPhone(t, n, carrier)}
			assert.NoError(t, assert.Await(waitContext(t), "Admin shows the same", func() error {
				var list struct {
					Relays [1]struct {
						Connection struct{ IPv4, IPv6 string }
					}
				}
				err := admin.Call(t.Context(), http.MethodGet, "/api/v1/shoal/relays", nil, &list)
				if c := list.Relays[0].Connection; err == nil && (c.IPv4 != tc.ipv4 || c.IPv6 != tc.ipv6) {
					err = fmt.Errorf("got %+v", c)
				}
				return err
			}))
			if tc.unserved {
				p := browser.StartInNamespace(t, home.Namespace(), "no-proxy-server").Open(t, browser.Emulation{Width: 390, Height: 800})
				p.Goto(relay.URL("/"))
				p.Wait(waitTimeout, `/port is closed.*port 8190 to 192.168.0.2.*did not accept/s.test(document.body.innerText)`)
				keepScreenshot(t, "relay-closed.png", p)
			}
			if !tc.unserved {
				awaitFed(longContext(t), t, phones)
			} else if time.Sleep(12 * time.Second); phones[0].Load()+phones[1].Load() > 0 {
				t.Error("a phone has reached a closed port")
			}
			before := router.Mappings(t)
			relay.Stop()
			if after := router.Mappings(t); tc.router == "granted" && before != 1 || after != 0 {
				t.Errorf("the router had %d mappings, and has %d after the relay has stopped", before, after)
			}
		})
	}
}

// TestRelayServesACrowd has one relay feed 80 viewers of one stream.
func TestRelayServesACrowd(t *testing.T) {
	testenv.SoakOnly(t)
	network := testnet.NewInternet(t, testenv.Seed(t, 1))
	host := network.Host(t, "everything")
	n, _ := shareFrom(t, host, clip(t, "25 small").Only(encoder.Audio), "--cluster.listen", host.Addr.String()+":4433")
	_, invitation := logInAsRoot(t, n).inviteRelay("Ada")
	relay := startRelayOn(t, host, invitation, node.Options{Args: []string{"--upload-limit", "100"}})
	var phones []*atomic.Int64
	for range 80 {
		phones = append(phones, joinAsPhone(t, n, host))
	}
	awaitFed(longContext(t), t, phones)
	awaitBody(t, relay, "/metrics", "shoal_relay_remote_viewers 80")
	awaitBody(t, relay, "/api/v1/shoal/relay", `"ipv4":"unknown"`) // a node on the same machine proves nothing
	t.Logf("the relay uses %.0f MB", anonMemory(t, relay.PID())/1e6)
}
