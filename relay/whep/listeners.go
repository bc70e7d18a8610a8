package whep

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"time"
)

const (
	// listenerReportInterval is the time between RTCP sender reports to a listener, which is a session
	// without video. It is long because a listener has no tracks to synchronize.
	listenerReportInterval = 5 * time.Second
	// minListenersPerWriter is the number of listeners that justifies another goroutine.
	minListenersPerWriter = 100
	// minCrowd is the number of listeners from which consecutive Opus packets are joined into one. A
	// packet costs about the same whatever its size, but joining adds latency.
	minCrowd = 20
	// joinTimeout is how long a packet waits to be joined if the source pauses.
	joinTimeout = 2 * maxJoinDelay
	// listenerQueueFrames is the capacity of a feed's queue for its listeners, about a second.
	listenerQueueFrames = 64
)

// listenerFrame is an audio frame with the sessions that were connected when it arrived.
type listenerFrame struct {
	*frame
	sessions []*session
	isCrowd  bool // there are at least minCrowd listeners
}

// countListeners returns the number of sessions without video.
func countListeners(sessions []*session) (n int) {
	for _, sess := range sessions {
		if !sess.kinds.video {
			n++
		}
	}
	return n
}

// serveListeners passes audio frames to send until ctx ends. While there are at least minCrowd
// listeners, it joins consecutive frames into one packet. A joined packet goes only to the sessions
// that were connected at its first frame, so that nobody hears audio from before they connected.
func serveListeners(ctx context.Context, frames <-chan listenerFrame, send func([]*session, *frame)) {
	var waiting joiner
	var sessions []*session
	timeout := time.NewTimer(joinTimeout)
	defer timeout.Stop()
	flush := func() {
		timeout.Stop()
		if !waiting.isEmpty() {
			send(sessions, waiting.take())
		}
	}
	for {
		select {
		case fr := <-frames:
			if !waiting.accepts(fr.frame) { // the frame starts a new packet
				flush()
				sessions = fr.sessions
				timeout.Reset(joinTimeout)
			}
			waiting.add(fr.frame)
			if !fr.isCrowd || waiting.isFull() {
				flush()
			}
		case <-timeout.C:
			flush()
		case <-ctx.Done():
			return
		}
	}
}

// sendToListeners sends an audio frame to the sessions without video. These sessions have no queue
// or sending goroutine of their own, because waking a goroutine for each small packet is costly.
// That is safe because a slow listener cannot block a write. Calls must not overlap.
func sendToListeners(sessions []*session, fr *frame) {
	// More writers would only wait for the socket, which they share.
	writers := min(len(sessions)/minListenersPerWriter, runtime.GOMAXPROCS(0)/2)
	if writers <= 1 {
		writeToListeners(sessions, fr)
		return
	}
	var wg sync.WaitGroup
	for part := range slices.Chunk(sessions, len(sessions)/writers+1) {
		wg.Go(func() { writeToListeners(part, fr) })
	}
	wg.Wait()
}

func writeToListeners(sessions []*session, fr *frame) {
	now := time.Now()
	var admitted *session // the last session that passed the access check
	for _, sess := range sessions {
		if sess.kinds.video || sess.ctx.Err() != nil {
			continue
		}
		// Sessions with the same query have the same token, and so the same access.
		isAlreadyChecked := admitted != nil && admitted.request.Query == sess.request.Query
		if !isAlreadyChecked && !sess.checkActive() {
			continue
		}
		admitted = sess
		if sess.startedAt.IsZero() {
			// The first frame ties the session's clock to the feed's, for the sender reports. The first
			// report is due after the short interval that video sessions use.
			sess.startedAt, sess.startEdge = now, fr.pts
			sess.nextReport = now.Add(reportInterval)
		}
		sess.audio.write(fr, fr.pts)
		if now.After(sess.nextReport) {
			sess.nextReport = now.Add(listenerReportInterval)
			sess.sendReports()
		}
	}
}
