package webrtc

import (
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/pion/sdp/v3"
	pion "github.com/pion/webrtc/v4"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/testkit/assert"
)

const outsider, neighbor, gateway = "198.51.100.7", "192.168.0.9", "192.168.0.1"

// homeRouter has granted another port than the endpoint's.
type homeRouter struct {
	noRouter
	udpWorks bool
}

func (r homeRouter) Forwarding() Forwarding {
	return Forwarding{UDP: netip.MustParseAddrPort("203.0.113.1:8190"), UDPWorks: r.udpWorks}
}

func (homeRouter) HidesClient(source netip.Addr) bool { return source.String() == gateway }

func newEndpoint(t *testing.T, router Router) *Endpoint {
	udp := must(net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)}))
	e := NewEndpoint(Config{}, prometheus.NewRegistry())
	e.Listen(udp, must(net.Listen("tcp", "127.0.0.1:0")))
	e.UseRouter(router)
	t.Cleanup(func() { _ = e.Close() })
	return e
}

func requestFrom(source string) *http.Request {
	r := httptest.NewRequest(http.MethodPost, "https://mill.example/", nil)
	r.RemoteAddr, r.TLS = net.JoinHostPort(source, "40000"), &tls.ConnectionState{}
	return r
}

// answerFor negotiates a connection whose client never connects, so nothing is sent.
func answerFor(t *testing.T, e *Endpoint, source string) (*pion.PeerConnection, string, error) {
	api := e.API(&pion.MediaEngine{})
	client, server := must(api.NewPeerConnection(pion.Configuration{})), must(api.NewPeerConnection(pion.Configuration{}))
	t.Cleanup(func() { _, _ = client.Close(), server.Close() })
	must(client.CreateDataChannel("test", nil))
	var offer sdp.SessionDescription
	assert.NoError(t, offer.UnmarshalString(must(client.CreateOffer(nil)).SDP))
	answer, err := e.Answer(requestFrom(source), server, &offer)
	return server, string(answer), err
}

func TestCandidates(t *testing.T) {
	e := newEndpoint(t, homeRouter{})
	for source, wantsPrivate := range map[string]bool{outsider: false, gateway: false, neighbor: true} {
		_, answer, err := answerFor(t, e, source)
		hasPublic := strings.Contains(answer, "203.0.113.1 8190 typ host") && strings.Contains(answer, "203.0.113.1 443 typ host tcptype passive")
		if err != nil || !hasPublic || strings.Contains(answer, "127.0.0.1") != wantsPrivate {
			t.Errorf("%s got error %v and the answer\n%s", source, err, answer)
		}
	}
	if _, answer, err := answerFor(t, newEndpoint(t, noRouter{}), outsider); !errors.Is(err, ErrUnreachable) {
		t.Errorf("without a public address: error %v and the answer\n%s", err, answer)
	}
}

func TestWithoutPrivateCandidates(t *testing.T) {
	const public = "a=candidate:2 1 udp 1 203.0.113.1 9 typ srflx\r\n"
	got := WithoutPrivateCandidates("v=0\r\na=candidate:1 1 udp 1 192.168.0.3 9 typ host\r\n" + public + "a=candidate:\r\n")
	if got != "v=0\r\n"+public {
		t.Errorf("got %q", got)
	}
}

func TestCloseOutsiders(t *testing.T) {
	e := newEndpoint(t, homeRouter{})
	far, _, farErr := answerFor(t, e, outsider)
	near, _, nearErr := answerFor(t, e, neighbor)
	assert.NoError(t, errors.Join(farErr, nearErr))
	e.CloseOutsiders()
	closed := []bool{far.SignalingState() == pion.SignalingStateClosed, near.SignalingState() == pion.SignalingStateClosed}
	if !slices.Equal(closed, []bool{true, false}) {
		t.Errorf("the outsider's and the neighbor's connections are closed: %v", closed)
	}
}

func TestSTUNURI(t *testing.T) {
	for _, tt := range []struct {
		router       Router
		source, want string
	}{
		{noRouter{}, outsider, "stun:mill.example:8189"},
		{homeRouter{udpWorks: true}, outsider, "stun:203.0.113.1:8190"},
		{homeRouter{udpWorks: true}, gateway, ""},
		{homeRouter{}, outsider, ""},
		{homeRouter{}, neighbor, "stun:mill.example:8189"},
	} {
		e := &Endpoint{}
		e.sockets.Bind(&sockets{port: 8189})
		e.UseRouter(tt.router)
		if got := e.STUNURI(requestFrom(tt.source)); got != tt.want {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}
