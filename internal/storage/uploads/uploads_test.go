package uploads

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/storage/recording"
	"shoal/internal/sys/sandbox"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

func TestMain(m *testing.M) {
	// Other packages' tests keep the CPU busy for minutes, which would starve ffmpeg at idle
	// priority.
	convertLimits.Nice, probeLimits.Nice = 0, 0
	goleak.VerifyTestMain(m)
}

// fixture is an in-memory catalog, store and clock.
type fixture struct {
	mu           sync.Mutex
	now          time.Time
	free         int64
	diskErr      error
	quota        int64
	memory       int64
	videos       map[string]catalog.Video
	uploads      map[string]catalog.Upload
	removed      []string
	dir          string
	made         chan string
	finishErr    error // returned by FinishUpload, as if the cluster were unreachable
	restored     bool  // the catalog has lost track of every upload
	commitAnyway bool  // FinishUpload takes effect despite finishErr

	discard func(session string) error // if set, replaces Remove in DiscardAttempt
}

func (w *fixture) CheckQuota(_ context.Context, _, bytes int64, _ time.Time) error {
	if bytes > w.quota {
		return catalog.ErrQuota
	}
	return nil
}

func (w *fixture) CreateUpload(_ context.Context, n catalog.NewUpload) (catalog.Video, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	v := catalog.Video{UUID: n.UUID, Name: n.Name, State: catalog.Processing}
	v.Channel.Account.UserID = n.ChannelID
	w.videos[n.UUID], w.uploads[n.UUID] = v, catalog.Upload{Video: n.UUID, Session: n.Session, Node: n.Node}
	return v, nil
}

func (w *fixture) set(uuid string, s catalog.VideoState, reason string) catalog.Video {
	w.mu.Lock()
	v, u := w.videos[uuid], w.uploads[uuid]
	v.State, u.Error = s, reason
	w.videos[uuid], w.uploads[uuid] = v, u
	w.mu.Unlock()
	w.made <- reason
	return v
}

func (w *fixture) FinishUpload(_ context.Context, uuid string, _ catalog.Recording) (catalog.Video, error) {
	if w.finishErr != nil && !w.commitAnyway {
		return catalog.Video{}, w.finishErr
	}
	return w.set(uuid, catalog.Published, ""), w.finishErr
}

func (w *fixture) FailUpload(_ context.Context, uuid, _, reason string) error {
	w.set(uuid, catalog.ProcessingFailed, reason)
	return nil
}

func (w *fixture) TakeOverUpload(_ context.Context, uuid, from, by string) (catalog.Upload, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	u, ok := w.uploads[uuid]
	if !ok || u.Node != from {
		return u, catalog.ErrNotFound
	}
	u.Node, u.Session = by, "of "+by
	w.uploads[uuid] = u
	return u, nil
}

func (w *fixture) RetryUpload(_ context.Context, uuid string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	v, u := w.videos[uuid], w.uploads[uuid]
	v.State, u.Error = catalog.Processing, ""
	w.videos[uuid], w.uploads[uuid] = v, u
	return nil
}

func (w *fixture) Upload(_ context.Context, uuid string) (catalog.Upload, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if u, ok := w.uploads[uuid]; ok {
		return u, nil
	}
	return catalog.Upload{}, catalog.ErrNotFound
}

func (w *fixture) UnfinishedUploads(context.Context) (all []catalog.Upload, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for id, u := range w.uploads {
		if w.videos[id].State != catalog.Published {
			all = append(all, u)
		}
	}
	return all, nil
}

func (w *fixture) Video(_ context.Context, ref string) (catalog.Video, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if v, ok := w.videos[ref]; ok {
		return v, nil
	}
	return catalog.Video{}, catalog.ErrNotFound
}

func (w *fixture) UpdateVideo(_ context.Context, uuid string, c catalog.VideoChange) (catalog.Video, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	v := w.videos[uuid]
	v.Name = *c.Name
	w.videos[uuid] = v
	return v, nil
}

func (w *fixture) Begin(session string) (string, error) { return filepath.Join(w.dir, session), nil }
func (w *fixture) MarkFinished(string) error            { return nil }
func (w *fixture) Err() error                           { return w.diskErr }
func (w *fixture) IsGrowing(string) bool                { return false }
func (w *fixture) Free() (int64, bool)                  { return w.free, w.free > 0 }

