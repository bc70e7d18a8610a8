//go:build linux

package acceptance

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
)

// download returns the status, ETag and body of a file.
func download(t *testing.T, n *node.Node, path string) (status int, etag string, body []byte) {
	t.Helper()
	res, err := n.Anonymous().Send(waitContext(t), http.MethodGet, path, nil, nil, 0)
	assert.NoError(t, err)
	defer res.Body.Close()
	body, err = io.ReadAll(res.Body)
	assert.NoError(t, err)
	return res.StatusCode, res.Header.Get("ETag"), body
}

// TestAnyNodeGivesTheSameAnswer follows one broadcast whose first ingest node dies, and asks the
// nodes that have no first-hand knowledge of it.
func TestAnyNodeGivesTheSameAnswer(t *testing.T) {
	parallel(t, 25*time.Second)
	c := &cluster{t: t}
	for i, o := range []node.Options{{Lives: []string{"stage"}, Replay: true}, {}, {}} {
		o.Args = []string{"--cluster.name", fmt.Sprint("n", i), "--broadcast.grace", "10m"}
		c.nodes = append(c.nodes, node.Start(t, o))
		c.data = append(c.data, c.nodes[i].Data)
	}
	c.ids, c.keys = map[string]string{"stage": c.nodes[0].ID("stage")}, map[string]string{"stage": c.nodes[0].Key("stage")}
	started := slices.Clone(c.nodes)
	defer func() {
		for i := 0; t.Failed() && i < len(started); i++ {
			t.Logf("log of n%d:\n%s", i, started[i].Log())
		}
	}()
	c.joinAll()
	// on runs a subtest in which the cluster's helpers report to it.
	on := func(name string, f func(t *testing.T)) {
		t.Run(name, func(sub *testing.T) {
			c.t = sub
			defer func() { c.t = t }()
			f(sub)
		})
	}
	call := func(i int, method, path string, reply any) error {
		root, err := c.rootAt(waitContext(t), i)
		if err != nil {
			return err
		}
		return root.Call(waitContext(t), method, path, nil, reply)
	}
	publish := func(i int) (stop func()) {
		return runPublisher(t, &encoder.Publisher{
			URL: c.nodes[i].Server() + "/" + c.keys["stage"], Source: clip(t, "25 small").Only(encoder.Video).Loop(),
		})
	}
	studio := "/api/v1/shoal/studio/" + c.id("stage")
	stop := publish(1)

	on("fresh token", func(t *testing.T) {
		leader := c.leader()
		for range 3 {
			root, err := c.nodes[leader].LogIn(waitContext(t), "root", node.RootPassword)
			assert.NoError(t, err)
			assert.NoError(t, root.At(c.nodes[c.other(leader)]).Call(waitContext(t), http.MethodGet, "/api/v1/users/me", nil, nil))
		}
	})

	type health struct {
		Findings  []struct{ Code string }
		Protocol  string
		Recording struct{ Seconds float64 }
	}
	awaitHealth := func(i int, recorded float64) {
		c.await(c.within(20*time.Second), "the studio reports the missing audio", func() error {
			var h health
			if err := call(i, http.MethodGet, studio, &h); err != nil {
				return err
			}
			silent := slices.ContainsFunc(h.Findings, func(f struct{ Code string }) bool { return f.Code == "no_audio" })
			if !silent || h.Protocol == "" || h.Recording.Seconds < recorded {
				return fmt.Errorf("n%d: %+v", i, h)
			}
			return nil
		})
	}
	awaitHealth(1, 2)
	on("studio", func(*testing.T) {
		awaitHealth(0, 2)
		awaitHealth(2, 2)
	})

	viewer := c.watch(2, "stage")
	c.awaitSequence("the stream is listed", 20*time.Second, func(top uint64, _ string) bool { return top > 0 }, viewer)
	c.kill(1)
	stop()
	before, _, _ := viewer.progress()
	c.leader()
	stop = publish(2)
	c.awaitSequence("the stream continues", 20*time.Second, func(top uint64, _ string) bool { return top >= before+3 }, viewer)
	assert.NoError(t, call(2, http.MethodPost, studio+"/end", nil))
	stop()
	var replay struct{ DownloadURL string }
	assert.NoError(t, call(2, http.MethodGet, "/api/v1/shoal/lives/"+c.replayOf("stage"), &replay))
	var want []byte
	var wantETag string
	shortest := math.MaxInt
	note := func(status int, body []byte) {
		if status == http.StatusOK {
			shortest = min(shortest, len(body))
		} else if status != http.StatusServiceUnavailable && status != http.StatusNotFound { // 404 until the node knows the replay
			t.Errorf("download: status %d", status)
		}
	}
	c.await(c.within(20*time.Second), "the remaining nodes serve one download", func() error {
		var status int
		status, wantETag, want = download(t, c.nodes[2], replay.DownloadURL)
		otherStatus, etag, got := download(t, c.nodes[0], replay.DownloadURL)
		note(status, want)
		note(otherStatus, got)
		if status != http.StatusOK || etag != wantETag || !bytes.Equal(got, want) {
			return fmt.Errorf("status %d; %s with %d bytes, %s with %d", status, wantETag, len(want), etag, len(got))
		}
		return nil
	})
	if shortest < len(want) {
		t.Errorf("an earlier download had status 200 and %d of %d bytes", shortest, len(want))
	}

	empty := node.Start(t, node.Options{})
	empty.Join(waitContext(t), c.nodes[c.leader()], "witness")
	file := filepath.Join(t.TempDir(), "backup")
	on("backup", func(t *testing.T) {
		c.await(c.within(20*time.Second), "a node without recordings makes a backup", func() error {
			_, err := empty.Shoal(waitContext(t), "backup", file, "--recordings")
			return err
		})
		restored := node.NeverStarted(t)
		_, err := restored.Shoal(waitContext(t), "restore", file)
		assert.NoError(t, err)
		restored = node.Start(t, node.Options{Data: restored.Data})
		logInAsRoot(t, restored).confirmGrants()
		if status, _, got := download(t, restored, replay.DownloadURL); !bytes.Equal(got, want) {
			t.Errorf("the restored node: status %d with %d of %d bytes", status, len(got), len(want))
		}
	})

	// These settings make the restarted node keep its short replica, and complete it slowly.
	c.restart(1, "--recordings.copies", "3", "--recordings.copy-rate", "16384")
	on("restarted node", func(t *testing.T) {
		complete := func() error {
			status, etag, got := download(t, c.nodes[1], replay.DownloadURL)
			if status != http.StatusOK {
				return fmt.Errorf("status %d", status)
			}
			// The node may have recorded a last segment that it had not sent when it died, which
			// now extends the replay.
			if len(got) <= len(want) && (etag != wantETag || !bytes.Equal(got, want)) {
				t.Fatalf("status 200 with %d of %d bytes", len(got), len(want))
			}
			return nil
		}
		c.await(c.within(20*time.Second), "the restarted node serves the download", complete)
		c.kill(0)
		c.kill(2)
		c.await(c.within(20*time.Second), "the last node loses its leader", func() error {
			if c.status(1).Leader != "" {
				return errors.New("the node still has a leader")
			}
			return nil
		})
		t.Log("with the complete replicas offline:", complete())
	})

	on("backup with replicas offline", func(t *testing.T) {
		for _, i := range c.running() {
			c.kill(i)
		}
		if _, err := empty.Shoal(waitContext(t), "backup", file+"2", "--recordings"); err == nil || !strings.Contains(err.Error(), "no response from n") {
			t.Errorf("got %v, want an error that names the nodes", err)
		}
	})
}
