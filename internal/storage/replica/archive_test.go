//shoal:test ci

package replica

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"shoal/internal/media"
	"shoal/internal/network/uplink"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/objects"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/s3"
)

// archiveCluster is a cluster with a bucket at a real server.
type archiveCluster struct {
	*cluster
	server *s3.Server
	config objects.Config
	logs   logCounter
}

// logCounter counts log messages.
type logCounter struct {
	slog.Handler
	mu   sync.Mutex
	all  map[string]int // by level and message
	text strings.Builder
}

func (s *logCounter) Enabled(context.Context, slog.Level) bool { return true }

func (s *logCounter) Handle(_ context.Context, r slog.Record) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all[r.Level.String()+" "+r.Message]++
	fmt.Fprintf(&s.text, "%v %s", r.Level, r.Message)
	r.Attrs(func(a slog.Attr) bool { fmt.Fprintf(&s.text, " %v", a); return true })
	s.text.WriteByte('\n')
	return nil
}

func (s *logCounter) count(message string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.all[message]
}

const (
	unavailableLog = "ERROR S3 bucket unavailable; keeping recordings on disk and retrying"
	recoveredLog   = "INFO S3 bucket is available again"
)

func newArchiveCluster(t *testing.T, ids ...string) *archiveCluster {
	t.Helper()
	a := &archiveCluster{cluster: newCluster(t, ids...), server: s3.Start(t), logs: logCounter{all: map[string]int{}}}
	a.config = objects.Config{
		Endpoint: a.server.URL(), Bucket: s3.Bucket, Region: s3.Region, AccessKey: s3.AccessKey, SecretKey: s3.SecretKey, PathStyle: true,
	}
	for _, n := range a.nodes {
		a.attachBucket(n)
	}
	return a
}

// attachBucket configures a node to use the bucket.
func (a *archiveCluster) attachBucket(n *node) {
	a.t.Helper()
	bucket, err := objects.Open(a.config, prometheus.NewRegistry())
	assert.NoError(a.t, err)
	n.archive = newArchive(Options{Bucket: bucket, IndexCacheDir: filepath.Join(a.folder(), "indexes"), Config: Config{Rate: 1 << 30}, Log: slog.New(&a.logs)})
	n.archive.languages = a.deleted
	n.archive.metrics, err = newArchiveMetrics(prometheus.NewRegistry())
	assert.NoError(a.t, err)
	n.archive.now = func() time.Time { return a.now }
	a.t.Cleanup(func() {
		n.archive.cancel()
		bucket.Close()
	})
}

// restart starts a node again: on its data, or on an empty disk.
func (a *archiveCluster) restart(id string, empty bool) *node {
	a.t.Helper()
	data := filepath.Dir(must(a.nodes[id].store.Recording("7b1f3a52-9c1d-4e0a-8f5e-000000000001"))(a.t))
	data = filepath.Dir(data)
	if empty {
		data = a.folder()
	}
	n := a.open(id, data)
	a.attachBucket(n)
	return n
}

func must[T any](v T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		assert.NoError(t, err)
		return v
	}
}

// rounds runs replication and archiving on every reachable node. It returns bucket errors instead
// of failing.
func (a *archiveCluster) rounds(n int) (failed error) {
	a.t.Helper()
	for range n {
		a.round()
		for _, m := range a.members {
			if !a.gone[m.ID] {
				failed = errors.Join(failed, a.nodes[m.ID].archivePass(a.t.Context()))
			}
		}
	}
	return failed
}

// settle runs rounds that must succeed.
func (a *archiveCluster) settle(n int) {
	a.t.Helper()
	if err := a.rounds(n); err != nil {
		a.t.Fatalf("%v\n%s", err, a.logs.text.String())
	}
}

// stored lists a folder in the bucket.
func (a *archiveCluster) stored(folder string) (text string) {
	a.t.Helper()
	err := filepath.WalkDir(filepath.Join(a.server.Folder(), folder), func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			text += filepath.Base(path) + " "
		}
		return err
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		a.t.Fatal(err)
	}
	return text
}

