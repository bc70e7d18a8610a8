package edge

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"shoal/internal/network/fetch"
	"shoal/relay"
)

// fetchResuming sends r, and repeats it with the resume parameter if a Shoal origin refuses a
// playlist because it is full (see relay.Capacity). That bypasses the viewer limit, which is
// justified: a cache takes load off the origin, and its own viewers depend on it.
func fetchResuming(ctx context.Context, client Client, r fetch.Request) (*fetch.Response, error) {
	resp, err := client.Do(ctx, r)
	refusal, _ := errors.AsType[*fetch.StatusError](err)
	// A full Shoal origin is recognized by the status and the Retry-After of relay.ErrFull.
	isFull := refusal != nil && refusal.Status == http.StatusServiceUnavailable && refusal.RetryAfter == relay.ErrFull.RetryAfter
	if !isFull || !strings.HasSuffix(r.URL, ".m3u8") {
		return resp, err
	}
	r.URL += "?resume=1"
	return client.Do(ctx, r)
}
