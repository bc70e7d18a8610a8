//go:build linux

//shoal:test playback delivery

package acceptance

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/simulate/stamp"
	benchviewer "shoal/internal/simulate/viewer"
	"shoal/internal/testkit/browser/paint"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// firstFrame holds when the encoder sent a guest's first frame, and when the guest had all of it.
type firstFrame struct{ sent, received time.Time }

// TestGoLiveWithWaitingGuests is the short form of TestPhoneRush's Go live case.
func TestGoLiveWithWaitingGuests(t *testing.T) {
	parallel(t, 5*time.Second)
	goLiveWithGuests(t, 30, 1)
}

// goLiveWithGuests presses Go live while guests wait on their sockets at a node that has a share of
// a core. The broadcast starts at the encoder's next keyframe, because earlier frames belong to the
// rehearsal.
func goLiveWithGuests(t *testing.T, guests int, share float64) {
	h := newSite(t, node.Options{Args: []string{"--moq.max-connections", "1000"}, Env: []string{"GOMAXPROCS=1"}})
	v, in := h.createLive("Opening", map[string]any{"rehearsal": true})
	runPublisher(t, &encoder.Publisher{URL: in.address(), Source: paddedClip(t, 8*time.Second, 900).Loop(), Mark: true})
	h.awaitEvent(v.UUID, "the rehearsal", isRehearsing)

	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	frames := make(chan firstFrame, guests)
	for range guests {
		guest := waitingGuest("ws://"+h.node.HTTP+"/moq/"+v.UUID, frames)
		running.Go(func() {
			if err := guest.Run(ctx); err != nil {
				t.Errorf("a guest was refused or disconnected: %v", err)
			}
		})
	}
	h.awaitMetricValue("shoal_moq_waiting_sessions", float64(guests))
	if share < 1 {
		running.Go(func() { limitCPU(ctx, t, h.node.PID(), share) })
		h.sleep(time.Second)
	}
	pressed := time.Now()
	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/release", nil, nil)
	h.waitFor("every guest has a frame", func() bool { return len(frames) == guests })

	var sent, received []time.Duration
	for range guests {
		frame := <-frames
		sent = append(sent, frame.sent.Sub(pressed))
		received = append(received, frame.received.Sub(pressed))
	}
	slices.Sort(received)
	keyframe, p95 := slices.Min(sent), paint.Percentile(received, 95)
	t.Logf("%d guests; after the button: keyframe %v, first frame p50 %v, p95 %v", guests, ms(keyframe), ms(paint.Percentile(received, 50)), ms(p95))
	testenv.Within(t, "p95 from Go live to a guest's first frame", p95, time.Second)
}

// waitingGuest returns a viewer that uses its socket like a watch page in a countdown.
func waitingGuest(endpoint string, result chan<- firstFrame) *benchviewer.Push {
	counts := new(benchviewer.Counters)
	counts.On()
	var marks []stamp.Mark
	return &benchviewer.Push{
		URL:       endpoint + "?heartbeat=1&start=1&jitter=1&wait=1",
		Wait:      true,
		Backlog:   1100 * time.Millisecond,
		ReadMarks: true,
		Counts:    counts,
		OnFrame: func(m stamp.Mark) {
			marks = append(marks, m)
			if len(marks) == 2 { // a mark is at the start of its frame
				result <- firstFrame{sent: marks[0].Sent, received: time.Now()}
			}
		},
	}
}