// checkPlayback reads every segment of a recording from a node, and its download.
func (a *archiveCluster) checkPlayback(n *node, session string) (remote bool) {
	a.t.Helper()
	rec, err := n.Open(session)
	if err != nil {
		a.t.Fatalf("%v\n%s", err, a.logs.text.String())
	}
	for _, run := range rec.Runs(media.Main) {
		f, err := rec.Media(run)
		assert.NoError(a.t, err)
		segments, err := rec.Segments(run, 0, rec.Len(run))
		if err != nil || len(segments) == 0 {
			a.t.Fatal(len(segments), err)
		}
		for _, s := range segments {
			got := make([]byte, s.Size)
			if _, err := f.ReadAt(got, s.Offset); err != nil || !bytes.Equal(got, served(clip(a.t, run.Epoch.N)[s.Number-run.Epoch.N*100])) {
				a.t.Errorf("segment %d is not what was sent, %v", s.Number, err)
			}
		}
		if err := f.Close(); err != nil {
			a.t.Error(err)
		}
	}
	for _, plan := range []func(media.RenditionID) (*recording.MP4, error){rec.MP4, rec.ProgressiveMP4} {
		m, err := plan(media.Main)
		assert.NoError(a.t, err)
		r := m.Open()
		n, err := io.Copy(io.Discard, r)
		assert.NoError(a.t, errors.Join(err, r.Close()))
		if n != m.Size() {
			a.t.Errorf("%d bytes of %d can be downloaded", n, m.Size())
		}
	}
	return rec.IsRemote()
}

// TestArchive covers a standalone node with a bucket. After its disk is lost, the recording plays
// from the bucket and is restored. It is then deleted.
func TestArchive(t *testing.T) {
	a := newArchiveCluster(t, "a")
	n := a.nodes["a"] // a standalone node
	n.nodes = func(context.Context) ([]Node, error) { return nil, nil }
	b := a.begin()
	a.record(n, b.session, 7, 0, length)
	a.settle(2)
	if got := a.stored(""); got != "" {
		t.Errorf("a running broadcast was archived: %s", got)
	}
	a.end(b, 2*length*time.Second)
	video, version, jpeg := a.addThumbnail(n, b)
	a.settle(2)
	if got := a.registeredCopies(b.session); got != "a+s3+" {
		t.Fatalf("the copies are %s\n%s", got, a.logs.text.String())
	}
	if got := a.stored("recordings/" + b.session); got != "main-7-init0.idx main-7-init0.mp4 manifest.json " {
		t.Errorf("the bucket has %s", got)
	}
	if got := a.stored("posters/" + video); got != "3-preview.jpg 3-thumbnail.jpg " {
		t.Errorf("thumbnails in the bucket = %s", got)
	}
	if a.checkPlayback(n, b.session) {
		t.Error("a local recording is played from the bucket")
	}
	index := a.state.Index()
	a.settle(3)
	if a.state.Index() != index {
		t.Error("an idle node wrote to the state")
	}

	n = a.restart("a", true)
	n.nodes = func(context.Context) ([]Node, error) { return nil, nil }
	a.server.Kill()
	if _, err := n.Open(b.session); !errors.Is(err, ErrUnreachable) || errors.Is(err, blob.ErrNotFound) {
		t.Errorf("open while the bucket is unreachable: %v", err)
	}
	a.server.Restart()
	a.now = a.now.Add(maxBackoff) // skip the bucket's backoff and the retry delay
	if !a.checkPlayback(n, b.session) {
		t.Error("a recording that is nowhere else is not played from the bucket")
	}
	path, err := n.Poster(video, version, blob.Preview)
	assert.NoError(t, err)
	if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, jpeg) {
		t.Errorf("thumbnail = %q, %v", got, err)
	}
	a.settle(4)
	if got := a.holders(b.session, [2]uint64{700, 700 + length}); got != "a" {
		t.Errorf("holders after the restore = %q\n%s", got, a.logs.text.String())
	}
	if got := a.registeredCopies(b.session); got != "a+s3+" {
		t.Errorf("the copies are %s", got)
	}
	if a.checkPlayback(n, b.session) {
		t.Error("a restored recording is played from the bucket")
	}

	assert.NoError(t, errors.Join(deleteReplay(a, n, video, b.session)))
	a.settle(1)
	if got := a.stored("recordings") + a.stored("posters") + a.stored("samples"); got != "" {
		t.Errorf("the bucket still has the deleted files %s", got)
	}
	if _, err := n.Open(b.session); !errors.Is(err, blob.ErrNotFound) {
		t.Errorf("open a deleted recording: %v", err)
	}
}

