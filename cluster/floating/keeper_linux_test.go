package floating

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"shoal/internal/network/listen"
	"shoal/internal/testkit/assert"
	testnet "shoal/internal/testkit/net"
)

var addresses = map[string]netip.Addr{"IPv4": netip.MustParseAddr("10.98.0.50"), "IPv6": netip.MustParseAddr("fd98::50")}

var eventually = assert.Poller{Timeout: time.Minute, Interval: 50 * time.Millisecond}

// on calls f in the host's namespace.
func on(t *testing.T, h *testnet.Host, f func() error) (err error) {
	t.Helper()
	assert.NoError(t, h.Do(func() { err = f() }))
	return err
}

// runAlone runs a Keeper without peers on a host, until stop is called or the test ends.
func runAlone(t *testing.T, h *testnet.Host, addr netip.Addr) (k *Keeper, stop func()) {
	k = New(Options{
		Self: h.Name, Peers: func() []string { return nil }, PeersChanged: func() <-chan struct{} { return nil },
		Local: func() (Activity, Problem) { return Activity{Healthy: true}, Problem{} },
		Log:   slog.New(slog.DiscardHandler),
	})
	k.Set(Setting{addr, "live.local"})
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := h.Do(func() { _ = k.Run(ctx) }); err != nil {
			t.Error(err)
		}
	}()
	stop = func() { cancel(); <-done }
	t.Cleanup(stop)
	return k, stop
}

func mac(t *testing.T, lan *testnet.LAN, h *testnet.Host) string {
	t.Helper()
	_, rest, _ := strings.Cut(lan.IP(h, "link show eth0"), "link/ether")
	return strings.Fields(rest)[0]
}

// resolves reports whether a one-shot mDNS query for live.local returns addr.
func resolves(t *testing.T, client *testnet.Host, addr netip.Addr) bool {
	t.Helper()
	c, err := client.ListenUDP(0)
	assert.NoError(t, err)
	defer c.Close()
	kind := dns.TypeA
	if addr.Is6() {
		kind = dns.TypeAAAA
	}
	query, _ := new(dns.Msg).SetQuestion("Live.local.", kind).Pack()
	_, _ = c.WriteToUDP(query, &net.UDPAddr{IP: net.IPv4(224, 0, 0, 251), Port: 5353})
	_ = c.SetReadDeadline(time.Now().Add(time.Second))
	b := make([]byte, 1500)
	n, _ := c.Read(b)
	var reply dns.Msg
	return reply.Unpack(b[:n]) == nil && len(reply.Answer) == 1 && strings.HasSuffix(reply.Answer[0].String(), "\t"+addr.String())
}

// Two nodes that cannot talk to each other still do not share the address.
func TestTakeover(t *testing.T) {
	for family, addr := range addresses {
		t.Run(family, func(t *testing.T) {
			t.Parallel()
			lan := testnet.NewLAN(t)
			a, b, client := lan.Host("a"), lan.Host("b"), lan.Host("client")
			first, stop := runAlone(t, a, addr)
			eventually.True(t, "a holds the address", func() bool { return first.Status().Holder == "a" && lan.HasAddress(a, addr) })
			eventually.True(t, "the name resolves", func() bool { return resolves(t, client, addr) })
			_ = on(t, a, func() error {
				if hosts := strings.Join(listen.Hosts(), " "); hosts != "10.98.0.1 fd98::1" {
					t.Errorf("the holder advertises %s as its own addresses", hosts)
				}
				if source := listen.SourceFor(addr.Prev()); source == addr {
					t.Error("the holder sends from the floating IP")
				}
				return nil
			})

			second, stopSecond := runAlone(t, b, addr)
			var conflict Problem
			eventually.True(t, "the other node reports the conflict", func() bool {
				if second.Status().Holder == b.Name { // the test was paused, and the address expired
					a, b, first, second, stop, stopSecond = b, a, second, first, stopSecond, stop
				}
				conflict = Problem{InUse, mac(t, lan, a)}
				return second.Status().Problem(b.Name) == conflict
			})

			// The client sends nothing, so only an announcement can change its cache.
			lan.IP(client, "neighbor replace "+addr.String()+" lladdr "+conflict.Detail+" dev eth0 nud stale")
			stop()
			if lan.HasAddress(a, addr) {
				t.Error("a kept the address after it stopped")
			}
			eventually.True(t, "b holds the address", func() bool { return second.Status().Holder == b.Name })
			want := mac(t, lan, b)
			eventually.True(t, "the client's cache names b", func() bool {
				return strings.Contains(lan.IP(client, "neighbor show "+addr.String()), want)
			})
			eventually.True(t, "b answers for the name", func() bool { return resolves(t, client, addr) })

			lan.Unplug(b)
			eventually.True(t, "b releases the address", func() bool {
				return second.Status().Problem(b.Name).Code == NoSubnet && !lan.HasAddress(b, addr)
			})
		})
	}
}

