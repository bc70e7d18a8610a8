package rtsp

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/bluenviron/gortsplib/v4"
	"github.com/bluenviron/gortsplib/v4/pkg/base"
	"github.com/bluenviron/gortsplib/v4/pkg/description"
	"github.com/bluenviron/gortsplib/v4/pkg/format"
	"github.com/bluenviron/gortsplib/v4/pkg/liberrors"
	pion "github.com/pion/rtp"
	"go.uber.org/goleak"

	"shoal/ingest"
	"shoal/ingest/limit"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/vitals"
	"shoal/internal/network/listen"
	"shoal/internal/testkit/assert"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// session reports what happens to it as text.
type session chan string

func (session) Announce(ingest.Announcement)         {}
func (session) Done() <-chan struct{}                { return nil }
func (s session) Reject(r vitals.Rejection)          { s <- r.Code + " " + r.Format }
func (s session) Close(d broadcast.DisconnectReason) { s <- d.String() }

func (s session) Packet(p ingest.Packet) error {
	if p.Codec == nil {
		s <- string(p.Data)
	}
	return nil
}

func (s session) expect(t *testing.T, events ...string) {
	t.Helper()
	for _, want := range events {
		select {
		case got := <-s:
			if got != want {
				t.Fatalf("got %q, want %q", got, want)
			}
		case <-time.After(time.Minute):
			t.Fatalf("timed out waiting for %q", want)
		}
	}
}

func startServer(t *testing.T, cfg limit.Config) (addr string, s session) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	rtp, rtcp, udpErr := listen.ListenRTP("127.0.0.1:0")
	assert.NoError(t, errors.Join(err, udpErr))
	s = make(session, 16)
	open := func(_ context.Context, r broadcast.Request) (ingest.Session, error) {
		if r.Key != "key" {
			return nil, broadcast.ErrUnknownKey
		}
		return s, nil
	}
	server := New(Options{Listener: l, RTP: rtp, RTCP: rtcp, Limiter: limit.New("rtsp", cfg, open, slog.New(slog.DiscardHandler), nil)})
	done := make(chan error)
	go func() { done <- server.Serve() }()
	t.Cleanup(func() {
		server.Stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return l.Addr().String(), s
}

// encoder publishes one track.
type encoder struct {
	gortsplib.Client
	conn  net.Conn
	media *description.Media
}

var opus = &format.Opus{PayloadTyp: 96, ChannelCount: 2}

func publish(t *testing.T, url string, transport gortsplib.Transport, kind description.MediaType, f format.Format) (*encoder, error) {
	e := &encoder{media: &description.Media{Type: kind, Formats: []format.Format{f}}}
	e.Transport, e.ReadTimeout = &transport, time.Minute
	e.DialContext = func(_ context.Context, network, address string) (_ net.Conn, err error) {
		e.conn, err = net.Dial(network, address)
		return e.conn, err
	}
	e.ListenPacket = func(network, address string) (net.PacketConn, error) {
		return net.ListenPacket(network, "127.0.0.1"+address)
	}
	err := e.StartRecording(url, &description.Session{Medias: []*description.Media{e.media}})
	if err == nil {
		t.Cleanup(e.Close)
	}
	return e, err
}

func (e *encoder) send(t *testing.T, seq uint16) {
	header := pion.Header{Version: 2, PayloadType: 96, SequenceNumber: seq, Timestamp: uint32(seq) * 960}
	assert.NoError(t, e.WritePacketRTP(e.media, &pion.Packet{Header: header, Payload: []byte{'a' + byte(seq)}}))
}

func TestPublish(t *testing.T) {
	for _, transport := range []gortsplib.Transport{gortsplib.TransportTCP, gortsplib.TransportUDP} {
		for _, departure := range []string{"goodbye", "lost"} {
			t.Run(transport.String()+" "+departure, func(t *testing.T) {
				t.Parallel()
				addr, s := startServer(t, limit.DefaultConfig())
				e, err := publish(t, "rtsp://"+addr+"/live/key%20/", transport, description.MediaTypeAudio, opus)
				assert.NoError(t, err)
				e.send(t, 0)
				s.expect(t, "a")
				// One missing packet must not hold back the rest until a buffer is full.
				seq := uint16(2)
				for ; len(s) == 0 && seq < 12; seq++ {
					e.send(t, seq)
					time.Sleep(reorderDelay)
				}
				for n := range seq - 2 {
					s.expect(t, string(rune('c'+n)))
				}
				if departure == "lost" {
					_ = e.conn.Close()
				}
				e.Close()
				s.expect(t, departure)
			})
		}
	}
}

func TestPublisherChangesSSRCAndPayloadType(t *testing.T) {
	addr, s := startServer(t, limit.DefaultConfig())
	e, err := publish(t, "rtsp://"+addr+"/live/key", gortsplib.TransportTCP, description.MediaTypeAudio, opus)
	assert.NoError(t, err)
	for n := range byte(2) {
		_, _ = e.conn.Write([]byte{'$', 0, 0, 13, 0x80, 111, n, 0, 0, 0, 4 * n, 0, 0, 0, 0, n, 'a' + n})
	}
	s.expect(t, "a", "b")
}

func TestRefusals(t *testing.T) {
	addr, s := startServer(t, limit.DefaultConfig())
	for path, want := range map[string]liberrors.ErrClientBadStatusCode{
		"/key":        {Code: base.StatusNotFound, Message: "the URL must be rtsp://HOST/live/KEY"},
		"/live/wrong": {Code: base.StatusForbidden, Message: "invalid stream key"},
		"/live/key":   {Code: base.StatusUnsupportedMediaType, Message: "unsupported video codec M-JPEG: use H.264, H.265 or AV1"},
	} {
		if _, err := publish(t, "rtsp://"+addr+path, gortsplib.TransportTCP, description.MediaTypeVideo, &format.MJPEG{}); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", path, err, want)
		}
	}
	s.expect(t, "rejected_video_codec M-JPEG", "expelled")
}

func TestIdlePublisherIsDisconnected(t *testing.T) {
	cfg := limit.DefaultConfig()
	cfg.IdleTimeout = 100 * time.Millisecond
	addr, s := startServer(t, cfg)
	// On a busy machine the timeout may end the session before it is set up.
	_, _ = publish(t, "rtsp://"+addr+"/live/key", gortsplib.TransportUDP, description.MediaTypeAudio, opus)
	s.expect(t, "lost")
}

func TestUnauthenticatedClientsAreDisconnected(t *testing.T) {
	for text, timeout := range map[string]time.Duration{
		"OPTIONS * RTSP/1.0\r\n":                       100 * time.Millisecond,
		strings.Repeat("x", 2*maxUnauthenticatedBytes): time.Hour,
	} {
		cfg := limit.DefaultConfig()
		cfg.PublishTimeout = timeout
		addr, _ := startServer(t, cfg)
		c, err := net.Dial("tcp", addr)
		assert.NoError(t, err)
		defer c.Close()
		_ = c.SetDeadline(time.Now().Add(time.Minute))
		_, _ = io.WriteString(c, text)
		if _, err := io.ReadAll(c); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the connection stayed open after %.20q", text)
		}
	}
}
