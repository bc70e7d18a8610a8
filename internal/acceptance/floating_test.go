//go:build linux

//shoal:test delivery

package acceptance

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

const (
	floatingOrigin = "http://10.98.0.50:8080"
	floatingServer = "rtmp://10.98.0.50:1935/live"
	// encoderRetryDelay is the pause in the encoder's retry loop.
	encoderRetryDelay = time.Second
)

var floatingAddr = netip.MustParseAddr("10.98.0.50")

// admin calls the API of node i as root.
func (c *ethernetCluster) admin(i int, method, path string, body, reply any) error {
	ctx := c.within(10 * time.Second)
	root, err := c.rootAt(ctx, i)
	if err != nil {
		return err
	}
	return root.Call(ctx, method, "/api/v1/shoal"+path, body, reply)
}

func (c *ethernetCluster) setFloatingIP(address string) {
	c.t.Helper()
	c.await(c.within(20*time.Second), "the floating IP is set", func() error {
		return c.admin(c.running()[0], http.MethodPut, "/settings/floating", map[string]string{"address": address}, nil)
	})
}

// holder waits until exactly one of the nodes has the address and all of them agree.
func (c *ethernetCluster) holder(nodes ...int) (holder int) {
	c.t.Helper()
	c.await(c.within(30*time.Second), "one node holds the floating IP", func() error {
		have := slices.DeleteFunc(slices.Clone(nodes), func(i int) bool { return !c.lan.HasAddress(c.hosts[i], floatingAddr) })
		if len(have) != 1 {
			return fmt.Errorf("nodes %v have it", have)
		}
		holder = have[0]
		for _, i := range nodes {
			s, err := c.nodes[i].ClusterStatus(c.within(10 * time.Second))
			if err != nil || s.FloatingIP == nil || s.FloatingIP.Holder != fmt.Sprint("n", holder) {
				return fmt.Errorf("n%d has it, but n%d reports %+v (%v)", holder, i, s.FloatingIP, err)
			}
		}
		return nil
	})
	return holder
}

// stillHolds checks that the address has not moved. On the overloaded machine of the default suite,
// a node can hang for long enough to lose it rightly.
func (c *ethernetCluster) stillHolds(want int, when string) {
	c.t.Helper()
	if got := c.holder(c.running()...); got != want && (testenv.Soak() || testenv.Bench()) {
		c.t.Fatalf("the address moved from n%d to n%d %s", want, got, when)
	} else if got != want {
		c.t.Logf("the address moved from n%d to n%d %s", want, got, when)
	}
}

func (c *ethernetCluster) awaitReleased(i int) {
	c.t.Helper()
	c.await(c.within(10*time.Second), "the address is released", func() error {
		if c.lan.HasAddress(c.hosts[i], floatingAddr) {
			return fmt.Errorf("n%d has %s", i, floatingAddr)
		}
		return nil
	})
}

// fetch requests a URL from the client's host, on a new connection.
func (c *ethernetCluster) fetch(url string, timeout time.Duration) (string, error) {
	client := c.client.HTTP()
	client.Timeout = timeout
	defer client.CloseIdleConnections()
	res, err := client.Get(url)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if res.StatusCode != http.StatusOK {
		err = errors.New(res.Status)
	}
	return string(body), err
}

// awaitFloatingIP waits until the floating IP answers the client, and returns the time since start.
func (c *ethernetCluster) awaitFloatingIP(start time.Time) time.Duration {
	c.t.Helper()
	for ctx := c.within(30 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		_, err := c.fetch(floatingOrigin+"/healthz", benchOr(150*time.Millisecond, time.Second))
		if err == nil {
			return time.Since(start)
		} else if ctx.Err() != nil {
			c.t.Fatalf("the floating IP does not answer: %v", err)
		}
	}
}

// runOnClient runs a program on the client's host until it exits or ctx ends.
func (c *ethernetCluster) runOnClient(ctx context.Context, program string, args ...string) (string, error) {
	var out strings.Builder
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := c.client.Start(cmd); err != nil {
		return "", err
	}
	err := cmd.Wait()
	return out.String(), err
}

