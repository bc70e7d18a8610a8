package assert

import "testing"

// Retry calls step until it returns nil, and ends the test if all attempts fail. Use it only for a
// step that a correct program can fail on a busy machine.
func Retry(tb testing.TB, attempts int, what string, step func() error) {
	tb.Helper()
	for attempt := 1; ; attempt++ {
		err := step()
		if err == nil {
			return
		}
		if attempt >= attempts {
			tb.Fatalf("%s: all %d attempts failed, the last with: %v", what, attempts, err)
		}
		LogRetry(tb, what, err)
	}
}

// LogRetry reports that a test repeats a step, for a caller that limits its attempts itself.
// The summary of internal/tools/testrun counts these messages.
func LogRetry(tb testing.TB, what string, cause any) {
	tb.Helper()
	tb.Logf("retrying step %q: %v", what, cause)
}
