//go:build linux

package acceptance

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/simulate/stamp"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// uplink is a board behind NAT with the stream "stage", its public server, and a volunteer's
// machine behind NAT. All use CUBIC by default.
type uplink struct {
	*netCluster
	board, server                    *node.Node
	boardHost, serverHost, relayHost *testnet.Host
}

// boardBudget is the board's memory budget in bytes, a third of the default on the smallest board.
const boardBudget = 128 << 20

func newUplink(t *testing.T, serverOptions node.Options) *uplink {
	network := testnet.New(t, testenv.Seed(t, 1))
	u := &uplink{boardHost: network.NAT(t, "board"), serverHost: network.Host(t, "server"), relayHost: network.NAT(t, "relay")}
	u.netCluster = &netCluster{&cluster{t: t}, network, []*testnet.Host{u.boardHost, u.serverHost, u.relayHost}}
	for _, h := range u.hosts {
		h.UseCUBIC(t)
	}
	u.board, u.server = u.start(0, node.Options{Lives: []string{"stage"}, Binary: serverOptions.Binary, Args: []string{"--limits.memory-bytes", fmt.Sprint(boardBudget)}}), u.start(1, serverOptions)
	u.nodes = []*node.Node{u.board, u.server}
	return u
}

// venueLine is the line of the figures in the manual.
func venueLine(loss float64) testnet.Rule {
	return testnet.Rule{Delay: 40 * time.Millisecond, Rate: 10e6, Loss: loss}
}

// startRelay starts a relay, and waits until it is connected.
func (u *uplink) startRelay() (relay *node.Node, revoke func()) {
	admin := logInAsRoot(u.t, u.server)
	id, invitation := admin.inviteRelay("relay")
	assert.NoError(u.t, u.relayHost.Do(func() { relay = node.StartRelay(u.t, invitation, node.Options{HTTP: u.relayHost.HTTP()}) }))
	awaitSample(u.t, relay, "shoal_relay_connected 1")
	return relay, func() {
		admin.mustCall(http.MethodDelete, "/api/v1/shoal/relays/"+id, nil, nil)
		awaitBody(u.t, relay, "/api/v1/shoal/relay", `"state":"revoked"`)
		awaitSample(u.t, u.server, "shoal_peer_followers_count 0")
	}
}

// publish sends a looped clip to the board until the test ends.
func (u *uplink) publish(clip *encoder.Clip) { u.publishPackets(clip.Loop()) }

func (u *uplink) publishPackets(source iter.Seq[encoder.Packet]) {
	publisher := encoder.Publisher{URL: u.board.PublishURL("stage"), Source: source, Mark: true}
	var publishing sync.WaitGroup
	u.t.Cleanup(publishing.Wait)
	publishing.Go(func() {
		var published error
		if err := u.boardHost.Do(func() { published = publisher.Run(u.t.Context()) }); err != nil || published != nil {
			u.t.Errorf("publish: %v, %v", err, published)
		}
	})
}

func (u *uplink) playlistURL(n *node.Node, file string) string {
	return n.URL("/static/streaming-playlists/hls/" + u.board.ID("stage") + "/" + file)
}

// readPlaylist waits for a media playlist, and has ffmpeg read it from its start.
func (u *uplink) readPlaylist(n *node.Node, clip *encoder.Clip, file string) *frameReader {
	url := u.playlistURL(n, file)
	awaitBody(u.t, n, strings.TrimPrefix(url, n.URL("")), "#EXTINF")
	host := cmp.Or(map[*node.Node]*testnet.Host{u.board: u.boardHost, u.server: u.serverHost}[n], u.relayHost)
	return readFrames(u.t, host, clip, "-live_start_index", "0", "-i", url)
}

func (u *uplink) checkWhole(name string, r *frameReader, sent int) {
	u.t.Helper()
	c := r.await(sent, waitTimeout)
	if u.t.Logf("%s: ffmpeg read %d of %d frames", name, c.Received, sent); !c.whole(sent) {
		u.t.Errorf("%s: %+v", name, c)
	}
}

// checkMemory checks the board's peak resident memory, which includes the program's code.
func (u *uplink) checkMemory() {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", u.board.PID()))
	assert.NoError(u.t, err)
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	var kiB int
	_, err = fmt.Sscan(peak, &kiB)
	assert.NoError(u.t, err)
	if u.t.Logf("the board used at most %d MiB", kiB>>10); kiB > boardBudget>>10 {
		u.t.Errorf("its budget is %d MiB", boardBudget>>20)
	}
}

