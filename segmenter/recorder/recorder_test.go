package recorder

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"shoal/internal/media"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m)
}

// tempDir returns a temporary folder in memory, for tests that do not need a real disk.
func tempDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("/dev/shm", "shoal-recorder-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return dir
}

// both returns a collector for each of a stream's two renditions.
func both() [2]*collector {
	return [2]*collector{{id: media.Main}, {id: media.AudioOnly}}
}

// play feeds a stream in real time and collects its segments.
func play(k *testStream, d time.Duration, viewers [2]*collector) {
	for end := k.now + d; k.now < end; {
		k.feed(min(k.now+time.Second, end), true)
		for _, v := range viewers {
			v.collect(k.stream)
		}
	}
}

func start(t testing.TB, k *testStream, dir string, cfg Config, faults func(error)) *Recorder {
	t.Helper()
	r, err := Record(k.stream, dir, cfg, faults)
	assert.NoError(t, err)
	return r
}

func finish(t testing.TB, r *Recorder) Summary {
	t.Helper()
	s, err := r.Finish(context.Background())
	assert.NoError(t, err)
	return s
}

// checkRecorded compares a rendition's media and index with what was served.
func checkRecorded(t *testing.T, dir string, v *collector) {
	t.Helper()
	rec, err := recording.Open(dir)
	assert.NoError(t, err)
	rest := v.segments
	for _, run := range rec.Runs(v.id) {
		file, err := os.ReadFile(filepath.Join(dir, run.Name+".mp4"))
		assert.NoError(t, err)
		segments, err := rec.Segments(run, 0, 1<<20)
		if err != nil || len(segments) == 0 || len(segments) > len(rest) {
			t.Fatalf("%s: %d segments, %d were served, %v", run.Name, len(segments), len(rest), err)
		}
		want := bytes.Clone(rest[0].Init.Data[v.id])
		for n, s := range segments {
			w := rest[n]
			if s.Number != w.Number || s.Start != w.Start || s.Duration != w.Duration || !s.Date.Equal(w.Date) || s.Independent != w.Independent ||
				s.Discontinuity != w.Discontinuity || int(s.Size) != w.Size || s.Offset != int64(len(want)) {
				t.Errorf("%s: segment %d is recorded as %+v", run.Name, w.Number, s)
			}
			if w.Init.Epoch != run.Epoch || w.Init.Index != run.Index {
				t.Errorf("%s has a segment of init %d of epoch %v", run.Name, w.Init.Index, w.Init.Epoch)
			}
			want = append(want, segmentBytes(w)...)
		}
		if !bytes.Equal(file, want) {
			t.Errorf("%s: %d bytes are not the %d that were served", run.Name, len(file), len(want))
		}
		rest = rest[len(segments):]
	}
	if len(rest) > 0 {
		t.Errorf("%s: %d segments were not recorded", v.id, len(rest))
	}
}

// TestRecorded records two epochs, with a clock change in the second.
func TestRecorded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(tempDir(t), "session")
		k, viewers := newTestStream(t), both()
		r := start(t, k, dir, Config{}, func(err error) { t.Errorf("a fault: %v", err) })
		k.begin(demoClip(t))
		play(k, 41*time.Second, viewers)
		if p := r.Progress(); p.Duration < 38*time.Second || p.Duration > 41*time.Second || p.Bytes < 1<<20 || p.Err != nil {
			t.Errorf("after 41 s: %+v", p)
		}
		k.disconnect()
		time.Sleep(20 * time.Second)
		k.begin(demoClip(t))
		play(k, 7*time.Second, viewers)
		k.run("clock")
		play(k, 5*time.Second, viewers)
		k.end()
		s := finish(t, r)
		for _, v := range viewers {
			v.collect(k.stream)
			checkRecorded(t, dir, v)
		}
		if s.Lost != 0 || s.Err != nil || s.Duration < 52900*time.Millisecond || s.Duration > 53200*time.Millisecond ||
			s.Width != 1280 || s.Height != 720 || s.Rate != 30 || !s.HasVideo || !s.HasAudio {
			t.Errorf("%+v", s)
		}
		if size, err := recording.Size(dir); err != nil || size != s.Bytes || r.Progress().Bytes != size {
			t.Errorf("%d bytes, but reported %d and %d, %v", size, s.Bytes, r.Progress().Bytes, err)
		}
		if again := finish(t, r); again != s {
			t.Errorf("finished again: %+v", again)
		}
	})
}

