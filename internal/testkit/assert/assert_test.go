package assert_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/testkit/assert"
)

// recorder collects a test's messages.
type recorder struct {
	testing.TB
	messages []string
}

func (r *recorder) Logf(format string, args ...any) {
	r.messages = append(r.messages, fmt.Sprintf(format, args...))
}

func (r *recorder) Fatal(args ...any) { r.Fatalf("%s", fmt.Sprint(args...)) }

func (r *recorder) Fatalf(format string, args ...any) {
	r.Logf("fatal: "+format, args...)
	runtime.Goexit()
}

// failTimes returns a function whose first n calls fail.
func failTimes(n int) func() error {
	calls := 0
	return func() error {
		calls++
		if calls > n {
			return nil
		}
		return fmt.Errorf("error %d", calls)
	}
}

func TestMessagesAndTime(t *testing.T) {
	eventually := assert.Poller{Timeout: time.Second, Interval: 300 * time.Millisecond}
	for _, tt := range []struct {
		name     string
		run      func(testing.TB)
		wantTime time.Duration
		want     []string
	}{
		{name: "no error", run: func(tb testing.TB) { assert.NoError(tb, nil) }},
		{
			name: "error",
			run:  func(tb testing.TB) { assert.NoError(tb, errors.New("disk full")) },
			want: []string{"fatal: disk full"},
		},
		{
			name:     "never true",
			run:      func(tb testing.TB) { eventually.True(tb, "ready", func() bool { return false }) },
			wantTime: time.Second,
			want:     []string{"fatal: timed out after 1s: ready"},
		},
		{
			name:     "third check",
			run:      func(tb testing.TB) { eventually.NoError(tb, "ready", failTimes(2)) },
			wantTime: 600 * time.Millisecond,
		},
		{
			name:     "check at the timeout",
			run:      func(tb testing.TB) { eventually.NoError(tb, "ready", failTimes(4)) },
			wantTime: time.Second,
		},
		{
			name:     "last error",
			run:      func(tb testing.TB) { eventually.NoError(tb, "ready", failTimes(9)) },
			wantTime: time.Second,
			want:     []string{"fatal: timed out after 1s: ready: error 5"},
		},
		{
			name: "growing pause until the context ends",
			run: func(tb testing.TB) {
				ctx, cancel := context.WithTimeout(tb.Context(), 60*time.Millisecond)
				defer cancel()
				assert.NoError(tb, assert.Await(ctx, "ready", failTimes(9)))
			},
			wantTime: 60 * time.Millisecond,
			want:     []string{"fatal: wait until ready: context deadline exceeded\nerror 3"},
		},
		{
			name: "last attempt",
			run:  func(tb testing.TB) { assert.Retry(tb, 2, "play", failTimes(1)) },
			want: []string{`retrying step "play": error 1`},
		},
		{
			name: "too many attempts",
			run:  func(tb testing.TB) { assert.Retry(tb, 2, "play", failTimes(2)) },
			want: []string{`retrying step "play": error 1`, "fatal: play: all 2 attempts failed, the last with: error 2"},
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := &recorder{TB: t}
				began := time.Now()
				done := make(chan struct{})
				go func() {
					defer close(done)
					tt.run(r)
				}()
				<-done
				if took := time.Since(began); took != tt.wantTime {
					t.Errorf("took %v, want %v", took, tt.wantTime)
				}
				if !slices.Equal(r.messages, tt.want) {
					t.Errorf("messages = %q, want %q", r.messages, tt.want)
				}
			})
		})
	}
}
