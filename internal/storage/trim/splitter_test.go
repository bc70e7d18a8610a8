package trim

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/objects"
	"shoal/internal/storage/replica"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/s3"
	"shoal/internal/testkit/smalldisk"
)

const (
	showVideo   = "00000000-0000-4000-8000-000000000001"
	showSession = "00000000-0000-4000-8000-000000000002"

	// What site.videos reports before and after a split of the runs "oao".
	unsplit  = "Video: 6s"
	twoParts = "Video: 4s, Video (AAC): 2s"
)

// site is a cluster with one public replay. Its nodes share a database.
type site struct {
	t      *testing.T
	db     *fsmtest.State
	bucket replica.Bucket
	// onSplit replaces the proposal of a split that has parts, if it is set.
	onSplit func(splitReplayV3) error
	// onMove replaces the proposal that moves a cut, if it is set.
	onMove func(state.Command) error

	nodes   map[string]*siteNode
	offline string
}

type siteNode struct {
	*Splitter
	data     string
	replicas *replica.Manager
}

func registerSite(reg *state.Registry) {
	register(reg)
	RegisterCuts(reg)
	RegisterSplits(reg)
	replica.Register(reg)
}

func newSite(t *testing.T, db *fsmtest.State) *site {
	s := &site{t: t, db: db, nodes: map[string]*siteNode{}}
	s.apply(catalogtest.User(1, "alice"))
	s.apply(catalogtest.Video(100, showVideo, 1))
	s.apply(catalogtest.SQLCommand{SQL: `INSERT INTO recording VALUES ('` + showSession + `', 100, 1, 0, 77, 6000000000, 99999, 0, 0, 0, 0, 1)`})
	return s
}

func (s *site) apply(c state.Command) {
	s.t.Helper()
	_, err := s.db.Propose(s.t.Context(), c)
	assert.NoError(s.t, err)
}

func (s *site) Propose(ctx context.Context, c state.Command) (any, error) {
	if c, ok := c.(splitReplayV3); ok && len(c.Parts) > 0 && s.onSplit != nil {
		return nil, s.onSplit(c)
	}
	if isMove := c.Kind() == (recut{}).Kind() || c.Kind() == (moveCutV2{}).Kind(); isMove && s.onMove != nil {
		return nil, s.onMove(c)
	}
	return s.db.Propose(ctx, c)
}

func (s *site) Alive(id string) bool { return s.nodes[id] != nil && id != s.offline }

func (s *site) Open(_ context.Context, id, _ string) (net.Conn, error) {
	here, there := net.Pipe()
	go s.nodes[id].replicas.Handle("", there)
	return here, nil
}

func (*site) IsUploaded(*catalog.Video) bool             { return false }
func (*site) Keep(context.Context, *catalog.Video) error { return nil }
func (*site) Want(string)                                {}

// start starts or restarts a node.
func (s *site) start(id, data string) *siteNode {
	s.t.Helper()
	log := slog.New(slog.NewTextHandler(s.t.Output(), nil))
	files, err := blob.Open(data, blob.Config{}, log, prometheus.NewRegistry())
	assert.NoError(s.t, err)
	recuts := OpenRecuts(filepath.Join(data, "edits.json"), log)
	editor := &Editor{Store: NewStore(s, s.db), Catalog: catalog.New(s.db, s.db), Thumbnails: s, Recuts: recuts}
	replicas, err := replica.New(replica.Options{
		Self: id, Config: replica.DefaultConfig(), Proposer: s.db, State: s.db, Catalog: editor.Catalog, Store: files, Sections: editor.Section,
		Network: s, Bucket: s.bucket, IndexCacheDir: filepath.Join(data, "cache"), Log: log, Metrics: prometheus.NewRegistry(),
		Nodes: func(context.Context) (all []replica.Node, _ error) {
			for id := range s.nodes {
				all = append(all, replica.Node{ID: id, Media: true})
			}
			return all, nil
		},
	})
	assert.NoError(s.t, err)
	splitter := &Splitter{
		Editor: editor, Files: files, Replicas: replicas, OnAir: func() bool { return false }, Log: log,
		checked: map[string]checkedVersion{}, failed: map[string]failedCheck{},
	}
	s.nodes[id] = &siteNode{splitter, data, replicas}
	return s.nodes[id]
}

