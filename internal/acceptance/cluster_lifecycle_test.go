//go:build linux

package acceptance

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// TestIdleCluster checks that three idle nodes write nothing to disk and send little traffic.
//
//shoal:test idle
func TestIdleCluster(t *testing.T) {
	parallel(t, 25*time.Second)
	length := 15 * time.Second
	if testenv.Soak() {
		length = 10 * time.Minute
	}
	c := startCluster(t, 3, node.Options{})
	time.Sleep(5 * time.Second) // let the writes caused by joining finish
	ctx := c.within(length + 30*time.Second)
	trafficBytes := func() (sum float64) {
		for _, n := range c.nodes {
			sent, err := n.Metric(ctx, "shoal_transport_peer_sent_bytes_total")
			assert.NoError(t, err)
			sum += sent
		}
		return sum
	}
	// On a busy machine a node may still be cleaning up, or briefly lose its leader, so measure
	// again. Periodic writes show up in every attempt.
	var rate float64
	assert.Retry(t, 3, "idle without writing to disk", func() error {
		var before [3]int64
		var since [3]time.Time
		for i, n := range c.nodes {
			before[i], since[i] = diskWrites(t, n)
		}
		trafficBefore, began := trafficBytes(), time.Now()
		time.Sleep(length)
		rate = (trafficBytes() - trafficBefore) / time.Since(began).Seconds() / 1000
		wrote := ""
		for i, n := range c.nodes {
			after, last := diskWrites(t, n)
			if after != before[i] || !last.Equal(since[i]) {
				wrote += fmt.Sprintf("in %v n%d wrote %d bytes; the latest modification time advanced by %v\n", length, i, after-before[i], last.Sub(since[i]))
			}
		}
		if wrote != "" {
			return errors.New(wrote)
		}
		return nil
	})
	if rate > 20 {
		t.Errorf("idle traffic = %.1f KB/s, want at most 20", rate)
	}
	t.Logf("%.1f KB/s of QUIC among three nodes, nothing written in %v", rate, length)
}

// TestRollingRestart restarts three nodes in turn during a stream, which must continue at the same
// URL. The encoder stops cleanly before it moves, so it starts a second broadcast.
func TestRollingRestart(t *testing.T) {
	parallel(t, 30*time.Second)
	c := startCluster(t, 3, node.Options{Lives: []string{"stage"}, Args: []string{"--broadcast.grace", "20s"}})
	at := 1
	stop := c.encode(at, "stage")
	watched := c.watch(0, "stage")
	c.awaitSequence("the stream plays", 20*time.Second, func(top uint64, _ string) bool { return top >= 3 }, watched)
	for _, i := range []int{2, 1} { // the viewer's node restarts last, after the viewer has moved
		if i == at { // move the encoder to another node
			stop()
			at = 2
			c.nodes[i].Stop()
			stop = c.encode(at, "stage")
		} else {
			c.nodes[i].Stop()
		}
		c.nodes[i] = nil
		seen, _, _ := watched.progress()
		c.awaitSequence("the stream continues", 20*time.Second, func(top uint64, _ string) bool { return top >= seen+2 }, watched)
		c.restart(i)
		c.await(c.within(20*time.Second), "the node has rejoined", func() error { return c.checkVoters(3) })
		c.awaitConverged()
	}
	other := c.watch(1, "stage")
	c.awaitSequence("the stream plays on another node", 20*time.Second, func(top uint64, _ string) bool { return top >= 3 }, other)
	seen, _, wrong := watched.progress()
	if wrong != "" {
		t.Error(wrong)
	}
	c.nodes[0].Stop()
	c.nodes[0] = nil
	c.awaitSequence("the stream continues", 20*time.Second, func(top uint64, _ string) bool { return top >= seen+2 }, other)
	if err := c.setDisplayName(1, "without the first"); err != nil {
		t.Error(err)
	}
	stop()
}

