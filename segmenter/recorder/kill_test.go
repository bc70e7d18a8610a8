package recorder

import (
	"bufio"
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/media"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

const (
	childDir = "SHOAL_RECORDER_TEST_DIR"
	// maxLoss is how much media a SIGKILL may lose: one second, plus a margin for a busy machine.
	maxLoss = time.Second + 700*time.Millisecond
)

// TestChild is the process that TestKill kills. It records in real time and prints the listed
// duration.
func TestChild(t *testing.T) {
	dir := os.Getenv(childDir)
	if dir == "" {
		t.Skip("only run by TestKill")
	}
	k := newTestStream(t)
	r := start(t, k, dir, Config{}, nil)
	defer r.Finish(t.Context())
	k.begin(demoClip(t))
	for k.now < time.Minute {
		k.feed(k.now+50*time.Millisecond, true)
		if w := k.stream.Window(media.Main); w != nil {
			fmt.Println("listed", int64(w.Last().Start+w.Last().Duration))
		}
	}
}

// TestKill kills recorders at random moments, and compares the repaired recording with what was
// served.
func TestKill(t *testing.T) {
	testenv.Program(t, "ffprobe")
	dir := t.TempDir() // a real disk
	viewers := both()
	expect := newTestStream(t)
	expect.begin(demoClip(t))
	for expect.now < time.Minute {
		expect.feed(expect.now+time.Second, false)
		for _, v := range viewers {
			v.collect(expect.stream)
		}
	}
	random := rand.New(rand.NewPCG(testenv.Seed(t, 1), 0))
	for n := range testenv.Scale(2, 100) {
		after := 500*time.Millisecond + time.Duration(random.Int64N(int64(5*time.Second)))
		t.Run(strconv.Itoa(n), func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(dir, strconv.Itoa(n))
			listed := runAndKill(t, dir, after)
			report, err := recording.Repair(dir)
			if err != nil || len(report.Damaged) > 0 {
				t.Fatalf("%+v, %v", report, err)
			}
			rec, err := recording.Open(dir)
			assert.NoError(t, err)
			for _, v := range viewers {
				want := bytes.Clone(v.segments[0].Init.Data[v.id])
				for _, s := range v.segments {
					want = append(want, segmentBytes(s)...)
				}
				for _, run := range rec.Runs(v.id) {
					file, err := os.ReadFile(filepath.Join(dir, run.Name+".mp4"))
					assert.NoError(t, err)
					if !bytes.HasPrefix(want, file) {
						t.Errorf("%s: %d bytes are not what was served", run.Name, len(file))
					}
					checkIndex(t, rec, run, v)
				}
			}
			t.Logf("killed after %v", after)
			testenv.Within(t, "writing listed media to disk", listed-rec.Duration(media.Main), maxLoss)
			checkResume(t, dir, rec.Duration(media.Main))
		})
	}
}

// TestCrashLoss checks on a fake clock that a crash loses at most a second of listed media. A copy
// of the directory contains what a killed process would leave.
func TestCrashLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, k := tempDir(t), newTestStream(t)
		r := start(t, k, dir, Config{}, nil)
		defer finish(t, r)
		k.begin(demoClip(t))
		for k.now < 6*time.Second {
			k.feed(k.now+450*time.Millisecond, true)
			synctest.Wait()
			crashed := tempDir(t)
			assert.NoError(t, os.CopyFS(crashed, os.DirFS(dir)))
			if report, err := recording.Repair(crashed); err != nil || len(report.Damaged) > 0 {
				t.Fatalf("Repair: %+v, %v", report, err)
			}
			rec, err := recording.Open(crashed)
			assert.NoError(t, err)
			last := k.stream.Window(media.Main).Last()
			if got, listed := rec.Duration(media.Main), last.Start+last.Duration; got < listed-time.Second {
				t.Errorf("recorded %v of %v", got, listed)
			}
		}
		k.end()
	})
}

// runAndKill runs TestChild for a while and returns the duration that it listed.
func runAndKill(t *testing.T, dir string, after time.Duration) time.Duration {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestChild$")
	cmd.Env = append(os.Environ(), childDir+"="+dir)
	out, err := cmd.StdoutPipe()
	assert.NoError(t, err)
	assert.NoError(t, cmd.Start())
	var listed int64
	var timer *time.Timer
	for lines := bufio.NewScanner(out); lines.Scan(); {
		var ns int64
		if _, err := fmt.Sscan(lines.Text(), new(string), &ns); err != nil {
			t.Errorf("the child printed %q", lines.Text())
			continue
		}
		if listed = ns; timer == nil {
			timer = time.AfterFunc(after, func() { _ = cmd.Process.Kill() })
		}
	}
	if err := cmd.Wait(); err == nil {
		t.Fatal("the child exited before it was killed")
	}
	return time.Duration(listed)
}

// checkIndex checks that a repaired run's index covers all of it, with the served numbers and
// times.
func checkIndex(t *testing.T, rec *recording.Recording, run recording.Run, v *collector) {
	t.Helper()
	segments, err := rec.Segments(run, 0, 1<<20)
	assert.NoError(t, err)
	// Audio has no keyframes to mark its boundaries. If the process died just before it indexed a
	// segment, Repair may split that segment in two.
	if n := len(segments) - 1; v.id != media.Main && n > 0 && segments[n].Start < v.segments[n].Start {
		head, tail := &segments[n-1], segments[n]
		if tail.Number != head.Number+1 || tail.Offset != head.Offset+head.Size ||
			(tail.Start-head.Start-head.Duration).Abs() > time.Microsecond {
			t.Errorf("%s: segment %+v does not continue %+v", run.Name, tail, *head)
		}
		head.Size += tail.Size
		head.Duration += tail.Duration
		segments = segments[:n]
	}
	end := run.InitSize
	for n, s := range segments {
		w := v.segments[n]
		last := n == len(segments)-1 // it may be cut short
		if s.Number != w.Number || s.Start != w.Start || s.Independent != w.Independent || s.Offset != end ||
			!last && (s.Duration != w.Duration || int(s.Size) != w.Size) || s.Duration > w.Duration+100*time.Millisecond {
			t.Errorf("%s: segment %+v was %d, %v + %v, %d bytes", run.Name, s, w.Number, w.Start, w.Duration, w.Size)
		}
		end += s.Size
	}
	if e, err := rec.ExtentOf(run); err != nil || e.Bytes != end {
		t.Errorf("%s: %d bytes of %d are indexed, %v", run.Name, end, e.Bytes, err)
	}
}

// checkResume reconnects the encoder and checks the combined recording.
func checkResume(t *testing.T, dir string, before time.Duration) {
	t.Helper()
	k := newTestStream(t)
	k.epoch.N = 1
	r := start(t, k, dir, Config{}, nil)
	k.begin(demoClip(t))
	k.feed(4*time.Second, false)
	k.end()
	s := finish(t, r)
	if more := s.Duration - before; more < 3900*time.Millisecond || more > 4100*time.Millisecond {
		t.Errorf("%v, and after 4 s more %v", before, s.Duration)
	}
	checkDecodes(t, dir, s.Duration)
}
