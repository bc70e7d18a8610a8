package broadcast

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/testkit/assert"
)

func TestEndKeepsWhatHasArrived(t *testing.T) {
	const frame, always = 40 * time.Millisecond, 1 << 30
	for _, tc := range []struct {
		name     string
		stall    time.Duration // before the source's goroutine runs again
		backlog  int           // frames that it then reads ten times faster than real time
		held     int           // frames that it passes on once it is disconnected
		deadline time.Duration // for the end
	}{
		{name: "real time", deadline: 200 * time.Millisecond},
		{name: "backlog", backlog: 100, deadline: 700 * time.Millisecond},
		{name: "stalled reader", stall: 400 * time.Millisecond, backlog: 50, deadline: time.Second},
		{name: "latency buffer", held: 50, deadline: 200 * time.Millisecond},
		{name: "silent source", stall: time.Hour, held: 5, deadline: 500 * time.Millisecond},
		{name: "never slows down", backlog: always, deadline: 2200 * time.Millisecond},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				defer f.close()
				s, err := f.lives.Publish(t.Context(), Request{Key: "secret"})
				assert.NoError(t, err)
				assert.NoError(t, s.Begin(media.Begin{Tracks: []media.Track{{ID: 1, Timescale: 25, Codec: &codec.H264{}}}}))
				send := func() {
					if err := s.Unit(media.Unit{Track: 1, Duration: 1, Payload: []byte("x")}); err != nil {
						t.Error(err)
					}
				}
				isConnectedAfter := func(d time.Duration) bool {
					select {
					case <-time.After(d):
						return true
					case <-s.Done():
						return false
					}
				}
				go func() {
					defer s.Close(Expelled)
					read := 0
					for delay := tc.stall; isConnectedAfter(delay); {
						send()
						delay = frame
						if read++; read < tc.backlog {
							delay /= 10
						}
					}
					if read < tc.backlog && tc.backlog != always {
						t.Errorf("disconnected after %d frames of the backlog, want %d", read, tc.backlog)
					}
					for range tc.held {
						send()
					}
				}()
				pressed := time.Now()
				if err := f.lives.End(t.Context(), id); err != nil || time.Since(pressed) > tc.deadline {
					t.Errorf("End returned %v after %v, want at most %v", err, time.Since(pressed), tc.deadline)
				}
			})
		})
	}
}

func TestOnlyEndKeepsHeldMedia(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		defer f.close()
		s := f.publish()
		defer s.Close(Expelled)
		err := errors.Join(f.lives.Expel(t.Context(), id), s.Unit(media.Unit{Payload: []byte("x")}))
		if !errors.Is(err, ErrExpelled) {
			t.Errorf("an encoder with a revoked key got %v, want ErrExpelled", err)
		}
	})
}
