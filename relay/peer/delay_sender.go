package peer

import (
	"bufio"
	"context"
	"math"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/network/uplink"
	"shoal/internal/sys/retry"
)

// A backlog is the ingest node's log of a stream with a safety delay. Its entries hold chunks, the
// broadcast's condition (such as its title and privacy), and checkpoints, which are snapshots from
// which a receiver can start. The follower is the node that receives the backlog. The scheduler
// (uplink.Flow) decides how much may be sent over this node's uplink.

// backlogSender sends a backlog to one follower, oldest first.
type backlogSender struct {
	relay      *Relay
	backlog    *servedBacklog
	conn       net.Conn
	w          *writer
	flow       *uplink.Flow
	ackedBytes atomic.Uint64

	next     uint64 // index of the next entry
	skipping bool   // the follower cannot use media before the next checkpoint
	unacked  []sentEntry
	recorded map[media.RenditionID]recordedSegment // the last segment read from the recording
}

type sentEntry struct {
	end uint64        // the connection's byte count after it
	at  time.Duration // the entry's time on the backlog's clock
}

type recordedSegment struct {
	epoch  media.Epoch
	number uint64
	chunks []*media.Chunk // empty if the segment is unreadable
}

func (snd *backlogSender) readAcks(br *bufio.Reader) {
	for {
		kind, body, err := readFrame(br)
		if err != nil {
			return
		}
		rd := &reader{b: body}
		n := rd.number(math.MaxInt64)
		if kind != ackFrame || rd.end("count") != nil {
			return
		}
		snd.ackedBytes.Store(n)
		snd.flow.Acknowledged(n)
	}
}

func (snd *backlogSender) run(ctx context.Context) error {
	for range retry.Poll(ctx, backlogPollInterval) {
		_ = snd.conn.SetWriteDeadline(time.Now().Add(writeTimeout))
		if err := snd.drain(ctx); err != nil {
			return err
		}
		_ = snd.w.frame(heartbeatFrame, nil, nil) // also prompts an acknowledgement
		if err := snd.w.Flush(); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// drain sends entries for as long as the scheduler allows.
func (snd *backlogSender) drain(ctx context.Context) error {
	for {
		snd.recordAcknowledged()
		if !snd.flow.CanSend() {
			return nil
		}
		e, ok := snd.backlog.Read(snd.next)
		if !ok {
			snd.w.pad(snd.flow) // nothing is left to send, so the scheduler may probe the uplink
			return nil
		}
		// If the backlog no longer has the entries that the follower needs next, skip all media up to
		// the main rendition's next checkpoint. Entries with the broadcast's condition are still sent.
		hasGap := e.Index != snd.next
		canStart := e.Checkpoint != nil && e.Rendition == media.Main
		snd.next = e.Index + 1
		snd.skipping = (snd.skipping || hasGap) && !canStart
		if snd.skipping && e.Condition == nil {
			continue
		}
		if err := snd.send(ctx, &e); err != nil {
			return err
		}
	}
}

// recordAcknowledged records the time of the newest acknowledged entry, which shows how far the
// follower is behind.
func (snd *backlogSender) recordAcknowledged() {
	for len(snd.unacked) > 0 && snd.unacked[0].end <= snd.ackedBytes.Load() {
		snd.backlog.ackedAt.Store(int64(snd.unacked[0].at))
		snd.unacked = snd.unacked[1:]
	}
}

// send writes an entry. A chunk is sent without its data if the uplink has no room for it.
func (snd *backlogSender) send(ctx context.Context, e *live.BacklogEntry) error {
	if e.Chunk != nil {
		event := live.Event{
			Chunk:   snd.withData(ctx, e.Rendition, e.Chunk),
			IsVideo: e.IsVideo,
			At:      time.Now().Add(e.At - snd.backlog.Now()), // from the backlog's clock to local time
		}
		e.Chunk = snd.relay.admit(snd.flow, e.Rendition, &event)
		snd.relay.metrics.sent.Add(float64(len(e.Chunk.Data)))
	}
	_ = snd.conn.SetWriteDeadline(time.Now().Add(writeTimeout))
	err := snd.w.entry(e, snd.backlog.Now())
	snd.flow.Sent(snd.w.sentBytes)
	snd.unacked = append(snd.unacked, sentEntry{end: snd.w.sentBytes, at: e.At})
	return err
}

// withData restores a chunk's bytes from the recording if the backlog no longer holds them. If the
// recording lacks them too, it returns the chunk without data, and the follower lists a gap.
func (snd *backlogSender) withData(ctx context.Context, rendition media.RenditionID, c *media.Chunk) *media.Chunk {
	if c.Data != nil {
		return c
	}
	seg := snd.recorded[rendition]
	if seg.epoch != c.Epoch || seg.number != c.Segment {
		data, err := snd.relay.Delays.ReadSegment(ctx, rendition, c)
		if err != nil {
			snd.relay.metrics.skips.Inc()
			snd.relay.Log.Warn("delayed viewers will miss a segment",
				"live", c.Live, "rendition", rendition, "segment", c.Segment, "error", err)
		}
		seg = recordedSegment{epoch: c.Epoch, number: c.Segment, chunks: slices.Collect(media.Chunks(data))}
		snd.recorded[rendition] = seg
	}
	for _, stored := range seg.chunks {
		if stored.Track == c.Track && stored.DTS == c.DTS && len(stored.Data) == c.RemoteSize {
			restored := *c
			restored.Data, restored.RemoteSize = stored.Data, 0
			return &restored
		}
	}
	return c
}
