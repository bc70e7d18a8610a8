package uploads

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
)

// fakeWorker records whether it is running.
type fakeWorker struct{ running bool }

func (h *fakeWorker) Pause() error  { h.running = false; return nil }
func (h *fakeWorker) Resume() error { h.running = true; return nil }

// TestTimeSlices checks that one job runs at a time, and none while live streams need the CPU.
func TestTimeSlices(t *testing.T) {
	t.Parallel()
	var s scheduler
	now := time.Date(2030, 5, 1, 12, 0, 0, 0, time.UTC)
	workers, contexts := [3]fakeWorker{}, [3]context.Context{}
	jobs := [3]job{}
	working := func() (all []int) {
		for i := range workers {
			if workers[i].running {
				all = append(all, i)
			}
		}
		return all
	}
	check := func(when string, want ...int) {
		t.Helper()
		if got := working(); !slices.Equal(got, want) {
			t.Errorf("%s: running jobs = %v; want %v", when, got, want)
		}
	}
	turn := func(rest bool) {
		now = now.Add(timeSlice)
		s.rotate(now, rest)
	}
	for i := range jobs {
		workers[i].running = true // a process starts in the running state
		jobs[i].worker, jobs[i].timeLimit = &workers[i], time.Hour
		contexts[i], jobs[i].cancel = context.WithCancelCause(t.Context())
		s.add(&jobs[i], now)
		check("one more", i)
	}
	for _, want := range []int{1, 0, 2, 1} {
		turn(false)
		check("a time slice later", want)
	}
	turn(true)
	check("live streams need the CPU")
	s.remove(&jobs[0], now)
	check("one is gone meanwhile")
	turn(false)
	if len(working()) != 1 || !s.jobs[0].runningSince.Equal(now) {
		t.Errorf("the jobs did not resume: %v", working())
	}
	s.remove(&jobs[1], now)
	check("one is left", 2)
	// The job makes progress for an hour, and then none for ten minutes.
	for range int(time.Hour/timeSlice) - 4 {
		jobs[2].bytes.Add(1)
		turn(false)
	}
	check("it is alone", 2)
	if contexts[2].Err() != nil {
		t.Fatalf("the job ended after %v: %v", jobs[2].runTime, context.Cause(contexts[2]))
	}
	for range 8 {
		jobs[2].bytes.Add(1)
		turn(false)
	}
	if !errors.Is(context.Cause(contexts[2]), errTimeLimit) || context.Cause(contexts[1]) != nil {
		t.Errorf("%v after %v", context.Cause(contexts[2]), jobs[2].runTime)
	}
	stuck := job{worker: &fakeWorker{}, timeLimit: 24 * time.Hour}
	end, cancel := context.WithCancelCause(t.Context())
	stuck.cancel = cancel
	s = scheduler{}
	s.add(&stuck, now)
	for range int(stallTimeout/timeSlice) + 1 {
		turn(false)
	}
	if !errors.Is(context.Cause(end), errStalled) {
		t.Errorf("%v", context.Cause(end))
	}
}

// add queues a file.
func (u *Uploads) add(w *fixture, id string, user int64, l lane) {
	w.now = w.now.Add(time.Second)
	u.files[id] = &file{Metadata: Metadata{User: user, Whole: true}, path: id, lane: l, lastDataAt: w.now}
}

// TestMemory checks that a second transcode starts only if there is enough memory.
func TestMemory(t *testing.T) {
	t.Parallel()
	w := newFixture(t)
	u := w.open(t)
	u.add(w, "a day", 1, laneLong)
	u.add(w, "a clip", 2, laneQuick)
	u.add(w, "H.264", 3, laneNoVideo)
	for _, step := range []struct {
		free int64
		want string
	}{{transcodeMemory - 1, "a day"}, {transcodeMemory - 1, "H.264"}, {transcodeMemory - 1, ""}, {transcodeMemory, "a clip"}} {
		w.memory = step.free
		if f, _ := u.reserveNext(); (f == nil) != (step.want == "") || f != nil && f.path != step.want {
			t.Errorf("with %d bytes %+v begins; want %q", step.free, f, step.want)
		}
	}
}

