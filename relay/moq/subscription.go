package moq

import (
	"context"
	"sync"
	"sync/atomic"

	"shoal/internal/media"
)

// subscription sends one track to one viewer, a group at a time. A group is a run of frames that
// has its own unidirectional stream. Only the session's goroutine calls the methods, except for abort.
type subscription struct {
	session *session
	request Stream // nil if the subscription was preloaded
	id      uint64
	track   *track
	release func()          // gives up the track
	ctx     context.Context // ends with the request or the session
	cancel  context.CancelFunc

	cursor   cursor
	sequence uint64                     // sequence number of the next group
	group    atomic.Pointer[SendStream] // nil between groups
}

// abort ends the subscription, and unblocks a write to its group.
func (s *subscription) abort() {
	s.cancel()
	s.resetGroup()
}

// send passes the track's new frames to the transport, and reports whether the
// subscription continues.
func (s *subscription) send(w *writer) bool {
	limit := maxBatchBytes
	if s.track.key.kind == media.Video {
		limit = s.session.maxVideoBytes
	}
	batch := s.track.read(&s.cursor, limit)
	// Check access after the read, not before it. Access is revoked before the first restricted
	// frame is added to the track, so a later check covers every frame in the batch.
	if len(batch.frames) > 0 {
		s.session.checkAccess(batch.frames[0])
	}
	if s.ctx.Err() != nil {
		return false
	}
	if batch.skipped { // the viewer has fallen behind, so abandon the rest of the open group
		s.session.metrics.skips.Inc()
		s.resetGroup()
	}
	const endGroup = true
	hasTimestamps := s.session.conn.Protocol() == lite05
	for _, f := range batch.frames {
		if f.startsGroup {
			s.write(w, endGroup) // finishes the previous group
			if s.openGroup(w) != nil {
				return false
			}
		}
		if hasTimestamps {
			w.buffers = append(w.buffers, f.header, f.data)
		} else {
			w.buffers = append(w.buffers, f.shortHeader, f.data)
		}
		if f.endsGroup {
			s.write(w, endGroup)
		}
	}
	s.write(w, batch.isLast)
	if batch.hasMore {
		s.session.notify()
	}
	return !batch.isLast
}

func (s *subscription) openGroup(w *writer) error {
	group, err := s.session.conn.OpenUniStream(s.ctx)
	if err != nil {
		return err
	}
	s.group.Store(&group)
	// A concurrent abort may have run before the group was stored.
	if err := s.ctx.Err(); err != nil {
		return err
	}
	w.buffers = append(w.buffers, groupHeader(s.id, s.sequence))
	s.session.groupCount.Add(1)
	s.sequence++
	return nil
}

// write empties w into the open group, and ends the group if fin is set. After an error, the rest
// of the group is dropped but the subscription continues, because a viewer may cancel a single
// group.
func (s *subscription) write(w *writer, fin bool) {
	switch group := s.group.Load(); {
	case group == nil:
		w.discard()
	case w.writeTo(*group, fin) != nil:
		s.resetGroup()
	case fin:
		s.group.Store(nil)
	}
}

func (s *subscription) resetGroup() {
	if group := s.group.Swap(nil); group != nil {
		(*group).Reset()
	}
}

// writer collects the buffers to send on a stream. A session holds a writer only while it sends.
type writer struct {
	buffers   [][]byte
	joined    []byte
	sentBytes int
}

var writers = sync.Pool{New: func() any { return new(writer) }}

// writeTo passes the buffers to a stream, and closes it if fin is set. The connection must then be
// flushed.
func (w *writer) writeTo(stream SendStream, fin bool) error {
	defer w.discard()
	if q, ok := stream.(queuer); ok {
		n, err := q.Queue(w.buffers, fin)
		w.sentBytes += n
		return err
	}
	// Join the buffers into one write, because quic-go ends the packet and its GSO (segmentation
	// offload) batch at the end of each write.
	w.joined = w.joined[:0]
	for _, b := range w.buffers {
		w.joined = append(w.joined, b...)
	}
	n, err := stream.Write(w.joined)
	w.sentBytes += n
	if err == nil && fin {
		err = stream.Close()
	}
	return err
}

func (w *writer) discard() {
	clear(w.buffers)
	w.buffers = w.buffers[:0]
}
