//go:build linux

package acceptance

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/bluenviron/gortsplib/v4"
	"github.com/bluenviron/gortsplib/v4/pkg/base"
	"github.com/bluenviron/gortsplib/v4/pkg/description"
	"github.com/bluenviron/gortsplib/v4/pkg/format"
	"github.com/bluenviron/gortsplib/v4/pkg/liberrors"
	"github.com/pion/rtp"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// rtspPlayer collects the H.264 video of a stream.
type rtspPlayer struct {
	gortsplib.Client
	ended chan struct{}

	mu   sync.Mutex
	data []byte
}

// playRTSP returns a player that the caller must close, or the status that refused it.
func playRTSP(t testing.TB, url string) (*rtspPlayer, base.StatusCode) {
	u, err := base.ParseURL(url)
	assert.NoError(t, err)
	p := &rtspPlayer{ended: make(chan struct{})}
	p.Scheme, p.Host, p.Transport, p.ReadTimeout = u.Scheme, u.Host, new(gortsplib.TransportTCP), time.Minute
	assert.NoError(t, p.Start2())
	go func() { _ = p.Wait(); close(p.ended) }()
	if err := p.play(u); err != nil {
		p.Close()
		refusal, ok := errors.AsType[liberrors.ErrClientBadStatusCode](err)
		if !ok {
			t.Fatal(err)
		}
		return nil, refusal.Code
	}
	return p, base.StatusOK
}

func (p *rtspPlayer) play(u *base.URL) error {
	session, _, err := p.Describe(u)
	if err != nil {
		return err
	}
	if err := p.SetupAll(session.BaseURL, session.Medias); err != nil {
		return err
	}
	var video *format.H264
	if session.FindFormat(&video) == nil {
		return errors.New("the stream has no H.264")
	}
	decoder, err := video.CreateDecoder()
	if err != nil {
		return err
	}
	p.OnPacketRTPAny(func(_ *description.Media, f format.Format, packet *rtp.Packet) {
		if f == video {
			units, _ := decoder.Decode(packet)
			p.mu.Lock()
			defer p.mu.Unlock()
			p.data = append(p.data, slices.Concat(units...)...)
		}
	})
	response, err := p.Play(nil)
	if err != nil {
		return err
	}
	if info := response.Header["RTP-Info"]; strings.Count(strings.Join(info, ","), "rtptime=") != len(session.Medias) {
		return fmt.Errorf("RTP-Info is %q: want a timestamp for each track", info)
	}
	return nil
}

func (p *rtspPlayer) video() []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.data
}

func (p *rtspPlayer) closed() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

func playURL(t testing.TB, n *node.Node, userInfo, uuid string) string {
	return "rtsp://" + userInfo + listenerAddress(t, n, "rtsp") + "/play/" + uuid
}

func probeRTSP(c *probeClient) (found []*modelBroadcast) {
	p, status := playRTSP(c.t, playURL(c.t, c.node, "", c.video.uuid)+c.query)
	if status == base.StatusUnauthorized || status == base.StatusNotFound {
		return nil
	} else if p == nil {
		c.t.Fatalf("RTSP status %d", status)
	}
	defer p.Close()
	// A stream that has lost its encoder accepts the session but may send nothing.
	for deadline := time.Now().Add(3 * time.Second); len(found) == 0 && !p.closed() && time.Now().Before(deadline); {
		time.Sleep(5 * time.Millisecond)
		found = c.watermarks(p.video())
	}
	return found
}

