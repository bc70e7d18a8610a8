package cluster

import (
	"bufio"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// writerVariable names a data directory, and makes the test binary run a writer on it. The other
// variables give the round and whether to keep the whole log.
const (
	writerVariable = "SHOAL_CLUSTER_WRITER"
	roundVariable  = "SHOAL_CLUSTER_ROUND"
	wholeVariable  = "SHOAL_CLUSTER_WHOLE"
)

// keepWhole disables snapshots, so that the whole log can be replayed. keepShort snapshots
// constantly.
func keepWhole(c *raft.Config) { c.SnapshotThreshold = 1 << 40 }

func keepShort(c *raft.Config) {
	c.SnapshotThreshold, c.TrailingLogs, c.SnapshotInterval = 16, 8, 10*time.Millisecond
}

// writer writes until it is killed, and prints each acknowledged write.
func writer(data string) int {
	tune := keepShort
	if os.Getenv(wholeVariable) != "" {
		tune = keepWhole
	}
	n, err := open(Config{Data: data}, registry(), slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn})), nil, tune)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	fmt.Println("open")
	if err := n.Ready(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	var wg sync.WaitGroup
	for w := range 4 {
		wg.Go(func() {
			for i := 0; ; i++ {
				p := put{fmt.Sprintf("%d-%d", w, i%16), fmt.Sprintf("%s%06d", os.Getenv(roundVariable), i)}
				if _, err := n.Propose(context.Background(), p); err != nil {
					fmt.Fprintln(os.Stderr, err)
					os.Exit(1)
				}
				fmt.Printf("%s %s\n", p.Key, p.Value)
			}
		})
	}
	wg.Wait()
	return 0
}

// TestKilledAtAnyMoment repeatedly kills a writing node. Every acknowledged write must survive,
// nothing else but proposed writes may appear, and replaying the log must give the same state.
func TestKilledAtAnyMoment(t *testing.T) {
	rounds := testenv.Scale(8, 500)
	for name, c := range map[string]struct {
		whole string
		tune  func(*raft.Config)
	}{"whole log": {"1", keepWhole}, "short log": {"", keepShort}} {
		t.Run(name, func(t *testing.T) {
			r := rand.New(rand.NewPCG(testenv.Seed(t, 5), uint64(len(name))))
			data := t.TempDir()
			acknowledged := map[string]string{}
			writes, least := 0, 0
			for round := range rounds {
				after, wait := 2, 150*time.Millisecond // while it writes
				switch r.IntN(5) {
				case 0:
					after, wait = 1, 20*time.Millisecond // while it becomes ready
				case 1:
					after, wait = 0, 60*time.Millisecond // while it opens its files
				}
				least += max(after-1, 0)
				for _, line := range runAndKill(t, data, after, time.Duration(r.Int64N(int64(wait))), roundVariable+"="+fmt.Sprintf("%04d", round), wholeVariable+"="+c.whole) {
					key, value, ok := strings.Cut(line, " ")
					if !ok {
						continue // "open", or a truncated line
					}
					writes++
					acknowledged[key] = value
				}
				n := openNode(t, data, c.tune)
				awaitReady(t, n)
				for key, value := range acknowledged {
					// A later write that was in flight may also have been applied.
					if got := get(t, n, key); got < value {
						t.Fatalf("round %d: %s is %q, and %q was acknowledged", round, key, got, value)
					}
				}
				hash, index, err := n.Hash(t.Context())
				if err != nil {
					t.Fatalf("round %d: %v", round, err)
				}
				closeNode(t, n)
				if c.whole != "" && (round%50 == 49 || round == rounds-1) {
					checkReplay(t, data, hash, index)
				}
			}
			if writes < least {
				t.Errorf("only %d writes were acknowledged in %d rounds", writes, rounds)
			}
			t.Logf("%d kills, %d acknowledged writes", rounds, writes)
		})
	}
}

