package intake

import (
	"context"
	"sync"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/sys/retry"
)

const (
	// writeInterval is the minimum interval between writes. Batching a burst of updates into one
	// write reduces SD card wear on all nodes.
	writeInterval = 2 * time.Second
	// writeBufferSize is the capacity of the write buffer. Callers block while it is full.
	writeBufferSize = 500
)

// writeBuffer collects changes to remote videos, so that many of them can be committed to the
// catalog in one write. It keeps only the latest version of each video. A change starts in the
// waiting map, and moves to the writing map while it is being committed.
type writeBuffer struct {
	mu        sync.Mutex
	waiting   map[string]*catalog.Video // by ActivityPub ID; nil means delete
	writing   map[string]*catalog.Video // the changes in the current write
	writeDone chan struct{}             // closed when the current write ends; nil if there is none

	added   chan struct{} // signaled when an entry is added
	drained chan struct{} // signaled when there may be room
}

func newWriteBuffer() *writeBuffer {
	return &writeBuffer{waiting: map[string]*catalog.Video{}, added: make(chan struct{}, 1), drained: make(chan struct{}, 1)}
}

// signal sends on c without blocking.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (b *writeBuffer) put(ctx context.Context, v catalog.Video) error {
	return b.enqueue(ctx, v.Remote.URL, &v)
}

func (b *writeBuffer) drop(ctx context.Context, id string) error { return b.enqueue(ctx, id, nil) }

// enqueue buffers a video, or its deletion if v is nil, unless a newer version is already buffered.
// It blocks while the buffer is full.
func (b *writeBuffer) enqueue(ctx context.Context, id string, v *catalog.Video) error {
	for !b.tryEnqueue(id, v) {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-b.drained:
		}
	}
	signal(b.added)
	return nil
}

// tryEnqueue is like enqueue, but returns false instead of blocking.
func (b *writeBuffer) tryEnqueue(id string, v *catalog.Video) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	old, exists := b.waiting[id]
	if !exists && len(b.waiting) >= writeBufferSize {
		return false
	}
	isOutdated := old != nil && v != nil && v.Updated.Before(old.Updated)
	if !isOutdated {
		b.waiting[id] = v
	}
	if len(b.waiting) < writeBufferSize {
		signal(b.drained) // wake the next blocked caller
	}
	return true
}

// latest returns the uncommitted version of a video. The video is nil for a pending deletion. The
// boolean result is false if no change is pending.
func (b *writeBuffer) latest(id string) (v *catalog.Video, isPending bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if v, isPending = b.waiting[id]; !isPending {
		v, isPending = b.writing[id]
	}
	return v, isPending
}

// beginWrite starts a write and returns the buffered changes. The caller must call endWrite.
func (b *writeBuffer) beginWrite() (videos []catalog.Video, deleted []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for id, v := range b.waiting {
		if v == nil {
			deleted = append(deleted, id)
		} else {
			videos = append(videos, *v)
		}
	}
	b.writing, b.waiting, b.writeDone = b.waiting, map[string]*catalog.Video{}, make(chan struct{})
	signal(b.drained)
	return videos, deleted
}

// endWrite ends a write. If it failed, the changes are buffered again unless they were superseded.
func (b *writeBuffer) endWrite(succeeded bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !succeeded {
		for id, v := range b.writing {
			if _, newer := b.waiting[id]; !newer {
				b.waiting[id] = v
			}
		}
	}
	b.writing = nil
	close(b.writeDone)
	b.writeDone = nil
}

// discard discards the buffered entries selected by the matches function, and waits for any write
// in progress to end.
func (b *writeBuffer) discard(ctx context.Context, matches func(id string, v *catalog.Video) bool) error {
	b.mu.Lock()
	for _, all := range []map[string]*catalog.Video{b.waiting, b.writing} {
		for id, v := range all {
			if matches(id, v) {
				delete(all, id)
			}
		}
	}
	writeDone := b.writeDone
	b.mu.Unlock()
	if writeDone == nil {
		return nil
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-writeDone:
		return nil
	}
}

// runWriter commits buffered changes as they arrive, pausing 2 s after each write.
func (i *Intake) runWriter(ctx context.Context) {
	failing := false
	for {
		select {
		case <-ctx.Done():
			return
		case <-i.buffer.added:
		}
		videos, deleted := i.buffer.beginWrite()
		err := i.store(ctx, videos, deleted)
		i.buffer.endWrite(err == nil)
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			signal(i.buffer.added) // endWrite has buffered the changes again, so retry after the pause
			if !failing {
				i.o.Log.Warn("failed to save remote video updates; retrying", "error", err)
			}
		}
		failing = err != nil
		if retry.Sleep(ctx, writeInterval) != nil {
			return
		}
	}
}

// store commits deletions and updates of remote videos to the catalog.
func (i *Intake) store(ctx context.Context, videos []catalog.Video, deleted []string) error {
	if len(deleted) > 0 {
		if _, err := i.o.Shelf.DropElsewhere(ctx, deleted...); err != nil {
			return err
		}
	}
	if len(videos) == 0 {
		return nil
	}
	skipped, err := i.o.Shelf.PutElsewhere(ctx, videos)
	if len(skipped) > 0 {
		i.o.Log.Debug("skipped remote videos", "videos", skipped)
	}
	return err
}
