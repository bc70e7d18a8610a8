package whip

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	"github.com/pion/ice/v4"
	"github.com/pion/interceptor"
	"github.com/pion/rtcp"
	"github.com/pion/rtp"
	"github.com/pion/rtp/codecs"
	pion "github.com/pion/webrtc/v4"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/ingest"
	"shoal/ingest/limit"
	"shoal/ingest/normalize"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/network/webrtc"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
)

const sdpType, fragmentType = "application/sdp", "application/trickle-ice-sdpfrag"

const testOffer = "v=0\r\no=- 1 1 IN IP4 127.0.0.1\r\ns=-\r\nt=0 0\r\na=group:BUNDLE 0 1\r\n" +
	"a=ice-ufrag:user\r\na=ice-pwd:0123456789abcdefghijkl\r\na=fingerprint:sha-256 00:11\r\na=setup:actpass\r\n" +
	"m=audio 9 UDP/TLS/RTP/SAVPF 111\r\na=mid:0\r\na=sendonly\r\na=rtpmap:111 OPUS/48000/2\r\na=fmtp:111 minptime=10\r\n" +
	"m=video 0 UDP/TLS/RTP/SAVPF 96 97\r\na=mid:1\r\na=bundle-only\r\na=sendonly\r\na=rtpmap:96 VP8/90000\r\na=rtpmap:97 H264/90000\r\n" +
	"a=fmtp:97 packetization-mode=1;profile-level-id=64002a\r\n"

// recorder is a session that keeps what a normalizer makes of its packets.
type recorder struct {
	*normalize.Normalizer
	done      chan struct{}
	closed    chan broadcast.DisconnectReason
	rejection vitals.Rejection

	mu         sync.Mutex
	widths     []int // of each run
	frames     int
	alternates map[uint32]int // widths by track
}

func (r *recorder) Done() <-chan struct{}              { return r.done }
func (r *recorder) Close(d broadcast.DisconnectReason) { r.closed <- d }
func (r *recorder) Reject(v vitals.Rejection)          { r.rejection = v }

func (r *recorder) Begin(b media.Begin) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.widths = append(r.widths, b.Tracks[0].Codec.(*codec.H264).Width())
	return nil
}

func (r *recorder) Unit(media.Unit) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.frames++
	return nil
}

type fixture struct {
	*testing.T
	server   *Server
	sessions chan *recorder
}

func newFixture(t *testing.T) *fixture {
	udp, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	tcp, tcpErr := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, errors.Join(err, tcpErr))
	endpoint := webrtc.NewEndpoint(webrtc.Config{}, prometheus.NewRegistry())
	endpoint.Listen(udp, tcp)
	f := &fixture{T: t, sessions: make(chan *recorder, 8)}
	open := func(_ context.Context, r broadcast.Request) (ingest.Session, error) {
		if r.Key == "busy" {
			return nil, broadcast.ErrKeyInUse
		} else if r.Key != "key" {
			return nil, broadcast.ErrUnknownKey
		}
		s := &recorder{done: make(chan struct{}), closed: make(chan broadcast.DisconnectReason, 1), alternates: map[uint32]int{}}
		s.Normalizer = normalize.New(s, normalize.Config{})
		f.sessions <- s
		return s, nil
	}
	limiter := limit.New("whip", limit.DefaultConfig(), open, slog.New(slog.DiscardHandler), nil)
	f.server = New(Options{Endpoint: endpoint, Limiter: limiter, MaxBitRate: 1e6})
	t.Cleanup(func() {
		f.server.Close()
		_ = endpoint.Close()
	})
	return f
}

func (f *fixture) request(method, path, authorization, contentType, body string, want int) *httptest.ResponseRecorder {
	f.Helper()
	r, w := httptest.NewRequest(method, path, strings.NewReader(body)), httptest.NewRecorder()
	r.RemoteAddr = "127.0.0.1:9" // a client on the Internet is not offered the loopback address
	r.Header.Set("Authorization", authorization)
	r.Header.Set("Content-Type", contentType)
	if f.server.ServeHTTP(w, r); w.Code != want || w.Header().Get("Access-Control-Allow-Origin") != "*" {
		f.Fatalf("%s %s: got %d %s %v, want %d", method, path, w.Code, w.Body, w.Header(), want)
	}
	return w
}

func (f *fixture) post(offer string, want int) *httptest.ResponseRecorder {
	f.Helper()
	return f.request("POST", Path, "bearer key", sdpType, offer, want)
}

