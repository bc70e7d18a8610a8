//go:build linux

package acceptance

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

type restreamTarget struct {
	ID     string `json:"id"`
	URL    string `json:"url"`
	Key    string `json:"key"`
	Paused bool   `json:"paused"`
}

type jobStatus struct{ Part, State, Node, Reason, Error string }

// restreamer is a stream with restream targets.
type restreamer struct {
	*site
	video
	publishURL string
	targets    []restreamTarget // as the API shows them
}

func newRestreamer(h *site, targets ...restreamTarget) *restreamer {
	v, in := h.createLive("Restreamed", map[string]any{"permanentLive": true})
	r := &restreamer{site: h, video: v, publishURL: in.address()}
	r.save(targets...)
	return r
}

func (r *restreamer) path() string { return "/api/v1/shoal/lives/" + r.UUID + "/restream" }

func (r *restreamer) save(targets ...restreamTarget) {
	var reply struct {
		Value struct{ Targets []restreamTarget }
	}
	r.mustCall(http.MethodPut, r.path(), map[string]any{"targets": targets}, &reply)
	r.targets = reply.Value.Targets
}

func (r *restreamer) publish(file string) *program {
	args := sourceInput{file: file}.ffmpeg("-f", "flv", r.publishURL)
	p, err := startProcess(r.T, nil, args[0], args[1:]...)
	assert.NoError(r.T, err)
	return p
}

// await waits until target i has the given state and reason.
func (r *restreamer) await(i int, state, reason string) (status jobStatus) {
	r.Helper()
	err := assert.Await(waitContext(r.T), fmt.Sprintf("target %d is %s (%s)", i, state, reason), func() error {
		var reply struct{ Status []jobStatus }
		r.mustCall(http.MethodGet, r.path(), nil, &reply)
		for _, status = range reply.Status {
			if status.Part == r.targets[i].ID && status.State == state && status.Reason == reason {
				return nil
			}
		}
		return fmt.Errorf("status: %+v", reply.Status)
	})
	if err != nil {
		r.Fatalf("%v\n%s", err, r.node.Log())
	}
	r.Logf("target %d: %+v", i, status)
	return status
}

// checkSecret fails if the log or the API reveals a secret.
func (r *restreamer) checkSecret(secret string) {
	var reply json.RawMessage
	r.mustCall(http.MethodGet, r.path(), nil, &reply)
	if strings.Contains(string(reply)+r.node.Log(), secret) {
		r.Errorf("%q appears in the reply or the log:\n%s\n%s", secret, reply, r.node.Log())
	}
}

// listenWithFFmpeg accepts one RTMP connection and records it.
func listenWithFFmpeg(t *testing.T, addr string) (p *program, file string) {
	file = filepath.Join(t.TempDir(), "received.flv")
	p, err := startProcess(t, nil, "ffmpeg", "-v", "error", "-nostdin", "-listen", "1", "-i", "rtmp://"+addr+"/live/s3cret-key", "-c", "copy", file)
	assert.NoError(t, err)
	return p, file
}

// TestRestream forwards a stream to ffmpeg, while other targets refuse it or never answer.
func TestRestream(t *testing.T) {
	parallel(t, 20*time.Second)
	h := newSite(t, node.Options{})
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	defer silent.Close()
	addr, clip := foreign.FreeAddress(t), pulseClip(t, "", "", false)
	r := newRestreamer(h,
		restreamTarget{URL: "rtmp://" + addr + "/live/s3cret-key"},
		restreamTarget{URL: h.node.Server(), Key: "s3cret-wrong"},
		restreamTarget{URL: "rtmp://" + silent.Addr().String() + "/live", Key: "s3cret-key"})
	r.await(0, "waiting", "")
	source := r.publish(clip)
	r.await(0, "retrying", "unreachable")
	if s := r.await(1, "retrying", "rejected"); !strings.Contains(s.Error, "invalid stream key") {
		t.Errorf("the status lacks the server's message: %+v", s)
	}

	// ffmpeg accepts only one connection, so that one must outlast the source's reconnect and the
	// removal of the other targets.
	receiver, received := listenWithFFmpeg(t, addr)
	r.await(0, "running", "")
	r.checkSecret("s3cret")
	r.save(r.targets[0])
	source.signal(syscall.SIGKILL)
	r.await(0, "waiting", "")
	sent := func() float64 {
		n, err := h.node.Metric(t.Context(), "shoal_restream_sent_bytes_total")
		assert.NoError(t, err)
		return n
	}
	info, err := os.Stat(clip)
	assert.NoError(t, err)
	want := sent() + float64(info.Size())*4/60 // at least 4 s of the clip
	source = r.publish(clip)
	r.await(0, "running", "")
	h.waitFor("the second part is forwarded", func() bool { return sent() >= want })
	h.stopEncoder(source)
	h.awaitEncoderExit(receiver)
	checkPulses(t, received, false, 6, 1)
	r.await(0, "waiting", "")
}

