package replica

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
)

var allOf7 = [2]uint64{700, 708}

// expect checks which nodes have the whole recording and which replicas are registered.
func (c *cluster) expect(b broadcast, holders, registered string, ranges ...[2]uint64) {
	c.t.Helper()
	if got := c.holders(b.session, ranges...); got != holders {
		c.t.Errorf("%q have the whole recording; want %q", got, holders)
		for id, n := range c.nodes {
			c.t.Logf("node %s has %v", id, c.segmentsOn(n, b.session))
		}
	}
	if got := c.registeredCopies(b.session); got != registered {
		c.t.Errorf("registered replicas = %q; want %q", got, registered)
	}
}

// TestSecondCopy checks that exactly one replica is added, on the highest-ranked node.
func TestSecondCopy(t *testing.T) {
	c := newCluster(t, "a", "b", "c", "d")
	b := c.begin()
	c.record(c.nodes["a"], b.session, 7, 0, length)
	c.round()
	if got := c.registeredCopies(b.session); got != "" {
		t.Errorf("a running broadcast has registered replicas: %s", got)
	}
	c.end(b, 2*length*time.Second)
	c.rounds(5)
	second := slices.DeleteFunc((&planInput{session: b.session, nodes: parseStatuses(t, "a b c d")}).ranked(func(*nodeStatus) bool { return true }), func(id string) bool { return id == "a" })[0]
	c.expect(b, "a"+second, "a+"+second+"+", allOf7)
	if n := testutil.ToFloat64(c.nodes[second].metrics.received); n < 8*50*1024 {
		t.Errorf("received %v bytes", n)
	}
	dir, err := c.nodes[second].store.Recording(b.session)
	assert.NoError(t, err)
	if report, err := recording.Repair(dir); err != nil || !report.Clean() {
		t.Errorf("the copy is not clean: %+v, %v", report, err)
	}
	if left, err := c.nodes[second].store.StagedSessions(); err != nil || len(left) != 0 {
		t.Errorf("staged files remain: %v, %v", left, err)
	}
	// Nothing changes, nothing is written.
	index := c.state.Index()
	c.rounds(20)
	if c.state.Index() != index {
		t.Error("an idle cluster writes")
	}
	// A replica whose files are lost is unregistered and replaced.
	assert.NoError(t, c.nodes["a"].store.EraseRecording(b.session))
	c.rounds(1)
	if got := c.registeredCopies(b.session); got != second+"+" {
		t.Errorf("registered replicas = %q after a lost its copy", got)
	}
	c.rounds(5)
	if got := c.registeredCopies(b.session); len(got) != 4 || !strings.Contains(got, second+"+") {
		t.Errorf("registered replicas = %q after a copy was lost", got)
	}
}

// TestSingleNode checks that nothing is registered or copied until there is a second media node.
func TestSingleNode(t *testing.T) {
	c := newCluster(t, "a")
	b := c.begin()
	c.record(c.nodes["a"], b.session, 7, 0, length)
	c.end(b, 2*length*time.Second)
	gone := c.begin()
	c.record(c.nodes["a"], gone.session, 7, 0, length)
	c.end(gone, 2*length*time.Second)
	c.delete(c.nodes["a"], gone)
	index := c.state.Index()
	c.rounds(3)
	if c.state.Index() != index {
		t.Error("a single node writes")
	}
	c.members = append(c.members, Node{ID: "b"}) // a witness
	c.open("b", c.folder())
	c.rounds(5)
	c.expect(b, "a", "a+", allOf7)
	c.change("b", func(n *Node) { n.Media = true })
	c.rounds(5)
	c.expect(b, "ab", "a+b+", allOf7)
}

// TestDeadNode checks that a replica is replaced after a minute, and that the surplus is removed
// when the node returns.
func TestDeadNode(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	b := c.begin()
	c.record(c.nodes["b"], b.session, 7, 0, length)
	c.record(c.nodes["c"], b.session, 7, 0, length)
	c.end(b, 2*length*time.Second)
	c.rounds(3)
	c.expect(b, "bc", "b+c+", allOf7)
	c.setUnreachable("b", true)
	c.rounds(5)
	c.expect(b, "bc", "b+c+", allOf7)
	c.rounds(5)
	c.expect(b, "abc", "a+b+c+", allOf7)
	c.setUnreachable("b", false)
	c.rounds(3)
	order := (&planInput{session: b.session, nodes: parseStatuses(t, "a b c")}).ranked(func(*nodeStatus) bool { return true })[:2]
	slices.Sort(order)
	c.expect(b, order[0]+order[1], order[0]+"+"+order[1]+"+", allOf7)
}

