package keyed

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestLimiter(t *testing.T) {
	l, now := NewLimiter[int](10, time.Second, 100), time.Unix(1e9, 0)
	for i := range 10 {
		if l.Delay(1, now) != 0 || !l.Allow(1, now) {
			t.Errorf("event %d of the burst was refused", i)
		}
	}
	early := now.Add(750 * time.Millisecond)
	if l.Allow(1, early) || l.Delay(1, early) != 250*time.Millisecond {
		t.Errorf("after the burst: got a delay of %v, want a refusal and 250ms", l.Delay(1, early))
	}
	if now = now.Add(time.Second); !l.Allow(2, now) || !l.Allow(1, now) || l.Allow(1, now) {
		t.Error("another key must be allowed, and the first key once after one interval")
	}
	for key := range 1000 {
		l.Allow(key+2, now)
	}
	if len(l.buckets) != 100 || l.Allow(1, now) {
		t.Errorf("after a flood of keys: %d buckets; want 100, including the exhausted one", len(l.buckets))
	}
}

func TestSemaphore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := Semaphore[string]{Slots: 1, MaxWaiting: 2}
		acquire := func(ctx context.Context, key string, want error) {
			release, err := s.Acquire(ctx, key)
			if !errors.Is(err, want) {
				t.Errorf("Acquire(%q): got %v, want %v", key, err, want)
			}
			if err == nil {
				release()
			}
		}
		release, _ := s.Acquire(t.Context(), "a")
		impatient, cancel := context.WithCancel(t.Context())
		go acquire(impatient, "a", context.Canceled)
		go acquire(t.Context(), "a", nil)
		synctest.Wait()
		acquire(t.Context(), "a", ErrQueueFull)
		acquire(t.Context(), "b", nil)
		cancel()
		synctest.Wait()
		release()
		synctest.Wait()
		if s.Len() != 0 {
			t.Errorf("%d queues are left", s.Len())
		}
	})
}
