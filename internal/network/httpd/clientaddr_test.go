package httpd

import (
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

func TestClientAddress(t *testing.T) {
	proxies := []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("10.9.0.0/16")}
	const proxy, direct = "127.0.0.1:4000", "192.168.1.7:4000"
	for name, tt := range map[string]struct {
		remote       string
		forwardedFor []string
		want         string
	}{
		"no proxy":                      {direct, nil, direct},
		"proxy without the header":      {proxy, nil, proxy},
		"spoofed header":                {direct, []string{"203.0.113.5"}, direct},
		"a proxy":                       {proxy, []string{"203.0.113.5"}, "203.0.113.5:0"},
		"IPv6":                          {proxy, []string{"2001:db8::5"}, "[2001:db8::5]:0"},
		"ports":                         {proxy, []string{"203.0.113.5:50123, 10.9.0.2:80"}, "203.0.113.5:0"},
		"IPv6 with a port":              {proxy, []string{"[2001:db8::5]:50123"}, "[2001:db8::5]:0"},
		"IPv4 in IPv6":                  {proxy, []string{"::ffff:203.0.113.5"}, "203.0.113.5:0"},
		"spoofed header behind a proxy": {proxy, []string{"198.51.100.1, 203.0.113.5"}, "203.0.113.5:0"},
		"two lines":                     {proxy, []string{"198.51.100.1", "203.0.113.5"}, "203.0.113.5:0"},
		"two proxies":                   {proxy, []string{"198.51.100.1, 203.0.113.5,10.9.0.2"}, "203.0.113.5:0"},
		"client on a proxy's machine":   {proxy, []string{"10.9.0.2"}, "10.9.0.2:0"},
		"no address":                    {proxy, []string{"unknown"}, proxy},
		"no address behind a proxy":     {proxy, []string{"_hidden, 10.9.0.2"}, "10.9.0.2:0"},
		"trailing comma":                {proxy, []string{"203.0.113.5,"}, proxy},
		"no remote address":             {"", []string{"203.0.113.5"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := &http.Request{RemoteAddr: tt.remote, Header: http.Header{"X-Forwarded-For": tt.forwardedFor}}
			if got := clientAddr(r, proxies); got != tt.want {
				t.Errorf("%q, want %q", got, tt.want)
			}
		})
	}
}

func TestBytesCountForProxiedClient(t *testing.T) {
	want := netip.MustParseAddr("203.0.113.7")
	proxies := []netip.Prefix{netip.MustParsePrefix("192.0.2.1/32")}
	sent := map[netip.Addr]int64{}
	m := newMiddleware(Options{
		Handler: http.NotFoundHandler(),
		Metrics: prometheus.NewRegistry(),
		Proxies: proxies,
		OnSent:  func(to netip.Addr, bytes int64) { sent[to] += bytes },
	})
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil)
	r.Header.Set("X-Forwarded-For", want.String())
	m.ServeHTTP(w, r)
	if sent[want] != int64(w.Body.Len()) {
		t.Errorf("counted %v, want %d bytes for %v", sent, w.Body.Len(), want)
	}

	head, _ := parseHead([]byte("GET / HTTP/1.1\r\nHost: x\r\nX-Forwarded-For: 203.0.113.7\r\n\r\n"), "/")
	for peer, want := range map[string]string{"192.0.2.1": "203.0.113.7", "192.0.2.2": "192.0.2.2"} {
		if got := head.client(&net.TCPAddr{IP: net.ParseIP(peer)}, proxies); got.String() != want {
			t.Errorf("on the fast path, the client behind %s is %v, want %s", peer, got, want)
		}
	}
}