// TestMergePartialCopies covers a broadcast that no node has in full: the ingest node died, another
// took over, and a third started recording late.
func TestMergePartialCopies(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	b := c.begin()
	c.record(c.nodes["a"], b.session, 7, 0, 6) // and died
	c.setUnreachable("a", true)
	c.record(c.nodes["b"], b.session, 7, 2, 5)
	c.record(c.nodes["b"], b.session, 8, 0, length)
	c.record(c.nodes["c"], b.session, 8, 4, length)
	if node, best, err := c.nodes["c"].Best(t.Context(), b.session); err != nil || node != "b" || best.Duration != 22*time.Second || !best.HasVideo {
		t.Errorf("the best is %q: %+v, %v", node, best, err)
	}
	c.end(b, 22*time.Second)
	c.rounds(3)
	c.expect(b, "bc", "b+c+", [2]uint64{702, 705}, [2]uint64{800, 808})
	c.setUnreachable("a", false)
	c.rounds(5)
	// The dead node returns with the start. All copies are completed, and one is then surplus.
	order := (&planInput{session: b.session, nodes: parseStatuses(t, "a b c")}).ranked(func(*nodeStatus) bool { return true })[:2]
	slices.Sort(order)
	c.expect(b, order[0]+order[1], order[0]+"+"+order[1]+"+", [2]uint64{700, 706}, [2]uint64{800, 808})
	r, err := c.catalog.Recording(t.Context(), b.session)
	if err != nil || r.Duration != 28*time.Second || r.Width != 320 {
		t.Errorf("the catalog returned %+v, %v", r, err)
	}
	if v, err := c.catalog.Video(t.Context(), b.video); err != nil || v.Duration != 28*time.Second {
		t.Errorf("the video lasts %v, %v", v.Duration, err)
	}
}

// TestRepairReplicaAfterCrash checks that a copy left by a crash is repaired and then completed.
func TestRepairReplicaAfterCrash(t *testing.T) {
	c := newCluster(t, "a", "b")
	b := c.begin()
	for _, id := range []string{"a", "b"} {
		c.record(c.nodes[id], b.session, 7, 0, length)
	}
	dir, err := c.nodes["a"].store.Recording(b.session)
	assert.NoError(t, err)
	info, err := os.Stat(filepath.Join(dir, "main-7-init0.mp4"))
	assert.NoError(t, err)
	assert.NoError(t, os.Truncate(filepath.Join(dir, "main-7-init0.mp4"), info.Size()-30_000))
	c.end(b, 2*length*time.Second)
	c.rounds(3)
	c.expect(b, "ab", "a+b+", allOf7)
}

// TestInterrupted breaks every transfer, restarts the node in between, and counts the bytes
// received.
func TestInterrupted(t *testing.T) {
	c := newCluster(t, "a", "b")
	b := c.begin()
	c.record(c.nodes["a"], b.session, 7, 0, length)
	c.end(b, 2*length*time.Second)
	c.breakAfter(130 << 10)
	data := c.folder()
	c.open("b", data)
	var sum float64
	for range 20 {
		c.rounds(2)
		sum += testutil.ToFloat64(c.nodes["b"].metrics.received)
		c.open("b", data) // a restart
		if c.holders(b.session, allOf7) == "ab" {
			break
		}
	}
	c.rounds(2)
	c.expect(b, "ab", "a+b+", allOf7)
	if r := float64(c.nodes["a"].store.Size(b.session)); sum < r*0.9 || sum > r {
		t.Errorf("received %v bytes for a recording of %v", sum, r)
	}
}

// TestCorruptSource checks that media that contradicts its index is rejected in favour of another
// node's.
func TestCorruptSource(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	c.change("a", func(n *Node) { n.Draining = true }) // else a and b are enough
	b := c.begin()
	c.record(c.nodes["a"], b.session, 7, 0, length)
	c.record(c.nodes["b"], b.session, 7, 0, length)
	dir, err := c.nodes["a"].store.Recording(b.session)
	assert.NoError(t, err)
	path := filepath.Join(dir, "main-7-init0.mp4")
	f, err := os.ReadFile(path)
	assert.NoError(t, err)
	at := strings.Index(string(f[1000:]), "trun") + 1000
	f[at+18]++
	c.nodes["a"].repaired[b.session] = c.nodes["a"].store.Size(b.session) // the damage has gone unnoticed
	assert.NoError(t, os.WriteFile(path, f, 0o640))
	c.end(b, 2*length*time.Second)
	c.rounds(6)
	if got := c.segmentsOn(c.nodes["c"], b.session); len(got) != length {
		t.Errorf("c has %v", got)
	}
	if got := c.registeredCopies(b.session); got != "a+b+c+" {
		t.Errorf("registered replicas = %s", got)
	}
}

