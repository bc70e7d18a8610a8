package viewer

import (
	"context"
	"fmt"
	"path"
	"time"

	"shoal/internal/simulate/viewer/wire"
	"shoal/internal/sys/retry"
)

// FetchLoop imitates a viewer until ctx ends. Each element of turns lists the files to fetch
// together: a playlist and its media, relative to the server's root. FetchLoop takes one turn per
// interval, beginning one interval after start, and repeats the turns in a cycle. If it falls
// behind that schedule, it takes the next turn without waiting.
func (c *Counters) FetchLoop(ctx context.Context, client *wire.Client, turns [][]string, start time.Time, interval time.Duration) {
	for n := 0; ; n++ {
		if retry.Sleep(ctx, time.Until(start.Add(time.Duration(n+1)*interval))) != nil {
			return
		}
		for _, name := range turns[n%len(turns)] {
			if ctx.Err() != nil {
				return
			}
			sent := time.Now()
			res, err := client.Get("/"+name, requestTimeout, nil)
			if err == nil && res.Status != 200 {
				err = fmt.Errorf("fetch a file: %w: %d", errStatus, res.Status)
			}
			if err != nil {
				if ctx.Err() == nil {
					c.recordError(err)
				}
				continue
			}
			c.recordRequest(res.Bytes, path.Ext(name) == ".m3u8", time.Since(sent))
		}
	}
}
