package app

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"
)

// Without quorum, closing the broadcasts takes the whole timeout.
func TestSlowBroadcastsDoNotFailTheStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := onSlowStop("broadcasts", func() { time.Sleep(stopTimeout + time.Millisecond) })
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		g := group{log: slog.New(slog.DiscardHandler), actors: []actor{slow}}
		if err := g.run(ctx, stopTimeout); err != nil {
			t.Error(err)
		}
	})
}