// TestFull checks that a node with a full disk is skipped until it has space.
func TestFull(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	b := c.begin()
	order := slices.DeleteFunc((&planInput{session: b.session, nodes: parseStatuses(t, "a b c")}).ranked(func(*nodeStatus) bool { return true }), func(id string) bool { return id == "a" })
	for _, n := range c.nodes {
		n.full = n.id != "a"
	}
	c.record(c.nodes["a"], b.session, 7, 0, length)
	c.end(b, 2*length*time.Second)
	c.rounds(5)
	c.expect(b, "a", "a+", allOf7)
	c.nodes[order[1]].full = false
	c.rounds(70)
	c.expect(b, min("a"+order[1], order[1]+"a"), "a+"+order[1]+"+", allOf7)
}

// TestFullNodeRegistersItsCopy checks that others can replicate from a node with a full disk.
func TestFullNodeRegistersItsCopy(t *testing.T) {
	c := newCluster(t, "a", "b")
	b := c.begin()
	c.record(c.nodes["a"], b.session, 7, 0, length)
	c.record(c.nodes["b"], b.session, 8, 0, 2)
	c.nodes["b"].full = true
	c.end(b, 2*length*time.Second)
	c.rounds(4)
	c.expect(b, "a", "a+b", allOf7, [2]uint64{800, 802})
	c.nodes["b"].full = false
	c.rounds(20)
	c.expect(b, "ab", "a+b+", allOf7, [2]uint64{800, 802})
}

// TestDeletion removes all copies, including unregistered ones and those on a node that was
// unreachable.
func TestDeletion(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	registered, unregistered := c.begin(), c.begin()
	for _, b := range []broadcast{registered, unregistered} {
		c.record(c.nodes["a"], b.session, 7, 0, length)
		c.record(c.nodes["b"], b.session, 7, 0, length)
	}
	c.end(registered, 2*length*time.Second)
	c.rounds(3)
	c.expect(registered, "ab", "a+b+", allOf7)
	jpeg := []byte("\xff\xd8\xff\xe0 a picture")
	for _, id := range []string{"a", "b"} {
		assert.NoError(t, c.nodes[id].PutPoster(registered.video, 1, blob.Preview, jpeg))
	}
	c.setUnreachable("b", true)
	c.end(unregistered, 2*length*time.Second)
	c.rounds(2)
	for _, b := range []broadcast{registered, unregistered} {
		c.delete(c.nodes["a"], b)
	}
	c.rounds(2)
	if got := c.segmentsOn(c.nodes["b"], registered.session); len(got) == 0 {
		t.Fatal("an unreachable node deleted something")
	}
	c.setUnreachable("b", false)
	c.rounds(2)
	for _, b := range []broadcast{registered, unregistered} {
		c.expect(b, "", "", allOf7)
		for id, n := range c.nodes {
			if got := c.segmentsOn(n, b.session); len(got) > 0 {
				t.Errorf("node %s has %v of a recording that was deleted", id, got)
			}
		}
	}
	if _, err := c.nodes["b"].store.Poster(registered.video, 1, blob.Preview); !errors.Is(err, blob.ErrNotFound) {
		t.Errorf("the thumbnail remains: %v", err)
	}
	// A replica that is registered after the deletion is refused.
	if _, err := c.state.Propose(t.Context(), putReplica{registered.session, "b", 1, true}); !errors.Is(err, ErrGone) {
		t.Errorf("register a deleted recording: %v", err)
	}
}

// TestKeptWithoutDecision checks that unknown, running and seemingly empty recordings stay.
func TestKeptWithoutDecision(t *testing.T) {
	c := newCluster(t, "a", "b")
	unknown := broadcast{session: "7b1f3a52-9c1d-4e0a-8f5e-999999999999"}
	running, noReplay := c.begin(), c.begin()
	for _, b := range []broadcast{unknown, running, noReplay} {
		c.record(c.nodes["b"], b.session, 7, 0, length)
	}
	c.end(noReplay, 0)
	c.rounds(3)
	for b, want := range map[broadcast]int{unknown: length, running: length, noReplay: length} {
		if got := c.segmentsOn(c.nodes["b"], b.session); len(got) != want {
			t.Errorf("%v of %s are left; want %d", got, b.session, want)
		}
	}
}

