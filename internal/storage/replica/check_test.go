package replica

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/sys/health"
	"shoal/internal/testkit/assert"
)

// newReplay records a whole replay on node a.
func (c *cluster) newReplay() broadcast {
	b := c.begin()
	c.record(c.nodes["a"], b.session, 7, 0, length)
	c.end(b, 2*length*time.Second)
	return b
}

// watch lets time pass on the reachable nodes as Run does, including the requested verifications.
func (c *cluster) watch(d time.Duration) {
	c.t.Helper()
	for range d / pollInterval {
		c.round()
		for id, n := range c.nodes {
			if c.gone[id] {
				continue
			}
			n.inspect(c.t.Context())
			for session := range n.verifier.takeRequests() {
				n.verify(c.t.Context(), session)
			}
		}
	}
}

// expectFaults compares the problems that a node's check reports. Without any, the check must be good.
func (c *cluster) expectFaults(node string, want ...*health.Reason) {
	c.t.Helper()
	results, err := c.nodes[node].Check().Observe(c.t.Context())
	assert.NoError(c.t, err)
	if len(want) == 0 && len(results) == 1 && results[0].State == health.Good {
		return
	}
	if len(want) == 0 || !slices.EqualFunc(results, want, func(r health.Result, w *health.Reason) bool { return r.Reason == w.Code }) {
		c.t.Fatalf("results on %s = %+v, want %+v", node, results, want)
	}
}

// damages lists the ways in which a replica breaks. Each function gets the media file and its content.
var damages = map[string]func(path string, content []byte) error{
	"missing file": func(path string, _ []byte) error { return os.Remove(path) },
	"cut short":    func(path string, content []byte) error { return os.Truncate(path, int64(len(content)/2)) },
	"zeroed":       func(path string, content []byte) error { return os.WriteFile(path, make([]byte, len(content)), 0o640) },
	"one wrong byte": func(path string, content []byte) error {
		content = bytes.Clone(content)
		content[len(content)-10]++
		return os.WriteFile(path, content, 0o640)
	},
	"missing index": func(path string, _ []byte) error { return os.Remove(strings.TrimSuffix(path, ".mp4") + ".idx") },
}

func TestDamageIsRepairedFromAnotherNode(t *testing.T) {
	for name, damage := range damages {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, "a", "b")
			b := c.newReplay()
			c.watch(time.Minute)
			c.nodes["a"].verify(t.Context(), b.session)
			c.expectFaults("a")

			path := c.mediaFile("a", b.session)
			content, err := os.ReadFile(path)
			assert.NoError(t, err)
			assert.NoError(t, damage(path, content))
			c.nodes["a"].verify(t.Context(), b.session)
			c.expectFaults("a", replayDamaged)
			only, err := c.nodes["b"].OnlyCopies(t.Context(), "b")
			assert.NoError(t, err)
			if len(only) != 1 {
				t.Errorf("the damaged replica counts as a copy: %+v", only)
			}

			c.watch(3 * pollInterval)
			c.expectFaults("a")
			c.expect(b, "ab", "a+b+", allOf7)
		})
	}
}

func TestDamageOnSingleNode(t *testing.T) {
	for name, damage := range damages {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, "a")
			b := c.newReplay()
			c.watch(pollInterval)
			path := c.mediaFile("a", b.session)
			dir, saved := filepath.Dir(path), t.TempDir()
			assert.NoError(t, os.CopyFS(saved, os.DirFS(dir)))
			content, err := os.ReadFile(path)
			assert.NoError(t, err)
			assert.NoError(t, damage(path, content))
			c.nodes["a"].Played(b.session)
			c.watch(time.Minute)
			c.expectFaults("a", replayDamaged)

			assert.NoError(t, os.RemoveAll(dir))
			c.watch(pollInterval)
			c.expectFaults("a", replayMissing)

			assert.NoError(t, os.CopyFS(dir, os.DirFS(saved)))
			c.watch(pollInterval)
			c.expectFaults("a")
		})
	}
}

func TestTooFewCopies(t *testing.T) {
	c := newCluster(t, "a", "b")
	c.nodes["b"].full = true
	c.newReplay()
	c.watch(stallGrace)
	c.expectFaults("b")
	c.watch(stallGrace)
	c.expectFaults("b", copiesMissing)
	c.nodes["b"].full = false
	c.watch(2 * time.Minute)
	c.expectFaults("b")
}

func TestBoardIsOff(t *testing.T) {
	for name, tt := range map[string]struct {
		onServer int // segments
		want     []*health.Reason
	}{
		"after the upload":  {onServer: length},
		"during the upload": {onServer: 3},
		"before the upload": {want: []*health.Reason{replayMissing}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, "a", "b")
			b := c.begin()
			c.record(c.nodes["a"], b.session, 7, 0, length)
			if tt.onServer > 0 {
				c.record(c.nodes["b"], b.session, 7, 0, tt.onServer)
			}
			c.end(b, 2*length*time.Second)
			c.setUnreachable("a", true)
			c.watch(pollInterval)
			c.expectFaults("b")
			c.now = c.now.Add(2 * maxCopyTime)
			c.nodes["b"].Played(b.session)
			c.watch(pollInterval)
			c.expectFaults("b", tt.want...)
			c.setUnreachable("a", false)
			c.watch(3 * pollInterval)
			c.expectFaults("b")
		})
	}
}

func TestDamageOutlastsRestart(t *testing.T) {
	c := newCluster(t, "a")
	n := c.nodes["a"]
	n.damageFile = filepath.Join(t.TempDir(), "damaged.json")
	b := c.newReplay()
	c.watch(pollInterval)
	path := c.mediaFile("a", b.session)
	content, err := os.ReadFile(path)
	assert.NoError(t, err)
	assert.NoError(t, damages["one wrong byte"](path, content))
	n.Played(b.session)
	c.watch(pollInterval)

	n.verifier = newVerifier()
	n.recheckDamage()
	c.watch(pollInterval)
	c.expectFaults("a", replayDamaged)
}
