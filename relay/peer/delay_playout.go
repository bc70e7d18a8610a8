package peer

import (
	"context"
	"sync"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/sys/retry"
)

// A stream with a safety delay is played later than it arrives, so that viewers can keep watching
// while the ingest node is unreachable. The ingest node sends a backlog, which is a
// log of entries with media or with the broadcast's condition. An entry's At field is its time on
// the backlog's own clock, and the entry is due one delay after that time.

// driftDivisor bounds the assumed drift between two nodes' clocks: at most 1/2000 of the elapsed
// time, or 0.5 ms per second.
const driftDivisor = 2000

// playout holds the entries of a delayed stream until they are due.
type playout struct {
	received *live.Stream // the main rendition as it arrives, without its bytes
	wake     chan struct{}
	stop     context.CancelFunc

	// Owned by the followedStream's goroutine.
	ingestNode  string
	position    backlogHeader // the backlog that is being read, its next entry and its delay
	clockStart  time.Time     // local time at which the backlog's clock started; zero if unknown
	lastArrival time.Time

	mu          sync.Mutex
	queue       []scheduledEntry
	queuedBytes int64
	lastDue     time.Time
	state       live.Playout
}

type scheduledEntry struct {
	live.BacklogEntry
	due  time.Time
	size int
}

func newPlayout(id media.LiveID, delay time.Duration) *playout {
	cfg := live.DefaultConfig()
	cfg.Bytes = 1 << 28 // a generous limit costs no memory, because chunks are stored without their data
	return &playout{received: live.NewHub(cfg).Open(id, media.Position{}), wake: make(chan struct{}, 1), state: live.Playout{Delay: delay}}
}

// resume continues with the backlog that the ingest node has offered.
func (p *playout) resume(ingestNode string, h backlogHeader) {
	if h.backlog != p.position.backlog {
		p.clockStart = time.Time{} // another backlog has another clock, so add must estimate it anew
	}
	p.ingestNode, p.position = ingestNode, h
	p.mu.Lock()
	defer p.mu.Unlock()
	p.state.Delay = h.delay
}

func (p *playout) status() live.Playout {
	p.mu.Lock()
	defer p.mu.Unlock()
	state := p.state
	state.Reserve = max(0, time.Until(p.lastDue))
	return state
}

// add schedules an entry that had the given age when it was sent.
func (p *playout) add(e live.BacklogEntry, age time.Duration, size int) {
	now := time.Now()
	silence := now.Sub(p.lastArrival)
	// Estimate the local time at which the backlog's clock started. Network delay makes an estimate
	// too late, so keep the earliest one, but let it advance by as much as the clocks may have drifted.
	start := now.Add(-e.At - age)
	if drifted := p.clockStart.Add(silence / driftDivisor); !p.clockStart.IsZero() && drifted.Before(start) {
		start = drifted
	}
	due := start.Add(e.At + p.position.delay)
	p.clockStart, p.lastArrival, p.position.next = start, now, e.Index+1
	p.index(e)

	p.mu.Lock()
	p.queue = append(p.queue, scheduledEntry{BacklogEntry: e, due: due, size: size})
	p.queuedBytes, p.lastDue = p.queuedBytes+int64(size), due
	p.mu.Unlock()
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// index applies an entry to p.received, which lists the media that has arrived.
func (p *playout) index(e live.BacklogEntry) {
	if e.Rendition != media.Main {
		return
	}
	if e.Chunk != nil {
		e.Chunk = e.Chunk.WithoutData()
	}
	_ = p.received.Replay(&e) // the same error is logged when the entry is played
}

// awaitRoom waits until the queue holds at most maxBytes. The rest stays on the ingest node.
func (p *playout) awaitRoom(ctx context.Context, maxBytes int64) error {
	for {
		p.mu.Lock()
		hasRoom := p.queuedBytes <= maxBytes
		p.mu.Unlock()
		if hasRoom {
			return nil
		}
		if err := retry.Sleep(ctx, backlogPollInterval); err != nil {
			return err
		}
	}
}

// run passes each entry to play when it is due, until ctx ends.
func (p *playout) run(ctx context.Context, play func(*live.BacklogEntry)) {
	for ctx.Err() == nil {
		e, ok := p.pop()
		if !ok {
			select {
			case <-p.wake:
			case <-ctx.Done():
			}
			continue
		}
		if wait := time.Until(e.due); wait > 0 && retry.Sleep(ctx, wait) != nil {
			return
		}
		play(&e.BacklogEntry)
		if e.Condition != nil {
			p.mu.Lock()
			p.state.Started, p.state.Condition = true, *e.Condition
			p.mu.Unlock()
		}
	}
}

// surroundingNotes returns the notes (title, privacy and break status) of the last condition entry
// that was played and of the next one in the queue. Either is zero if there is no such entry. The
// first is also zero if its broadcast has ended.
func (p *playout) surroundingNotes() (before, after live.Notes) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.state.Ended {
		before = p.state.Notes
	}
	for i := range p.queue {
		if c := p.queue[i].Condition; c != nil {
			return before, c.Notes
		}
	}
	return before, after
}

func (p *playout) pop() (e scheduledEntry, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.queue) == 0 {
		return e, false
	}
	e, p.queue[0] = p.queue[0], scheduledEntry{}
	p.queue, p.queuedBytes = p.queue[1:], p.queuedBytes-int64(e.size)
	return e, true
}