// TestLanes checks that short videos overtake long ones, and that the user who has waited longest
// goes next.
func TestLanes(t *testing.T) {
	t.Parallel()
	w := newFixture(t)
	u := w.open(t)
	add := func(id string, user int64, l lane) { u.add(w, id, user, l) }
	add("a day", 1, laneLong)
	add("another day", 1, laneLong)
	add("an hour", 1, laneMedium)
	add("of another", 2, laneLong)
	add("a clip", 3, laneQuick)
	add("a clip later", 3, laneQuick)
	add("new", 1, laneUnprobed)
	add("H.264", 1, laneNoVideo)
	for _, want := range []string{"a day", "a clip", "an hour", "new", "H.264"} {
		if f, _ := u.reserveNext(); f == nil || f.path != want {
			t.Fatalf("%+v begins; want %q", f, want)
		}
	}
	if f, _ := u.reserveNext(); f != nil {
		t.Errorf("%q started although all lanes are busy", f.path)
	}
	delete(u.files, "a day")
	u.laneBusy[laneLong] = false
	if f, _ := u.reserveNext(); f == nil || f.path != "of another" {
		t.Errorf("after a day: got %+v", f)
	}
}

// upload sends a file and completes the upload.
func (w *fixture) upload(t *testing.T, u *Uploads, file []byte) (id string) {
	t.Helper()
	id, err := u.Begin(t.Context(), 7, int64(len(file)), catalog.NewUpload{ChannelID: 7, Name: "A film"})
	if err == nil {
		_, err = u.Write(t.Context(), 7, id, 0, bytes.NewReader(file))
	}
	if err == nil {
		_, err = u.Complete(t.Context(), 7, id, nil)
	}
	assert.NoError(t, err)
	return id
}

// startProcessing runs u until stop is called.
func startProcessing(t *testing.T, u *Uploads) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- u.Run(ctx) }()
	return func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
}

// TestRetry retries a failed upload, also after a restart, and restarts an interrupted one.
func TestRetry(t *testing.T) {
	t.Parallel()
	w := newFixture(t)
	u, ctx := w.open(t), t.Context()
	u.Record = func(context.Context, io.Reader, string, func(time.Duration)) (recording.Summary, error) {
		return recording.Summary{}, ErrNoSpace
	}
	stop := startProcessing(t, u)
	id := w.upload(t, u, song(t))
	if reason := <-w.made; reason != ErrNoSpace.Text {
		t.Errorf("%q", reason)
	}
	stop()
	p, err := u.Progress(ctx, id)
	if err != nil || p.Stage != Failed || !p.Until.Equal(w.now.Add(failedRetention)) || p.Node != "N1" {
		t.Errorf("%+v, %v", p, err)
	}

	u = w.open(t)
	at := make(chan struct{})
	u.Record = func(ctx context.Context, _ io.Reader, _ string, seen func(time.Duration)) (recording.Summary, error) {
		seen(time.Second)
		close(at)
		<-ctx.Done()
		return recording.Summary{}, ctx.Err()
	}
	stop = startProcessing(t, u)
	assert.NoError(t, u.Again(ctx, id))
	if err := u.Again(ctx, id); !errors.Is(err, ErrProcessing) {
		t.Errorf("twice: %v", err)
	}
	<-at
	if p, err = u.Progress(ctx, id); err != nil || p.Stage != Working || p.Done < 0.45 || p.Done > 0.55 || p.Left != 0 {
		t.Errorf("%+v, %v", p, err)
	}
	stop() // the node is restarted
	u = w.open(t)
	stop = startProcessing(t, u)
	defer stop()
	if reason := <-w.made; reason != "" {
		t.Errorf("after the restart: %q", reason)
	}
}

