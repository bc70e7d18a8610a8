package main

import (
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/network/control"
	"shoal/internal/simulate/stamp"
	"shoal/internal/testkit/assert"
)

func TestQuantile(t *testing.T) {
	values := []float64{5, 1, 4, 2, 3, 6, 7, 8, 10, 9}
	for share, want := range map[float64]float64{0: 1, 0.5: 6, 0.95: 10, 0.99: 10, 1: 10} {
		if got := quantile(values, share); got != want {
			t.Errorf("%v: %v, want %v", share, got, want)
		}
	}
	if values[0] != 5 {
		t.Error("the values were sorted in place")
	}
}

// part returns a part with one audio frame and some video frames, sent one frame interval apart.
func part(first time.Time, frames int) []byte {
	b := stamp.Mark{Kind: stamp.Audio, Sent: first.Add(-time.Second)}.Append([]byte("moof"))
	for i := range frames {
		b = stamp.Mark{Kind: stamp.Video, Sent: first.Add(time.Duration(i) * 40 * time.Millisecond), Seq: uint32(i)}.Append(append(b, "mdat"...))
	}
	return b
}

func TestPartObserver(t *testing.T) {
	at := time.UnixMicro(1_700_000_000_000_000)
	ms := func(n int) time.Time { return at.Add(time.Duration(n) * time.Millisecond) }
	near, far := &partObserver{}, &partObserver{}
	for i := range 5 {
		near.recordMarks(ms(200*i+250), part(ms(200*i), 5))
		far.recordMarks(ms(200*i+250+i), part(ms(200*i), 5))
	}
	lag := far.lagBehind(near)
	slices.Sort(lag)
	if !slices.Equal(lag, []float64{0, 1, 2, 3, 4}) {
		t.Errorf("lag = %v", lag)
	}
	if got := far.longestGap(ms(1060)); got != 201*time.Millisecond {
		t.Errorf("longest gap = %v", got)
	}
	near.reset(ms(1100))
	// Repeated parts and parts without video do not count as progress.
	near.recordMarks(ms(1500), part(ms(600), 5))
	near.recordMarks(ms(1600), part(ms(1600), 0))
	near.record(true, part(ms(1600), 5))
	if got := near.longestGap(ms(2000)); got != 900*time.Millisecond {
		t.Errorf("gap = %v", got)
	}
	near.recordMarks(ms(2200), part(ms(1700), 5))
	if got := near.longestGap(ms(2300)); got != 1100*time.Millisecond {
		t.Errorf("gap = %v", got)
	}
	if got := near.lagBehind(far); len(got) != 0 {
		t.Errorf("%d parts in common after a reset", len(got))
	}
}

func TestSample(t *testing.T) {
	text := "# HELP sent_total x\n# TYPE sent_total counter\nsent_total{node=\"a b\"} 1000\nsent_total{node=\"c\"} 2.5e+02\nsent_totals 7\nplain 3\n"
	for name, want := range map[string]float64{"sent_total": 1250, "sent_totals": 7, "plain": 3} {
		if got, err := sumSamples(text, name); err != nil || got != want {
			t.Errorf("%s is %v, %v", name, got, err)
		}
	}
	for name, text := range map[string]string{"sent": text, "bad": "bad x\n"} {
		if got, err := sumSamples(text, name); err == nil {
			t.Errorf("%s is %v", name, got)
		}
	}
}

func TestDailyWriteCost(t *testing.T) {
	l := streamCost{begin: writeCost{4, 40_000}, during: writeCost{2, 20_000}, end: writeCost{4, 40_000}}
	if got := l.perEntry(); got != 10_000 {
		t.Errorf("an entry costs %v", got)
	}
	if got := l.perDay(24 * time.Minute); got != 80_000+60*20_000 {
		t.Errorf("a day costs %v", got)
	}
	// A one-minute sample may miss writes that occur every 896 s.
	l.during = writeCost{}
	if got, want := l.perDay(time.Minute), 80_000+10_000*86400/896.0; math.Abs(got-want) > 1 {
		t.Errorf("a day costs %v, want %v", got, want)
	}
	if got := (streamCost{}).perEntry(); got != 0 {
		t.Errorf("cost without writes = %v", got)
	}
}