// checkEveryFrame publishes a clip to the board until the test ends. In the hall and on each of the
// given machines, ffmpeg must read every frame that is sent in the given time. A second client
// measures the delay, because ffmpeg reloads a playlist only every few seconds.
func (u *uplink) checkEveryFrame(clip *encoder.Clip, length time.Duration, viewers map[string]*node.Node) {
	u.publish(clip)
	viewers = maps.Clone(viewers)
	viewers["hall"] = u.board
	sent := int(length.Seconds()) * paintedFrameRate
	var watching sync.WaitGroup
	defer watching.Wait()
	for name, n := range viewers {
		watching.Go(func() {
			received, delays := u.countFrames(n, sent, length+waitTimeout)
			if u.t.Logf("%s: segments arrived after %v", name, delays); received != sent {
				u.t.Errorf("%s: %d of %d frames\n%s", name, received, sent, n.Log())
				return
			}
			slices.Sort(delays)
			testenv.Within(u.t, name+": delivery, p95,", delays[(len(delays)-1)*95/100], 2*time.Second)
		})
	}
	readers := map[string]*frameReader{}
	for name, n := range viewers {
		readers[name] = u.readPlaylist(n, clip, "classic-main.m3u8")
	}
	watching.Wait()
	for name, r := range readers {
		u.checkWhole(name, r, sent)
	}
	u.checkMemory()
}

// sendOverSRT sends a looped clip from ffmpeg to ffmpeg, with a latency of 1 s, over another line.
func (u *uplink) sendOverSRT(clip *encoder.Clip, line testnet.Rule) *frameReader {
	from, to := u.net.Host(u.t, "srt-out"), u.net.Host(u.t, "srt-in")
	u.net.SetBetween(from, to, line)
	url := "srt://" + to.Addr.String() + ":9000?latency=1000000"
	r := readFrames(u.t, to, clip, "-i", url+"&mode=listener")
	file, err := clipFile(u.t, clip)
	assert.NoError(u.t, err)
	sender := exec.CommandContext(u.t.Context(), testenv.Program(u.t, "ffmpeg"), "-nostdin", "-re", "-stream_loop", "-1", "-i", file, "-c", "copy", "-f", "mpegts", url+"&connect_timeout=20000")
	assert.NoError(u.t, from.Start(sender))
	u.t.Cleanup(func() { _ = sender.Wait() })
	return r
}

var segmentLine = regexp.MustCompile(`(?m)^main-\S+`)

// countFrames fetches whole segments in order, and counts the video frames whose numbers are below
// limit. It also returns how long after its last frame was sent each segment arrived.
func (u *uplink) countFrames(n *node.Node, limit int, timeout time.Duration) (frames int, delays []time.Duration) {
	ctx, dir := u.within(timeout), n.URL("/static/streaming-playlists/hls/"+u.board.ID("stage")+"/")
	fetched := map[string]bool{}
	for range retry.Poll(ctx, 100*time.Millisecond) {
		_, playlist, _ := n.Get(ctx, dir+"main.m3u8")
		for _, name := range segmentLine.FindAllString(string(playlist), -1) {
			if fetched[name] {
				continue
			}
			status, body, err := n.Get(ctx, dir+name)
			if err != nil || status != http.StatusOK {
				break // like a player, try again while it is listed
			}
			var last stamp.Mark
			stamp.Scan(body, func(_ int, m stamp.Mark) {
				if m.Kind == stamp.Video {
					if last = m; int(m.Seq) < limit {
						frames++
					}
				}
			})
			fetched[name], delays = true, append(delays, time.Since(last.Sent).Round(10*time.Millisecond))
			if int(last.Seq) >= limit-1 {
				return frames, delays
			}
		}
	}
	return frames, delays
}

func (u *uplink) checkUsesTCP(want bool) {
	u.t.Helper()
	u.await(waitContext(u.t), "the expected carrier is in use", func() error {
		if got, err := u.board.Metric(waitContext(u.t), "shoal_transport_peer_tcp_enabled"); err != nil || (got == 1) != want {
			return fmt.Errorf("shoal_transport_peer_tcp_enabled = %v, %v", got, err)
		}
		return nil
	})
}

