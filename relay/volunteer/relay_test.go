package volunteer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
	"golang.org/x/time/rate"

	"shoal/internal/testkit/assert"
	"shoal/relay/hls"
	meshpeer "shoal/relay/mesh/peer"
	"shoal/relay/mesh/scheduler"
	"shoal/relay/mesh/wire"
	"shoal/relay/volunteer/link"
)

var partPattern = regexp.MustCompile(`#EXT-X-PART:.*URI="([^"]+)"`)

func TestRelayServesItsNetworkUntilRevoked(t *testing.T) {
	simulate(t, []string{"a"}, func(t *testing.T, in *instance) {
		invitation := in.invite()
		r := in.startRelay(invitation, nil)
		eventually.True(t, "the stream", r.plays)
		if reply := r.call("GET", "/api/v1/shoal/lives/"+string(streamID), nil).Body.String(); !strings.Contains(reply, `"state":"live"`) {
			t.Errorf("playback details: %s", reply)
		}
		for method, path := range map[string]string{"GET": "shoal/lives/%s", "OPTIONS": "videos/%s/views", "POST": "videos/%s/views"} {
			reply := r.call(method, "/api/v1/"+fmt.Sprintf(path, streamID), strings.NewReader(`{"viewEvent":"leave"}`))
			if reply.Header().Get("Access-Control-Allow-Origin") != "*" {
				t.Errorf("%s %s is closed to a player in a sandboxed frame", method, path)
			}
		}
		if s, _ := r.Streams.Hub.Stream(streamID); s.CaptionLanguage() != "fr" {
			t.Errorf("the captions' language is %q, want fr", s.CaptionLanguage())
		}
		eventually.True(t, "the admin to see a viewer", func() bool {
			r.call("POST", "/api/v1/videos/"+string(streamID)+"/views", strings.NewReader(`{"sessionId":"one"}`))
			c := in.status().Connection
			return c != nil && c.LocalViewers == 1 && c.UploadLimit == DefaultUploadLimit && c.ReceivedBytes > int64(len(partData))
		})

		eventually.True(t, "a public stream to be listed", func() bool { return len(r.Status().Streams) == 1 })
		in.unlisted.Store(true)
		eventually.True(t, "an unlisted stream to be hidden", func() bool { return len(r.Status().Streams) == 0 && r.plays() })

		forgotten := func() bool { return !r.plays() && len(r.Streams.Hub.Streams()) == 0 }
		in.private.Store(true)
		eventually.True(t, "a private stream to be dropped", forgotten)
		in.private.Store(false)
		eventually.True(t, "the stream to return", r.plays)

		assert.NoError(t, in.nodes[0].Revoke(t.Context(), invitation.Secret.ID()))
		start := time.Now()
		eventually.True(t, "the revocation", func() bool { return r.Status().State == Revoked && forgotten() })
		if took := time.Since(start); took > time.Second {
			t.Errorf("revoking took %v", took)
		}
		late := in.startRelay(invitation, nil)
		eventually.True(t, "a new connection to be refused", func() bool { return late.Status().State == Revoked })
	})
}

func TestRelayLearnsOtherNodesAndFailsOver(t *testing.T) {
	simulate(t, []string{"a", "b"}, func(t *testing.T, in *instance) {
		invitation := in.invite()
		invitation.Addresses = in.nodes[0].Addresses
		r := in.startRelay(invitation, nil)
		eventually.True(t, "both nodes", func() bool { return r.node("a") != nil && r.node("b") != nil && r.plays() })
		in.nodes[0].stop()
		eventually.True(t, "the other node to take over", func() bool { return r.plays() && r.Streams.Following()[streamID] == "b" })
	})
}

func TestRelayRefusesAnotherCluster(t *testing.T) {
	simulate(t, []string{"a"}, func(t *testing.T, in *instance) {
		invitation := in.invite()
		invitation.Cluster = link.NewSecret().ID()
		r := in.startRelay(invitation, nil)
		eventually.True(t, "the refusal", func() bool { return r.Status().Problem == link.ErrKeyMismatch.Error() })
	})
}

// watch adds viewers who cannot upload to the first node's swarm, and counts their parts from peers.
func (in *instance) watch(viewers int) *atomic.Int64 {
	var fromPeers atomic.Int64
	for range viewers {
		o := meshpeer.Options{Playlist: "http://node" + hls.Prefix + string(streamID) + "/main.m3u8", Dial: in.nodes[0].web.dial, WebRTC: in.webRTC()}
		o.OnPart = func(_ wire.Part, _ []byte, from wire.PeerID) {
			if from != 0 {
				fromPeers.Add(1)
			}
		}
		background(in.t, func(ctx context.Context) {
			for ctx.Err() == nil {
				_ = meshpeer.Run(ctx, o) // like a browser, it joins again after a timeout
			}
		})
	}
	return &fromPeers
}

func TestRelayFeedsViewersWhoCannotUpload(t *testing.T) {
	t.Parallel()
	in := newInstance(t, nil, "a")
	r := in.startRelay(in.invite(), nil)
	eventually.True(t, "the connection", func() bool { return r.Status().State == Connected })
	if len(r.Streams.Hub.Streams()) > 0 {
		t.Error("the relay receives a stream that has no viewers")
	}
	fromRelay := in.watch(2)
	eventually.True(t, "parts from the relay", func() bool { return fromRelay.Load() > 3 && r.Status().RemoteViewers > 0 })
	in.private.Store(true)
	eventually.True(t, "the relay to leave", func() bool { u := r.usage(); return u.Swarms == 0 && u.RemoteViewers == 0 })
}