// TestDrain checks that a drained node refuses encoders, and that its recordings are on other nodes
// when the command returns.
func TestDrain(t *testing.T) {
	parallel(t, 25*time.Second)
	c := startCluster(t, 3, node.Options{Lives: []string{"stage"}, Replay: true, Args: []string{"--broadcast.grace", "1s"}})
	stop := c.encode(0, "stage")
	v := c.watch(0, "stage")
	c.awaitSequence("the stream plays", 20*time.Second, func(top uint64, _ string) bool { return top >= 3 }, v)
	stop()
	c.await(c.within(20*time.Second), "the broadcast has ended", func() error {
		if n, err := c.nodes[0].Metric(c.within(5*time.Second), "shoal_broadcast_ends_total"); err != nil || n != 1 {
			return fmt.Errorf("%v ends, %w", n, err)
		}
		return nil
	})
	ctx := c.within(100 * time.Second)
	if out, err := c.nodes[1].Shoal(ctx, "cluster", "drain", "n0"); err != nil || !strings.Contains(out, "drained") {
		t.Fatalf("%s, %v", out, err)
	}
	replicas := 0
	for _, i := range []int{1, 2} {
		found, err := filepath.Glob(filepath.Join(c.data[i], "recordings", "*", "main-*.mp4"))
		assert.NoError(t, err)
		replicas += len(found)
	}
	if replicas == 0 {
		t.Error("no other node has a file of the recording")
	}
	// The drained node refuses the encoder, which moves to another node.
	refused := c.encode(0, "stage")
	c.await(c.within(20*time.Second), "the encoder is refused", func() error {
		if n, err := c.nodes[0].Metric(ctx, "shoal_ingest_refused_total", "reason", "draining"); err != nil || n < 1 {
			return fmt.Errorf("%v encoders were refused, %w", n, err)
		}
		return nil
	})
	refused()
	stop = c.encode(1, "stage")
	// The first broadcast's parts are withdrawn when the second starts, so the viewer joins after that.
	c.await(ctx, "the second broadcast is listed", func() error {
		_, playlist, err := c.nodes[2].Get(ctx, c.nodes[2].URL("/static/streaming-playlists/hls/"+c.id("stage")+"/main.m3u8"))
		if err == nil && !strings.Contains(string(playlist), "main-2-") {
			err = fmt.Errorf("playlist:\n%s", playlist)
		}
		return err
	})
	c.awaitSequence("the stream plays again", 20*time.Second, func(top uint64, _ string) bool { return top >= 5 }, c.watch(2, "stage"))
	stop()
	if _, err := c.nodes[1].Shoal(ctx, "cluster", "remove", "n0"); err != nil {
		t.Error(err)
	}
	c.await(ctx, "the node has left the cluster", func() error {
		if s := c.status(1); len(s.Nodes) != 2 {
			return fmt.Errorf("%d nodes", len(s.Nodes))
		}
		return nil
	})
}

// TestBackup backs up a running node and restores the backup as a new cluster.
func TestBackup(t *testing.T) {
	parallel(t, 10*time.Second)
	a := node.Start(t, node.Options{})
	c := &cluster{t: t, nodes: []*node.Node{a}, data: []string{a.Data}}
	ctx := c.within(90 * time.Second)
	assert.NoError(t, c.setDisplayName(0, "before"))
	_, err := a.Shoal(ctx, "cluster", "token") // creates the certificate authority
	assert.NoError(t, err)
	file := filepath.Join(t.TempDir(), "instance.shoal")
	out, err := a.Shoal(ctx, "backup", file)
	if err != nil || !strings.Contains(out, "password hashes") {
		t.Fatalf("%s, %v", out, err)
	}
	if i, err := os.Stat(file); err != nil || i.Mode().Perm() != 0o600 {
		t.Errorf("backup file = %v (%v), want mode 0600", i, err)
	}
	assert.NoError(t, c.setDisplayName(0, "after"))
	if _, err := a.Shoal(ctx, "restore", file); err == nil {
		t.Error("restoring over a running node succeeded")
	}
	bad, err := os.ReadFile(file)
	assert.NoError(t, err)
	bad[len(bad)/2] ^= 1
	assert.NoError(t, os.WriteFile(file+".bad", bad, 0o600))
	fresh := node.NeverStarted(t)
	if _, err := fresh.Shoal(ctx, "restore", file+".bad"); err == nil || !strings.Contains(err.Error(), "corrupt") {
		t.Errorf("restore a damaged backup: %v", err)
	}
	_, err = fresh.Shoal(ctx, "restore", file)
	assert.NoError(t, err)
	b := node.Start(t, node.Options{Data: fresh.Data})
	c.nodes, c.data = append(c.nodes, b), append(c.data, b.Data)
	if got := c.displayName(1); got != "before" {
		t.Errorf("display name = %q", got)
	}
	if s := c.status(1); s.Generation != 1 || len(s.Nodes) != 1 || s.Node == c.status(0).Node {
		t.Errorf("%+v", s)
	}
	// The restored cluster accepts new nodes.
	d := node.Start(t, node.Options{})
	d.Join(ctx, b, "media")
	c.nodes, c.data = append(c.nodes, d), append(c.data, d.Data)
	assert.NoError(t, c.setDisplayName(2, "by the new one"))
	if got := c.displayName(1); got != "by the new one" {
		t.Errorf("display name = %q", got)
	}
	if got := c.displayName(0); got != "after" {
		t.Errorf("display name on the original node = %q", got)
	}
}