// TestRestreamToMediaMTX covers RTMPS, authentication and a target that restarts.
func TestRestreamToMediaMTX(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 30*time.Second)
	cert, key, _ := certificate(t)
	plain, secure := foreign.FreeAddress(t), foreign.FreeAddress(t)
	config := fmt.Sprintf(`rtmp: yes
rtmpEncryption: optional
rtmpAddress: %q
rtmpsAddress: %q
rtmpServerCert: %q
rtmpServerKey: %q
authInternalUsers: [{user: shoal, pass: s3cret, permissions: [{action: publish}]}, {user: any, permissions: [{action: read}]}]`, plain, secure, cert, key)
	startTarget := func() *foreign.Program { return foreign.MediaMTX(t, secure, config) }
	checkPlayback := func(path string) {
		file := filepath.Join(t.TempDir(), "played.flv")
		runCommand(t, "ffmpeg", "-v", "error", "-rw_timeout", "30000000", "-i", "rtmp://"+plain+path, "-t", "5", "-c", "copy", file)
		checkPulses(t, file, false, 3, 0)
	}
	target, clip := startTarget(), pulseClip(t, "", "-c:v libx264 -preset veryfast -bf 2 -c:a aac", false)
	targets := []restreamTarget{
		{URL: "rtmp://" + plain + "/live", Key: "plain?user=shoal&pass=s3cret"},
		{URL: "rtmps://" + secure + "/live", Key: "secure?user=shoal&pass=s3cret"},
		{URL: "rtmp://" + plain + "/live", Key: "wrong?user=shoal&pass=s3cret-not"},
	}
	r := newRestreamer(newSite(t, node.Options{Env: []string{"SSL_CERT_FILE=" + cert}}), targets...)
	source := r.publish(clip)
	r.await(0, "running", "")
	r.await(1, "running", "")
	r.await(2, "retrying", "rejected")
	checkPlayback("/live/plain")
	target.Kill()
	r.await(1, "retrying", "unreachable")
	startTarget()
	r.await(1, "running", "")
	checkPlayback("/live/secure")
	r.checkSecret("s3cret")
	r.stopEncoder(source)

	withoutCA := newRestreamer(newSite(t, node.Options{}), targets[1])
	withoutCA.publish(clip)
	withoutCA.await(0, "retrying", "certificate")
}

// TestRestreamSlowTarget stalls one target, which must affect neither the source nor another target.
func TestRestreamSlowTarget(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, time.Minute)
	stalledAddr, healthyAddr := foreign.FreeAddress(t), foreign.FreeAddress(t)
	stalled, _ := listenWithFFmpeg(t, stalledAddr)
	healthy, received := listenWithFFmpeg(t, healthyAddr)
	// Losslessly coded noise raises the bit rate enough to fill the socket buffers within seconds.
	clip := pulseClip(t, "", "-vf scale=224:126,noise=alls=16:allf=t+u -c:v libx264 -preset ultrafast -qp 0 -c:a aac", false)
	r := newRestreamer(newSite(t, node.Options{}),
		restreamTarget{URL: "rtmp://" + stalledAddr + "/live/s3cret-key"}, restreamTarget{URL: "rtmp://" + healthyAddr + "/live/s3cret-key"})
	source := r.publish(clip)
	r.await(0, "running", "")
	r.await(1, "running", "")
	stalled.signal(syscall.SIGSTOP)
	r.await(0, "retrying", "slow")
	r.stopEncoder(source)
	r.awaitEncoderExit(healthy)
	checkPulses(t, received, false, 12, 0)
}

// TestRestreamCodecs sends Enhanced RTMP to another stream, and to a server that needs H.264.
func TestRestreamCodecs(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 20*time.Second)
	for name, want := range map[string]string{"h265-opus": "hevc opus", "av1-mp3": "av1 mp3"} {
		t.Run(name, func(t *testing.T) {
			h := newSite(t, node.Options{})
			copied, in := h.createLive("Copy", nil)
			addr := foreign.FreeAddress(t)
			_, err := startProcess(t, nil, "ffmpeg", "-v", "error", "-nostdin", "-analyzeduration", "1M", "-listen", "1", "-i", "rtmp://"+addr+"/live/key",
				"-c", "copy", "-bsf:v", "h264_mp4toannexb", "-f", "null", "-")
			assert.NoError(t, err)
			r := newRestreamer(h, restreamTarget{URL: in.URL, Key: in.Key}, restreamTarget{URL: "rtmp://" + addr + "/live/key"})
			f, err := os.Open(testenv.Path("ingest/flv/testdata/" + name + ".flv"))
			assert.NoError(t, err)
			defer f.Close()
			clip, err := encoder.LoadFLV(f)
			assert.NoError(t, err)
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			done := make(chan error, 1)
			go func() { done <- (&encoder.Publisher{URL: r.publishURL, Source: clip.Loop()}).Run(ctx) }()
			r.await(1, "retrying", "codec")
			r.await(0, "running", "")
			stop()
			assert.NoError(t, <-done)

			copied, _ = h.awaitVideo(copied.UUID, "a replay", func(v video) bool { return isReplay(v) && len(v.StreamingPlaylists[0].Files) > 0 })
			url := copied.StreamingPlaylists[0].Files[0].Download
			runCommand(t, "ffmpeg", "-v", "error", "-xerror", "-i", url, "-f", "null", "-")
			probed := runCommand(t, "ffprobe", "-v", "error", "-show_entries", "stream=codec_name", "-of", "csv=p=0", url)
			if got := strings.Join(strings.Fields(string(probed)), " "); got != want {
				t.Errorf("the target recorded %q, want %q", got, want)
			}
		})
	}
}
