package web_test

import (
	"context"
	"net"
	"strings"
	"testing"

	"github.com/pion/mdns/v2"
	"golang.org/x/net/ipv4"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	testnet "shoal/internal/testkit/net"
	process "shoal/internal/testkit/node"
)

// TestHallWifi opens a public server's link behind the board's router, and elsewhere on the Internet.
func TestHallWifi(t *testing.T) {
	t.Parallel()
	network := testnet.NewInternet(t, 1)
	router := network.Router(t, "hall")
	hall := router.Inside
	rented := network.Host(t, "server")
	home := network.Host(t, "home")
	rented.UseCUBIC(t)
	home.UseCUBIC(t)
	binary := process.Binary(t)
	start := func(host *testnet.Host, lives ...string) (n *process.Node) {
		address := host.Addr.String()
		options := process.Options{
			Binary: binary,
			Lives:  lives,
			HTTP:   host.HTTP(),
			Args:   []string{"--http", address + ":8080", "--cluster.listen", address + ":4433"},
		}
		assert.NoError(t, host.Do(func() { n = process.Start(t, options) }))
		return n
	}
	board := start(hall, "stage")
	server := start(rented)
	ctx, cancel := context.WithTimeout(t.Context(), 2*waitTimeout)
	defer cancel()
	server.Pair(ctx, board)

	const path = "/w/stage"
	arrive := func(host *testnet.Host, offer string, flags ...string) *browser.Page {
		p := browser.StartInNamespace(t, host.Namespace(), append(flags, "no-proxy-server")...).Open(t, browser.Emulation{})
		eventually(t, func() string {
			p.Goto(server.URL(path))
			if !browser.Eval[bool](p, `document.querySelector('#state')?.textContent.includes('.local') === true`) {
				return "the server does not know the board yet"
			}
			return ""
		})
		p.Wait(waitTimeout, `document.querySelector(`+quote(offer)+`)?.checkVisibility()`)
		// Behind carrier NAT, strangers get the same replies as guests.
		replies := browser.Eval[string](p, `[location.pathname, '/api/v1/shoal/lives/stage', '/api/v1/shoal/node'].map((url) => {
			const request = new XMLHttpRequest();
			request.open('GET', url, false);
			request.send();
			return request.getAllResponseHeaders() + request.responseText;
		}).join()`)
		if strings.Contains(replies, hall.Addr.String()) {
			t.Errorf("the server reveals the board's address: %s", replies)
		}
		return p
	}

	viewer := arrive(home, "#hall-wifi:not(.notice)")
	auditBothWidths(t, viewer, "hall-wifi-far")
	name := browser.Eval[string](viewer, `document.querySelector('#hall-wifi a').hostname`)

	// Chromium leaves .local names to the system, which has no mDNS resolver here.
	address := resolveByMDNS(t, router.Host, "lan0", name)
	guest := arrive(hall, "#hall-wifi.notice", "host-resolver-rules=MAP "+name+" "+address)
	auditBothWidths(t, guest, "hall-wifi-near")
	guest.Click("#hall-wifi a")
	guest.Wait(waitTimeout, `location.href === `+quote("http://"+name+":8080"+path)+` && document.querySelector('.player[data-phase=waiting]') && !document.querySelector('#hall-wifi')`)
}

// resolveByMDNS looks up a name with Pion's client.
func resolveByMDNS(t *testing.T, host *testnet.Host, device, name string) string {
	start := func() (*mdns.Conn, error) {
		iface, err := net.InterfaceByName(device)
		if err != nil {
			return nil, err
		}
		socket, err := net.ListenPacket("udp4", mdns.DefaultAddressIPv4)
		if err != nil {
			return nil, err
		}
		return mdns.NewServer(ipv4.NewPacketConn(socket), nil, mdns.WithInterfaces(*iface))
	}
	var client *mdns.Conn
	var startErr error
	err := host.Do(func() { client, startErr = start() })
	if err != nil || startErr != nil {
		t.Fatal(err, startErr)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	_, address, err := client.QueryAddr(ctx, name)
	if err != nil {
		t.Fatalf("resolve %s: %v", name, err)
	}
	return address.String()
}