// TestSkipsEarlierBroadcast leaves out the segments of an earlier broadcast.
func TestSkipsEarlierBroadcast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := tempDir(t)
		k, viewers := newTestStream(t), both()
		k.begin(demoClip(t))
		play(k, 9*time.Second, viewers)
		k.end()
		from := k.stream.Position().Segment
		r := start(t, k, dir, Config{From: from}, nil)
		time.Sleep(5 * time.Second)
		k.begin(demoClip(t))
		play(k, 9*time.Second, viewers)
		k.end()
		finish(t, r)
		for _, v := range viewers {
			v.collect(k.stream)
			v.segments = slices.DeleteFunc(v.segments, func(s *media.Segment) bool { return s.Number < from })
			checkRecorded(t, dir, v)
		}
	})
}

// TestLateStart starts in the middle of a stream, with the media that is in memory.
func TestLateStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := tempDir(t)
		k, viewers := newTestStream(t), both()
		k.begin(demoClip(t))
		play(k, 9*time.Second, viewers)
		r := start(t, k, dir, Config{}, nil)
		play(k, 9*time.Second, viewers)
		k.end()
		if s := finish(t, r); s.Lost != 0 {
			t.Errorf("%+v", s)
		}
		for _, v := range viewers {
			v.collect(k.stream)
			checkRecorded(t, dir, v)
		}
	})
}

// TestNoMedia records a stream without an encoder.
func TestNoMedia(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(tempDir(t), "session")
		k := newTestStream(t)
		r := start(t, k, dir, Config{}, nil)
		time.Sleep(time.Minute)
		if s := finish(t, r); s != (Summary{}) {
			t.Errorf("%+v", s)
		}
		if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
			t.Errorf("%v, %v", files, err)
		}
	})
}

// TestFast sends 500 times faster than real time, for which polling four times a second is too
// slow.
func TestFast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := tempDir(t)
		k, viewers := newTestStream(t), both()
		r := start(t, k, dir, Config{}, func(err error) { t.Errorf("a fault: %v", err) })
		time.Sleep(time.Minute) // the encoder may start at any time
		k.begin(demoClip(t))
		length := testenv.Scale(4*time.Minute, 10*time.Minute)
		for k.now < length {
			k.feed(k.now+2*time.Second, false)
			for _, v := range viewers {
				v.collect(k.stream)
			}
			time.Sleep(4 * time.Millisecond)
		}
		k.end()
		if s := finish(t, r); s.Lost != 0 || s.Duration < length-time.Second {
			t.Errorf("%+v", s)
		}
		for _, v := range viewers {
			v.collect(k.stream)
			checkRecorded(t, dir, v)
		}
	})
}

// A node that is short of memory shrinks the stream of an encoder that it has disconnected.
func TestShrinkKeepsTheBacklog(t *testing.T) {
	for name, full := range map[string]bool{"slow disk": false, "full disk": true} {
		synctest.Test(t, func(t *testing.T) {
			k, stalled := newTestStream(t), make(chan struct{})
			r := start(t, k, tempDir(t), Config{Room: func() bool {
				if !full {
					<-stalled
				}
				return !full
			}}, nil)
			k.begin(demoClip(t))
			k.feed(12*time.Second, true)
			k.disconnect()
			before := k.stream.Usage().Bytes
			k.stream.Shrink()
			close(stalled)
			time.Sleep(time.Second)
			k.stream.Shrink()
			if after := k.stream.Usage().Bytes; after > before/3 {
				t.Errorf("%s: the stream still holds %d of %d bytes", name, after, before)
			}
			if s := finish(t, r); !full && (s.Lost != 0 || s.Duration < 11*time.Second) {
				t.Errorf("%s: %v recorded and %v lost", name, s.Duration, s.Lost)
			}
		})
	}
}

// TestStall hangs the disk for longer than the stream buffers its media.
func TestStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := tempDir(t)
		k, viewers := newTestStream(t), both()
		var stall atomic.Int64
		room := func() bool {
			time.Sleep(time.Duration(stall.Swap(0)))
			return true
		}
		r := start(t, k, dir, Config{Room: room}, nil)
		k.begin(demoClip(t))
		play(k, 20*time.Second, viewers)
		before := r.Progress().Duration
		// The stream keeps 60 s, so older media is lost when the disk resumes.
		stall.Store(int64(90 * time.Second))
		play(k, 120*time.Second, viewers)
		if p := r.Progress(); p.Lost < 25*time.Second || p.Lost > 40*time.Second {
			t.Errorf("%v lost of 90 s", p.Lost)
		}
		k.end()
		s := finish(t, r)
		if sum := s.Duration + s.Lost; sum < 139900*time.Millisecond || sum > 140200*time.Millisecond {
			t.Errorf("%v recorded and %v lost of 140 s", s.Duration, s.Lost)
		}
		rec, err := recording.Open(dir)
		assert.NoError(t, err)
		runs := rec.Runs(media.Main)
		if len(runs) != 2 || runs[1].Name != fmt.Sprint("main-1-init0.", runs[1].First) || !runs[1].Discontinuity {
			t.Fatalf("%+v", runs)
		}
		if e, err := rec.ExtentOf(runs[0]); err != nil || e.Duration < before {
			t.Errorf("the first run lasts %v, %v; before the stall it was %v", e.Duration, err, before)
		}
		v := viewers[0]
		v.collect(k.stream)
		second, err := rec.Segments(runs[1], 0, 1000)
		if err != nil || second[len(second)-1].Number != v.segments[len(v.segments)-1].Number {
			t.Errorf("the end is missing: %v", err)
		}
	})
}

