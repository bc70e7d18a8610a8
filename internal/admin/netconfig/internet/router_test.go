package internet

import (
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/config"
	"shoal/internal/network/listen"
	"shoal/internal/network/portmap"
	"shoal/internal/network/webrtc"
	"shoal/internal/sys/late"
	"shoal/internal/testkit/assert"
)

// openedBy050 returns a service, which is not running, with the settings of a line that 0.5.0 opened.
func openedBy050(t *testing.T) *Service {
	cfg := &config.Config{Data: t.TempDir(), TLS: listen.TLSConfig{LocalCA: true}}
	const stored = `{"account":{"name":"mill.example"},"access":"open","publicRecord":{"address":"11.0.0.1"},"reached":"2026-01-01T00:00:00Z"}`
	assert.NoError(t, os.WriteFile(filepath.Join(cfg.Data, fileName), []byte(stored), 0o600))
	udp, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	assert.NoError(t, err)
	endpoint := webrtc.NewEndpoint(webrtc.Config{}, prometheus.NewRegistry())
	endpoint.Listen(udp, listeningHTTPS(t).Get())
	t.Cleanup(func() { _ = endpoint.Close() })
	return New(Node{Config: cfg, Log: slog.New(slog.DiscardHandler), HTTPS: listeningHTTPS(t), WebRTC: endpoint})
}

func listeningHTTPS(t *testing.T) *late.Ref[*listen.TCP] {
	l, err := listen.ListenTCP(t.Context(), "https", "127.0.0.1:0", 1, listen.NewMetrics(prometheus.NewRegistry()))
	assert.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	ref := new(late.Ref[*listen.TCP])
	ref.Bind(l)
	return ref
}

func TestOpenLineIsAskedForSecondPort(t *testing.T) {
	s := openedBy050(t)
	expect := func(want string, edit func(*settings) error) {
		t.Helper()
		err := s.update(edit)
		if got := s.state().WebRTC.Port; err != nil || got != want {
			t.Errorf("the port is %s with error %v, want %s", got, err, want)
		}
	}
	setOpen := func(open bool) func(*settings) error {
		return func(next *settings) error { return s.setAccess(next, &open) }
	}
	if s.state().Reached == nil {
		t.Error("the earlier visit is forgotten")
	}
	expect("unasked", setOpen(true))
	expect("asking", (*settings).allowWebRTC)
	expect("closed", setOpen(false))
	expect("asking", setOpen(true))
}

func TestSTUNState(t *testing.T) {
	s := openedBy050(t)
	s.network.Store(&localNetwork{gateway: netip.MustParseAddr("192.168.0.1"), readAt: time.Now().Add(time.Hour)})
	receive := func(source string) {
		router{s}.NoteSTUN(netip.MustParseAddr(source))
		if len(s.sawSTUN) > 0 {
			<-s.sawSTUN
			s.record(s.settings.Load().Account, s.recordSTUN)
		}
	}
	expect := func(when string, want STUNState) {
		t.Helper()
		if got := s.STUN(); got != want {
			t.Errorf("%s: got %+v, want %+v", when, got, want)
		}
	}

	s.udpMapping.Store(&portmap.Mapping{})
	expect("mapped", STUNState{Forwarded: true})
	s.line.Store(&Line{Kind: lineNested})
	expect("mapped behind a second router", STUNState{})
	s.line.Store(&Line{Kind: linePublic})
	for _, source := range []string{"192.168.0.9", "192.168.0.1", "11.0.0.1", "2600::1"} {
		receive(source)
	}
	expect("after packets that prove nothing", STUNState{Forwarded: true})
	receive("11.0.0.2")
	expect("after a packet from the Internet", STUNState{Forwarded: true, Confirmed: true})
	s.udpMapping.Store(&portmap.Mapping{Err: errors.New("refused")})
	expect("refused", STUNState{Confirmed: true})
	receive("11.0.0.2")
	expect("forwarded by hand", STUNState{Forwarded: true, Confirmed: true})
}