// song returns 2 s of MP3.
func song(t *testing.T) []byte { t.Helper(); return encodeTone(t, "-c:a libmp3lame -f mp3") }

// encodeTone encodes a tone with the given output options.
func encodeTone(t *testing.T, options string) []byte {
	t.Helper()
	return clips.Encode(t, "-f lavfi -i sine=d=2 "+options+" -")
}

// TestFailedFilesExpire checks that failed uploads are removed after a day, or when the space is
// needed.
func TestFailedFilesExpire(t *testing.T) {
	t.Parallel()
	w := newFixture(t)
	u := w.open(t)
	fail := func() string {
		id := w.upload(t, u, fakeMP4(100))
		assert.NoError(t, u.keepFailed(u.files[id]))
		return id
	}
	id := fail()
	if u.queuedFiles(); u.files[id] == nil {
		t.Error("the file was removed at once")
	}
	w.free = 99
	if u.queuedFiles(); u.files[id] != nil {
		t.Error("the file was kept on a full disk")
	}
	w.free = 1 << 30
	id = fail()
	w.now = w.now.Add(failedRetention + time.Second)
	if u.queuedFiles(); u.files[id] != nil {
		t.Error("the file did not expire")
	}
	id = fail()
	w.mu.Lock()
	delete(w.videos, id)
	w.mu.Unlock()
	if err := u.removeDeleted(t.Context()); err != nil || u.files[id] != nil {
		t.Errorf("the file outlived its video: %v", err)
	}
}

// TestProgressOnAnotherNode checks that the progress names the responsible node and the outcome.
func TestProgressOnAnotherNode(t *testing.T) {
	t.Parallel()
	w := newFixture(t)
	u := w.open(t)
	_, _ = w.CreateUpload(t.Context(), catalog.NewUpload{UUID: "film", Node: "n2"})
	if p, err := u.Progress(t.Context(), "film"); err != nil || p != (Progress{Stage: Unreachable, Node: "N2"}) {
		t.Errorf("%+v, %v", p, err)
	}
	_, _ = w.FinishUpload(t.Context(), "film", catalog.Recording{})
	if p, err := u.Progress(t.Context(), "film"); err != nil || p != (Progress{Stage: Done, Done: 1, Node: "N2"}) {
		t.Errorf("progress of a finished upload: %+v, %v", p, err)
	}
	if _, err := u.Progress(t.Context(), "other"); !errors.Is(err, ErrNotFound) {
		t.Errorf("progress of a video that is not an upload: %v", err)
	}
}

// TestAudioOvertakesVideo checks that an audio file does not wait for a running transcode.
func TestAudioOvertakesVideo(t *testing.T) {
	t.Parallel()
	w := newFixture(t)
	u := w.open(t)
	begun, end, ready := make(chan struct{}), make(chan struct{}), make(chan string, 2)
	var attempts atomic.Int32
	u.OnReady = func(video string) { ready <- video }
	u.Record = func(_ context.Context, flv io.Reader, _ string, _ func(time.Duration)) (recording.Summary, error) {
		if attempts.Add(1) == 1 {
			close(begun)
			<-end
		}
		n, err := io.Copy(io.Discard, flv)
		return recording.Summary{Duration: time.Duration(n)}, err
	}
	stop := startProcessing(t, u)
	defer stop()
	long := clips.Encode(t, "-f lavfi -i testsrc2=size=64x64:rate=5:duration=2 -c:v mpeg4 -f matroska -")
	video := w.upload(t, u, long)
	<-begun
	song := w.upload(t, u, song(t))
	if first := <-ready; first != song {
		t.Errorf("%s finished first; want the song", first)
	}
	for id, want := range map[string]Stage{song: Done, video: Working} {
		if p, err := u.Progress(t.Context(), id); err != nil || p.Stage != want {
			t.Errorf("%+v, %v; want %s", p, err, want)
		}
	}
	close(end)
	<-ready
}
