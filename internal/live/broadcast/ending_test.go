package broadcast

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

func TestReconnectContinuesBroadcast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		s := f.publish()
		first, _ := f.lives.Get(id)
		if !first.Recording.On || first.Recording.Bytes != 7 {
			t.Errorf("recording: %+v", first.Recording)
		}
		s.Close(Lost)
		time.Sleep(30 * time.Second)
		s = f.publish()
		if again, _ := f.lives.Get(id); again.Session != first.Session || !again.Started.Equal(first.Started) {
			t.Error("reconnecting started a new broadcast")
		}
		s.Close(CleanStop)
		f.want(Ended, true)
		if len(f.recorder.began) != 1 || f.recorder.finished != 1 || len(f.reg.ended) != 1 {
			t.Errorf("recordings %v, finished %d, ends %d", f.recorder.began, f.recorder.finished, len(f.reg.ended))
		}
		if o := f.reg.ended[0]; o.Recorded == nil || o.Recorded.Duration != time.Minute || o.Error != "" || o.Epoch.N != 2 {
			t.Errorf("outcome: %+v", o)
		}
		s = f.publish()
		if next, _ := f.lives.Get(id); next.Session == first.Session {
			t.Error("a new broadcast reused the old ID")
		}
		if from := f.recorder.began[1]; from != 3 {
			t.Errorf("the second recording begins at %d, want 3", from)
		}
		stream, _ := f.hub.Stream(id)
		if w := stream.Window(media.Main); w.First().Number != 3 || w.Segment(0) != nil || w.Segment(1) != nil {
			t.Error("the second broadcast still has segments of the first")
		}
		s.Close(Lost)
		f.close()
	})
}

func TestBroadcastSurvivesRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		s := f.publish()
		before, _ := f.lives.Get(id)
		f.close()
		s.Close(Lost)
		if f.recorder.finished != 1 || len(f.reg.ended) != 0 {
			t.Errorf("the stop finished %d recordings and ended %d broadcasts", f.recorder.finished, len(f.reg.ended))
		}

		f = openFixture(t, f.reg)
		assert.NoError(t, f.lives.Recover(t.Context()))
		f.want(Interrupted, false)
		time.Sleep(50 * time.Second)
		s = f.publish()
		if after, _ := f.lives.Get(id); after.Session != before.Session {
			t.Error("reconnecting started a new broadcast")
		}
		s.Close(CleanStop)
		f.want(Ended, true)
		f.close()
		if len(f.reg.ended) != 1 || f.recorder.recovered != 0 {
			t.Errorf("ends: %d, recovered: %d", len(f.reg.ended), f.recorder.recovered)
		}
	})
}

func TestAbandonedBroadcastEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.publish()
		f.close()
		f = openFixture(t, f.reg)
		assert.NoError(t, f.lives.Recover(t.Context()))
		time.Sleep(61 * time.Second)
		f.want(Ended, false)
		if len(f.reg.ended) != 1 || f.recorder.recovered != 1 {
			t.Errorf("ends: %d, recovered: %d", len(f.reg.ended), f.recorder.recovered)
		}
		f.close()
	})
}

func TestEndIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.reg.fail = 5
		f.publish().Close(CleanStop)
		time.Sleep(10 * time.Second)
		f.want(Ended, true)
		if len(f.reg.ended) != 1 {
			t.Errorf("ends: %d", len(f.reg.ended))
		}
		f.close()

		f = newFixture(t)
		f.reg.fail = 1 << 30
		f.publish().Close(CleanStop)
		time.Sleep(10 * time.Second)
		f.lives.cancelWork() // as Close does when its time is up
		f.close()
		if len(f.reg.open) != 1 {
			t.Error("the end is not left for the next start")
		}
	})
}

func TestOrganizerEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		if err := f.lives.End(t.Context(), id); !errors.Is(err, ErrNotRunning) {
			t.Errorf("before the start: %v", err)
		}
		s := f.publish()
		go func() {
			<-s.Done()
			s.Close(Lost)
		}()
		assert.NoError(t, f.lives.End(t.Context(), id))
		f.want(Ended, true)
		if len(f.reg.ended) != 1 {
			t.Errorf("ends: %d", len(f.reg.ended))
		}
		if err := f.lives.End(t.Context(), id); !errors.Is(err, ErrNotRunning) {
			t.Errorf("twice: %v", err)
		}
		f.close()
	})
}

func TestDurationLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.reg.live.Limits.Duration = time.Hour
		s := f.publish()
		s.Close(Lost)
		time.Sleep(59*time.Minute - 30*time.Second)
		s = f.publish() // the grace period is over: another broadcast
		time.Sleep(59 * time.Minute)
		f.want(Running, false)
		time.Sleep(2 * time.Minute)
		<-s.Done()
		s.Close(Lost)
		f.want(Ended, true)
		f.close()
	})
}

func TestBitRateLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.reg.live.Limits.BitRate = 8000 // 1,000 bytes/s
		s := f.publish()
		time.Sleep(bitRateWindow)
		feed := func(n int) error { return s.Unit(media.Unit{Payload: make([]byte, n)}) }
		for range 10 { // a burst of ten seconds' worth is fine
			assert.NoError(t, feed(1000))
		}
		if err := feed(1); !errors.Is(err, ErrBitRate) {
			t.Errorf("over the limit: %v", err)
		}
		time.Sleep(bitRateWindow)
		if err := feed(1000); err != nil {
			t.Errorf("afterwards: %v", err)
		}
		start := time.Now()
		time.Sleep(2 * bitRateWindow)
		for i := range 15 { // frames that arrived within the limit, but were held back
			arrival := start.Add(time.Duration(i+1) * time.Second)
			assert.NoError(t, s.Unit(media.Unit{Payload: make([]byte, 1000), Arrival: arrival}))
		}
		s.Close(CleanStop)
		f.close()
	})
}

// TestDiscontinuityLimit checks that pauses and reconnections are allowed, but a discontinuity at
// every frame is not.
func TestDiscontinuityLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		s := f.publish()
		for range 10 * 60 * 2 { // ten minutes
			time.Sleep(time.Second / 2)
			if err := s.Begin(media.Begin{}); err != nil {
				t.Fatalf("pause: %v", err)
			}
		}
		for range 10 * 60 {
			s.Close(Lost)
			time.Sleep(time.Second)
			s = f.publish()
			if err := s.Begin(media.Begin{Reason: "track"}); err != nil {
				t.Fatalf("reconnect: %v", err)
			}
		}
		time.Sleep(runsWindow)
		for i := range maxRuns + 1 {
			if err := s.Begin(media.Begin{}); errors.Is(err, ErrTooManyDiscontinuities) != (i == maxRuns) {
				t.Fatalf("run %d: %v", i, err)
			}
		}
		s.Close(Expelled)
		s = f.publish()
		if err := s.Begin(media.Begin{}); !errors.Is(err, ErrTooManyDiscontinuities) {
			t.Errorf("after reconnecting: %v", err)
		}
		time.Sleep(runsWindow)
		if err := s.Begin(media.Begin{}); err != nil {
			t.Errorf("a minute later: %v", err)
		}
		s.Close(CleanStop)
		f.close()
	})
}

func TestNewestWins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.reg.live.NewestWins = true
		old := f.publish()
		s := f.publish()
		<-old.Done()
		old.Close(Lost)
		f.want(Running, false)
		s.Close(CleanStop)
		f.close()
	})
}

func TestEndedStreamIsReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.publish().Close(CleanStop)
		time.Sleep(endedRetention - time.Second)
		f.want(Ended, true)
		f.publish().Close(CleanStop) // another broadcast keeps it
		time.Sleep(endedRetention - time.Second)
		f.want(Ended, true)
		time.Sleep(2 * time.Second)
		synctest.Wait()
		if _, ok := f.lives.Get(id); ok || len(f.hub.Streams()) != 0 {
			t.Error("the stream is still in memory")
		}
		f.publish().Close(CleanStop)
		f.close()
	})
}

func TestExpelledEncoderMayReconnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		s := f.publish()
		_ = f.lives.Expel(t.Context(), id)
		<-s.Done()
		s.Close(Lost)
		f.want(Interrupted, false)
		f.publish().Close(CleanStop)
		f.want(Ended, true)
		f.close()
	})
}

func TestStreamSurvivesRecorderFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.recorder.err = errors.New("no room")
		s := f.publish()
		f.want(Running, false)
		s.Close(CleanStop)
		f.want(Ended, true)
		f.close()
	})
}

func TestEndCompletesAfterCallerCancels(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.reg.fail = 3
		s := f.publish()
		go func() {
			<-s.Done()
			s.Close(Lost)
		}()
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := f.lives.End(ctx, id); !errors.Is(err, context.Canceled) {
			t.Errorf("End = %v, want context.Canceled", err)
		}
		time.Sleep(10 * time.Second)
		f.want(Ended, true)
		if len(f.reg.ended) != 1 {
			t.Errorf("ends: %d", len(f.reg.ended))
		}
		f.close()
	})
}