func TestMisbehavingRelayIsToldWhy(t *testing.T) {
	simulate(t, []string{"a"}, func(t *testing.T, in *instance) {
		invitation := in.invite()
		config, err := invitation.Secret.TLS(invitation.Cluster)
		assert.NoError(t, err)
		transport := &quic.Transport{Conn: in.socket()}
		t.Cleanup(func() { _ = transport.Close() })
		report, _ := json.Marshal(link.Report{Version: "1", UploadLimit: 1e7, Dialed: "127.0.0.1:1"})
		hello := string(report) + "\n"
		in.watch(2)
		for _, tc := range []struct{ control, media, swarm, want string }{
			{control: "hello\n", want: "report is not valid JSON"},
			{control: hello + strings.Repeat(" ", 2*link.MaxReportSize), want: "too large"},
			{control: strings.Repeat(hello, 20_000), want: "too many messages"},
			{control: hello, media: "\x00\x70\x00\x00C", want: "invalid size"},
			{control: hello, swarm: `{"report":{"slots":100000}}` + "\n", want: "report is out of range"},
		} {
			var conn link.Conn
			eventually.True(t, "a connection", func() bool {
				conn, err = link.Dial(t.Context(), transport, config, "", invitation.Addresses)
				return err == nil
			})
			send := func(text string, open func(context.Context) (net.Conn, error)) {
				if text == "" {
					return
				}
				stream, err := open(t.Context())
				assert.NoError(t, err)
				_, _ = io.WriteString(stream, text) // the node may close first
			}
			send(tc.control, conn.Open)
			send(tc.media, conn.Open)
			send(tc.swarm, conn.Accept)
			<-conn.Context().Done()
			closed, ok := errors.AsType[*quic.ApplicationError](context.Cause(conn.Context()))
			if !ok || closed.ErrorCode != link.CodeProtocol || !strings.Contains(closed.ErrorMessage, tc.want) {
				t.Fatalf("closed with %v, want %q", context.Cause(conn.Context()), tc.want)
			}
			eventually.True(t, "the admin to see why", func() bool { return strings.Contains(in.status().Problem, tc.want) })
		}
	})
}

type frameCounter struct {
	scheduler.Host
	bytes int
}

func (c *frameCounter) Send(_ wire.PeerID, frame []byte) { c.bytes += len(frame) }

func TestUploadLimitHoldsWhateverTheNodePlans(t *testing.T) {
	const burst = 10 * wire.FragmentSize
	sent := &frameCounter{}
	m := meter{sent, &Relay{uploadLimiter: rate.NewLimiter(1, burst)}, map[wire.PeerID]bool{}}
	for id := range wire.PeerID(100) {
		m.Send(id, make([]byte, wire.FragmentSize))
	}
	if sent.bytes != burst || m.relay.remoteBytes.Load() != burst {
		t.Errorf("sent %d bytes and counted %d, want %d", sent.bytes, m.relay.remoteBytes.Load(), burst)
	}
}

func TestStoredSettingsNeedTheInvitation(t *testing.T) {
	simulate(t, []string{"a"}, func(t *testing.T, in *instance) {
		invitation, restarts := in.invite(), 0
		store := &Store{Dir: t.TempDir(), Restart: func() { restarts++ }, Unused: func(context.Context) (bool, error) { return false, nil }}
		if err := store.Save(t.Context(), &RelaySettings{Invitation: invitation.String(), UploadLimit: 5e6}); !errors.Is(err, ErrInUse) {
			t.Errorf("a server that is in use: %v", err)
		}
		store.Unused = nil
		assert.NoError(t, store.Save(t.Context(), &RelaySettings{Invitation: invitation.String(), UploadLimit: 5e6}))
		r := in.startRelay(invitation, store)
		for _, step := range []struct {
			method   string
			settings RelaySettings
			status   int
			limit    int64 // afterwards
		}{
			{"PUT", RelaySettings{Invitation: in.invite().String(), UploadLimit: 7e6}, http.StatusForbidden, 5e6},
			{"DELETE", RelaySettings{}, http.StatusForbidden, 5e6},
			{"PUT", RelaySettings{Invitation: invitation.String(), UploadLimit: 1}, http.StatusBadRequest, 5e6},
			{"PUT", RelaySettings{Invitation: invitation.String(), UploadLimit: 7e6, Port: 80}, http.StatusBadRequest, 5e6},
			{"PUT", RelaySettings{Invitation: invitation.String(), UploadLimit: 7e6}, http.StatusNoContent, 7e6},
			{"DELETE", RelaySettings{Invitation: invitation.String()}, http.StatusNoContent, 0},
		} {
			body, _ := json.Marshal(step.settings)
			status := r.call(step.method, statusPath, strings.NewReader(string(body))).Code
			stored, err := store.Load()
			if err != nil || status != step.status || (stored == nil) != (step.limit == 0) || stored != nil && stored.UploadLimit != step.limit {
				t.Errorf("%+v: status %d, stored %+v, %v", step, status, stored, err)
			}
		}
		if restarts != 2 {
			t.Errorf("%d restarts, want 2", restarts)
		}
	})
}