// record adds runs to a node's replica of the replay.
func (s *site) record(n *siteNode, runs string) *siteNode {
	s.t.Helper()
	dir, err := n.Files.Recording(showSession)
	assert.NoError(s.t, err)
	record(s.t, dir, runs)
	assert.NoError(s.t, n.Files.MarkFinished(showSession))
	return n
}

// videos lists the videos with the duration that a node plays.
func (s *site) videos(n *siteNode) string {
	s.t.Helper()
	all, err := n.Catalog.Recordings(s.t.Context(), "", 10) // the replay's session sorts first
	assert.NoError(s.t, err)
	var videos []string
	for _, r := range all {
		v, err := n.Catalog.VideoOfRecording(s.t.Context(), r.Session)
		assert.NoError(s.t, err)
		var played time.Duration
		if rec, err := n.replicas.OpenTrimmed(r.Session); err == nil {
			played = rec.Summary().Duration
		}
		videos = append(videos, fmt.Sprintf("%s: %v", v.Name, played))
	}
	slices.Sort(videos[1:])
	return strings.Join(videos, ", ")
}

// expect has a node check its recordings, and compares the videos and its number of directories.
func (s *site) expect(n *siteNode, videos string, directories int) {
	s.t.Helper()
	clear(n.failed)
	n.scan(s.t.Context())
	found, err := os.ReadDir(filepath.Join(n.data, "recordings"))
	assert.NoError(s.t, err)
	if got := s.videos(n); got != videos || len(found) != directories {
		s.t.Fatalf("got %q and directories %v, want %q and %d", got, found, videos, directories)
	}
}

// TestMissedRollover checks that the next session's media is neither served nor split off as a video.
func TestMissedRollover(t *testing.T) {
	s := newSite(t, fsmtest.New(t, registerSite))
	n := s.record(s.start("a", t.TempDir()), "ooa")
	whole, err := n.replicas.Open(showSession)
	assert.NoError(s.t, err)
	points, _, err := whole.CutPoints()
	assert.NoError(s.t, err)
	endAt := func(segment uint64) {
		s.apply(catalogtest.SQLCommand{SQL: fmt.Sprintf(`REPLACE INTO untracked_session (session, end_segment) VALUES ('%s', %d)`, showSession, segment)})
	}
	last := points[len(points)-1]
	endAt(last.Number)
	s.expect(n, fmt.Sprint("Video: ", last.Time), 1)

	endAt(last.Number + 1)
	if rec, err := n.replicas.OpenTrimmed(showSession); err != nil || rec != whole {
		t.Errorf("a replay that ends at its rollover is not served unchanged (%v)", err)
	}
	s.expect(n, twoParts, 2)
}

