package library

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/catalog"
)

// slowCatalog takes three seconds to find any video.
type slowCatalog struct{ index, queries atomic.Uint64 }

func (c *slowCatalog) Index() uint64 { return c.index.Load() }

func (c *slowCatalog) Video(ctx context.Context, uuid string) (catalog.Video, error) {
	c.queries.Add(1)
	time.Sleep(3 * time.Second)
	return catalog.Video{UUID: uuid, Privacy: catalog.Public}, ctx.Err()
}

func (*slowCatalog) Cutoff(context.Context, string) (catalog.Cutoff, error) {
	return catalog.Cutoff{}, nil
}

func TestConcurrentLookupsShareAQuery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c slowCatalog
		l := New(&c, nil, slog.New(slog.DiscardHandler))
		var viewers sync.WaitGroup
		for range 2 {
			c.index.Add(1)
			for range 100 {
				viewers.Go(func() {
					if got := l.Admit("stream", ""); got != Open {
						t.Errorf("got %v, want Open", got)
					}
				})
			}
			synctest.Wait()
		}
		viewers.Wait()
		if got := c.queries.Load(); got != 2 {
			t.Errorf("%d queries, want one for each of the two states", got)
		}
	})
}