// TestKilledDuringFirstStart kills nodes while they create their files.
func TestKilledDuringFirstStart(t *testing.T) {
	rounds := testenv.Scale(10, 500)
	r := rand.New(rand.NewPCG(testenv.Seed(t, 6), 7))
	// Spread the kills over a whole first start, however long that takes on this machine.
	began := time.Now()
	runAndKill(t, t.TempDir(), 2, 0, roundVariable+"=1")
	startup := time.Since(began)
	opened, acknowledged := 0, 0
	for range rounds {
		data := t.TempDir()
		lines := runAndKill(t, data, 0, time.Duration(r.Int64N(int64(startup))), roundVariable+"=1")
		opened += min(len(lines), 1)
		n := start(t, data)
		for _, line := range lines[min(len(lines), 1):] {
			key, value, _ := strings.Cut(line, " ")
			acknowledged++
			if got := get(t, n, key); got < value {
				t.Errorf("%s is %q, and %q was acknowledged", key, got, value)
			}
		}
		set(t, n, "a", "1")
		closeNode(t, n)
	}
	t.Logf("%d kills, %d of them after the files were created, %d acknowledged writes", rounds, opened, acknowledged)
}

// runAndKill runs a writer and kills it some time after it has printed the given number of lines.
// It returns the complete lines.
func runAndKill(t *testing.T, data string, after int, wait time.Duration, env ...string) (lines []string) {
	t.Helper()
	c := exec.Command(os.Args[0], "-test.run=^$")
	c.Env = append(append(os.Environ(), writerVariable+"="+data), env...)
	c.SysProcAttr = testenv.KillWithParent()
	var stderr strings.Builder
	c.Stderr = &stderr
	out, err := c.StdoutPipe()
	assert.NoError(t, err)
	assert.NoError(t, c.Start())
	kill := func() { time.AfterFunc(wait, func() { _ = c.Process.Kill() }) }
	if after == 0 {
		kill()
	}
	for r := bufio.NewReader(out); ; {
		line, err := r.ReadString('\n')
		if err != nil {
			break // ignore a truncated line
		}
		if lines = append(lines, strings.TrimSuffix(line, "\n")); len(lines) == after {
			kill()
		}
	}
	_ = c.Wait()
	if status, ok := c.ProcessState.Sys().(syscall.WaitStatus); !ok || status.Signal() != syscall.SIGKILL || stderr.Len() > 0 {
		t.Fatalf("the writer ended with %v:\n%s", c.ProcessState, stderr.String())
	}
	return lines
}

// checkReplay rebuilds the state from a copy of the log and compares its hash.
func checkReplay(t *testing.T, data, hash string, index uint64) {
	t.Helper()
	copied := t.TempDir()
	assert.NoError(t, os.CopyFS(copied, os.DirFS(data)))
	files, err := filepath.Glob(filepath.Join(copied, "cluster", "state.db*"))
	if err != nil || len(files) == 0 {
		t.Fatal("no state in the copy", err)
	}
	for _, f := range files {
		assert.NoError(t, os.Remove(f))
	}
	n := openNode(t, copied, keepWhole)
	awaitReady(t, n)
	defer closeNode(t, n)
	var again uint64
	got, again, err := n.Hash(t.Context())
	if err != nil || got != hash || again != index {
		t.Fatalf("the state's hash is %s at %d, replayed %s at %d (%v)", hash, index, got, again, err)
	}
}

// TestReadBeforeReady checks that a killed node's state may be stale but is never corrupt.
func TestReadBeforeReady(t *testing.T) {
	data := t.TempDir()
	runAndKill(t, data, 50, 0, roundVariable+"=1", wholeVariable+"=1")
	n := openNode(t, data, keepWhole)
	if err := n.Read(t.Context(), func(q state.Querier) error {
		var rows int
		return q.QueryRowContext(t.Context(), `SELECT count(*) FROM sqlite_schema`).Scan(&rows)
	}); err != nil {
		t.Error(err)
	}
	awaitReady(t, n)
	if n.Index() == 0 {
		t.Error("nothing was applied")
	}
}
