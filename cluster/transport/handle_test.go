package transport

import (
	"context"
	"errors"
	"sync"
	"testing"

	"shoal/internal/testkit/assert"
)

// A starting node registers services while its peers already open streams to it.
func TestHandleWhileRunning(t *testing.T) {
	all := mesh(t, func(*node) {}, "a", "b")
	if err := ask(t, all[0], "b", "early"); !errors.Is(err, ErrService) {
		t.Fatalf("before Handle: got %v, want ErrService", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	echo(all[1])
	wg.Go(func() {
		for ctx.Err() == nil {
			echo(all[1])
		}
	})
	for range 20 {
		assert.NoError(t, ask(t, all[0], "b", "late"))
	}
}
