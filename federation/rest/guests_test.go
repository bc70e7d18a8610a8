package rest

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	"shoal/internal/api"
)

func TestGuestOrigin(t *testing.T) {
	t.Parallel()
	const lan, plain = "192.168.1.11", "http://192.168.1.11:8080"
	for _, tt := range []struct {
		page, local, remote string
		localCA, proxied    bool
		domain, want        string
	}{
		{page: plain, want: plain},
		{page: "https://192.168.1.11:8443", localCA: true, want: plain},
		{page: "https://192.168.1.11:8443", want: plain},
		{page: "https://shoal.local:8443", localCA: true, want: plain},
		{page: "https://live.example.org:8443", localCA: true, want: plain},
		{page: "https://localhost:8443", localCA: true, want: "http://localhost:8080"},
		{page: "http://shoal.local", want: "http://192.168.1.11"},
		{page: "http://shoal.local", domain: "live.example.org", want: "http://192.168.1.11"},
		{page: plain, domain: "live.example.org", want: plain},
		{page: "http://shoal:8080", want: plain},
		{page: "http://shoal.local:8080", local: "fe80::1", remote: "fe80::2", want: "http://10.0.0.5:8080"},
		{page: "http://shoal.local:8080", local: "2001:db8::1", remote: "2001:db8::2", want: "http://10.0.0.5:8080"},
		{page: "http://shoal.local:8080", remote: "203.0.113.7", want: "http://shoal.local:8080"},
		{page: "http://shoal.local", proxied: true, want: "http://shoal.local"},
		{page: "https://live.example.org:8443", want: "https://live.example.org:8443"},
		{page: "https://live.example.org", localCA: true, want: "https://live.example.org"},
	} {
		a := &API{Options: Options{Hosts: func() []string { return []string{"10.0.0.5"} }}}
		a.UseListeners(Listeners{netip.MustParseAddrPort("[::]:8080"), netip.MustParseAddrPort("[::]:8443"), tt.localCA})
		ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.ParseIP(cmp.Or(tt.local, lan))})
		r := httptest.NewRequestWithContext(ctx, "GET", tt.page, nil)
		r.RemoteAddr = net.JoinHostPort(cmp.Or(tt.remote, "192.168.1.99"), "1")
		if tt.proxied {
			r.Header.Set("X-Forwarded-For", "192.168.1.99")
		}
		c := &call{api: a, Call: &api.Call{Request: r, Origin: api.Origin{Scheme: r.URL.Scheme, Host: cmp.Or(tt.domain, r.Host)}}}
		if got := c.guestOrigin().String(); got != tt.want {
			t.Errorf("%+v: got %s", tt, got)
		}
	}
}

func TestOriginsWithCertifiedNames(t *testing.T) {
	t.Parallel()
	const public, plain = "https://mill.example", "http://192.168.1.11"
	for _, tt := range []struct {
		page          string
		localCA       bool
		guest, secure string
	}{
		{page: public, localCA: true, guest: public, secure: public},
		{page: "https://hall.mill.example", localCA: true, guest: plain, secure: "https://hall.mill.example"},
		{page: plain, localCA: true, guest: plain, secure: "https://192.168.1.11"},
		{page: plain, guest: plain, secure: "https://192.168.1.11"},
		{page: "http://203.0.113.7", guest: "http://203.0.113.7", secure: public},
	} {
		a := &API{}
		a.UseListeners(Listeners{netip.MustParseAddrPort("192.168.1.11:80"), netip.MustParseAddrPort("[::]:443"), tt.localCA})
		a.UseCertifiedNames(func() (string, string) { return "mill.example", "hall.mill.example" }, !tt.localCA)
		r := httptest.NewRequest("GET", tt.page, nil)
		r.RemoteAddr = "192.168.1.1:1"
		c := &call{api: a, Call: &api.Call{Request: r, Origin: api.Origin{Scheme: "https", Host: "mill.example"}}}
		if guest, secure := c.guestOrigin().String(), c.secureOrigin(); guest != tt.guest || secure != tt.secure {
			t.Errorf("%+v: got %s and %s", tt, guest, secure)
		}
	}
}

func TestHostsOfLoopbackListener(t *testing.T) {
	t.Parallel()
	s := newFixture(t, func(o *Options) { o.Hosts = func() []string { return []string{"10.0.0.5"} } })
	s.api.UseListeners(Listeners{HTTP: netip.MustParseAddrPort("127.0.0.1:8080")})
	s.from = "127.0.0.1:4000"
	// Another port belongs to a proxy, which other devices may reach.
	for host, want := range map[string]any{"localhost:8080": nil, "localhost": "10.0.0.5"} {
		s.host = host
		s.do("", "GET", "/api/v1/shoal/node", nil).want(200).wantFields("hosts.0", want)
	}
}
