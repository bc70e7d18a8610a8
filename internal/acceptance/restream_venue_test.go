//go:build linux

package acceptance

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/simulate/stamp"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// rtmpService is an nginx-rtmp that records what it receives.
type rtmpService struct {
	*foreign.Program
	t        *testing.T
	host     *testnet.Host
	url, dir string
}

func startRTMPService(t *testing.T, host *testnet.Host, ip netip.Addr) *rtmpService {
	address := netip.AddrPortFrom(ip, 1936).String()
	s := &rtmpService{t: t, host: host, url: "rtmp://" + address + "/live", dir: t.TempDir()}
	args := append([]string{"--net=" + host.Namespace()}, foreign.NginxRTMPCommand(t, address, s.dir).Args...)
	s.Program = foreign.Start(t, exec.Command(testenv.Program(t, "nsenter"), args...), func() (listening bool) {
		_ = host.Do(func() { listening = foreign.ListeningProbe(address)() })
		return listening
	}, waitTimeout)
	return s
}

// startPublicService starts a service on a new machine with a public address.
func (u *uplink) startPublicService() *rtmpService {
	host := u.net.Host(u.t, "service")
	return startRTMPService(u.t, host, u.net.AddPublicAddress(u.t, host))
}

// recording returns the file for a key, which must have been published exactly once.
func (s *rtmpService) recording(key string) string {
	s.t.Helper()
	files, _ := filepath.Glob(filepath.Join(s.dir, key+"-*.flv"))
	if attempts := strings.Count(s.Log(), " publish: name='"+key+"'"); len(files) != 1 || attempts != 1 {
		s.t.Fatalf("%s: %d attempts to publish and the recordings %q, want one of each", key, attempts, files)
	}
	return files[0]
}

// frames returns the marks of the video frames that have arrived for a key.
func (s *rtmpService) frames(key string) (marks []stamp.Mark) {
	s.t.Helper()
	data, err := os.ReadFile(s.recording(key))
	assert.NoError(s.t, err)
	stamp.Scan(data, func(_ int, m stamp.Mark) {
		if m.Kind == stamp.Video {
			marks = append(marks, m)
		}
	})
	return marks
}

// awaitFrame waits for a frame that was encoded after the given time.
func (s *rtmpService) awaitFrame(key string, after time.Time) (marks []stamp.Mark) {
	s.t.Helper()
	pause(s.t.Context(), time.Until(after))
	for ctx := waitContext(s.t); ctx.Err() == nil; pause(ctx, 500*time.Millisecond) {
		if marks = s.frames(key); len(marks) > 0 && marks[len(marks)-1].Sent.After(after) {
			return marks
		}
	}
	s.t.Fatalf("%s: no new frame after %d", key, len(marks))
	return nil
}

// checkWhole checks that each frame from the target's first until now has arrived once, in order.
func (s *rtmpService) checkWhole(key string) {
	s.t.Helper()
	marks := s.awaitFrame(key, time.Now())
	s.t.Logf("%s: %d frames, numbered %d to %d", key, len(marks), marks[0].Seq, marks[len(marks)-1].Seq)
	for i, m := range marks[1:] {
		if m.Seq != marks[i].Seq+1 {
			s.t.Errorf("%s: frame %d follows frame %d", key, m.Seq, marks[i].Seq)
		}
	}
}

// startRestream publishes a new stream to the board, and waits until each target is sent by the
// node with the given name.
func (u *uplink) startRestream(clip *encoder.Clip, senders []string, targets ...restreamTarget) (r *restreamer, stop func()) {
	r = newRestreamer(logInAsRoot(u.t, u.board), targets...)
	publisher := encoder.Publisher{URL: r.publishURL, Source: clip.Loop(), Mark: true}
	ctx, stop := context.WithCancel(u.t.Context())
	var publishing sync.WaitGroup
	u.t.Cleanup(publishing.Wait)
	publishing.Go(func() { _ = u.boardHost.Do(func() { u.t.Log("the encoder stopped:", publisher.Run(ctx)) }) })
	for i, want := range senders {
		if got := r.await(i, "running", "").Node; got != want {
			u.t.Fatalf("target %d is sent by %q, want %q", i, got, want)
		}
	}
	return r, stop
}

