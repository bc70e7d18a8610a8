//go:build linux

package acceptance

import (
	"fmt"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// TestJobRunsOnOneNode partitions and then kills the node that pulls a camera. The camera, which is
// a standalone node, counts how many copies of the job are connected.
func TestJobRunsOnOneNode(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, time.Minute)
	network := testnet.New(t, 1)
	a := startNetCluster(t, network, node.Options{}, network.Host(t, "n0"), network.Host(t, "n1"), network.Host(t, "n2"))
	host := network.Host(t, "camera")
	addr := netip.AddrPortFrom(host.Addr, 8554).String()
	var camera *node.Node
	assert.NoError(t, host.Do(func() {
		camera = node.Start(t, node.Options{Lives: []string{"cam"}, HTTP: host.HTTP(), Args: []string{"--rtsp", addr}})
	}))
	if camera == nil {
		t.Fatal("the camera did not start")
	}
	publisher, stopped := &encoder.Publisher{URL: camera.PublishURL("cam"), Source: clip(t, "25 small").Loop()}, make(chan struct{})
	go func() {
		defer close(stopped)
		_ = host.Do(func() { _ = publisher.Run(t.Context()) })
	}()
	t.Cleanup(func() { <-stopped })
	copies := func() float64 {
		n, err := camera.Metric(t.Context(), "shoal_rtsp_players")
		assert.NoError(t, err)
		return n
	}

	h := logInAsRoot(t, a.nodes[0])
	v, _ := h.createLive("Hall", nil)
	path := "/api/v1/shoal/lives/" + v.UUID + "/pull"
	h.mustCall(http.MethodPut, path, map[string]any{"url": "rtsp://" + addr + "/play/" + camera.ID("cam")}, nil)
	// runner waits until node asked reports that the job runs on a node other than not.
	runner := func(asked, not int) (index int) {
		a.await(waitContext(t), "the job runs", func() error {
			var reply struct{ Status []jobStatus }
			if err := h.At(a.nodes[asked]).Call(t.Context(), http.MethodGet, path, nil, &reply); err != nil {
				return err
			}
			for _, s := range reply.Status {
				if index, _ = strconv.Atoi(strings.TrimPrefix(s.Node, "n")); s.State == "running" && index != not {
					return nil
				}
			}
			return fmt.Errorf("status: %+v", reply.Status)
		})
		return index
	}

	first := runner(0, -1)
	for _, other := range a.hosts {
		if other != a.hosts[first] {
			network.Cut(a.hosts[first], other)
			network.Cut(other, a.hosts[first])
		}
	}
	cut := time.Now()
	second := runner(a.other(first), first)
	moved := time.Now()
	h.waitFor("the partitioned node lets go of the camera", func() bool { return copies() == 1 })
	t.Logf("partition: the job moved after %v, and ran twice for %v", moved.Sub(cut), time.Since(moved))
	testenv.Within(t, "running twice", time.Since(moved), 10*time.Second)

	network.Heal()
	for range 25 {
		if at, n := runner(first, first), copies(); at != second || n != 1 {
			t.Fatalf("after the partition, the job runs on n%d with %v copies; want n%d and 1", at, n, second)
		}
		h.sleep(200 * time.Millisecond)
	}

	a.kill(second)
	killed := time.Now()
	runner(first, second)
	t.Logf("kill: the job moved after %v", time.Since(killed))
	h.waitFor("one copy runs", func() bool { return copies() == 1 })
}
