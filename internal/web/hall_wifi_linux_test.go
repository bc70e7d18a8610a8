package web_test

import (
	"context"
	"strings"
	"testing"

	"shoal/internal/testkit/browser"
	testnet "shoal/internal/testkit/net"
	process "shoal/internal/testkit/node"
)

// TestHallWifi opens a public server's link behind the board's router, and elsewhere on the Internet.
func TestHallWifi(t *testing.T) {
	t.Parallel()
	network := testnet.NewInternet(t, 1)
	hall := network.Router(t, "hall").Inside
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
		if err := host.Do(func() { n = process.Start(t, options) }); err != nil {
			t.Fatal(err)
		}
		return n
	}
	board := start(hall, "stage")
	server := start(rented)
	ctx, cancel := context.WithTimeout(t.Context(), 2*waitTimeout)
	defer cancel()
	server.Pair(ctx, board)

	const path = "/w/stage"
	arrive := func(host *testnet.Host, offer string) *browser.Page {
		p := browser.StartInNamespace(t, host.Namespace(), "no-proxy-server").Open(t, browser.Emulation{})
		eventually(t, func() string {
			p.Goto(server.URL(path))
			if !browser.Eval[bool](p, `document.querySelector('#state')?.textContent.includes('hallWifi') === true`) {
				return "the server does not know the board yet"
			}
			return ""
		})
		p.Wait(waitTimeout, `document.querySelector(`+quote(offer)+`)?.checkVisibility()`)
		// A cache could pass the reply to any GET on to other viewers.
		replies := browser.Eval[string](p, `[location.pathname, '/api/v1/shoal/lives/stage', '/api/v1/shoal/hall-wifi'].map((url) => {
			const request = new XMLHttpRequest();
			request.open('GET', url, false);
			request.send();
			return request.getAllResponseHeaders() + request.responseText;
		}).join()`)
		if strings.Contains(replies, hall.Addr.String()) {
			t.Errorf("a GET reveals the board's address: %s", replies)
		}
		return p
	}

	guest := arrive(hall, "#hall-wifi.notice")
	auditBothWidths(t, guest, "hall-wifi-near")
	guest.Click("#hall-wifi button")
	guest.Wait(waitTimeout, `location.href === `+quote(board.URL(path))+` && document.querySelector('.player[data-phase=waiting]') && !document.querySelector('#hall-wifi')`)

	viewer := arrive(home, "#hall-wifi:not(.notice)")
	viewer.Click("#hall-wifi button")
	viewer.Wait(waitTimeout, contains("#hall-wifi", "scan the code"))
	auditBothWidths(t, viewer, "hall-wifi-far")
}
