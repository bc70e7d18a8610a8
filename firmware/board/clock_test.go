package board

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/firmware/helper"
	"shoal/internal/testkit/assert"
)

// testClock is a Clock that records its commands instead of running them.
type testClock struct {
	*Clock
	commands []string
	runError error
}

func newTestClock(t *testing.T, synchronized bool) *testClock {
	c := &testClock{}
	c.Clock = &Clock{
		File: filepath.Join(t.TempDir(), "clock"), Log: slog.New(slog.DiscardHandler),
		Synchronized: func() *bool { return &synchronized },
		Run: func(_ context.Context, name string, args ...string) ([]byte, error) {
			c.commands = append(c.commands, name+" "+strings.Join(args, " "))
			return nil, c.runError
		},
	}
	return c
}

func (c *testClock) wantSaved(t *testing.T, want time.Time) {
	t.Helper()
	if got, err := c.saved(); err != nil || !got.Equal(want) {
		t.Errorf("saved time is %v (error %v), want %v", got, err, want)
	}
}

func TestSetClock(t *testing.T) {
	valid := time.Unix(1_800_000_000, 0)
	for name, tc := range map[string]struct {
		to           time.Time
		synchronized bool
		code         string
	}{
		"1970":         {time.Unix(0, 0), false, helper.CodeInvalid},
		"far future":   {valid.AddDate(100, 0, 0), false, helper.CodeInvalid},
		"synchronized": {valid, true, CodeSynchronized},
	} {
		c := newTestClock(t, tc.synchronized)
		err := c.Set(t.Context(), tc.to)
		if e, ok := errors.AsType[*helper.Error](err); !ok || e.Code != tc.code || c.commands != nil {
			t.Errorf("%s: got %v after running %q, want code %s", name, err, c.commands, tc.code)
		}
		c.wantSaved(t, time.Time{})
	}

	c := newTestClock(t, false)
	c.runError = errors.New("not permitted")
	if err := c.Set(t.Context(), valid); !errors.Is(err, c.runError) {
		t.Errorf("got %v, want the error of the command", err)
	}
	c.wantSaved(t, time.Time{})
}

// The clock of a synctest bubble starts in 2000, like that of a board that has just been powered on.
func TestRestoreClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestClock(t, false)
		restore := func(want ...string) {
			t.Helper()
			c.commands = nil
			if err := c.Restore(t.Context()); err != nil || !slices.Equal(c.commands, want) {
				t.Errorf("ran %q (error %v), want %q", c.commands, err, want)
			}
		}
		restore() // first boot
		// The second time corrects the first, and must replace it although it is earlier.
		for _, seconds := range []int64{1_900_000_000, 1_800_000_000} {
			assert.NoError(t, c.Set(t.Context(), time.Unix(seconds, 0)))
		}
		restore("date --utc --set=@1800000000.000000000")
		time.Sleep(time.Until(time.Unix(1_800_000_001, 0)))
		restore() // a real-time clock is ahead of the saved time
	})
}

func TestKeepClock(t *testing.T) {
	keep := func(t *testing.T, c *testClock) (stop func()) {
		ctx, cancel := context.WithCancel(t.Context())
		go func() { _ = c.Keep(ctx) }()
		return func() { cancel(); synctest.Wait() }
	}
	sleep := func(d time.Duration) { time.Sleep(d); synctest.Wait() }

	synctest.Test(t, func(t *testing.T) {
		c := newTestClock(t, false)
		stop := keep(t, c)
		sleep(time.Minute)
		first := time.Now()
		sleep(59 * time.Minute)
		c.wantSaved(t, first)
		sleep(time.Minute)
		c.wantSaved(t, time.Now())
		sleep(10 * time.Second)
		stop()
		c.wantSaved(t, time.Now())
	})
	// Only a time server can show that the saved time is in the future.
	for _, synchronized := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := newTestClock(t, synchronized)
			want := time.Now().AddDate(1, 0, 0)
			assert.NoError(t, c.save(want))
			stop := keep(t, c)
			sleep(time.Minute)
			stop()
			if synchronized {
				want = time.Now()
			}
			c.wantSaved(t, want)
		})
	}
}