func TestAddressExpires(t *testing.T) {
	for family, addr := range addresses {
		t.Run(family, func(t *testing.T) {
			t.Parallel()
			lan := testnet.NewLAN(t)
			h := lan.Host("a")
			eventually.True(t, "the address is added", func() bool {
				return on(t, h, func() error { return new(kernelDevice).do(opHold, addr) }) == nil && lan.HasAddress(h, addr)
			})
			eventually.True(t, "the address expires", func() bool { return !lan.HasAddress(h, addr) })
		})
	}
}

func TestUnusableAddresses(t *testing.T) {
	lan := testnet.NewLAN(t)
	h := lan.Host("a")
	lan.IP(h, "address add 10.98.0.77/32 dev eth0")
	eventually.True(t, "the link is up", func() bool { return strings.Contains(lan.IP(h, "link show eth0"), "state UP") })
	for text, want := range map[string]string{
		"10.98.1.50": NoSubnet, "10.98.0.0": NoSubnet, "10.98.0.255": NoSubnet, "fd97::50": NoSubnet,
		"10.98.0.1": InUse, "fd98::1": InUse, "10.98.0.77": InUse,
	} {
		err := on(t, h, func() error { return new(kernelDevice).do(opHold, netip.MustParseAddr(text)) })
		if problemOf(err).Code != want {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}

func TestHelperReleasesWhenTheNodeExits(t *testing.T) {
	lan, addr := testnet.NewLAN(t), addresses["IPv4"]
	h := lan.Host("a")
	client := &helperClient{socket: filepath.Join(t.TempDir(), "s")}
	l, err := net.Listen("unix", client.socket)
	assert.NoError(t, err)
	defer l.Close()
	served := make(chan error, 1)
	go func() {
		c, err := l.Accept()
		if err == nil {
			failed := h.Do(func() { err = ServeHelper(c, c) })
			err = errors.Join(failed, err, c.Close())
		}
		served <- err
	}()
	if err := client.do(opHold, netip.MustParseAddr("10.98.1.50")); problemOf(err).Code != NoSubnet {
		t.Errorf("holding an address of another subnet: %v", err)
	}
	eventually.True(t, "the address is added", func() bool { return client.do(opHold, addr) == nil && lan.HasAddress(h, addr) })
	client.close()
	if err := <-served; err != nil || lan.HasAddress(h, addr) {
		t.Errorf("the helper returned %v and left:\n%s", err, lan.IP(h, "address"))
	}
}

func TestIdleHolderYieldsAfterPartition(t *testing.T) {
	t.Parallel()
	lan, addr := testnet.NewLAN(t), addresses["IPv4"]
	a, b := lan.Host("a"), lan.Host("b")
	lan.Isolate(b)
	runAlone(t, a, addr)
	runAlone(t, b, addr)
	eventually.True(t, "each side has a holder", func() bool { return lan.HasAddress(a, addr) && lan.HasAddress(b, addr) })
	lan.Reconnect(b)
	eventually.True(t, "one holder remains", func() bool { return lan.HasAddress(a, addr) != lan.HasAddress(b, addr) })
}