func (w *fixture) Remove(session string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.removed = append(w.removed, session)
	return nil
}

var box = sandbox.New(slog.New(slog.DiscardHandler))

func newFixture(t *testing.T) *fixture {
	testenv.Program(t, "ffmpeg")
	return &fixture{
		now: time.Date(2030, 5, 1, 12, 0, 0, 0, time.UTC), free: 1 << 30, quota: 1 << 20, dir: t.TempDir(), made: make(chan string, 8),
		videos: map[string]catalog.Video{}, uploads: map[string]catalog.Upload{},
	}
}

func (w *fixture) DiscardAttempt(_ context.Context, session string) error {
	if w.discard != nil {
		return w.discard(session)
	}
	return w.Remove(session)
}

func (w *fixture) IsUntracked(context.Context, string) (bool, error) { return w.restored, nil }

func (w *fixture) NameOf(node string) string { return strings.ToUpper(node) }

func (w *fixture) Memory() int64 { return w.memory }

func (w *fixture) open(t *testing.T) *Uploads { t.Helper(); return w.openAs(t, "n1", "uploads") }

// openAs opens the uploads of one of several nodes.
func (w *fixture) openAs(t *testing.T, node, folder string) *Uploads {
	t.Helper()
	u, err := New(Options{
		Folder: filepath.Join(w.dir, folder), Self: node, Catalog: w, Store: w, Lifecycle: w, Statuses: w, Sandbox: box,
		ReplicaCandidates: func() []string { return nil },
		Alive:             func(string) bool { return false },
		Busy:              func() bool { return false },
		OnReady:           func(string) {},
		Record: func(_ context.Context, flv io.Reader, _ string, _ func(time.Duration)) (recording.Summary, error) {
			n, err := io.Copy(io.Discard, flv)
			return recording.Summary{Duration: time.Duration(n), Bytes: n}, err
		},
		Now: func() time.Time { return w.now }, Log: slog.New(slog.DiscardHandler),
	})
	assert.NoError(t, err)
	return u
}

// fakeMP4 returns data that starts like an MP4.
func fakeMP4(size int) []byte {
	return append([]byte("\x00\x00\x00\x20ftypisom"), bytes.Repeat([]byte("x"), size-12)...)
}

var errBroken = errors.New("broken")

type brokenReader struct{}

func (brokenReader) Read([]byte) (int, error) { return 0, errBroken }

// TestResume receives a file over broken connections and across a restart.
func TestResume(t *testing.T) {
	t.Parallel()
	w := newFixture(t)
	u, ctx := w.open(t), t.Context()
	file := fakeMP4(3*bufferSize + 5)
	id, err := u.Begin(ctx, 7, int64(len(file)), catalog.NewUpload{ChannelID: 7, Name: "A film"})
	assert.NoError(t, err)
	have, err := u.Write(ctx, 7, id, 0, io.MultiReader(bytes.NewReader(file[:bufferSize+9]), brokenReader{}))
	if !errors.Is(err, errBroken) || have != bufferSize+9 {
		t.Fatalf("%d, %v", have, err)
	}
	for what, err := range map[string]error{
		"another user": second(u.Write(ctx, 8, id, have, bytes.NewReader(file))),
		"wrong offset": second(u.Write(ctx, 7, id, have+1, bytes.NewReader(file))),
		"too much":     second(u.Write(ctx, 7, id, have, bytes.NewReader(append(bytes.Clone(file[have:]), 'x')))),
		"too early":    second(u.Complete(ctx, 7, id, nil)),
	} {
		if want := map[bool]error{true: ErrNotFound, false: ErrOffset}[what == "another user"]; !errors.Is(err, want) {
			t.Errorf("%s: %v; want %v", what, err, want)
		}
	}
	u = w.open(t) // the node was restarted
	at, size, err := u.Have(7, id)
	if err != nil || size != int64(len(file)) || at < have {
		t.Fatalf("%d of %d, %v", at, size, err)
	}
	if have, err = u.Write(ctx, 7, id, at, bytes.NewReader(file[at:])); err != nil || have != size {
		t.Fatalf("%d, %v", have, err)
	}
	for range 2 {
		if v, err := u.Complete(ctx, 7, id, nil); err != nil || v.UUID != id {
			t.Fatalf("%+v, %v", v, err)
		}
	}
	if got, err := os.ReadFile(filepath.Join(w.dir, "uploads", id+fileExt)); err != nil || !bytes.Equal(got, file) {
		t.Errorf("received %d bytes, %v", len(got), err)
	}
	if err := u.Cancel(7, id); !errors.Is(err, ErrNotFound) {
		t.Errorf("completed upload: got %v, want ErrNotFound", err)
	}
}

