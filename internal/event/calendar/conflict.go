package calendar

import (
	"errors"

	"shoal/internal/api"
	"shoal/internal/catalog/streamconfig"
)

// maxAttempts limits how often a change is tried. The attempts need no delay, because a node that
// reports a conflict has already applied the other change.
const maxAttempts = 10

func shouldRetry(err error, attempt int) bool {
	return errors.Is(err, streamconfig.ErrConflict) && attempt < maxAttempts
}

// withRetries runs a handler again if the calendar has changed between its read and its write.
func withRetries[In, Out any](change func(*api.Call, *api.None, *In) (Out, error)) func(*api.Call, *api.None, *In) (Out, error) {
	return func(c *api.Call, query *api.None, in *In) (Out, error) {
		for attempt := 1; ; attempt++ {
			reply, err := change(c, query, in)
			if !shouldRetry(err, attempt) {
				return reply, err
			}
		}
	}
}
