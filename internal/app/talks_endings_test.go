package app_test

import (
	"testing"
	"time"

	"shoal/internal/live/broadcast"
)

// TestTalkAfterEnd goes live again after each kind of end, without pressing Next talk.
func TestTalkAfterEnd(t *testing.T) {
	runRadio(t, func(_ *testing.T, node *radio) {
		r := newTalkRoom(node)
		stop := func(reason broadcast.DisconnectReason, offAir time.Duration) {
			r.source.Close(reason)
			time.Sleep(offAir)
		}
		goLive := func(what string) {
			r.source = r.connect(r.key, true)
			r.say(what, 5)
		}
		r.say("doors", 5)
		r.end()

		r.press("one")
		goLive("one")
		stop(broadcast.Lost, 5*time.Minute)
		goLive("one")
		r.end()
		goLive("lunch")
		r.end()

		r.press("two")
		goLive("two")
		stop(broadcast.CleanStop, time.Second)
		goLive("coffee")
		r.end()

		r.press("secret")
		goLive("secret")
		stop(broadcast.CleanStop, time.Minute)
		goLive("secret")
		r.end()
		goLive("party")
		r.end()

		r.press("secret")
		goLive("secret")
		stop(broadcast.CleanStop, 31*time.Minute)
		goLive("secret")
		r.press("")
		r.say("later", 10)
		r.end()
		r.publishWaiting()
		r.expect("private[doors] Talk one[one] Talk one[one] private[lunch] Talk two[two] private[coffee] private[party] private[later]")
	})
}
