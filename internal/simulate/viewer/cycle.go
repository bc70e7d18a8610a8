package viewer

import (
	"context"
	"fmt"
	"path"
	"time"

	"shoal/internal/simulate/viewer/wire"
	"shoal/internal/sys/retry"
)

// FetchLoop imitates a viewer by fetching one element of turns (the names of a playlist and its
// media) per interval after start, looping until ctx ends. A client that falls behind continues
// without waiting. Names are relative to the server's root.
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
