//go:build linux

package acceptance

import (
	"sync"
	"syscall"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// The board stands still for 2 s on a good line, and then gets the encoder's backlog in one burst.
//
//shoal:test delivery
func TestUplinkWithPausedBoard(t *testing.T) {
	parallelHeavy(t, 25*time.Second)
	const pause, interval = 2 * time.Second, 7 * time.Second
	pauses := testenv.Scale(1, 6)
	length := time.Duration(pauses)*(interval+pause) + interval
	sent := int(length.Seconds()) * paintedFrameRate
	media := noisyClip(t, "3M")
	u := newPairedVenue(t)
	relay, revoke := u.startRelay()
	u.publish(media)

	var watching sync.WaitGroup
	for name, n := range map[string]*node.Node{"server": u.server, "relay": relay} {
		watching.Go(func() {
			received, delays := u.countFrames(n, sent, length+waitTimeout)
			t.Logf("%s: %d of %d frames; segments arrived after %v", name, received, sent, delays)
			if received != sent {
				t.Errorf("%s lost frames\n%s", name, n.Log())
			}
		})
	}
	for range pauses {
		time.Sleep(interval)
		u.board.Signal(syscall.SIGSTOP)
		time.Sleep(pause)
		u.board.Signal(syscall.SIGCONT)
	}
	watching.Wait()

	// These figures show whether the board or the simulated line dropped any missing frames.
	withheld, err := u.board.Metric(waitContext(t), "shoal_peer_skips_total")
	assert.NoError(t, err)
	lost := u.net.Traffic(u.boardHost, u.serverHost).Lost
	t.Logf("the board withheld %v keyframe groups, and the line lost %d packets", withheld, lost)
	revoke()
}
