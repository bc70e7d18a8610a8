package peer

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/testkit/assert"
)

// heldBarrier lets a node catch up once it is closed.
type heldBarrier chan struct{}

func (b heldBarrier) CatchUp(ctx context.Context, _ string) error {
	select {
	case <-b:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func TestMediaWaitsUntilNodeHasCaughtUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		defer w.close()
		a, b := w.node("a", ""), w.node("b", "")
		barrier := make(heldBarrier)
		b.Barrier = barrier
		w.own("a")
		a.begin(t, one).frames(10)

		result := make(chan error, 1)
		go func() {
			_, err := b.Follow(t.Context(), id)
			result <- err
		}()
		time.Sleep(500 * time.Millisecond)
		if _, ok := b.Hub.Stream(id); ok {
			t.Error("the node has media before it has caught up")
		}
		close(barrier)
		assert.NoError(t, <-result)
	})
}
