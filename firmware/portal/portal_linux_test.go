package portal

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"shoal/internal/testkit/assert"
	testnet "shoal/internal/testkit/net"
)

// probes lists the URLs that systems request to detect a captive portal.
var probes = []string{
	"http://connectivitycheck.gstatic.com/generate_204", "http://www.google.com/gen_204", // Android
	"http://captive.apple.com/hotspot-detect.html",
	"http://www.msftconnecttest.com/connecttest.txt", "http://www.msftconnecttest.com/redirect", // Windows
	"http://detectportal.firefox.com/canonical.html", "http://firefox-portal-detection.com/generate_204",
}

func TestPortal(t *testing.T) {
	// The board's eth0 is the cable, and a second link stands for the access point.
	lan := testnet.NewLAN(t)
	board, cable, phone := lan.Host("board"), lan.Host("cable"), lan.Host("phone")
	lan.IP(board, "link add wlan0 up type veth peer name wlan0 netns "+phone.Namespace())
	var server io.Closer
	var err error
	assert.NoError(t, board.Do(func() { server, err = StartDNS(t.Context(), "wlan0", "hall") })) // before the address exists
	assert.NoError(t, err)
	defer server.Close()
	lan.IP(board, "address add "+BoardAddress+"/24 dev wlan0", "route add local "+RedirectAddress+" dev wlan0")
	lan.IP(phone, "link set wlan0 up", "address add 10.42.0.2/24 dev wlan0", "route add default via "+BoardAddress)
	lan.IP(cable, "route add default via 10.98.0.1")

	pages := httptest.NewUnstartedServer(Redirect("https://live.example.org", func(*http.Request) string { return "/page" },
		http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Host, r.URL.Path) })))
	assert.NoError(t, pages.Listener.Close())
	assert.NoError(t, board.Do(func() { pages.Listener, err = net.Listen("tcp", ":80") }))
	assert.NoError(t, err)
	pages.Start()
	defer pages.Close()

	get := func(from *testnet.Host, url string) string {
		resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return from.Dial(ctx, "udp", BoardAddress+":53")
		}}
		client := http.Client{Transport: &http.Transport{
			DisableKeepAlives: true,
			DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
				host, port, _ := net.SplitHostPort(address)
				addresses, err := resolver.LookupHost(ctx, host)
				if err != nil {
					return nil, err
				}
				return from.Dial(ctx, network, net.JoinHostPort(addresses[0], port))
			},
		}}
		res, err := client.Get(url)
		if err != nil {
			return "error"
		}
		defer res.Body.Close()
		body, _ := io.ReadAll(res.Body)
		return string(body)
	}
	want := func(from *testnet.Host, url, want string) {
		t.Helper()
		if got := get(from, url); got != want {
			t.Errorf("%s from %s: got %q, want %q", url, from.Name, got, want)
		}
	}
	for _, url := range probes {
		want(phone, url, BoardAddress+"/page")
	}
	want(phone, "http://hall.local/studio", "hall.local/studio")
	want(phone, "http://live.example.org/studio", "live.example.org/studio")
	want(cable, probes[0], "error")
	want(cable, "http://"+RedirectAddress+"/studio", RedirectAddress+"/studio")
}