// encodeInLoop restarts ffmpeg whenever it exits, as a shell loop would. It sets no timeouts.
func (c *ethernetCluster) encodeInLoop(format, url string) (stop func()) {
	c.t.Helper()
	ffmpeg := testenv.Program(c.t, "ffmpeg")
	input, err := clipFile(c.t, clip(c.t, "25"))
	assert.NoError(c.t, err)
	ctx, cancel := context.WithCancel(c.t.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		for ctx.Err() == nil {
			out, err := c.runOnClient(ctx, ffmpeg, "-v", "error", "-nostdin", "-re", "-stream_loop", "-1", "-i", input, "-c", "copy", "-f", format, url)
			c.t.Logf("%s: ffmpeg exited: %v: %.200s", time.Now().Format("15:04:05.000"), err, out)
			select {
			case <-time.After(encoderRetryDelay):
			case <-ctx.Done():
			}
		}
	})
	stop = func() { cancel(); wg.Wait() }
	c.t.Cleanup(stop)
	return stop
}

// awaitMedia waits until the floating IP serves a stream that has advanced by a segment.
func (c *ethernetCluster) awaitMedia() {
	c.t.Helper()
	seen := map[string]bool{}
	c.await(c.within(40*time.Second), "the stream advances", func() error {
		playlist, err := c.fetch(floatingOrigin+"/static/streaming-playlists/hls/"+c.id("stage")+"/main.m3u8", 5*time.Second)
		if parts := segmentName.FindAllStringSubmatch(playlist, -1); len(parts) > 0 {
			seen[parts[len(parts)-1][2]] = true
		}
		if len(seen) < 2 {
			return fmt.Errorf("newest segments: %v (%v)", seen, err)
		}
		return nil
	})
}

// endWithOneReplay ends the broadcast, which must be the stream's only one.
func (c *ethernetCluster) endWithOneReplay(stopEncoder func()) {
	c.t.Helper()
	stopEncoder()
	c.await(c.within(20*time.Second), "the broadcast ends", func() error {
		err := c.admin(c.running()[0], http.MethodPost, "/studio/"+c.id("stage")+"/end", nil, nil)
		if refused, ok := errors.AsType[*node.StatusError](err); ok && refused.Status == http.StatusConflict {
			return nil // an earlier attempt ended it
		}
		return err
	})
	c.awaitSingleReplay("stage")
}

// TestFloatingIPPowerLoss cuts the power of the node that has the floating IP, the encoder and the
// viewer. Chromium watches in the soak and bench suites.
func TestFloatingIPPowerLoss(t *testing.T) {
	parallel(t, 30*time.Second)
	c := newEthernetCluster(t, 3, node.Options{Lives: []string{"stage"}, Replay: true})
	c.setFloatingIP(floatingAddr.String())
	first := c.holder(0, 1, 2)

	var studio struct {
		RTMPURL, StreamKey string
		RTMPURLs           []string
		BackupServers      []struct{ Name string }
	}
	c.await(c.within(10*time.Second), "the studio shows the floating IP and two backups", func() error {
		err := c.admin(c.other(first), http.MethodGet, "/studio/"+c.id("stage"), nil, &studio)
		if err == nil && (studio.RTMPURL != floatingServer || len(studio.BackupServers) != 2) {
			err = fmt.Errorf("the studio shows %s and %v", studio.RTMPURL, studio.BackupServers)
		}
		return err
	})
	for _, url := range studio.RTMPURLs {
		conn, err := c.client.Dial(waitContext(t), "tcp", strings.TrimSuffix(strings.TrimPrefix(url, "rtmp://"), "/live"))
		if err == nil {
			_ = conn.Close()
		} else if !strings.Contains(url, "127.0.0.1") { // the address by which the test asked
			t.Errorf("the studio lists %s: %v", url, err)
		}
	}
	stop := c.encodeInLoop("flv", studio.RTMPURL+"/"+studio.StreamKey)
	c.awaitMedia()
	var page *floatingViewer
	if testenv.Soak() || testenv.Bench() {
		page = c.openViewer()
	}

	lost := time.Now()
	c.powerOff(first)
	took := c.awaitFloatingIP(lost)
	t.Logf("the address answered again after %v", took.Round(time.Millisecond))
	testenv.Within(t, "the takeover of the address", took, 3*time.Second)
	second := c.holder(c.running()...)
	c.awaitMedia()
	if page != nil {
		page.checkRecovery("the ingest node died", 5*time.Second+encoderRetryDelay)
	}

	c.lan.Reconnect(c.hosts[first])
	c.start(first)
	c.awaitMedia()
	c.stillHolds(second, "when the old holder returned")

	if page != nil {
		victim := page.node(second)
		if victim == second { // move the encoder to a backup URL, so that only the viewer's node dies
			stop()
			stop = c.encodeInLoop("flv", "rtmp://"+c.hosts[c.other(second)].Addr.String()+"/live/"+studio.StreamKey)
			time.Sleep(2 * time.Second)
			c.awaitMedia()
		}
		page.settle()
		if now := page.node(second); now != victim {
			t.Fatalf("the player moved from n%d to n%d for no reason", victim, now)
		}
		c.powerOff(victim)
		page.checkRecovery("only the viewer's node died", 2*time.Second)
	}
	c.endWithOneReplay(stop)
}