func TestBroadcastOfRefusedEncoderEnds(t *testing.T) {
	for name, tc := range map[string]struct {
		inject func(*fixture)
	}{
		"the claim failed":              {func(f *fixture) { f.claims.err = errors.New("no leader") }},
		"the outcome was not known":     {func(f *fixture) { f.reg.unknownOutcome = true }},
		"the key was revoked meanwhile": {func(f *fixture) { f.reg.keys = 1 }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				tc.inject(f)
				if _, err := f.lives.Publish(t.Context(), Request{Key: "secret"}); err == nil {
					t.Fatal("the encoder was accepted")
				}
				if len(f.reg.open) != 1 {
					t.Fatalf("%d broadcasts are open", len(f.reg.open))
				}
				time.Sleep(unknownOutcomeWait + time.Second)
				f.want(Interrupted, false)
				time.Sleep(61 * time.Second)
				f.want(Ended, false)
				if len(f.reg.open) != 0 || len(f.reg.ended) != 1 {
					t.Errorf("open: %d, ended: %d", len(f.reg.open), len(f.reg.ended))
				}
				f.close()
			})
		})
	}
}

func TestUnreadableRecording(t *testing.T) {
	for _, tc := range []struct {
		fails int
		kept  bool // the outcome reports an error instead of a recording
	}{{3, false}, {1 << 30, true}} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			f.publish()
			f.close()
			f = openFixture(t, f.reg)
			f.recorder.recoverFailures = tc.fails
			assert.NoError(t, f.lives.Recover(t.Context()))
			time.Sleep(3 * time.Minute)
			synctest.Wait()
			if len(f.reg.ended) != 1 {
				t.Fatalf("ends: %d", len(f.reg.ended))
			}
			if o := f.reg.ended[0]; (o.Recorded == nil) != tc.kept || (o.Error != "") != tc.kept {
				t.Errorf("after %d failures: %+v", tc.fails, o)
			}
			f.close()
		})
	}
}

func TestRecordingIsDecidedAtStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.reg.decide = func(l *Live) { l.Record = false }
		f.publish().Close(Lost)
		time.Sleep(time.Second)
		f.publish().Close(CleanStop)
		f.want(Ended, true)
		if len(f.recorder.began) != 0 {
			t.Errorf("recordings: %v", f.recorder.began)
		}
		f.close()
	})
}

// The race detector checks that logging the failure does not race with the encoder that was waiting.
func TestEncoderConnectsWhileEndFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.reg.fail = 1 << 30
		f.publish().Close(CleanStop)
		time.AfterFunc(10*time.Second, f.lives.cancelWork)
		f.want(Ended, true)
		s := f.publish()
		f.want(Running, false)
		s.Close(Lost)
		f.close()
	})
}

// holdingCutter emits one more chunk when it is closed, as a real one does with buffered audio.
type holdingCutter struct{ Cutter }

func (c holdingCutter) Close() error { return c.Unit(media.Unit{Payload: []byte("x")}) }

// A source can be slow to close because it waits for its audio converter.
func TestLastChunkOfExpelledSource(t *testing.T) {
	end := func(f *fixture) error { return f.lives.End(f.t.Context(), id) }
	replace := func(f *fixture) error {
		_, err := f.lives.Publish(f.t.Context(), Request{Key: "secret"})
		return err
	}
	for name, tc := range map[string]struct {
		expel  func(*fixture) error
		delay  time.Duration
		chunks int
	}{
		"prompt at the end":    {end, 0, 6},
		"late at the end":      {end, 3 * time.Second, 5},
		"prompt when replaced": {replace, 0, 6},
		"late when replaced":   {replace, 3 * time.Second, 5},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				defer f.close()
				var log strings.Builder
				f.lives.Log = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelError}))
				f.lives.NewCutter = func(id media.LiveID, e media.Epoch, at media.Position, out Output) Cutter {
					return holdingCutter{newCutter(id, e, at, out)}
				}
				f.reg.live.NewestWins = true
				s := f.publish()
				go func() {
					<-s.Done()
					time.Sleep(tc.delay)
					s.Close(Lost)
				}()
				assert.NoError(t, tc.expel(f))
				<-s.ended
				s.stream.Interrupt(s.epoch) // completes the last part
				chunks := 0
				for _, p := range s.stream.Window(media.Main).Last().Parts {
					chunks += len(p.Chunks)
				}
				if chunks != tc.chunks || log.Len() > 0 {
					t.Errorf("got %d chunks, want %d; errors: %s", chunks, tc.chunks, &log)
				}
			})
		})
	}
}