func second[T any](_ T, err error) error { return err }

// TestBounds checks that oversized uploads and unsupported formats are refused.
func TestBounds(t *testing.T) {
	t.Parallel()
	w := newFixture(t)
	u, ctx := w.open(t), t.Context()
	begin := func(size int64) (string, error) {
		return u.Begin(ctx, 7, size, catalog.NewUpload{ChannelID: 7, Name: "A film"})
	}
	for size, want := range map[int64]error{MaxSize + 1: ErrTooLarge, w.quota + 1: catalog.ErrQuota} {
		if _, err := begin(size); !errors.Is(err, want) {
			t.Errorf("%d bytes: %v", size, err)
		}
	}
	if _, err := u.Begin(ctx, 7, w.quota+1, catalog.NewUpload{}); !errors.Is(err, catalog.ErrQuota) {
		t.Errorf("upload over the quota, without metadata: %v", err)
	}
	w.free = 100
	if _, err := begin(51); !errors.Is(err, ErrNoSpace) {
		t.Errorf("no room: %v", err)
	}
	w.diskErr = os.ErrNotExist
	if _, err := begin(1); !errors.Is(err, ErrNoDisk) {
		t.Errorf("without the disk: got %v, want %v", err, ErrNoDisk)
	}
	w.free, w.diskErr = 1<<30, nil
	id, err := begin(100)
	assert.NoError(t, err)
	if _, err := u.Write(ctx, 7, id, 0, strings.NewReader("#EXTM3U\nfile:///etc/passwd\n")); !errors.Is(err, ErrFormat) {
		t.Errorf("a playlist: %v", err)
	}
	if _, _, err := u.Have(7, id); !errors.Is(err, ErrNotFound) {
		t.Errorf("the refused upload remains: %v", err)
	}
	for range maxIncompletePerUser {
		_, err := begin(100)
		assert.NoError(t, err)
	}
	if _, err := begin(100); !errors.Is(err, ErrTooMany) {
		t.Errorf("one too many: %v", err)
	}
	w.now = w.now.Add(abandonAfter + time.Hour)
	if whole := u.queuedFiles(); len(whole) != 0 {
		t.Errorf("%d files are complete", len(whole))
	}
	if left, err := os.ReadDir(filepath.Join(w.dir, "uploads")); err != nil || len(left) != 0 {
		t.Errorf("%d files are left after a day, %v", len(left), err)
	}
}

// TestLostFiles checks that owners are notified when their files are lost.
func TestLostFiles(t *testing.T) {
	t.Parallel()
	w := newFixture(t)
	u, ctx := w.open(t), t.Context()
	for _, node := range []string{"n1", "n2"} {
		_, _ = w.CreateUpload(ctx, catalog.NewUpload{UUID: "of " + node, Node: node})
	}
	assert.NoError(t, u.failLost(ctx))
	if reason := <-w.made; !strings.Contains(reason, "Upload it again") || w.uploads["of n2"].Error != "" {
		t.Errorf("%q, %+v", reason, w.uploads)
	}
	w.now = w.now.Add(nodeLostAfter)
	assert.NoError(t, u.failLost(ctx))
	if reason := <-w.made; !strings.Contains(reason, "(N2) is offline") {
		t.Errorf("%q", reason)
	}
}

func TestDeletionCancelsProcessing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(t)
		_, _ = w.CreateUpload(t.Context(), catalog.NewUpload{UUID: "film"})
		wanted, done := w.open(t).cancelOnDelete(t.Context(), catalog.NewUpload{UUID: "film"})
		defer done()
		time.Sleep(time.Hour) // on the fake clock
		if wanted.Err() != nil {
			t.Error("processing was cancelled although the video exists")
		}
		w.mu.Lock()
		delete(w.videos, "film")
		w.mu.Unlock()
		<-wanted.Done()
	})
}