// TestLastCopy checks that a replica is not dropped while another is incomplete, and that two are
// not dropped at once.
func TestLastCopy(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	b := c.begin()
	for id := range c.nodes {
		c.record(c.nodes[id], b.session, 7, 0, length)
	}
	c.end(b, 2*length*time.Second)
	for _, id := range []string{"a", "b", "c"} {
		_, err := c.state.Propose(t.Context(), putReplica{b.session, id, 1, true})
		assert.NoError(t, err)
	}
	last := (&planInput{session: b.session, nodes: parseStatuses(t, "a b c")}).ranked(func(*nodeStatus) bool { return true })[2]
	others := strings.Trim(strings.Replace("abc", last, "", 1), " ")
	// A replica that would be kept has lost its end, but is registered as complete.
	dir, err := c.nodes[others[:1]].store.Recording(b.session)
	assert.NoError(t, err)
	l, _, err := open(t, dir).Listings()
	assert.NoError(t, err)
	m := recording.MergePlan{Cuts: []recording.Cut{{Run: l[0].Run, N: 3}}}
	assert.NoError(t, m.ApplyCuts(dir))
	_, err = c.nodes[last].reconcile(t.Context())
	assert.NoError(t, err)
	if got := c.segmentsOn(c.nodes[last], b.session); len(got) != length {
		t.Fatalf("%v are left on %s", got, last)
	}
	c.rounds(5) // it is completed first
	c.expect(b, others, others[:1]+"+"+others[1:]+"+", allOf7)
	// Two nodes each expect the other to keep its replica.
	if _, err := c.state.Propose(t.Context(), dropReplica{b.session, others[:1], []string{others[1:]}}); err != nil {
		t.Error(err)
	}
	if _, err := c.state.Propose(t.Context(), dropReplica{b.session, others[1:], []string{others[:1]}}); !errors.Is(err, ErrTooFewReplicas) {
		t.Errorf("dropping the last copy: %v", err)
	}
}

func open(t testing.TB, dir string) *recording.Recording {
	t.Helper()
	r, err := recording.Open(dir)
	assert.NoError(t, err)
	return r
}

// TestForget unregisters the replicas of a removed node.
func TestForget(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	b := c.begin()
	c.record(c.nodes["a"], b.session, 7, 0, length)
	c.record(c.nodes["b"], b.session, 7, 0, length)
	c.end(b, 2*length*time.Second)
	c.rounds(3)
	c.setUnreachable("b", true)
	c.members = slices.DeleteFunc(c.members, func(n Node) bool { return n.ID == "b" })
	assert.NoError(t, c.nodes["a"].Forget(t.Context(), "b"))
	c.rounds(4)
	c.expect(b, "ac", "a+c+", allOf7)
}

// TestThumbnailsFollowRecording checks that a new replica includes the replay's thumbnail.
func TestThumbnailsFollowRecording(t *testing.T) {
	c := newCluster(t, "a", "b")
	b := c.begin()
	c.record(c.nodes["a"], b.session, 7, 0, length)
	c.end(b, 2*length*time.Second)
	video, version, _ := c.addThumbnail(c.nodes["a"].store, b) // stored while the node was standalone
	c.rounds(4)
	c.expect(b, "ab", "a+b+", allOf7)
	for _, size := range thumbnailSizes {
		if _, err := c.nodes["b"].store.Poster(video, version, size); err != nil {
			t.Errorf("the %s is missing on the replica's node: %v", size, err)
		}
	}
}

// TestThumbnailFetch checks that a thumbnail is fetched from another node once and then kept.
func TestThumbnailFetch(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	const video = "7b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11"
	jpeg := append([]byte("\xff\xd8\xff\xe0"), make([]byte, 100_000)...)
	assert.NoError(t, c.nodes["c"].PutPoster(video, 5, blob.Preview, jpeg))
	path, err := c.nodes["a"].Poster(video, 5, blob.Preview)
	assert.NoError(t, err)
	if got, err := os.ReadFile(path); err != nil || len(got) != len(jpeg) {
		t.Errorf("%d bytes, %v", len(got), err)
	}
	c.setUnreachable("c", true)
	if _, err := c.nodes["a"].Poster(video, 5, blob.Preview); err != nil {
		t.Errorf("the thumbnail was not kept: %v", err)
	}
	for range 2 {
		if _, err := c.nodes["b"].Poster(video, 4, blob.Preview); !errors.Is(err, blob.ErrNotFound) {
			t.Errorf("missing thumbnail: %v", err)
		}
	}
	c.setUnreachable("c", false)
	if _, err := c.nodes["b"].Poster(video, 5, blob.Thumbnail); !errors.Is(err, blob.ErrNotFound) {
		t.Errorf("missing size: %v", err)
	}
	if len(c.nodes["b"].missingThumbnails) != 2 {
		t.Errorf("%d are remembered as missing", len(c.nodes["b"].missingThumbnails))
	}
	for _, bad := range []string{"", "../x", "x"} {
		if _, err := c.nodes["b"].Poster(bad, 1, blob.Preview); err == nil {
			t.Errorf("got a thumbnail for %q", bad)
		}
	}
}