func TestSplitKeepsPrivacyAndCaptions(t *testing.T) {
	for name, tt := range map[string]struct {
		runs          string
		before, after catalog.Privacy // of the replay when the split is planned, and when it is applied
		want          catalog.Privacy
	}{
		"public":             {"oao", catalog.Public, catalog.Public, catalog.Public},
		"hidden meanwhile":   {"oao", catalog.Public, catalog.Private, catalog.Private},
		"password-protected": {"oao", catalog.PasswordProtected, catalog.PasswordProtected, catalog.PasswordProtected},
		"older release":      {"OAO", catalog.Public, catalog.Public, catalog.Private},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, fsmtest.New(t, registerSite))
			s.apply(catalogtest.SQLCommand{SQL: fmt.Sprintf(`UPDATE video SET privacy = %d, comments = 3, download = 0, description = '0:00 One
0:02 Two
0:04 Three';
				INSERT INTO video_password VALUES (100, 0, 'secret'); INSERT INTO caption VALUES (100, 'en', 0, x'01')`, tt.before)})
			var session string
			s.onSplit = func(c splitReplayV3) error {
				session = c.Parts[0].Session
				s.apply(catalogtest.SQLCommand{SQL: fmt.Sprintf(`UPDATE video SET privacy = %d`, tt.after)})
				s.apply(c)
				return nil
			}
			n := s.record(s.start("a", t.TempDir()), tt.runs)
			s.expect(n, twoParts, 2)

			got, err := state.Get(t.Context(), s.db, func(q state.Querier) (text string, err error) {
				return text, q.QueryRowContext(t.Context(), `SELECT group_concat(concat_ws(' ', privacy, comments, download, description, hex(body),
					(SELECT hash FROM video_password WHERE video_id = id AND privacy = 5)), '; ' ORDER BY name) FROM video JOIN caption ON video_id = id`).Scan(&text)
			})
			password := map[catalog.Privacy]string{catalog.PasswordProtected: " secret"}[tt.want]
			if want := fmt.Sprintf("%d 3 0 0:00 One\n0:02 Three 01%s; %d 3 0 0:00 Two 01%[2]s", tt.after, password, tt.want); err != nil || got != want {
				t.Errorf("got %q (%v), want %q", got, err, want)
			}
			if trim, err := n.Get(t.Context(), session); err != nil || trim.Gaps.ToReplayTime(3*time.Second) != time.Second {
				t.Errorf("the part's gaps are %v (%v), want its captions moved by 2 s", trim.Gaps, err)
			}
		})
	}
}

// trim trims the replay to a range of seconds.
func (s *site) trim(n *siteNode, start, end time.Duration) {
	s.t.Helper()
	v, err := n.Catalog.Video(s.t.Context(), showVideo)
	assert.NoError(s.t, err)
	rec, err := n.Files.Open(showSession)
	assert.NoError(s.t, err)
	assert.NoError(s.t, n.Set(s.t.Context(), &v, rec, Request{Start: start * time.Second, End: end * time.Second}))
}

func TestSplitOfTrimmedReplay(t *testing.T) {
	for runs, tt := range map[string]struct {
		videos  string
		private int
	}{
		"lalaal": {"Video: 6s, Video (44.1 kHz): 2s", 0},
		"oalaal": {"Video: 6s, Video (44.1 kHz): 2s, Video (Opus): 2s", 2}, // the Opus was trimmed away
	} {
		t.Run(runs, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, fsmtest.New(t, registerSite))
			n := s.record(s.start("a", t.TempDir()), runs)
			s.trim(n, 2, 10)
			s.expect(n, tt.videos, strings.Count(tt.videos, "Video"))
			private, err := state.Get(t.Context(), s.db, func(q state.Querier) (n int, err error) {
				return n, q.QueryRowContext(t.Context(), `SELECT count(*) FROM video WHERE privacy = ?`, catalog.Private).Scan(&n)
			})
			if err != nil || private != tt.private {
				t.Errorf("%d videos are private (%v), want %d", private, err, tt.private)
			}
		})
	}
}

// TestSplitAgain starts with a replay that 0.5.0 has split by codec only.
func TestSplitAgain(t *testing.T) {
	t.Parallel()
	s := newSite(t, fsmtest.New(t, registerSite))
	n := s.record(s.start("a", t.TempDir()), "aolaa")
	s.apply(setTrim{Session: showSession, Section: `{"format":{"audio":"mp4a.40.2"},"gaps":[{"start":2000000000,"length":2000000000}]}`})
	for range 2 {
		s.expect(n, "Video: 6s, Video (44.1 kHz): 2s", 2)
	}
	parts, err := n.Parts(t.Context())
	assert.NoError(s.t, err)
	if len(parts) != 1 || parts[0].Origin != showSession || parts[0].Video == showVideo {
		t.Fatalf("the parts are %+v", parts)
	}
	if !parts[0].IsDefaultName("Video (44.1 kHz)", "Video") {
		t.Errorf("%+v counts as renamed", parts[0])
	}
	for session, want := range map[string]string{showSession: "[{2s 4s}]", parts[0].Session: "[{0s 4s} {6s 4s}]"} {
		if trim, err := n.Get(t.Context(), session); err != nil || fmt.Sprint(trim.Gaps) != want {
			t.Errorf("the gaps are %v (%v), want %s", trim.Gaps, err, want)
		}
	}
}