func deleteReplay(a *archiveCluster, n *node, video, session string) error {
	_, err := a.catalog.DeleteVideo(a.t.Context(), video)
	return errors.Join(err, n.Remove(session), n.RemovePosters(video))
}

// TestArchiveInCluster checks that one node uploads a recording, that the bucket counts as a
// replica, and that another node plays and restores it when the holders are lost.
func TestArchiveInCluster(t *testing.T) {
	a := newArchiveCluster(t, "a", "b", "c")
	b := a.begin()
	a.record(a.nodes["a"], b.session, 7, 0, length)
	a.record(a.nodes["b"], b.session, 7, 0, length)
	a.end(b, 2*length*time.Second)
	a.settle(4)
	puts := 0.0
	for _, n := range a.nodes {
		puts += testutil.ToFloat64(n.archive.metrics.put)
	}
	one := a.holders(b.session, [2]uint64{700, 700 + length})
	if puts != 1 || len(one) != 1 || a.registeredCopies(b.session) != one+"+s3+" {
		t.Fatalf("%v uploads; holders %q, registered %s\n%s", puts, one, a.registeredCopies(b.session), a.logs.text.String())
	}
	if rec, err := a.nodes["c"].Open(b.session); err == nil {
		t.Errorf("while a node has it, another reads it from the bucket: %v", rec.IsRemote())
	}
	a.setUnreachable(one, true)
	other := a.nodes["c"]
	if one == "c" {
		other = a.nodes["b"]
	}
	if !a.checkPlayback(other, b.session) {
		t.Error("the recording is not played from the bucket")
	}
	a.settle(10) // until the holder counts as dead
	if got := a.registeredCopies(b.session); strings.Count(got, "+") != 3 || !strings.Contains(got, "s3+") {
		t.Errorf("the copies are %s\n%s", got, a.logs.text.String())
	}
	a.setUnreachable(one, false)
	a.settle(4)
	if got := a.registeredCopies(b.session); strings.Count(got, "+") != 2 || !strings.Contains(got, "s3+") {
		t.Errorf("when all are back, the copies are %s", got)
	}
}

// TestArchiveGrows checks that the bucket's copy is completed after nodes merge their pieces, and
// that a node's copy is completed from the bucket.
func TestArchiveGrows(t *testing.T) {
	a := newArchiveCluster(t, "a", "b")
	b := a.begin()
	a.record(a.nodes["a"], b.session, 7, 0, 4)
	a.end(b, 2*length*time.Second)
	a.setUnreachable("b", true)
	a.settle(2)
	if got := a.registeredCopies(b.session); got != "a+s3+" {
		t.Fatalf("the copies are %s", got)
	}
	a.record(a.nodes["b"], b.session, 7, 4, length)
	a.setUnreachable("b", false)
	a.settle(6)
	if got := a.holders(b.session, [2]uint64{700, 700 + length}); len(got) != 1 {
		t.Fatalf("holders %q, registered %s\n%s", got, a.registeredCopies(b.session), a.logs.text.String())
	}
	if got := a.stored("recordings/" + b.session); got != "main-7-init0.704.idx main-7-init0.704.mp4 main-7-init0.idx main-7-init0.mp4 manifest.json " {
		t.Errorf("the bucket has %s", got)
	}
	holder := a.holders(b.session, [2]uint64{700, 700 + length})
	n := a.nodes[holder]
	dir, err := n.store.Recording(b.session)
	assert.NoError(t, err)
	err = errors.Join(os.Remove(filepath.Join(dir, "main-7-init0.704.idx")), os.Remove(filepath.Join(dir, "main-7-init0.704.mp4")))
	assert.NoError(t, err)
	n = a.restart(holder, false)
	_, err = a.state.Propose(t.Context(), putReplica{b.session, ArchiveNodeID, 1, true})
	assert.NoError(t, err)
	if err := n.uploadRecording(t.Context(), b.session); err == nil {
		t.Error("the bucket's additional segments were lost")
	}
	if err := a.rounds(3); err != nil {
		t.Log(err)
	}
	if got := a.segmentsOn(n, b.session); len(got) != length {
		t.Errorf("the node has %v\n%s", got, a.logs.text.String())
	}
}

