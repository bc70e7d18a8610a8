package mesh

import (
	"net/http"
	"testing"
)

func TestOwnRelayHidesItsNetwork(t *testing.T) {
	const private = "a=candidate:1 1 udp 1 192.168.0.3 9 typ host\r\n"
	own := location{isRelay: true, isOwnRelay: true}
	for viewer, want := range map[string]string{"198.51.100.7:9": "", "192.168.0.9:9": private} {
		to, _ := locate(&http.Request{RemoteAddr: viewer}, Everybody)
		if got := own.descriptionFor(to, private); got != want {
			t.Errorf("%s got %q, want %q", viewer, got, want)
		}
	}
	proxied, _ := locate(&http.Request{RemoteAddr: "192.168.0.9:9", Header: http.Header{"X-Forwarded-For": {"198.51.100.7"}}}, Everybody)
	if got := own.descriptionFor(proxied, private); got != "" {
		t.Errorf("a viewer behind a proxy got %q", got)
	}
}