func TestSplitYieldsToTrim(t *testing.T) {
	t.Parallel()
	s := newSite(t, fsmtest.New(t, registerSite))
	n := s.record(s.start("a", t.TempDir()), "oao")
	s.onSplit = func(c splitReplayV3) error {
		s.trim(n, 0, 2)
		_, err := s.db.Propose(t.Context(), c)
		return err
	}
	s.expect(n, "Video: 2s", 1)
	s.onSplit = nil
	s.expect(n, "Video: 2s", 1) // the trim hides the AAC
}

func TestSplitWaitsForUpgrade(t *testing.T) {
	t.Parallel()
	released := state.Versions{Commands: state.CommandSet050, Schemas: map[string]int{"catalog": 13, "trim": 1, "copies": 1}}
	s := newSite(t, fsmtest.NewAt(t, registerSite, released))
	n := s.record(s.start("a", t.TempDir()), "oao")
	index := s.db.Index()
	s.expect(n, unsplit, 1)
	if _, retried := n.failed[showSession]; !retried || s.db.Index() != index {
		t.Errorf("retried: %v; %d commands were written", retried, s.db.Index()-index)
	}
}

func TestSplitAfterFailover(t *testing.T) {
	t.Parallel()
	s := newSite(t, fsmtest.New(t, registerSite))
	s.apply(catalogtest.SQLCommand{SQL: `UPDATE recording SET duration = 4000000000`}) // b ended the broadcast
	a, b := s.record(s.start("a", t.TempDir()), "o"), s.record(s.start("b", t.TempDir()), ".ao")
	s.expect(a, "Video: 2s", 1) // one codec so far
	s.offline = "a"
	s.expect(b, "Video: 4s", 1)
	s.offline = ""
	s.expect(b, "Video: 4s", 1) // not merged yet
	s.record(b, "o")
	s.record(a, ".ao")
	s.expect(a, twoParts, 2)

	// The part has not been replicated. It is copied again only once its node is gone for good.
	const onB = "Video: 4s, Video (AAC): 0s"
	s.expect(b, onB, 1)
	s.offline = "a"
	s.expect(b, onB, 1)
	delete(s.nodes, "a")
	s.expect(b, twoParts, 2)
}

func TestSplitLosesLeader(t *testing.T) {
	for _, outcome := range []string{"applied", "applied later", "dropped"} {
		t.Run(outcome, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, fsmtest.New(t, registerSite))
			n := s.record(s.start("a", t.TempDir()), "oao")
			var proposed splitReplayV3
			s.onSplit = func(c splitReplayV3) error {
				if proposed, s.onSplit = c, nil; outcome == "applied" {
					s.apply(c)
				}
				return state.ErrUnknownOutcome
			}
			if outcome != "applied" {
				s.expect(n, unsplit, 1)
			}
			if outcome == "applied later" {
				s.apply(proposed)
			}
			s.expect(n, twoParts, 2)
		})
	}
}

// crashingContext is a context that ends the calling goroutine in the middle of a copy, like a crash.
type crashingContext struct {
	context.Context
	data string
}

func (d crashingContext) Err() error {
	if copying, _ := filepath.Glob(filepath.Join(d.data, "recordings", ".*", "*.mp4")); len(copying) > 0 {
		runtime.Goexit()
	}
	return nil
}

func TestSplitAfterCrash(t *testing.T) {
	t.Parallel()
	s := newSite(t, fsmtest.New(t, registerSite))
	n := s.record(s.start("a", t.TempDir()), "oao")
	var running sync.WaitGroup
	running.Go(func() { n.scan(crashingContext{context.Background(), n.data}) })
	running.Wait()
	if got := s.videos(n); got != unsplit {
		t.Fatalf("got %q after the crash", got)
	}
	s.expect(s.start("a", n.data), twoParts, 2)
}

