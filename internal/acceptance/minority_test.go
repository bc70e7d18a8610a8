//go:build linux

package acceptance

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/network/rtmp"
	"shoal/internal/simulate/encoder"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
)

// camera is an encoder on the same host as its node.
type camera struct {
	stop func()        // stops the encoder cleanly and waits
	done chan struct{} // closed when the encoder exits for any reason
}

// publishLocally publishes the clip to node i from the node's own host, without reconnecting.
func (a *netCluster) publishLocally(i int, live string) *camera {
	a.t.Helper()
	return a.startCamera(i, live, false)
}

// startCamera is like publishLocally. If abort is set, stopping the camera resets its connection,
// which leaves the broadcast open.
func (a *netCluster) startCamera(i int, live string, abort bool) *camera {
	a.t.Helper()
	return a.startCameraWith(i, live, clip(a.t, "25"), abort)
}

// startCameraWith is like startCamera, and loops the given clip.
func (a *netCluster) startCameraWith(i int, live string, source *encoder.Clip, abort bool) *camera {
	a.t.Helper()
	ctx, cancel := context.WithCancel(a.t.Context())
	c := &camera{done: make(chan struct{})}
	accepted := make(chan struct{})
	p := &encoder.Publisher{
		URL: "rtmp://" + a.nodes[i].RTMP + "/live/" + a.keys[live], Source: source.Loop(), Abort: abort,
		Client: rtmp.Options{Timeout: 8 * time.Second, WriteTimeout: 3 * time.Second}, Accepted: func() { close(accepted) },
	}
	go func() {
		defer close(c.done)
		_ = a.hosts[i].Do(func() { _ = p.Run(ctx) }) // disconnections are expected
	}()
	c.stop = func() { cancel(); <-c.done }
	a.t.Cleanup(c.stop)
	select {
	case <-accepted:
	case <-c.done:
		a.t.Fatalf("n%d has refused the encoder\n%s", i, a.nodes[i].Log())
	}
	return c
}

// isolate partitions node i from the others and waits until it has lost its quorum.
func (a *netCluster) isolate(i int) {
	a.t.Helper()
	a.net.Isolate(a.hosts[i])
	a.await(a.within(15*time.Second), "the isolated node loses its quorum", func() error {
		if a.status(i).Quorum {
			return errors.New("the node still reports a quorum")
		}
		return nil
	})
}

// awaitViewers waits until the viewers have advanced by some segments, in a settled or a
// provisional epoch.
func (a *netCluster) awaitViewers(what string, numbers uint64, settled bool, all ...*viewer) {
	a.t.Helper()
	a.awaitSequence(what, 40*time.Second, func(top uint64, epoch string) bool {
		return top >= numbers && (epochOf(epoch).P == 0) == settled
	}, all...)
}

var mapped = regexp.MustCompile(`(?m)^[^#\n]*main-(\d+(?:\.\d+\.[0-9a-f-]{36})?)-`)

// epochs returns the epochs in node i's replay of a stream's only broadcast.
func (a *netCluster) epochs(i int, live string) (all []string, err error) {
	ctx := a.within(10 * time.Second)
	root, err := a.rootAt(ctx, i)
	if err != nil {
		return nil, err
	}
	var list struct {
		Data []struct {
			Replay *struct{ UUID string } `json:"replayVideo"`
		} `json:"data"`
	}
	if err := root.Call(ctx, http.MethodGet, "/api/v1/videos/live/"+a.id(live)+"/sessions", nil, &list); err != nil {
		return nil, err
	}
	if len(list.Data) != 1 || list.Data[0].Replay == nil {
		return nil, fmt.Errorf("n%d: %+v", i, list.Data)
	}
	base := "/static/streaming-playlists/hls/" + list.Data[0].Replay.UUID + "/"
	status, master, err := a.nodes[i].Get(ctx, a.nodes[i].URL(base+list.Data[0].Replay.UUID+"-master.m3u8"))
	if err != nil || status != http.StatusOK {
		return nil, fmt.Errorf("the replay at n%d: %d, %w", i, status, err)
	}
	for line := range strings.Lines(string(master)) {
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, "#") || !strings.Contains(line, "main") {
			continue
		}
		status, text, err := a.nodes[i].Get(ctx, a.nodes[i].URL(base+line[strings.LastIndex(line, "/")+1:]))
		if err != nil || status != http.StatusOK {
			return nil, fmt.Errorf("the replay's %s at n%d: %d, %w", line, i, status, err)
		}
		for _, m := range mapped.FindAllStringSubmatch(string(text), -1) {
			all = slices.Compact(append(all, m[1]))
		}
	}
	return all, nil
}

