package httpd

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// proxyHeaders are the request headers that only a proxy adds.
var proxyHeaders = []string{"X-Forwarded-For", "X-Forwarded-Proto", "X-Real-Ip", "Forwarded"}

// Sender is what a request's head says about its sender. Nothing in it has been verified.
type Sender struct {
	Authorization, Cookie string // header values, which must not be logged
	Proxied               bool   // the request came through a proxy, whether trusted or not
}

// SenderOf returns the sender of a request.
func SenderOf(r *http.Request) Sender {
	return Sender{
		Authorization: r.Header.Get("Authorization"),
		Cookie:        strings.Join(r.Header["Cookie"], "; "),
		Proxied:       cameThroughProxy(r),
	}
}

func cameThroughProxy(r *http.Request) bool {
	if slices.ContainsFunc(proxyHeaders, func(name string) bool { return len(r.Header[name]) > 0 }) {
		return true
	}
	if r.ProtoAtLeast(1, 1) {
		return false
	}
	// A bare proxy_pass in nginx adds no header, but uses HTTP/1.0. Old radio receivers use
	// HTTP/1.0 too, so such a request counts as proxied only if it comes from this machine.
	peer, _ := netip.ParseAddrPort(r.RemoteAddr)
	return peer.Addr().IsLoopback()
}

// readField records a header field on the fast path.
func (s *Sender) readField(name, value string) {
	isNamed := func(other string) bool { return len(name) == len(other) && strings.EqualFold(name, other) }
	switch {
	case isNamed("Authorization") && s.Authorization == "":
		s.Authorization = value
	case isNamed("Cookie") && s.Cookie == "":
		s.Cookie = value
	case isNamed("Cookie"):
		s.Cookie += "; " + value
	case slices.ContainsFunc(proxyHeaders, isNamed):
		s.Proxied = true
	}
}

// Request returns a GET request that has only the sender's credentials, or nil if there are none.
func (s Sender) Request() *http.Request {
	if s.Authorization == "" && s.Cookie == "" {
		return nil
	}
	header := http.Header{"Authorization": {s.Authorization}, "Cookie": {s.Cookie}}
	return &http.Request{Method: http.MethodGet, Header: header}
}