// TestFinishWithoutQuorum checks that a finished video is kept, and not processed again, if the
// cluster is unreachable.
func TestFinishWithoutQuorum(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name            string
		late, restarted bool
	}{
		{name: "not committed"},
		{name: "not committed before a restart", restarted: true},
		{name: "the answer is lost", late: true},
		{name: "the answer is lost before a restart", late: true, restarted: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			w, attempts, notified := newFixture(t), 0, 0
			open := func() *Uploads {
				u := w.open(t)
				of := u.Record
				u.Record = func(ctx context.Context, flv io.Reader, dir string, at func(time.Duration)) (recording.Summary, error) {
					attempts++
					return of(ctx, flv, dir, at)
				}
				u.OnReady = func(string) { notified++ }
				return u
			}
			u := open()
			work := func() error {
				f, l := u.reserveNext()
				if f == nil {
					t.Fatal("there is nothing to do")
				}
				defer u.releaseLane(f, l)
				return u.process(t.Context(), f, l)
			}
			id := w.upload(t, u, song(t))
			assert.NoError(t, work()) // probes the file
			w.finishErr, w.commitAnyway = state.ErrUnknownOutcome, tt.late
			if err := work(); !errors.Is(err, state.ErrUnknownOutcome) {
				t.Fatalf("%v", err)
			}
			removed := len(w.removed)
			if tt.restarted {
				u = open()
			}
			w.finishErr = nil
			if err := work(); err != nil || w.videos[id].State != catalog.Published {
				t.Errorf("%+v, %v", w.videos[id], err)
			}
			if attempts != 1 || notified != 1 || len(w.removed) > removed || len(u.files) > 0 {
				t.Errorf("processed %d times, notified %d times; removed %q, %d files remain", attempts, notified, w.removed, len(u.files))
			}
		})
	}
}

// TestProcessing runs ffmpeg on an invalid and a valid file.
func TestProcessing(t *testing.T) {
	t.Parallel()
	w := newFixture(t)
	u := w.open(t)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- u.Run(ctx) }()
	defer func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}()
	id, err := u.Begin(ctx, 7, 500, catalog.NewUpload{ChannelID: 7, Name: "No film"})
	if err == nil {
		_, err = u.Write(ctx, 7, id, 0, bytes.NewReader(fakeMP4(500)))
	}
	if err == nil {
		_, err = u.Complete(ctx, 7, id, nil)
	}
	assert.NoError(t, err)
	if reason := <-w.made; !strings.Contains(reason, "corrupt") {
		t.Errorf("%q", reason)
	}
}

// TestDiscontinuousUpload checks that a file that would stall players is transcoded, and refused
// if that does not help.
func TestDiscontinuousUpload(t *testing.T) {
	t.Parallel()
	const copied, transcoded = "-c:a aac -f mp4 -movflags empty_moov", "-c:a libmp3lame -f mp3"
	uneven := &DiscontinuityError{End: time.Second}
	for name, tt := range map[string]struct {
		form     string
		attempts []error // the result of each attempt
		reason   string
	}{
		"copied":                  {copied, []error{uneven, nil}, ""},
		"copied, then transcoded": {copied, []error{uneven, uneven}, string(errUneven)},
		"transcoded":              {transcoded, []error{uneven, nil}, ""},
		"transcoded, and again":   {transcoded, []error{uneven, uneven}, string(errUneven)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t)
			u, of, attempts := w.open(t), w.open(t).Record, 0
			u.Record = func(ctx context.Context, flv io.Reader, dir string, at func(time.Duration)) (recording.Summary, error) {
				attempts++
				sum, err := of(ctx, flv, dir, at)
				return sum, errors.Join(err, tt.attempts[attempts-1])
			}
			if reason := w.process(t, u, encodeTone(t, tt.form)); reason != tt.reason || attempts != len(tt.attempts) {
				t.Errorf("processed %d times: %q; want %d, %q", attempts, reason, len(tt.attempts), tt.reason)
			}
		})
	}
}
