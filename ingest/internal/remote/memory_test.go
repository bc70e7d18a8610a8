package remote

import (
	"context"
	"net/http"
	"path"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/sys/budget"
)

// Each pull of these segments reserves between 2.5 and 3.75 MiB, so the pool has room for two.
func TestMemoryBudget(t *testing.T) {
	padding := append([]byte("ID3\x04\x00\x00\x00\x20\x00\x00"), make([]byte, 512<<10)...)
	pool := budget.NewPool(9 << 20)
	for range 2 { // the second round needs the memory of the first
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			defer cancel()
			var wg sync.WaitGroup
			var recorders [4]recorder
			var errs [4]error
			for i := range recorders {
				s := newSource(t, "/list", func(w http.ResponseWriter, r *http.Request) {
					if path.Ext(r.URL.Path) != "" {
						_, _ = w.Write(padding)
					}
					liveOrigin{newest: newestSegment(start)}.ServeHTTP(w, r)
				})
				s.client.memory.pool = pool
				wg.Go(func() { errs[i] = s.Run(ctx, &recorders[i]) })
				time.Sleep(4 * time.Second)
			}
			wg.Wait()
			recorders[0].check(t, 0, 0)
			recorders[1].check(t, 0, 0)
			if errs[2] != errMemory || errs[3] != errMemory {
				t.Errorf("got %v, want errMemory for the last two", errs)
			}
		})
	}
}