// TestFloatingIPTwoNodes sets the address in the configuration of one of two nodes, and then
// partitions them and kills the voter.
func TestFloatingIPTwoNodes(t *testing.T) {
	if !testenv.Bench() {
		testenv.SoakOnly(t)
	}
	parallel(t, 30*time.Second)
	c := newEthernetCluster(t, 2, node.Options{Lives: []string{"stage"}, Replay: true})
	// Restarting the standby leaves the address with the voter.
	c.nodes[1].Stop()
	c.first.Args = []string{"--cluster.virtual-ip", floatingAddr.String()}
	c.start(1)
	c.holder(0, 1)
	c.nodes[1].Stop()
	c.holder(0)
	c.start(1)
	c.stillHolds(0, "when the standby returned")
	c.await(c.within(10*time.Second), "the API refuses to change a configured address", func() error {
		err := c.admin(0, http.MethodPut, "/settings/floating", map[string]string{"address": "10.98.0.51"}, nil)
		if err == nil || !strings.Contains(err.Error(), "cluster.virtual_ip on n1") {
			return fmt.Errorf("unexpected result: %v", err)
		}
		return nil
	})
	c.encodeInLoop("flv", floatingServer+"/"+c.keys["stage"])
	c.awaitMedia()

	c.lan.Isolate(c.hosts[1])
	c.holder(1)
	c.lan.Reconnect(c.hosts[1])
	c.stillHolds(0, "after the partition, away from the stream")
	c.awaitMedia()

	// The machine stays on the network, so the address must expire there.
	killed := time.Now()
	c.kill(0)
	c.holder(1)
	took := c.awaitFloatingIP(killed)
	t.Logf("the standby answered %v after kill -9", took.Round(time.Millisecond))
	testenv.Within(t, "the takeover after kill -9", took, 4*time.Second)
	c.awaitReleased(0)
	c.awaitMedia()

	c.nodes[1].Stop()
	if c.lan.HasAddress(c.hosts[1], floatingAddr) {
		t.Error("the stopped node left the address behind")
	}
}

// TestNewAddresses carries three nodes to another network, first switched off and then running.
func TestNewAddresses(t *testing.T) {
	if !testenv.Bench() {
		testenv.SoakOnly(t)
	}
	parallel(t, 20*time.Second)
	c := newEthernetCluster(t, 3, node.Options{})
	move := func(subnet byte, then func()) {
		for _, h := range c.hosts {
			c.lan.Renumber(h, subnet)
		}
		moved := time.Now()
		then()
		ctx := c.within(30 * time.Second)
		c.await(ctx, "the nodes know each other's new addresses", func() error {
			for i, n := range c.nodes {
				s, err := n.ClusterStatus(ctx)
				for _, m := range s.Nodes {
					if !m.Alive || len(m.RTMP) == 0 || !strings.HasPrefix(m.RTMP[0], fmt.Sprintf("10.98.%d.", subnet)) {
						err = fmt.Errorf("n%d sees %+v", i, m)
					}
				}
				if err != nil {
					return err
				}
			}
			return nil
		})
		c.await(ctx, "changes work", func() error { return c.setDisplayName(2, "moved") })
		t.Logf("changes worked %v after the move to subnet %d", time.Since(moved).Round(time.Millisecond), subnet)
	}
	for i := range c.nodes {
		c.kill(i)
	}
	move(1, func() {
		var wg sync.WaitGroup
		for i := range c.nodes {
			wg.Go(func() { c.start(i) })
		}
		if wg.Wait(); t.Failed() {
			t.FailNow()
		}
	})
	if testenv.Soak() || testenv.Bench() {
		move(2, func() {})
	}
}