// TestArchiveUnavailable checks that an unusable bucket is logged once and affects nothing else.
func TestArchiveUnavailable(t *testing.T) {
	for name, tt := range map[string]struct {
		inject func(*archiveCluster)
		repair func(*archiveCluster)
		want   string
	}{
		"away": {func(a *archiveCluster) { a.server.Kill() }, func(a *archiveCluster) { a.server.Restart() }, "connection refused"},
		"wrong key": {
			func(a *archiveCluster) { a.config.SecretKey = "another-secret-key" }, func(a *archiveCluster) { a.config.SecretKey = s3.SecretKey },
			objects.ErrDenied.Error(),
		},
		"no bucket": {func(a *archiveCluster) { a.config.Bucket = "another" }, func(a *archiveCluster) { a.config.Bucket = s3.Bucket }, objects.ErrNoBucket.Error()},
	} {
		t.Run(name, func(t *testing.T) {
			a := newArchiveCluster(t, "a", "b")
			tt.inject(a)
			for _, n := range a.nodes {
				a.attachBucket(n)
			}
			b := a.begin()
			a.record(a.nodes["a"], b.session, 7, 0, length)
			a.end(b, 2*length*time.Second)
			_ = a.rounds(12) // two minutes
			if got := a.registeredCopies(b.session); got != "a+b+" {
				t.Errorf("the nodes' copies are %s", got)
			}
			text := a.logs.text.String()
			if n := a.logs.count(unavailableLog); n < 1 || n > 2 || !strings.Contains(text, tt.want) {
				t.Errorf("2 nodes logged the failure %d times:\n%s", n, text)
			}
			if strings.Contains(text, a.config.SecretKey) {
				t.Error("the secret key is in the log")
			}
			for id, n := range a.nodes {
				if testutil.ToFloat64(n.archive.metrics.working) != 0 || testutil.ToFloat64(n.archive.metrics.failed) > 15 {
					t.Errorf("node %s: %v failures", id, testutil.ToFloat64(n.archive.metrics.failed))
				}
			}
			tt.repair(a)
			if name != "away" {
				for _, n := range a.nodes {
					a.attachBucket(n)
				}
			}
			a.now = a.now.Add(maxBackoff)
			_ = a.rounds(3)
			if got := a.registeredCopies(b.session); !strings.Contains(got, "s3+") {
				t.Errorf("afterwards the copies are %s\n%s", got, a.logs.text.String())
			}
			if name == "away" && a.logs.count(recoveredLog) == 0 {
				t.Error("the bucket's recovery was not logged")
			}
		})
	}
}

// TestAudit compares the bucket with the replicated state.
func TestAudit(t *testing.T) {
	a := newArchiveCluster(t, "a")
	n := a.nodes["a"]
	first, second := a.begin(), a.begin()
	for _, b := range []broadcast{first, second} {
		a.record(n, b.session, 7, 0, length)
		a.end(b, 2*length*time.Second)
	}
	video, _, _ := a.addThumbnail(n, second)
	a.settle(2)
	unknownFile := filepath.Join(a.server.Folder(), "recordings", "7b1f3a52-9c1d-4e0a-8f5e-999999999999", "x.mp4")
	err := errors.Join(
		os.MkdirAll(filepath.Dir(unknownFile), 0o750), os.WriteFile(unknownFile, []byte("x"), 0o640),
		os.Remove(filepath.Join(a.server.Folder(), "recordings", first.session, "main-7-init0.idx")),
		os.RemoveAll(filepath.Join(a.server.Folder(), "posters", video)),
	)
	assert.NoError(t, err)
	n = a.restart("a", false)
	a.settle(2)
	if got := a.stored("recordings/" + first.session); got != "main-7-init0.idx main-7-init0.mp4 manifest.json " {
		t.Errorf("the bucket has %s\n%s", got, a.logs.text.String())
	}
	if got := a.stored("posters/" + video); got != "3-preview.jpg 3-thumbnail.jpg " {
		t.Errorf("thumbnails in the bucket = %s", got)
	}

	s, err := a.catalog.Session(t.Context(), first.session)
	assert.NoError(t, err)
	a.server.Kill()
	assert.NoError(t, deleteReplay(a, n, s.Replay, first.session))
	_ = a.rounds(1)
	a.server.Restart()
	a.restart("a", false) // clears the node's memory
	a.settle(1)
	if got := a.stored("recordings/" + first.session); got != "" {
		t.Errorf("files deleted during the outage remain: %s", got)
	}
	if got := a.stored("recordings/" + second.session); got == "" {
		t.Error("a recording that was not deleted is gone")
	}
	if _, err := os.Stat(unknownFile); err != nil {
		t.Errorf("an unknown object was removed: %v", err)
	}
}

