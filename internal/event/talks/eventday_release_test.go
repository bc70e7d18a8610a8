package talks_test

import (
	"time"

	"shoal/cluster/state"
	"shoal/internal/event/talks"
	"shoal/internal/testkit/assert"
)

// This file has what the simulation needs of releases after 0.7.0. With empty functions, it runs on 0.7.0.

func registerReviews(reg *state.Registry) {
	talks.RegisterReviews(reg)
	talks.RegisterScreening(reg)
}

// screen stands for the Screener, which calls Screen after every change and while a room is live.
func (v *venue) screen() { assert.NoError(v.t, v.talks.Screen(v.t.Context(), v.stream.ID, v.now)) }

func raisesAlarm(refused *talks.Talk, startedAt, now time.Time) bool {
	return talks.RefusalOverruns(refused, startedAt, now)
}
