//go:build linux

package acceptance

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// stopTimeout bounds the shutdown of a busy node, which disconnects encoders and viewers without
// waiting for them.
const stopTimeout = 5 * time.Second

// TestStopUnderLoad sends SIGTERM while encoders publish and requests are held, and restarts the
// node. It must stop in time, leave the streams interrupted rather than ended, and continue with
// higher sequence numbers.
func TestStopUnderLoad(t *testing.T) {
	parallel(t, 10*time.Second)
	live := "stage"
	names := []string{live, "second", "third", "fourth"}
	clip(t, "25")
	n := node.Start(t, node.Options{Lives: names})
	gone := publishAll(t, n, names)
	s := &liveFixture{t, n, live}
	s.awaitState(node.OnAir)
	for _, name := range names {
		if _, err := n.AwaitFile(waitContext(t), name, "main.m3u8"); err != nil {
			t.Fatalf("%v\n%s", err, n.Log())
		}
	}
	before := s.awaitSegments(1)
	var held sync.WaitGroup
	for range 20 {
		held.Go(func() { holdPlaylistRequest(t.Context(), n, live, before.next+1) })
	}
	s.awaitMetric(20, "shoal_hls_held_requests")

	testenv.Within(t, "shutdown", n.Stop(), stopTimeout)
	held.Wait()
	for range names {
		select {
		case <-gone:
		case <-time.After(waitTimeout):
			t.Fatal("an encoder still sends to a node that has stopped")
		}
	}

	for _, end := range []func(*node.Node){func(n *node.Node) { n.Kill() }, func(n *node.Node) { n.Stop() }} {
		n = node.Start(t, node.Options{Lives: names, Data: n.Data})
		s = &liveFixture{t, n, live}
		gone = publishAll(t, n, []string{live})
		after := s.awaitSegments(before.next)
		if after.first < before.next {
			t.Errorf("sequence numbers decreased after the restart:\n%s\nbefore:\n%s", after.text, before.text)
		}
		before = after
		end(n)
		<-gone
	}
}

// publishAll publishes to the streams until the test ends. The channel reports lost connections.
func publishAll(t *testing.T, n *node.Node, names []string) (gone <-chan struct{}) {
	over := make(chan struct{}, len(names))
	ctx, cancel := context.WithCancel(t.Context())
	var all sync.WaitGroup
	for _, name := range names {
		all.Go(func() {
			p := &encoder.Publisher{URL: n.PublishURL(name), Source: clip(t, "25").Loop()}
			if err := p.Run(ctx); err == nil && ctx.Err() == nil {
				t.Errorf("the encoder of %s exited early", name)
			}
			over <- struct{}{}
		})
	}
	t.Cleanup(func() {
		cancel()
		all.Wait()
	})
	return over
}

// holdPlaylistRequest keeps a blocking playlist request open, for one segment after another, until the node stops.
func holdPlaylistRequest(ctx context.Context, n *node.Node, live string, segment uint64) {
	for ; ; segment++ {
		status, _, err := n.Get(ctx, n.HLS(live, fmt.Sprintf("main.m3u8?_HLS_msn=%d&_HLS_part=0", segment)))
		if err != nil || status != http.StatusOK {
			return
		}
	}
}
