package intake

import (
	"context"
	"sync"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/sys/retry"
)

const (
	// pause is the minimum interval between writes. Batching a burst of updates into one write
	// spares the SD cards of all nodes.
	pause = 2 * time.Second
	// deskFull is the capacity of the write buffer. Callers block while it is full.
	deskFull = 500
)

// desk is a write buffer that holds the latest uncommitted version of each remote video.
type desk struct {
	mu      sync.Mutex
	waiting map[string]*catalog.Video // by ActivityPub ID; nil means delete
	writing map[string]*catalog.Video
	written chan struct{} // closed when the current write ends; nil if there is none

	news chan struct{} // signaled when an entry is added
	room chan struct{} // signaled when there may be room
}

func newDesk() *desk {
	return &desk{waiting: map[string]*catalog.Video{}, news: make(chan struct{}, 1), room: make(chan struct{}, 1)}
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (d *desk) put(ctx context.Context, v catalog.Video) error { return d.lay(ctx, v.Remote.URL, &v) }

func (d *desk) drop(ctx context.Context, id string) error { return d.lay(ctx, id, nil) }

// lay buffers a video, or its deletion if v is nil, unless a newer version is already buffered. It
// blocks while the buffer is full.
func (d *desk) lay(ctx context.Context, id string, v *catalog.Video) error {
	for {
		d.mu.Lock()
		old, there := d.waiting[id]
		if there || len(d.waiting) < deskFull {
			if old == nil || v == nil || !v.Updated.Before(old.Updated) {
				d.waiting[id] = v
			}
			if len(d.waiting) < deskFull {
				signal(d.room) // wake the next blocked caller
			}
			d.mu.Unlock()
			signal(d.news)
			return nil
		}
		d.mu.Unlock()
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-d.room:
		}
	}
}

// latest returns the uncommitted version of a video. v is nil for a pending deletion, and known is
// false if nothing is pending.
func (d *desk) latest(id string) (v *catalog.Video, known bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if v, known = d.waiting[id]; !known {
		v, known = d.writing[id]
	}
	return v, known
}

// take starts a write and returns the buffered changes. The caller must call done.
func (d *desk) take() (videos []catalog.Video, gone []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for id, v := range d.waiting {
		if v == nil {
			gone = append(gone, id)
		} else {
			videos = append(videos, *v)
		}
	}
	d.writing, d.waiting, d.written = d.waiting, map[string]*catalog.Video{}, make(chan struct{})
	signal(d.room)
	return videos, gone
}

// done ends a write. If it failed, the changes are buffered again unless they were superseded.
func (d *desk) done(written bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !written {
		for id, v := range d.writing {
			if _, later := d.waiting[id]; !later {
				d.waiting[id] = v
			}
		}
	}
	d.writing = nil
	close(d.written)
	d.written = nil
}

// forget discards the buffered entries for which goes returns true, and waits for any write in
// progress to end.
func (d *desk) forget(ctx context.Context, goes func(id string, v *catalog.Video) bool) error {
	d.mu.Lock()
	for _, all := range []map[string]*catalog.Video{d.waiting, d.writing} {
		for id, v := range all {
			if goes(id, v) {
				delete(all, id)
			}
		}
	}
	written := d.written
	d.mu.Unlock()
	if written == nil {
		return nil
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-written:
		return nil
	}
}

// write commits buffered changes as they arrive, pausing 2 s after each write.
func (i *Intake) write(ctx context.Context) {
	failing := false
	for {
		select {
		case <-ctx.Done():
			return
		case <-i.desk.news:
		}
		videos, gone := i.desk.take()
		err := i.store(ctx, videos, gone)
		i.desk.done(err == nil)
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			signal(i.desk.news)
			if !failing {
				i.o.Log.Warn("failed to save remote video updates; retrying", "error", err)
			}
		}
		failing = err != nil
		if retry.Sleep(ctx, pause) != nil {
			return
		}
	}
}

func (i *Intake) store(ctx context.Context, videos []catalog.Video, gone []string) error {
	if len(gone) > 0 {
		if _, err := i.o.Shelf.DropElsewhere(ctx, gone...); err != nil {
			return err
		}
	}
	if len(videos) == 0 {
		return nil
	}
	left, err := i.o.Shelf.PutElsewhere(ctx, videos)
	if len(left) > 0 {
		i.o.Log.Debug("skipped remote videos", "videos", left)
	}
	return err
}
