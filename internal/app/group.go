package app

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"
)

// actor is a long-running component of a node.
type actor struct {
	name string
	// run blocks until stop is called or the component fails.
	run func() error
	// stop makes run return. It may shut down gracefully until ctx ends.
	stop func(ctx context.Context) error
}

// group runs actors. They start together and stop one at a time in reverse order, so an actor must
// be added after its dependencies.
type group struct {
	log    *slog.Logger
	actors []actor
}

func (g *group) add(a actor) { g.actors = append(g.actors, a) }

// run waits until ctx ends or an actor returns, and then stops all actors, waiting up to the
// timeout for each actor. It returns the actors' errors. The end of ctx is not an error.
func (g *group) run(ctx context.Context, timeout time.Duration) error {
	type result struct {
		i   int
		err error
	}
	ended := make(chan result, len(g.actors))
	for i, a := range g.actors {
		go func() { ended <- result{i, a.run()} }()
	}
	returned := make([]bool, len(g.actors))
	var errs []error
	record := func(r result) {
		returned[r.i] = true
		if r.err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", g.actors[r.i].name, r.err))
		}
	}
	select {
	case <-ctx.Done():
	case r := <-ended:
		record(r)
		if r.err == nil {
			errs = append(errs, fmt.Errorf("%s stopped unexpectedly", g.actors[r.i].name))
		}
	}
	for i := len(g.actors) - 1; i >= 0; i-- {
		a := g.actors[i]
		start := time.Now()
		stopCtx, cancel := context.WithTimeout(context.Background(), timeout)
		if err := a.stop(stopCtx); err != nil {
			errs = append(errs, fmt.Errorf("stop %s: %w", a.name, err))
		}
		// Wait for this actor to return, and record the results of any others that return
		// meanwhile.
		for !returned[i] && stopCtx.Err() == nil {
			select {
			case r := <-ended:
				record(r)
			case <-stopCtx.Done():
				errs = append(errs, fmt.Errorf("%s did not stop within %v", a.name, timeout))
			}
		}
		cancel()
		g.log.Debug("stopped", "actor", a.name, "took", time.Since(start))
	}
	return errors.Join(errs...)
}

// untilCanceled returns an actor that calls the given function, and stops it by canceling its
// context.
func untilCanceled(name string, run func(context.Context) error) actor {
	ctx, cancel := context.WithCancel(context.Background())
	return actor{name, func() error { return run(ctx) }, func(context.Context) error { cancel(); return nil }}
}

// task returns an actor for work that may finish while the node continues to run.
func task(name string, run func(context.Context)) actor {
	return untilCanceled(name, func(ctx context.Context) error {
		run(ctx)
		<-ctx.Done()
		return nil
	})
}

// onStop returns an actor that only calls f when it is stopped.
func onStop(name string, f func()) actor {
	return untilCanceled(name, func(ctx context.Context) error {
		<-ctx.Done()
		f()
		return nil
	})
}

// onSlowStop is like onStop, but f may take longer than the group's timeout. It runs in the actor's
// stop function, for which the group waits without a limit.
func onSlowStop(name string, f func()) actor {
	stopped := make(chan struct{})
	return actor{name, func() error { <-stopped; return nil }, func(context.Context) error {
		close(stopped)
		f()
		return nil
	}}
}