func TestRefusals(t *testing.T) {
	f := newFixture(t)
	if w := f.request("POST", Path, "Bearer wrong", sdpType, testOffer, http.StatusUnauthorized); w.Header().Get("WWW-Authenticate") == "" {
		t.Error("401 without WWW-Authenticate")
	}
	f.request("POST", Path, "", sdpType, testOffer, http.StatusUnauthorized)
	f.request("POST", Path, "Bearer busy", sdpType, testOffer, http.StatusConflict)
	f.request("POST", Path, "Bearer key", "text/plain", testOffer, http.StatusUnsupportedMediaType)
	f.request("POST", Path+"/key", "", sdpType, testOffer, http.StatusMethodNotAllowed)
	f.post("hello", http.StatusBadRequest)
	f.post(strings.Repeat(testOffer, 100), http.StatusRequestEntityTooLarge)
	f.post(strings.ReplaceAll(testOffer, "sendonly", "recvonly"), http.StatusUnprocessableEntity)
	f.post(strings.ReplaceAll(testOffer, "m=audio", "m=video"), http.StatusUnprocessableEntity)
	if len(f.sessions) > 0 {
		t.Fatal("an invalid request opened a session")
	}
	f.post(strings.ReplaceAll(testOffer, "H264", "VP9"), http.StatusUnprocessableEntity)
	if s := <-f.sessions; <-s.closed != broadcast.Expelled || s.rejection != (vitals.Rejection{Code: vitals.RejectedVideoCodec, Format: "VP8"}) {
		t.Errorf("an offer without a usable codec gave the finding %+v", s.rejection)
	}
}

func TestSessionResource(t *testing.T) {
	f := newFixture(t)
	f.request("GET", Path, "", "", "", http.StatusNoContent)
	if h := f.request("OPTIONS", Path, "", "", "", http.StatusOK).Header(); h.Get("Accept-Post") != sdpType || !strings.Contains(h.Get("Access-Control-Allow-Headers"), "Authorization") {
		t.Errorf("preflight response: %v", h)
	}
	w := f.post(testOffer, http.StatusCreated)
	answer, location := w.Body.String(), w.Header().Get("Location")
	for _, want := range []string{"a=ice-lite", "a=recvonly", "m=video 9 UDP/TLS/RTP/SAVPF 97\r", "BUNDLE 0 1", "127.0.0.1", "minptime=10;stereo=1"} {
		if !strings.Contains(answer, want) {
			t.Errorf("the answer lacks %q:\n%s", want, answer)
		}
	}
	f.request("PATCH", location, "", fragmentType, "a=ice-ufrag:user\r\na=end-of-candidates\r\n", http.StatusNoContent)
	f.request("PATCH", location, "", fragmentType, "a=ice-ufrag:next\r\n", http.StatusUnprocessableEntity)
	f.request("GET", location, "", "", "", http.StatusNoContent)
	f.request("DELETE", location, "", "", "", http.StatusOK)
	if d := <-(<-f.sessions).closed; d != broadcast.CleanStop {
		t.Errorf("DELETE ended the session as %v", d)
	}
	f.request("DELETE", location, "", "", "", http.StatusNotFound)

	location = f.post(testOffer, http.StatusCreated).Header().Get("Location")
	s := <-f.sessions
	close(s.done)
	<-s.closed
	f.request("GET", location, "", "", "", http.StatusGone)
}

// packetize returns the RTP packets of ten frames of each size.
func packetize(t *testing.T, sizes ...string) (packets []*rtp.Packet) {
	packetizer := rtp.NewPacketizer(500, 0, 0, &codecs.H264Payloader{}, rtp.NewFixedSequencer(65530), 90000)
	for _, size := range sizes {
		out := clips.Encode(t, "-f lavfi -i testsrc2=r=25:d=0.4:s="+size+" -c:v libx264 -preset ultrafast -x264-params aud=1 -f h264 -")
		delimiter := []byte{0, 0, 0, 1, byte(h264.NALUTypeAccessUnitDelimiter)}
		for _, frame := range bytes.Split(out, delimiter)[1:] {
			packets = append(packets, packetizer.Packetize(slices.Concat(delimiter, frame), 3600)...)
		}
	}
	return packets
}

func (f *fixture) newClient(engine *pion.MediaEngine, interceptors *interceptor.Registry) *pion.PeerConnection {
	var settings pion.SettingEngine
	settings.SetIPFilter(net.IP.IsLoopback)
	settings.SetIncludeLoopbackCandidate(true)
	settings.SetICEMulticastDNSMode(ice.MulticastDNSModeDisabled)
	pc, err := pion.NewAPI(pion.WithSettingEngine(settings), pion.WithMediaEngine(engine), pion.WithInterceptorRegistry(interceptors)).NewPeerConnection(pion.Configuration{})
	assert.NoError(f, err)
	f.Cleanup(func() { _ = pc.Close() })
	return pc
}

