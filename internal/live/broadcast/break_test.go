package broadcast

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

func allowBreaks(f *fixture, d time.Duration) *atomic.Int64 {
	absence := new(atomic.Int64)
	absence.Store(int64(d))
	f.lives.BreakTimeout = func(context.Context, media.LiveID) (time.Duration, error) {
		if absence.Load() < 0 {
			return 0, errors.New("state unavailable")
		}
		return time.Duration(absence.Load()), nil
	}
	return absence
}

func TestBreak(t *testing.T) {
	const quarter = 15 * time.Minute
	for _, tc := range []struct {
		name      string
		departure DisconnectReason
		limit     time.Duration // of the broadcast
		changeTo  time.Duration // the setting after two minutes
		want      time.Duration // until the end
	}{
		{"clean stop", CleanStop, 0, quarter, quarter},
		{"lost connection", Lost, 0, quarter, quarter},
		{"extended", CleanStop, 0, time.Hour, time.Hour},
		{"shortened", CleanStop, 0, 3 * time.Minute, 3 * time.Minute},
		{"duration limit", CleanStop, 10 * time.Minute, quarter, 10 * time.Minute},
		{"unreadable setting", CleanStop, time.Hour, -1, time.Hour},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				defer f.close()
				f.reg.live.Limits.Duration = tc.limit
				absence := allowBreaks(f, quarter)
				f.publish().Close(tc.departure)
				time.Sleep(2 * time.Minute)
				absence.Store(int64(tc.changeTo))
				time.Sleep(tc.want - 2*time.Minute - time.Second)
				f.want(Interrupted, false)
				time.Sleep(time.Second)
				f.want(Ended, true)
			})
		})
	}
}

func TestNoFillersUntilAllNodesAreUpgraded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		defer f.close()
		for _, upgraded := range []bool{false, true} {
			f.lives.SupportsFillers = func() bool { return upgraded }
			f.publish().Close(Lost)
			synctest.Wait()
			stream, _ := f.hub.Stream(id)
			if got := stream.Info().Init.CountsFillers; got != upgraded {
				t.Errorf("upgraded is %v, and CountsFillers %v", upgraded, got)
			}
		}
	})
}

func TestOneBroadcastAcrossBreaksAndRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		allowBreaks(f, 15*time.Minute)
		for range 3 {
			f.publish().Close(CleanStop)
			time.Sleep(10 * time.Minute)
		}
		f.close()

		f = openFixture(t, f.reg)
		defer f.close()
		allowBreaks(f, 15*time.Minute)
		assert.NoError(t, f.lives.Recover(t.Context()))
		time.Sleep(10 * time.Minute)
		f.publish().Close(CleanStop)
		synctest.Wait()
		if f.reg.ends() != 0 {
			t.Fatal("the broadcast ended during a break")
		}
		if err := f.lives.End(t.Context(), id); err != nil || f.reg.ends() != 1 {
			t.Errorf("End: %v, with %d ended broadcasts", err, f.reg.ends())
		}
	})
}

func TestNoBreakWithoutMedia(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		defer f.close()
		allowBreaks(f, time.Hour)
		s, err := f.lives.Publish(t.Context(), Request{Key: "secret"})
		assert.NoError(t, err)
		s.Close(CleanStop)
		f.want(Ended, true)
	})
}

// Otherwise an encoder that reconnects by itself would be on the air again, without the break.
func TestPauseBeforeFirstMedia(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		defer f.close()
		var paused atomic.Value
		paused.Store("")
		f.lives.PausedBroadcast = func(context.Context, media.LiveID) string { return paused.Load().(string) }
		s, err := f.lives.Publish(t.Context(), Request{Key: "secret"})
		assert.NoError(t, err)
		status, _ := f.lives.Get(id)
		paused.Store(status.Session)
		s.Close(CleanStop)
		time.Sleep(time.Minute)
		f.want(Interrupted, false)

		paused.Store("")
		time.Sleep(absencePollInterval)
		synctest.Wait()
		if f.reg.ends() != 0 {
			t.Error("the broadcast ended before its encoder could return")
		}
		time.Sleep(resumeTimeout)
		f.want(Ended, true)
	})
}