// TestNoRoom fills the disk for less, and for more, than the stream buffers.
func TestNoRoom(t *testing.T) {
	for _, tt := range []struct {
		outage time.Duration
		runs   int
		lost   time.Duration // at least; 40 s less than the time at most
	}{{10 * time.Second, 1, 0}, {100 * time.Second, 2, 38 * time.Second}} {
		synctest.Test(t, func(t *testing.T) {
			dir := tempDir(t)
			k, viewers := newTestStream(t), both()
			var full atomic.Bool
			var reported []error
			r := start(t, k, dir, Config{Room: func() bool { return !full.Load() }}, func(err error) { reported = append(reported, err) })
			k.begin(demoClip(t))
			play(k, 15*time.Second, viewers)
			full.Store(true)
			play(k, tt.outage, viewers)
			if p := r.Progress(); !errors.Is(p.Err, ErrNoRoom) || p.Duration < 12*time.Second || p.Duration > 16*time.Second {
				t.Errorf("without room: %+v", p)
			}
			full.Store(false)
			play(k, 15*time.Second, viewers)
			if p := r.Progress(); p.Err != nil {
				t.Errorf("with room: %+v", p)
			}
			k.end()
			s := finish(t, r)
			if len(reported) != 2 || !errors.Is(reported[0], ErrNoRoom) || reported[1] != nil {
				t.Errorf("reported errors = %v", reported)
			}
			if !errors.Is(s.Err, ErrNoRoom) || s.Lost < tt.lost || s.Lost > max(0, tt.outage-40*time.Second) {
				t.Errorf("%+v", s)
			}
			if sum, all := s.Duration+s.Lost, 30*time.Second+tt.outage; sum < all-100*time.Millisecond || sum > all+200*time.Millisecond {
				t.Errorf("%v recorded and %v lost of %v", s.Duration, s.Lost, all)
			}
			rec, err := recording.Open(dir)
			if err != nil || len(rec.Runs(media.Main)) != tt.runs {
				t.Errorf("%v, %v", rec.Runs(media.Main), err)
			}
			if tt.runs == 1 {
				for _, v := range viewers {
					v.collect(k.stream)
					checkRecorded(t, dir, v)
				}
			}
		})
	}
}

// TestNeverRoom records to a disk that is always full.
func TestNeverRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, viewers := newTestStream(t), both()
		r := start(t, k, tempDir(t), Config{Room: func() bool { return false }}, nil)
		k.begin(demoClip(t))
		play(k, 100*time.Second, viewers)
		k.end()
		if s := finish(t, r); s.Duration != 0 || s.Lost < 99*time.Second || s.Lost > 101*time.Second || !errors.Is(s.Err, ErrNoRoom) {
			t.Errorf("%+v", s)
		}
	})
}

// TestKeepsOnlyRewindWindow checks that only the rewind window is kept.
func TestKeepsOnlyRewindWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := tempDir(t)
		k, viewers := newTestStream(t), both()
		r := start(t, k, dir, Config{Keep: 2 * time.Minute}, nil)
		k.begin(demoClip(t))
		play(k, 6*time.Minute, viewers)
		k.end()
		s := finish(t, r)
		if s.Duration < 2*time.Minute || s.Duration > 190*time.Second || s.Lost != 0 {
			t.Errorf("%+v", s)
		}
		rec, err := recording.Open(dir)
		assert.NoError(t, err)
		for _, v := range viewers {
			v.collect(k.stream)
			runs := rec.Runs(v.id)
			for i, run := range runs {
				if run.Discontinuity && i > 0 {
					t.Errorf("%s is a discontinuity", run.Name)
				}
			}
			v.segments = slices.DeleteFunc(v.segments, func(s *media.Segment) bool { return s.Number < runs[0].First })
			checkRecorded(t, dir, v)
		}
		if m, err := rec.MP4(media.Main); err != nil || m.Duration() < s.Duration-300*time.Millisecond || m.Duration() > s.Duration {
			t.Errorf("the download lasts %v, the recording %v, %v", m.Duration(), s.Duration, err)
		}
	})
}

