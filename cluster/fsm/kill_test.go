package fsm

import (
	"bufio"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

const (
	// childPath is the environment variable that names the database a child process writes to until
	// it is killed.
	childPath = "FSM_TEST_CHILD"
	childSeed = 11
)

// child applies the random log and prints the applied index after each batch.
func child(path string) int {
	t := &panicTB{}
	m, err := Open(path, zooRegistry(), Options{})
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	fmt.Println(m.Applied())
	r := rand.New(rand.NewPCG(m.Applied(), 1))
	for {
		var logs []*raft.Log
		for range 1 + r.IntN(20) {
			logs = append(logs, logEntry(t, m.reg, childSeed, m.Applied()+uint64(len(logs))+1))
		}
		m.ApplyBatch(logs)
		if r.IntN(20) == 0 {
			_, err = m.Snapshot()
		}
		if err == nil {
			err = m.Err()
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		fmt.Println(m.Applied())
	}
}

// panicTB is a testing.TB for use outside a test.
type panicTB struct{ testing.TB }

func (*panicTB) Helper()           {}
func (*panicTB) Fatal(args ...any) { panic(fmt.Sprint(args...)) }

// TestKilled kills a writing process at random moments, and compares its state with a reference.
func TestKilled(t *testing.T) {
	rounds := testenv.Scale(5, 1000)
	path := filepath.Join(t.TempDir(), "state.db")
	reference := openAt(t, filepath.Join(t.TempDir(), "state.db"))
	r := rand.New(rand.NewPCG(testenv.Seed(t, 5), 6))
	var reported uint64
	for round := range rounds {
		reported = max(reported, runAndKill(t, path, r.IntN(20), r.Float64()))
		if round%2 == 0 {
			continue // let the next child recover from the kill
		}
		m, err := Open(path, zooRegistry(), Options{})
		if err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		if m.Applied() < reported {
			t.Errorf("round %d: %d was applied, %d is left", round, reported, m.Applied())
		}
		for reference.Applied() < m.Applied() {
			reference.Apply(logEntry(t, reference.reg, childSeed, reference.Applied()+1))
		}
		if hashOf(t, m) != hashOf(t, reference) {
			t.Fatalf("round %d: the state differs at index %d", round, m.Applied())
		}
		assert.NoError(t, m.Close())
	}
	t.Logf("%d entries in %d rounds", reference.Applied(), rounds)
	if reference.Applied() < uint64(20*rounds) {
		t.Errorf("only %d entries were applied in %d rounds: the child is killed too early", reference.Applied(), rounds)
	}
}

// runAndKill kills a child partway through a batch, after the given number of batches. It returns
// the last reported index.
func runAndKill(t *testing.T, path string, batches int, next float64) (reported uint64) {
	t.Helper()
	cmd := exec.CommandContext(context.Background(), os.Args[0])
	cmd.Env = append(os.Environ(), childPath+"="+path)
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	assert.NoError(t, err)
	assert.NoError(t, cmd.Start())
	last, took := time.Now(), time.Millisecond
	for lines := bufio.NewScanner(out); lines.Scan(); batches-- {
		if _, err := fmt.Sscan(lines.Text(), &reported); err != nil {
			break // killed in mid-line: that batch was applied, but not reported
		}
		if batches > 0 {
			last, took = time.Now(), time.Since(last)
		}
		if batches == 0 {
			kill := time.AfterFunc(time.Duration(next*float64(took)), func() { _ = cmd.Process.Kill() })
			defer kill.Stop()
		}
	}
	if err := cmd.Wait(); cmd.ProcessState.ExitCode() != -1 {
		t.Fatalf("the child exited before it was killed: %v", err)
	}
	return reported
}