// The stream starts on QUIC, which cannot carry it, and moves to TCP.
//
//shoal:test delivery
func TestUplinkWithLoss(t *testing.T) {
	parallelHeavy(t, 25*time.Second)
	lines, length := []testnet.Rule{venueLine(0.03)}, 12*time.Second
	measure := testenv.Bench() || testenv.Soak()
	if measure {
		lines, length = []testnet.Rule{venueLine(0)}, time.Minute
		for _, loss := range []float64{0.01, 0.03, 0.05} {
			bursts := venueLine(loss)
			bursts.Burst = 50 * time.Millisecond
			lines = append(lines, venueLine(loss), bursts)
		}
	}
	media := noisyClip(t, "3M")
	t.Logf("the stream has %.1f Mbit/s", encodedBytes(media, time.Second)*8/1e6)
	for _, line := range lines {
		t.Run(fmt.Sprintf("loss %v burst %v", line.Loss, line.Burst), func(t *testing.T) {
			u := newUplink(t, node.Options{Args: []string{"--http", ":8080"}})
			tunnel := venueLine(0)
			tunnel.MTU = 1280
			u.net.All(tunnel)
			u.server.Pair(waitContext(t), u.board)
			relay, revoke := u.startRelay()
			if line.Loss > 0 { // the line without loss keeps the small MTU
				u.net.All(line)
			}
			if measure {
				srt, sent := u.sendOverSRT(media, line), int(length.Seconds())*paintedFrameRate
				defer func() { t.Logf("SRT: %+v", srt.await(sent, 5*time.Second)) }()
			}
			startedAt := time.Now()
			u.checkEveryFrame(media, length, map[string]*node.Node{"server": u.server, "relay": relay})
			t.Logf("the uplink carried %.2f copies", float64(u.net.Traffic(u.boardHost, u.serverHost).Bytes)/encodedBytes(media, time.Since(startedAt)))
			restarts, _ := u.server.Metric(waitContext(t), "shoal_peer_restarts_total")
			fetches, _ := u.server.Metric(waitContext(t), "shoal_peer_fetches_total")
			t.Logf("the server resubscribed %v times and fetched missing media %v times", restarts, fetches)
			if line.Burst > 0 { // QUIC may keep up with rare bursts
				tcp, _ := u.board.Metric(waitContext(t), "shoal_transport_peer_tcp_enabled")
				t.Logf("on TCP: %v", tcp == 1)
			} else if u.checkUsesTCP(line.Loss > 0); line.Loss > 0 {
				_, err := relay.AwaitLog(waitContext(t), "receiving media over TCP")
				assert.NoError(t, err)
			}
			revoke()
		})
	}
}

// UDP is blocked, and the server's only open port is nginx's.
func TestUplinkThroughNginx(t *testing.T) {
	parallel(t, 30*time.Second)
	u := newUplink(t, node.Options{Args: []string{"--http", "127.0.0.1:8080"}})
	u.net.All(venueLine(0))
	for _, h := range u.hosts {
		u.net.BlockUDP(h)
	}
	cert, key, _ := certificate(t)
	address := u.serverHost.Addr.String() + ":443"
	args := append([]string{"--net=" + u.serverHost.Namespace()}, nginxCommand(t, address, u.server.HTTP, cert, key).Args...)
	foreign.Start(t, exec.Command(testenv.Program(t, "nsenter"), args...), func() (listening bool) {
		_ = u.serverHost.Do(func() { listening = foreign.ListeningProbe(address)() })
		return listening
	}, waitTimeout)

	u.server.Pair(waitContext(t), u.board)
	relay, revoke := u.startRelay()
	u.checkEveryFrame(noisyClip(t, "3M"), testenv.Scale(4*time.Second, time.Minute), map[string]*node.Node{"server": u.server, "relay": relay})
	u.checkUsesTCP(true)
	revoke()
}

func TestJoinWithoutUDP(t *testing.T) {
	parallel(t, 10*time.Second)
	u := newUplink(t, node.Options{Args: []string{"--https", ":8443", "--tls.local-ca"}})
	u.server.Cluster = u.serverHost.Addr.String() + ":8443" // only the operator knows this port
	u.net.BlockUDP(u.relayHost)
	joiner := u.start(2, node.Options{})
	if _, err := joiner.Shoal(waitContext(t), "cluster", "add", "0000-0000-0000-0000", u.server.Cluster); err == nil || !strings.Contains(err.Error(), "No node is waiting") {
		t.Errorf("pairing with a node that shows no code: %v", err)
	}
	joiner.Join(waitContext(t), u.server, "media")
	u.nodes = append(u.nodes, joiner)
	u.timeWrite(2, waitTimeout)
	u.net.Rebind(u.relayHost) // the router forgets the TCP connections
	t.Logf("the next change took %v", u.timeWrite(2, waitTimeout))
}