// TestArchiveDamaged checks that a corrupt object is neither played nor restored.
func TestArchiveDamaged(t *testing.T) {
	a := newArchiveCluster(t, "a")
	n := a.nodes["a"]
	b := a.begin()
	a.record(n, b.session, 7, 0, length)
	a.end(b, 2*length*time.Second)
	a.settle(2)
	path := filepath.Join(a.server.Folder(), "recordings", b.session, "main-7-init0.mp4")
	file, err := os.ReadFile(path)
	assert.NoError(t, err)
	file[len(file)-100] ^= 1
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	assert.NoError(t, err)
	_, err = f.Write(file)
	assert.NoError(t, err)
	assert.NoError(t, f.Close())
	n = a.restart("a", true)
	rec, err := n.Open(b.session)
	assert.NoError(t, err)
	m, err := rec.Media(rec.Runs(media.Main)[0])
	assert.NoError(t, err)
	if _, err := m.ReadAt(make([]byte, len(file)), 0); !errors.Is(err, recording.ErrDamaged) {
		t.Errorf("playback = %v, want ErrDamaged", err)
	}
	_ = a.rounds(4)
	if got := a.segmentsOn(n, b.session); got != nil {
		t.Errorf("the corrupt recording was restored: %v", got)
	}
}

// FuzzManifest parses arbitrary manifests.
func FuzzManifest(f *testing.F) {
	const session = "7b1f3a52-9c1d-4e0a-8f5e-000000000001"
	for _, text := range []string{
		`{"version":1,"session":"` + session + `","block":1048576,"runs":[{"run":"main-7-init0","segments":1,"sum":2,"bytes":3,"sums":"AAAAAA=="}]}`,
		`{"version":1,"session":"` + session + `","block":1048576,"runs":[{"run":"main-7-init0","bytes":9223372036854775807,"sums":""}]}`,
		`{"version":1,"session":"` + session + `","block":1048576,"runs":[{"run":"../x","bytes":0}]}`,
		`{}`, `[`,
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := parseManifest(session, b)
		if err != nil {
			if !errors.Is(err, errBadResponse) {
				t.Errorf("%v", err)
			}
			return
		}
		for i := range m.Runs {
			r := &m.Runs[i]
			for at := range r.blocks() {
				_ = r.check(at, nil)
			}
			if strings.ContainsAny(r.Run, "/\\") {
				t.Errorf("a run named %q", r.Run)
			}
		}
		again, err := encodeManifest(m)
		assert.NoError(t, err)
		if _, err := parseManifest(session, again); err != nil {
			t.Errorf("the re-encoded manifest %s does not parse: %v", again, err)
		}
	})
}

func TestArchiveWaitsForMainLine(t *testing.T) {
	a := newArchiveCluster(t, "a")
	n, b := a.nodes["a"], a.begin()
	n.uplink = new(uplink.Scheduler)
	a.record(n, b.session, 7, 0, length)
	a.end(b, 2*length*time.Second)
	for _, spare := range []bool{true, false} {
		n.uplink.HoldReplays(spare)
		assert.NoError(t, a.rounds(3))
		_, err := (&bucketSource{ctx: t.Context(), archive: n.archive}).listings(b.session, nil)
		if uploaded := err == nil; uploaded == spare {
			t.Errorf("spare line = %t: reading the bucket's copy returned %v", spare, err)
		}
	}
}
