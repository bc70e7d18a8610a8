package peer

import (
	"bufio"
	"context"
	"net"
	"sync/atomic"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/network/uplink"
	"shoal/internal/sys/retry"
)

const (
	// conditionInterval is the interval at which a backlog records its broadcast's condition:
	// whether it is running, and its notes (title, privacy and break status).
	conditionInterval = 500 * time.Millisecond
	// backlogPollInterval is how long a sender that has caught up waits for more entries.
	backlogPollInterval = 50 * time.Millisecond
)

// Delays describes the streams that have a safety delay. The ingest node keeps a live.Backlog of such
// a stream. The backlog is a log of entries. A node outside the venue (the ingest node's site) reads
// it in order, and plays each entry once the delay has passed.
type Delays interface {
	// Setting returns a stream's delay, or 0. It must answer from memory.
	Setting(media.LiveID) time.Duration
	// Origin returns the ingest node if this node must delay what it would get from the given source,
	// and otherwise "". The source is the node that would supply the stream without a delay. known is
	// false while the answer is unknown.
	Origin(id media.LiveID, source string) (node string, known bool)
	// Describe returns a local broadcast's notes, and whether its recording covers the delay.
	Describe(context.Context, media.LiveID) (notes live.Notes, recorded bool)
	// Withholds reports whether media with the given notes was meant for a smaller audience than the
	// stream has now. It must answer from memory.
	Withholds(media.LiveID, live.Notes) bool
	// ReadSegment returns the recorded segment that contains a chunk.
	ReadSegment(context.Context, media.RenditionID, *media.Chunk) ([]byte, error)
	// MaxBytes limits the media that one stream's delay holds in memory.
	MaxBytes() int64
}

// servedBacklog is the backlog of a stream that this node ingests.
type servedBacklog struct {
	*live.Backlog
	ctx      context.Context // ends when the backlog is discarded
	cancel   context.CancelFunc
	followed atomic.Bool  // another node has requested it
	ackedAt  atomic.Int64 // the last acknowledged entry's time on the backlog's clock (see Now)
}

// StartDelay starts the backlog of a stream that has a safety delay. It keeps the existing backlog
// if the broadcast is still running, or if a follower (a node that reads the backlog) still needs
// the end of the previous broadcast. Otherwise it discards the old backlog, even if the stream no
// longer has a delay. The ingest node calls it before each encoder's first chunk. It does not
// block.
func (r *Relay) StartDelay(id media.LiveID) {
	s, ok := r.Hub.Stream(id)
	if !ok || r.Delays == nil {
		return
	}
	delay, maxBytes := r.Delays.Setting(id), r.Delays.MaxBytes()
	r.mu.Lock()
	defer r.mu.Unlock()
	if old := r.backlogs[id]; old != nil {
		// A follower may still lack the end of the previous broadcast. If the delay is unchanged, the
		// new broadcast then continues in the old backlog, so that the follower gets that end.
		mustDeliverOldEnd := old.Delay == delay && old.HasPendingMedia()
		if old.Stream == s && (!s.Info().Ended || mustDeliverOldEnd) {
			return
		}
		r.discardBacklog(old)
	}
	if delay == 0 || r.closed {
		return
	}
	b := &servedBacklog{Backlog: s.StartBacklog(delay, maxBytes)}
	b.ctx, b.cancel = context.WithCancel(r.stopping)
	r.backlogs[id] = b
	r.tasks.Go(func() { r.maintainBacklog(b) })
}

// maintainBacklog updates a backlog until its stream has left the hub.
func (r *Relay) maintainBacklog(b *servedBacklog) {
	id := b.Stream.ID()
	for range retry.Poll(b.ctx, conditionInterval) {
		if s, _ := r.Hub.Stream(id); s != b.Stream {
			break
		}
		notes, recorded := r.Delays.Describe(b.ctx, id)
		b.Update(notes, recorded, r.Delays.MaxBytes())
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.discardBacklog(b)
}

// discardBacklog disconnects a backlog's followers and forgets it. The caller must hold r.mu.
func (r *Relay) discardBacklog(b *servedBacklog) {
	b.Close()
	b.cancel()
	if id := b.Stream.ID(); r.backlogs[id] == b {
		delete(r.backlogs, id)
	}
}

func (r *Relay) backlog(id media.LiveID) *servedBacklog {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.backlogs[id]
}

// Reserve returns a stream's safety delay, and how long its delayed viewers could continue without
// the ingest node. It works on the ingest node and on a delaying node, also while the two are
// disconnected. It returns false if the stream is not being delayed.
func (r *Relay) Reserve(id media.LiveID) (delay, reserve time.Duration, ok bool) {
	if b := r.backlog(id); b != nil && b.followed.Load() {
		// This is the ingest node. The reserve is the delay minus how far the follower is behind.
		followerLag := b.Now() - time.Duration(b.ackedAt.Load())
		return b.Delay, max(0, b.Delay-followerLag), true
	}
	p, ok := r.Playout(id)
	return p.Delay, p.Reserve, ok
}

// serveBacklog sends a backlog until the follower disconnects. It returns false if there is none.
func (r *Relay) serveBacklog(node string, c net.Conn, br *bufio.Reader, w *writer, request []byte) bool {
	h, err := readBacklogHeader(request)
	if err != nil {
		return false
	}
	if _, isIngest := r.sources(h.live); isIngest && r.backlog(h.live) == nil {
		r.StartDelay(h.live) // the setting reached this node after the broadcast had begun
	}
	b := r.backlog(h.live)
	if b == nil {
		return false
	}
	// If the follower's position refers to another backlog, start at the beginning of this one.
	if h.backlog != b.ID {
		h = backlogHeader{live: h.live, backlog: b.ID, delay: b.Delay}
	}
	b.followed.Store(true)
	r.metrics.followers.Inc()
	defer r.metrics.followers.Dec()

	ctx, cancel := context.WithCancel(b.ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = c.Close() })
	// On a slow uplink, Slack makes the scheduler drop video only once the follower is behind by two
	// thirds of the delay.
	flow := r.Uplink.Open(uplink.FlowOptions{Node: node, Stream: h.live, Rendition: media.Main, Slack: b.Delay * 2 / 3})
	defer flow.Close()
	snd := &backlogSender{relay: r, backlog: b, conn: c, w: w, flow: flow, next: h.next, recorded: map[media.RenditionID]recordedSegment{}}
	r.tasks.Go(func() {
		defer cancel()
		snd.readAcks(br)
	})
	_ = w.frame(backlogFrame, h.append, nil) // Flush reports any error
	err = snd.run(ctx)
	r.Log.Debug("stopped sending delayed stream", "live", h.live, "node", node, "error", err)
	return true
}
