package peer

import (
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/media"
)

func TestRouterRefreshes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const stream = media.LiveID("stream")
		owner, index := "b", uint64(1)
		r := &Router{
			Self:   "a",
			Owners: func() map[media.LiveID]string { return map[media.LiveID]string{stream: owner} },
			Online: func() []Node { return []Node{{ID: "a"}, {ID: "b"}, {ID: "c"}} },
			Index:  func() uint64 { return index },
		}
		expect := func(when, want string) {
			t.Helper()
			if got, ok := r.Source(stream); !ok || got != want {
				t.Errorf("%s: source is %q, want %q", when, got, want)
			}
		}
		expect("at first", "b")
		owner = "c"
		expect("while cached", "b")
		index++
		expect("after a state change", "c")
		owner = "b"
		time.Sleep(routeTTL + 1)
		expect("after the TTL", "b")
		if node, ok := r.Source("unknown"); ok || len(r.Others("unknown")) > 0 {
			t.Errorf("an unknown stream is routed to %q", node)
		}
	})
}