func TestPauses(t *testing.T) {
	at := time.Unix(1000, 0)
	ms := func(n int) time.Time { return at.Add(time.Duration(n) * time.Millisecond) }
	var all []timeSpan
	for _, n := range []int{30, 0, 10, 20, 120, 130, 330, 340} { // of several writers, in no order
		all = append(all, timeSpan{ms(n - 5), ms(n)})
	}
	during, otherwise := longestPauses(all, timeSpan{ms(60), ms(90)})
	if during != 90*time.Millisecond || otherwise != 200*time.Millisecond {
		t.Errorf("%v during the snapshot, %v otherwise", during, otherwise)
	}
	during, otherwise = longestPauses(all, timeSpan{ms(25), ms(131)})
	if during != 200*time.Millisecond || otherwise != 10*time.Millisecond {
		t.Errorf("%v during the snapshot, %v otherwise", during, otherwise)
	}
}

func TestSnapshotsOf(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	text := `time=2026-01-01T10:00:00.000Z level=DEBUG msg="starting snapshot up to" by=raft index=5
time=2026-01-01T10:00:00.100Z level=DEBUG msg="snapshot complete up to" by=raft index=5
time=2026-01-01T10:01:00.000Z level=DEBUG msg="something else"
time=2026-01-01T10:02:00.000Z level=DEBUG msg="starting snapshot up to" by=raft index=9
time=2026-01-01T10:02:00.200Z level=DEBUG msg="snapshot complete up to" by=raft index=9
time=2026-01-01T10:03:00.000Z level=DEBUG msg="starting snapshot up to" by=raft index=12
`
	assert.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	all, err := readSnapshotSpans(path, time.Date(2026, 1, 1, 10, 0, 30, 0, time.UTC))
	want := timeSpan{time.Date(2026, 1, 1, 10, 1, 59, 0, time.UTC), time.Date(2026, 1, 1, 10, 2, 0, 201_000_000, time.UTC)}
	if err != nil || len(all) != 1 || all[0] != want {
		t.Errorf("%v, %v, want %v", all, err, want)
	}
	assert.NoError(t, os.WriteFile(path, []byte("time=yesterday starting snapshot up to\n"), 0o600))
	if _, err := readSnapshotSpans(path, time.Time{}); err == nil {
		t.Error("a line without a time was read")
	}
}

func TestSameState(t *testing.T) {
	a, b := control.Status{Applied: 5, Hash: "x"}, control.Status{Applied: 6, Hash: "x"}
	broken := control.Status{Applied: 5, Hash: "x", Error: "the disk broke"}
	for want, all := range map[string][]control.Status{"": {a, a, a}, "differ: index 6": {a, a, b}, "the disk broke": {a, broken}} {
		err := checkSameState(all)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v, want %q", all, err, want)
		}
	}
}

func TestZeroTarget(t *testing.T) {
	for value, want := range map[float64]string{0: "ok", 1: "miss", 4096: "miss"} {
		if got := (figure{Value: value, Promise: zeroTarget}).verdict(); got != want {
			t.Errorf("%v bytes: %s, want %s", value, got, want)
		}
	}
}

func TestKilledNodeRestarts(t *testing.T) {
	b := testBench(t)
	err := b.withStreams(t.Context(), 1, func(n *node) error {
		pid, at := n.pid, n.http
		if err := n.kill(); err != nil {
			return err
		}
		if alive(pid) {
			t.Error("the node is still running")
		}
		if err := b.boot(t.Context(), n); err != nil {
			return err
		}
		if n.pid == pid || !alive(n.pid) || !acceptsTCP(n.http) {
			t.Errorf("it was %d at %s and is %d at %s", pid, at, n.pid, n.http)
		}
		return n.kill()
	})
	if err != nil {
		t.Errorf("a node that was killed: %v", err)
	}
}

// TestMeasuresACluster runs the shortest possible benchmark of a real cluster.
func TestMeasuresACluster(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	args := realNodeArgs(t, "-sections", "idle", "-idle", "1s")
	if got := run(t.Context(), args, &out, t.Output()); got != 0 {
		t.Fatalf("exit status %d", got)
	}
	for _, want := range []string{"| idle | disk writes of three idle nodes |", "| idle | total traffic of three idle nodes |"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, out.String())
		}
	}
}