func TestRTSPPlayers(t *testing.T) {
	parallel(t, 5*time.Second)
	h := newSite(t, node.Options{Args: append([]string{"--rtsp-playback.max-connections", "2"}, rtspFlags...)})
	v, in := h.createLive("Rehearsal", nil)
	refused := func(userInfo string, want base.StatusCode) {
		t.Helper()
		if _, status := playRTSP(t, playURL(t, h.node, userInfo, v.UUID)); status != want {
			t.Fatalf("playing as %q: status %d, want %d", userInfo, status, want)
		}
	}
	watch := func(userInfo, query string) (p *rtspPlayer) {
		t.Helper()
		status := base.StatusNotEnoughBandwidth
		h.waitFor("there is room for a player", func() bool {
			p, status = playRTSP(t, playURL(t, h.node, userInfo, v.UUID)+query)
			return status != base.StatusNotEnoughBandwidth
		})
		if p == nil {
			t.Fatalf("playing as %q: status %d", userInfo, status)
		}
		t.Cleanup(p.Close)
		h.waitFor("video arrives", func() bool { return len(p.video()) > 0 })
		return p
	}
	refused("", base.StatusNotFound)
	source := h.startEncoder(v, in, "25 small", 0)
	anonymous := watch("", "")
	h.waitFor("the player counts as a viewer", func() bool { return h.video(v.UUID).Viewers == 1 })

	h.mustCall(http.MethodPut, "/api/v1/videos/"+v.UUID, map[string]any{"privacy": 5, "videoPasswords": []string{"open sesame"}}, nil)
	h.waitFor("the anonymous player is disconnected", anonymous.closed)
	refused("", base.StatusUnauthorized)
	refused("viewer:wrong@", base.StatusUnauthorized)
	var token struct{ Files struct{ Token string } }
	h.mustCall(http.MethodPost, "/api/v1/videos/"+v.UUID+"/token", nil, &token)
	owner, guest := watch("", "?videoFileToken="+token.Files.Token), watch("viewer:open%20sesame@", "")
	refused("viewer:open%20sesame@", base.StatusNotEnoughBandwidth)

	source.signal(syscall.SIGKILL)
	h.waitFor("the stream is interrupted", func() bool { return h.studioOf(v.UUID).State == "interrupted" })
	received := len(guest.video())
	runPublisher(t, &encoder.Publisher{URL: in.address(), Source: clip(t, "25 small").Loop()})
	h.waitFor("the player continues after the reconnect", func() bool { return len(guest.video()) > received+20_000 })
	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/end", nil, nil)
	h.waitFor("the players are disconnected", func() bool { return owner.closed() && guest.closed() })
}

// TestRTSPOtherPlayers records with players that share no code with the server.
func TestRTSPOtherPlayers(t *testing.T) {
	// By default, GStreamer corrects timestamps by arrival times, which needs an idle machine.
	bufferMode := "auto"
	if !testenv.Bench() {
		testenv.SoakOnly(t)
		bufferMode = "none"
	}
	parallel(t, 40*time.Second)
	const (
		ffmpeg = "ffmpeg -v error -nostdin -rtsp_transport tcp -i URL -t 8 -c:v mpeg4 -c:a pcm_s16le OUT"
		h264   = "-c:v libx264 -preset ultrafast -x264-params bframes=3:b-adapt=0 -c:a aac"
	)
	for name, tc := range map[string]struct{ encode, command string }{
		"ffmpeg":         {h264, ffmpeg},
		"ffmpeg UDP":     {h264, strings.Replace(ffmpeg, "tcp", "udp", 1)},
		"H.265 and Opus": {"-c:v libx265 -preset ultrafast -x265-params log-level=error -c:a libopus", ffmpeg},
		"MP3":            {"-c:v libx264 -preset ultrafast -c:a libmp3lame", ffmpeg},
		"GStreamer": {"-c:v libx264 -preset ultrafast -c:a aac", "timeout --foreground -s INT --preserve-status 14 gst-launch-1.0 -e rtspsrc location=URL latency=200 name=s" +
			" buffer-mode=" + bufferMode +
			" s. ! application/x-rtp,media=video ! queue ! rtph264depay ! h264parse ! m." +
			" s. ! application/x-rtp,media=audio ! queue ! rtpmp4gdepay ! aacparse ! m. matroskamux name=m ! filesink location=OUT"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newSite(t, node.Options{Args: rtspFlags})
			v, _ := h.createLive(name, nil)
			in := sourceInput{file: pulseClip(t, "clip.mp4", tc.encode, false), studio: h.studioOf(v.UUID)}
			in.key = in.studio.StreamKey
			args := in.ffmpeg("-f", "rtsp", "-rtsp_transport", "tcp", in.field("rtsp", "url"))
			_, err := startProcess(t, nil, args[0], args[1:]...)
			assert.NoError(t, err)
			h.awaitVideo(v.UUID, "on the air", onAir)
			h.awaitPlayable(v.UUID)
			out := t.TempDir() + "/out.mkv"
			args = strings.Fields(strings.NewReplacer("URL", in.field("rtsp", "play"), "OUT", out).Replace(tc.command))
			player, err := startProcess(t, nil, args[0], args[1:]...)
			assert.NoError(t, err)
			h.awaitEncoderExit(player)
			checkPulses(t, out, false, 5, 0)
		})
	}
}