// awaitMergedReplay waits until a stream has one broadcast, whose replay includes both settled and
// provisional epochs.
func (a *netCluster) awaitMergedReplay(live string, settled, provisional int) {
	a.t.Helper()
	a.awaitSingleReplay(live)
	a.await(a.within(30*time.Second), "every node has the complete replay", func() error {
		for _, i := range a.running() {
			all, err := a.epochs(i, live)
			if err != nil {
				return err
			}
			gotSettled, gotProvisional := 0, 0
			for _, e := range all {
				if epochOf(e).P == 0 {
					gotSettled++
				} else {
					gotProvisional++
				}
			}
			if gotSettled < settled || gotProvisional < provisional {
				return fmt.Errorf("n%d has %v", i, all)
			}
		}
		return nil
	})
}

// checkViewers checks that no viewer has found a problem.
func (a *netCluster) checkViewers(all ...*viewer) {
	a.t.Helper()
	for _, v := range all {
		if _, _, wrong := v.progress(); wrong != "" {
			a.t.Errorf("n%d: %s", v.node, wrong)
		}
	}
}

// TestIngestWithoutQuorum publishes to an isolated node, which must serve the viewers that can
// reach it. After the partition heals there must be one broadcast with one replay.
func TestIngestWithoutQuorum(t *testing.T) {
	parallel(t, 70*time.Second)
	clip(t, "25")
	n := testnet.New(t, 7)
	o := node.Options{Lives: []string{"stage", "hall", "yard"}, Replay: true, Args: []string{"--broadcast.grace", "10s"}}
	a := startNetCluster(t, n, o, n.Host(t, "n0"), n.Host(t, "n1"), n.Host(t, "n2"))

	// The stream continues after the partition heals.
	a.isolate(0)
	cam, here := a.publishLocally(0, "stage"), a.watch(0, "stage")
	a.awaitViewers("the stream plays without a quorum", 3, false, here)
	n.Heal()
	top, _, _ := here.progress()
	a.awaitViewers("the epoch is settled", top+1, true, here, a.watch(1, "stage"), a.watch(2, "stage"))
	select {
	case <-cam.done:
		t.Error("the encoder was disconnected")
	default:
	}
	cam.stop()
	a.awaitMergedReplay("stage", 1, 1)
	a.checkViewers(here)

	// A second encoder publishes the same stream to the majority. The isolated node continues after
	// the reserved sequence numbers, far ahead of the others.
	cam, one := a.startCamera(0, "hall", true), a.watch(0, "hall")
	a.awaitViewers("the stream is live before the partition", 2, true, one)
	a.isolate(0)
	kept, two := a.publishLocally(1, "hall"), a.watch(1, "hall")
	cam.stop()
	lost := a.publishLocally(0, "hall")
	a.awaitViewers("the stream plays without a quorum", 500, false, one)
	a.awaitViewers("the stream plays on the majority side", 4, true, two)
	n.Heal()
	select {
	case <-lost.done:
	case <-a.within(15 * time.Second).Done():
		t.Fatalf("both encoders are still connected\n%s", a.nodes[0].Log())
	}
	top, _, _ = one.progress()
	a.awaitViewers("all viewers receive the majority's encoder", top+1, true, one, two)
	select {
	case <-kept.done:
		t.Error("the majority's encoder was disconnected")
	default:
	}
	kept.stop()
	a.awaitMergedReplay("hall", 1, 1)
	a.checkViewers(one, two)

	// The node is killed before it can report the broadcast.
	a.isolate(0)
	cam, here = a.publishLocally(0, "yard"), a.watch(0, "yard")
	a.awaitViewers("the stream plays without a quorum", 4, false, here)
	a.kill(0)
	cam.stop()
	n.Heal()
	o.Data = a.data[0]
	a.nodes[0] = a.start(0, o)
	a.awaitMergedReplay("yard", 0, 1)
	a.awaitConverged()
}