func TestSplitLeavesRoomForBroadcasts(t *testing.T) {
	smalldisk.Run(t, 4<<20, func(t *testing.T, data string) {
		s := newSite(t, fsmtest.New(t, registerSite))
		s.record(s.start("a", data), "oao")
		room := filepath.Join(data, "room")
		assert.NoError(s.t, os.WriteFile(room, make([]byte, 100<<10), 0o600)) // enough for the part, but half the headroom
		freeSpace := smalldisk.Fill(t, data)
		s.expect(s.start("a", data), unsplit, 1)
		assert.NoError(s.t, os.Remove(room))
		n := s.start("a", data)
		s.expect(n, unsplit, 1)
		if err := n.FailedSplits()[showVideo]; !errors.Is(err, errNoSpace) {
			t.Errorf("the reported failure is %v", err)
		}
		freeSpace()
		restarted := s.start("a", data) // measures the free space again
		restarted.Editor = n.Editor
		s.expect(restarted, twoParts, 2)
		if failed := n.FailedSplits(); len(failed) > 0 {
			t.Errorf("still reported: %v", failed)
		}
	})
}

func TestSplitIsRetriedOnceThereIsRoom(t *testing.T) {
	smalldisk.Run(t, 4<<20, func(t *testing.T, data string) {
		s := newSite(t, fsmtest.New(t, registerSite))
		s.record(s.start("a", data), "oao")
		freeSpace := smalldisk.Fill(t, data)
		n := s.start("a", data)
		s.expect(n, unsplit, 1)
		for session, failure := range n.failed {
			failure.until = time.Now().Add(maxRetryDelay) // the disk has been full for hours
			n.failed[session] = failure
		}
		freeSpace()
		assert.Poller{Timeout: 10 * time.Second}.True(t, "the replay is split", func() bool {
			n.scan(t.Context())
			return s.videos(n) == twoParts
		})
	})
}

func TestSplitCountsTowardLimits(t *testing.T) {
	t.Parallel()
	s := newSite(t, fsmtest.New(t, registerSite))
	n := s.record(s.start("a", t.TempDir()), "oao")
	before, _, err := n.Catalog.ReplayUsage(t.Context())
	assert.NoError(s.t, err)
	s.expect(n, twoParts, 2)
	after, replays, err := n.Catalog.ReplayUsage(t.Context())
	assert.NoError(s.t, err)
	part := min(replays[0].Recordings[0].Bytes, replays[1].Recordings[0].Bytes)
	if part == 0 || after != before+part {
		t.Errorf("a copy of %d bytes took the usage from %d to %d", part, before, after)
	}
}

//shoal:test ci
func TestSplitFromBucket(t *testing.T) {
	t.Parallel()
	server := s3.Start(t)
	bucket, err := objects.Open(objects.Config{
		Endpoint: server.URL(), Bucket: s3.Bucket, Region: s3.Region, AccessKey: s3.AccessKey, SecretKey: s3.SecretKey, PathStyle: true,
	}, prometheus.NewRegistry())
	s := newSite(t, fsmtest.New(t, registerSite))
	assert.NoError(s.t, err)
	defer bucket.Close()
	s.bucket = bucket
	n := s.record(s.start("a", t.TempDir()), "oao")

	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	var running sync.WaitGroup
	running.Go(func() { _ = n.replicas.Run(ctx) })
	running.Go(func() { _ = n.replicas.RunArchive(ctx) })
	for range retry.Poll(ctx, 20*time.Millisecond) {
		if _, err := state.Get(ctx, s.db, func(q state.Querier) (bytes int64, err error) {
			return bytes, q.QueryRowContext(ctx, `SELECT bytes FROM copy WHERE node = ? AND whole`, replica.ArchiveNodeID).Scan(&bytes)
		}); err == nil {
			break
		}
	}
	cancel()
	running.Wait()

	n = s.start("a", t.TempDir()) // with a new disk
	s.expect(n, unsplit, 0)
	server.Kill()
	n.check(t.Context(), <-n.lookups)
	s.expect(n, unsplit, 0)
	server.Restart()
	n = s.start("a", n.data)
	n.check(t.Context(), showSession)
	s.expect(n, twoParts, 1)
}