// negotiate posts the client's offer as edit returns it, and waits for the connection.
func (f *fixture) negotiate(pc *pion.PeerConnection, edit func(offer string) string) (location string) {
	offer, err := pc.CreateOffer(nil)
	assert.NoError(f, errors.Join(err, pc.SetLocalDescription(offer)))
	w := f.post(edit(offer.SDP), http.StatusCreated)
	assert.NoError(f, pc.SetRemoteDescription(pion.SessionDescription{Type: pion.SDPTypeAnswer, SDP: w.Body.String()}))
	location = w.Header().Get("Location")
	eventually.True(f, "the connection", func() bool {
		f.server.mu.Lock()
		p := f.server.sessions[strings.TrimPrefix(location, Path+"/")]
		f.server.mu.Unlock()
		return pc.ConnectionState() == pion.PeerConnectionStateConnected && p.pc.ConnectionState() == pion.PeerConnectionStateConnected
	})
	return location
}

// connect returns a connected sender whose packets carry transport-wide sequence numbers.
func (f *fixture) connect() (pc *pion.PeerConnection, track *pion.TrackLocalStaticRTP, feedback <-chan rtcp.Packet, location string) {
	engine, interceptors := &pion.MediaEngine{}, &interceptor.Registry{}
	assert.NoError(f, errors.Join(engine.RegisterDefaultCodecs(), pion.ConfigureTWCCHeaderExtensionSender(engine, interceptors)))
	engine.RegisterFeedback(pion.RTCPFeedback{Type: pion.TypeRTCPFBTransportCC}, pion.RTPCodecTypeVideo)
	pc = f.newClient(engine, interceptors)
	track, err := pion.NewTrackLocalStaticRTP(pion.RTPCodecCapability{MimeType: pion.MimeTypeH264}, "video", "test")
	assert.NoError(f, err)
	sender, err := pc.AddTrack(track)
	assert.NoError(f, err)
	location = f.negotiate(pc, func(offer string) string { return offer })
	received := make(chan rtcp.Packet, 4096)
	go func() {
		for {
			packets, _, err := sender.ReadRTCP()
			if errors.Is(err, io.EOF) || errors.Is(err, io.ErrClosedPipe) {
				return
			}
			for _, p := range packets {
				received <- p
			}
		}
	}()
	return pc, track, received, location
}

var eventually = assert.Poller{Timeout: time.Minute, Interval: 5 * time.Millisecond}

func TestMediaAndFeedback(t *testing.T) {
	f := newFixture(t)
	packets := packetize(t, "160x90", "96x54")
	pc, track, feedback, location := f.connect()
	s := <-f.sessions
	seen := map[string]bool{}
	awaitFeedback := func(p rtcp.Packet) {
		eventually.True(f, fmt.Sprintf("%T", p), func() bool {
			for len(feedback) > 0 {
				seen[fmt.Sprintf("%T", <-feedback)] = true
			}
			return seen[fmt.Sprintf("%T", p)]
		})
	}
	// The server gives up on a missing packet only when more arrive, so this does not depend on speed.
	lost := len(packets) / 4
	for i, p := range packets {
		if i != lost {
			_ = track.WriteRTP(p)
		}
		if i == lost+1 {
			awaitFeedback(&rtcp.TransportLayerNack{})
			_ = track.WriteRTP(packets[lost])
		}
	}
	for _, want := range []rtcp.Packet{&rtcp.TransportLayerCC{}, &rtcp.PictureLossIndication{}, &rtcp.ReceiverEstimatedMaximumBitrate{}} {
		awaitFeedback(want)
	}
	eventually.True(f, "all frames", func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.frames == 20
	})
	_ = pc.Close()
	f.request("DELETE", location, "", "", "", http.StatusOK)
	if d := <-s.closed; d != broadcast.CleanStop || !slices.Equal(s.widths, []int{160, 96}) {
		t.Errorf("got departure %v and runs with widths %v", d, s.widths)
	}
}

func TestClientName(t *testing.T) {
	for userAgent, want := range map[string]string{
		"Mozilla/5.0 (X11; Linux) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0 Safari/537.36": "Chrome/140.0",
		"Mozilla/5.0 (OBS-Studio/30.2.3; Linux x86_64; en-US)":                                       "OBS-Studio/30.2.3",
		"Lavf/62.3.100": "Lavf/62.3.100",
	} {
		if got := clientName(userAgent); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func FuzzOffer(f *testing.F) {
	f.Add([]byte(testOffer))
	f.Add([]byte(obsOffer(testCredentials, "0", "1")))
	f.Fuzz(func(t *testing.T, body []byte) {
		o, err := parseOffer(body)
		if err == nil && (len(o.tracks) > 2 || len(o.tracks) == 0 && o.unsupported == nil) {
			t.Fatalf("accepted %d tracks", len(o.tracks))
		}
		_, _ = addPreferences(body)
	})
}
