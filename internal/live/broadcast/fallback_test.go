package broadcast

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

func (f *fixture) fallback(want error) *Session {
	f.t.Helper()
	s, err := f.lives.Publish(f.t.Context(), Request{Key: "secret", Fallback: true})
	if !errors.Is(err, want) {
		f.t.Fatalf("fallback: got %v, want %v", err, want)
	}
	return s
}

func TestFallback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		defer f.close()
		f.lives.Config.Grace = 0
		f.lives.HasFallback = func(media.LiveID) bool { return true }
		f.fallback(ErrFallbackNotNeeded) // it never starts a broadcast

		source := f.publish()
		time.Sleep(time.Second)
		f.unit(source)
		f.fallback(ErrFallbackNotNeeded)
		before, _ := f.lives.Get(id)
		source.Close(CleanStop)
		f.want(Interrupted, false)

		fallback := f.fallback(nil)
		if silent, _ := f.lives.Feeding(id); f.lives.HasSource(id) || f.lives.NeedsFallback(id) || silent < time.Minute {
			t.Error("the fallback counts as a source, or is needed twice")
		}
		f.lives.SetProgram(id, "Breakfast", true)
		assert.NoError(t, fallback.Begin(media.Begin{}))
		time.Sleep(time.Second)
		f.unit(fallback)
		if s, _ := f.lives.Get(id); !f.lives.HasSource(id) || s.SourceName != "Breakfast" {
			t.Error("a scheduled playlist counts as dead air")
		}
		go func() { <-fallback.Done(); fallback.Close(Expelled) }()
		start := time.Now()
		source = f.publish()
		if waited := time.Since(start); waited > 0 {
			t.Errorf("the source waited %v for the fallback", waited)
		}

		time.Sleep(time.Second)
		f.unit(source)
		time.Sleep(stallTimeout)
		go func() { <-source.Done(); source.Close(Lost) }()
		last := f.fallback(nil)
		if after, _ := f.lives.Get(id); after.Session != before.Session || f.reg.ends() != 0 {
			t.Errorf("the broadcast changed from %s to %s", before.Session, after.Session)
		}

		go func() { <-last.Done(); last.Close(Expelled) }()
		assert.NoError(t, f.lives.End(t.Context(), id))
		f.fallback(ErrFallbackNotNeeded)
	})
}

// watchedRegister calls onLookup, if it is set, whenever a key is looked up.
type watchedRegister struct {
	Register
	onLookup func()
}

func (r *watchedRegister) ByKey(ctx context.Context, key string) (Live, error) {
	if r.onLookup != nil {
		r.onLookup()
	}
	return r.Register.ByKey(ctx, key)
}

func TestReplacingFallbackIsHandOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		defer f.close()
		register := &watchedRegister{Register: f.reg}
		f.lives.Register = register
		f.lives.HasFallback = func(media.LiveID) bool { return true }
		f.publish().Close(Lost)
		fallback := f.fallback(nil)
		go func() { <-fallback.Done(); fallback.Close(Expelled) }()

		// The key is looked up again after the fallback has left and before the encoder is on the air.
		var gaps, handOvers int
		register.onLookup = func() {
			if s, _ := f.lives.Get(id); s.State == Interrupted {
				gaps++
				if s.HandsOver {
					handOvers++
				}
			}
		}
		source := f.publish()
		register.onLookup = nil
		if gaps == 0 || handOvers != gaps {
			t.Errorf("%d of %d gaps were hand-overs", handOvers, gaps)
		}
		source.Close(Lost)
		if s, _ := f.lives.Get(id); s.HandsOver {
			t.Error("a lost encoder is handing over")
		}
	})
}