//shoal:test delivery
func TestRestreamFromPublicServer(t *testing.T) {
	parallel(t, 40*time.Second)
	measure, media, length := testenv.Bench() || testenv.Soak(), clip(t, "25 small"), time.Second
	if measure {
		media, length = noisyClip(t, "3M"), 30*time.Second
	}
	u := newUplink(t, node.Options{Args: []string{"--http", ":8080"}})
	service, lan := u.startPublicService(), startRTMPService(t, u.boardHost, u.boardHost.Addr)
	u.net.SetBetween(u.boardHost, u.serverHost, venueLine(0))
	u.server.Pair(waitContext(t), u.board)
	r, stop := u.startRestream(media, []string{"n1", "n1", "n0"},
		restreamTarget{URL: service.url, Key: "a"}, restreamTarget{URL: service.url, Key: "b"}, restreamTarget{URL: lan.url, Key: "hall"})

	start, before := time.Now(), u.net.Traffic(u.boardHost, u.serverHost).Bytes
	service.awaitFrame("a", start.Add(length))
	if measure {
		copies := float64(u.net.Traffic(u.boardHost, u.serverHost).Bytes-before) / encodedBytes(media, time.Since(start))
		if t.Logf("the uplink carried %.2f copies", copies); copies > 1.15 {
			t.Error("want at most 1.15")
		}
	}
	service.checkWhole("a")
	service.checkWhole("b")

	// The outage outlasts both quorum and nginx's patience with an idle publisher.
	u.net.Isolate(u.boardHost)
	start = time.Now()
	r.await(0, "offline", "gateway")
	r.await(2, "running", "")
	lan.awaitFrame("hall", start.Add(max(12*time.Second, 5*length)))
	u.net.Heal()
	service.awaitFrame("a", time.Now())
	r.await(1, "running", "")
	lan.checkWhole("hall")

	stop()
	r.waitFor("the targets see the end", func() bool { return strings.Count(service.Log(), " disconnect,") == 3 }) // with the probe
	r.await(0, "waiting", "")
	checkContinuous(t, service.recording("b"))
	if n := u.net.Traffic(u.boardHost, service.host).Bytes; n > 0 {
		t.Errorf("the board sent %d bytes to the service", n)
	}
}

// Without a public server, the restream's own connection crosses the lossy line.
//
//shoal:test delivery
func TestRestreamWithLoss(t *testing.T) {
	testenv.SoakOnly(t)
	parallelHeavy(t, 4*time.Minute)
	for _, loss := range []float64{0.01, 0.03} {
		for name, sender := range map[string]string{"board": "", "server": "n1"} {
			t.Run(fmt.Sprintf("%v from the %s", loss, name), func(t *testing.T) {
				u := newUplink(t, node.Options{Args: []string{"--http", ":8080"}})
				service := u.startPublicService()
				if u.net.All(venueLine(0)); sender != "" {
					u.server.Pair(waitContext(t), u.board)
				}
				u.net.All(venueLine(loss))
				u.startRestream(noisyClip(t, "3M"), []string{sender}, restreamTarget{URL: service.url, Key: "a"})
				service.awaitFrame("a", time.Now().Add(40*time.Second))
				service.checkWhole("a")
			})
		}
	}
}

// The server crashes while the venue's line works.
func TestRestreamTakeover(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 30*time.Second)
	u := newUplink(t, node.Options{})
	service := u.startPublicService()
	u.net.All(venueLine(0))
	u.server.Pair(waitContext(t), u.board)
	r, _ := u.startRestream(clip(t, "25 small"), []string{"n1"}, restreamTarget{URL: service.url, Key: "a"})
	r.expectStatus(r.Account, http.StatusConflict, http.MethodPost, r.path()+"/takeover", nil)
	u.server.Kill()
	r.await(0, "offline", "gateway")
	r.mustCall(http.MethodPost, r.path()+"/takeover", nil, nil)
	if got := r.await(0, "running", "").Node; got != "n0" {
		t.Errorf("sent by %q, want the board", got)
	}
	u.server = u.start(1, node.Options{Data: u.server.Data})
	r.waitFor("the server reconnects to the target", func() bool { return strings.Count(service.Log(), " publish: ") > 2 })
	if got := r.await(0, "running", "").Node; got != "n1" || strings.Contains(service.Log(), "already publishing") {
		t.Errorf("sent by %q, want only the server", got)
	}
}