// TestKeepWithFrequentReconnects checks the limit when no run is long enough to be closed for its
// length.
func TestKeepWithFrequentReconnects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, viewers := newTestStream(t), both()
		r := start(t, k, tempDir(t), Config{Keep: 2 * time.Minute}, nil)
		for range 18 {
			k.begin(demoClip(t))
			play(k, 20*time.Second, viewers)
			k.disconnect()
		}
		k.end()
		if s := finish(t, r); s.Duration < 2*time.Minute || s.Duration > 170*time.Second || s.Lost != 0 {
			t.Errorf("%+v", s)
		}
	})
}

// TestResume continues recording in a folder that already has a recording.
func TestResume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := tempDir(t)
		k, viewers := newTestStream(t), both()
		r := start(t, k, dir, Config{}, nil)
		k.begin(demoClip(t))
		play(k, 9*time.Second, viewers)
		k.disconnect()
		first := finish(t, r)
		r = start(t, k, dir, Config{From: k.stream.Position().Segment}, nil)
		k.begin(demoClip(t))
		play(k, 9*time.Second, viewers)
		if p := r.Progress(); p.Bytes < first.Bytes || p.Duration < first.Duration {
			t.Errorf("the progress was reset: %+v after %+v", p, first)
		}
		k.end()
		finish(t, r)
		for _, v := range viewers {
			v.collect(k.stream)
			checkRecorded(t, dir, v)
		}
	})
}

// TestThreeHours records a long stream on a fake clock. The short form lasts 20 minutes.
func TestThreeHours(t *testing.T) {
	length := 20 * time.Minute
	if testenv.Soak() || testenv.Bench() {
		length = 3 * time.Hour
	}
	dir := tempDir(t)
	synctest.Test(t, func(t *testing.T) {
		k := newTestStream(t)
		r := start(t, k, dir, Config{}, func(err error) { t.Errorf("a fault: %v", err) })
		k.begin(thinClip(t))
		k.feed(length, true)
		k.end()
		if s := finish(t, r); s.Lost != 0 || s.Duration < length-100*time.Millisecond || s.Duration > length+100*time.Millisecond {
			t.Errorf("%+v", s)
		}
	})
	rec, err := recording.Open(dir)
	assert.NoError(t, err)
	if n := rec.Extent(media.Main).Segments; n != int(length/(2*time.Second)) {
		t.Errorf("%d segments", n)
	}
	var b [1]byte
	began := time.Now()
	m, err := rec.MP4(media.Main)
	assert.NoError(t, err)
	reader := m.Open()
	defer reader.Close()
	for _, at := range []int64{0, m.Size() / 2, m.Size() - 1} {
		_, err := reader.Seek(at, 0)
		assert.NoError(t, err)
		_, err = reader.Read(b[:])
		assert.NoError(t, err)
	}
	testenv.Within(t, "reading the start, middle and end of the download", time.Since(began), 100*time.Millisecond)
}

// thinClip is the demo clip with ten empty frames a second and no audio, for tests of times and
// numbers.
func thinClip(t testing.TB) *clip {
	full := demoClip(t)
	c := &clip{length: full.length}
	for _, tr := range full.tracks {
		if tr.Kind() == media.Video {
			tr.FrameRate = 10
			c.tracks = append(c.tracks, tr)
		}
	}
	n := 0
	for _, u := range full.units {
		if u.Track != c.tracks[0].ID {
			continue
		}
		if n++; n%3 == 1 {
			u.Payload, u.Duration = u.Payload[:16], 9000
			c.units = append(c.units, u)
		}
	}
	return c
}

// TestHandOver stops two recorders in the middle of a segment, as a rollover does.
func TestHandOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newTestStream(t)
		stopped := start(t, k, filepath.Join(tempDir(t), "session"), Config{}, nil)
		continued := start(t, k, filepath.Join(tempDir(t), "session"), Config{}, nil)
		k.begin(demoClip(t))
		play(k, 7*time.Second, both())
		continued.HandOver(k.stream.Window(media.Main).Last().Number)
		if without, with := finish(t, stopped).Lost, finish(t, continued).Lost; without == 0 || with != 0 {
			t.Errorf("lost %v without a handover and %v with one", without, with)
		}
		k.disconnect()
	})
}
