package httpd

import (
	"net/http"
	"testing"
)

func TestSenderBehindProxy(t *testing.T) {
	for _, tt := range []struct {
		name, peer, header string
		minorVersion       int
		want               bool
	}{
		{"browser on this machine", "127.0.0.1:1", "Accept", 1, false},
		{"old radio receiver", "192.168.1.2:1", "Accept", 0, false},
		{"bare proxy_pass", "127.0.0.1:1", "Accept", 0, true},
		{"proxy on another machine", "192.168.1.2:1", "X-Forwarded-For", 1, true},
		{"standard header", "[::1]:1", "Forwarded", 1, true},
	} {
		r := &http.Request{RemoteAddr: tt.peer, ProtoMajor: 1, ProtoMinor: tt.minorVersion, Header: http.Header{tt.header: {"x"}}}
		if got := SenderOf(r).Proxied; got != tt.want {
			t.Errorf("%s: Proxied = %t, want %t", tt.name, got, tt.want)
		}
	}
}
