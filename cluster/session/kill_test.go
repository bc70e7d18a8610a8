package session

import (
	"bufio"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"os/exec"
	"testing"
	"time"

	"shoal/cluster"
	"shoal/cluster/state"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// ownerVariable names a data directory, and makes the test binary run a node that owns a stream.
const ownerVariable = "SHOAL_SESSION_OWNER"

// openNode opens a node with the claim commands registered.
func openNode(ctx context.Context, data string) (*cluster.Node, error) {
	reg := state.NewRegistry()
	Register(reg)
	n, err := cluster.Open(cluster.Config{Data: data}, reg, slog.New(slog.DiscardHandler), nil)
	if err != nil {
		return nil, err
	}
	return n, n.Ready(ctx)
}

// runOwner claims a stream and uses sequence numbers until it is killed. It prints each before
// using the next.
func runOwner(data string) error {
	ctx := context.Background()
	n, err := openNode(ctx, data)
	if err != nil {
		return err
	}
	s := standaloneStore(n)
	go func() { _ = s.Run(ctx, slog.New(slog.DiscardHandler)) }()
	e, at, err := s.Claim(ctx, live)
	if err != nil {
		return err
	}
	for {
		fmt.Println(e.N, at.Segment)
		at.Segment++
		s.Reached(live, at)
		// Segments take two seconds each, so that numbers do not run out while more are reserved.
		for s.left() < reservationMargin/2 {
			time.Sleep(100 * time.Microsecond)
		}
	}
}

// left returns how many reserved numbers are unused.
func (s *Store) left() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.held[live].reservedBelow - s.held[live].position.Segment
}

// TestKilledOwnerNeverReusesNumbers repeatedly kills a node that owns a stream.
func TestKilledOwnerNeverReusesNumbers(t *testing.T) {
	rounds := testenv.Scale(8, 300)
	r := rand.New(rand.NewPCG(testenv.Seed(t, 8), 9))
	data := t.TempDir()
	var epoch, segment, used uint64
	for range rounds {
		c := exec.Command(os.Args[0], "-test.run=^$")
		c.Env = append(os.Environ(), ownerVariable+"="+data)
		c.Stderr = os.Stderr
		c.SysProcAttr = testenv.KillWithParent()
		out, err := c.StdoutPipe()
		assert.NoError(t, err)
		assert.NoError(t, c.Start())
		first := true
		for lines := bufio.NewScanner(out); lines.Scan(); {
			var e, s uint64
			if n, _ := fmt.Sscan(lines.Text(), &e, &s); n != 2 {
				break // truncated line
			}
			if first {
				first = false
				if e <= epoch {
					t.Errorf("epoch %d after %d", e, epoch)
				}
				time.AfterFunc(time.Duration(r.Int64N(int64(60*time.Millisecond))), func() { _ = c.Process.Kill() })
			}
			if s <= segment {
				t.Fatalf("number %d of epoch %d after %d of epoch %d", s, e, segment, epoch)
			}
			epoch, segment, used = e, s, used+1
		}
		_ = c.Wait()
		if first {
			t.Fatal("the owner used no number")
		}
	}
	n, err := openNode(t.Context(), data)
	assert.NoError(t, err)
	defer n.Close()
	e, at, err := standaloneStore(n).Claim(t.Context(), live)
	if err != nil || e != (media.Epoch{N: epoch + 1}) || at.Segment <= segment {
		t.Errorf("continued with epoch %v at %d (%v), after %d at %d", e, at.Segment, err, epoch, segment)
	}
	t.Logf("%d numbers up to %d in %d epochs", used, segment, epoch)
}
