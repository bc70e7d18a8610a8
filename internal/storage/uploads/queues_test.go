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
	"shoal/internal/testkit/clips"
)

// hand is a worker that notes whether it works.
type hand struct{ works bool }

func (h *hand) Pause() error  { h.works = false; return nil }
func (h *hand) Resume() error { h.works = true; return nil }

// TestShifts has films share the processor: one works at a time, and none while lives need it.
func TestShifts(t *testing.T) {
	t.Parallel()
	var s scheduler
	now := time.Date(2030, 5, 1, 12, 0, 0, 0, time.UTC)
	hands, ends := [3]hand{}, [3]context.Context{}
	jobs := [3]job{}
	working := func() (all []int) {
		for i := range hands {
			if hands[i].works {
				all = append(all, i)
			}
		}
		return all
	}
	check := func(when string, want ...int) {
		t.Helper()
		if got := working(); !slices.Equal(got, want) {
			t.Errorf("%s: %v work; want %v", when, got, want)
		}
	}
	turn := func(rest bool) {
		now = now.Add(timeSlice)
		s.rotate(now, rest)
	}
	for i := range jobs {
		hands[i].works = true // a program begins by itself
		jobs[i].worker, jobs[i].timeLimit = &hands[i], time.Hour
		ends[i], jobs[i].cancel = context.WithCancelCause(t.Context())
		s.add(&jobs[i], now)
		check("one more", i)
	}
	for _, want := range []int{1, 0, 2, 1} {
		turn(false)
		check("a shift later", want)
	}
	turn(true)
	check("lives need all of it")
	s.remove(&jobs[0], now)
	check("one is gone meanwhile")
	turn(false)
	if len(working()) != 1 || !s.jobs[0].runningSince.Equal(now) {
		t.Errorf("they do not go on: %v", working())
	}
	s.remove(&jobs[1], now)
	check("one is left", 2)
	// An hour of its own, which gives something, and then ten minutes that do not.
	for range int(time.Hour/timeSlice) - 4 {
		jobs[2].bytes.Add(1)
		turn(false)
	}
	check("it is alone", 2)
	if ends[2].Err() != nil {
		t.Fatalf("it ended after %v: %v", jobs[2].runTime, context.Cause(ends[2]))
	}
	for range 8 {
		jobs[2].bytes.Add(1)
		turn(false)
	}
	if !errors.Is(context.Cause(ends[2]), errTimeLimit) || context.Cause(ends[1]) != nil {
		t.Errorf("%v after %v", context.Cause(ends[2]), jobs[2].runTime)
	}
	stuck := job{worker: &hand{}, timeLimit: 24 * time.Hour}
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

// add has a file wait.
func (u *Uploads) add(w *world, id string, user int64, l lane) {
	w.now = w.now.Add(time.Second)
	u.files[id] = &file{Metadata: Metadata{User: user, Whole: true}, path: id, lane: l, lastDataAt: w.now}
}

// TestMemory lets no two films be transcoded where there is no memory for that.
func TestMemory(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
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

// TestLanes lets short films go by long ones, and asks for the next one of whoever waits longest.
func TestLanes(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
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
		t.Errorf("%q begins, though all lanes are taken", f.path)
	}
	delete(u.files, "a day")
	u.laneBusy[laneLong] = false
	if f, _ := u.reserveNext(); f == nil || f.path != "of another" {
		t.Errorf("after a day comes %+v", f)
	}
}

// sends sends a file, and has u make a video of it.
func (w *world) sends(t *testing.T, u *Uploads, file []byte) (id string) {
	t.Helper()
	id, err := u.Begin(t.Context(), 7, int64(len(file)), catalog.NewUpload{ChannelID: 7, Name: "A film"})
	if err == nil {
		_, err = u.Write(t.Context(), 7, id, 0, bytes.NewReader(file))
	}
	if err == nil {
		_, err = u.Complete(t.Context(), 7, id, nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// runs has u work, and gives what ends it.
func runs(t *testing.T, u *Uploads) (stop func()) {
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

// TestAgain tries a file again of which nothing came, after a restart, too; and begins anew with one that was being made.
func TestAgain(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	u, ctx := w.open(t), t.Context()
	u.Record = func(context.Context, io.Reader, string, func(time.Duration)) (recording.Summary, error) {
		return recording.Summary{}, ErrNoSpace
	}
	stop := runs(t, u)
	id := w.sends(t, u, song(t))
	if why := <-w.made; why != ErrNoSpace.Text {
		t.Errorf("%q", why)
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
	stop = runs(t, u)
	if err := u.Again(ctx, id); err != nil {
		t.Fatal(err)
	}
	if err := u.Again(ctx, id); !errors.Is(err, ErrProcessing) {
		t.Errorf("twice: %v", err)
	}
	<-at
	if p, err = u.Progress(ctx, id); err != nil || p.Stage != Working || p.Done < 0.45 || p.Done > 0.55 || p.Left != 0 {
		t.Errorf("%+v, %v", p, err)
	}
	stop() // the node is restarted
	u = w.open(t)
	stop = runs(t, u)
	defer stop()
	if why := <-w.made; why != "" {
		t.Errorf("after the restart: %q", why)
	}
}

// song is 2 s of sound.
func song(t *testing.T) []byte { t.Helper(); return sings(t, "-c:a libmp3lame -f mp3") }

// sings has ffmpeg make a song in a form.
func sings(t *testing.T, form string) []byte {
	t.Helper()
	return clips.Encode(t, "-f lavfi -i sine=d=2 "+form+" -")
}

// TestKept removes files that nobody tries again, when a day is over or others need the room.
func TestKept(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	u := w.open(t)
	fail := func() string {
		id := w.sends(t, u, film(100))
		if err := u.keepFailed(u.files[id]); err != nil {
			t.Fatal(err)
		}
		return id
	}
	id := fail()
	if u.queuedFiles(); u.files[id] == nil {
		t.Error("it is gone at once")
	}
	w.free = 99
	if u.queuedFiles(); u.files[id] != nil {
		t.Error("it takes the last room")
	}
	w.free = 1 << 30
	id = fail()
	w.now = w.now.Add(failedRetention + time.Second)
	if u.queuedFiles(); u.files[id] != nil {
		t.Error("it is kept for ever")
	}
	id = fail()
	w.mu.Lock()
	delete(w.videos, id)
	w.mu.Unlock()
	if err := u.removeDeleted(t.Context()); err != nil || u.files[id] != nil {
		t.Errorf("its video was deleted: %v", err)
	}
}

// TestAway says which node is awaited, and how it ended.
func TestAway(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	u := w.open(t)
	_, _ = w.CreateUpload(t.Context(), catalog.NewUpload{UUID: "film", Node: "n2"})
	if p, err := u.Progress(t.Context(), "film"); err != nil || p != (Progress{Stage: Unreachable, Node: "N2"}) {
		t.Errorf("%+v, %v", p, err)
	}
	_, _ = w.FinishUpload(t.Context(), "film", catalog.Recording{})
	if p, err := u.Progress(t.Context(), "film"); err != nil || p != (Progress{Stage: Done, Done: 1, Node: "N2"}) {
		t.Errorf("it is made: %+v, %v", p, err)
	}
	if _, err := u.Progress(t.Context(), "other"); !errors.Is(err, ErrNotFound) {
		t.Errorf("it was not uploaded: %v", err)
	}
}

// TestPassing has a song go by a film that is in the making.
func TestPassing(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	u := w.open(t)
	begun, end, ready := make(chan struct{}), make(chan struct{}), make(chan string, 2)
	var films atomic.Int32
	u.OnReady = func(video string) { ready <- video }
	u.Record = func(_ context.Context, flv io.Reader, _ string, _ func(time.Duration)) (recording.Summary, error) {
		if films.Add(1) == 1 {
			close(begun)
			<-end
		}
		n, err := io.Copy(io.Discard, flv)
		return recording.Summary{Duration: time.Duration(n)}, err
	}
	stop := runs(t, u)
	defer stop()
	long := clips.Encode(t, "-f lavfi -i testsrc2=size=64x64:rate=5:duration=2 -c:v mpeg4 -f matroska -")
	film := w.sends(t, u, long)
	<-begun
	song := w.sends(t, u, song(t))
	if first := <-ready; first != song {
		t.Errorf("%s is made; want the song", first)
	}
	for id, want := range map[string]Stage{song: Done, film: Working} {
		if p, err := u.Progress(t.Context(), id); err != nil || p.Stage != want {
			t.Errorf("%+v, %v; want %s", p, err, want)
		}
	}
	close(end)
	<-ready
}
