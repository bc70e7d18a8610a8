package intake

import (
	"context"
	"sync"
	"time"

	"shoal/internal/catalog"
)

const (
	// pause is between two writes: an instance that has much to tell costs the cards of all nodes one write for all of it.
	pause = 2 * time.Second
	// deskFull is how many videos may wait to be written. Whoever brings more waits too.
	deskFull = 500
)

// desk is where videos lie until they are written: the latest word about each.
type desk struct {
	mu      sync.Mutex
	waiting map[string]*catalog.Video // by id; nil for one that goes
	writing map[string]*catalog.Video
	written chan struct{} // closed when that is done; nil if nothing is written

	news chan struct{} // has one when something waits
	room chan struct{} // has one when there may be room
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

// lay notes the latest word about a video, when there is room for it.
func (d *desk) lay(ctx context.Context, id string, v *catalog.Video) error {
	for {
		d.mu.Lock()
		old, there := d.waiting[id]
		if there || len(d.waiting) < deskFull {
			if old == nil || v == nil || !v.Updated.Before(old.Updated) {
				d.waiting[id] = v
			}
			if len(d.waiting) < deskFull {
				signal(d.room) // for the next who waits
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

// latest is the latest word about a video that is not written yet: v is nil if it goes, known is false if there is none.
func (d *desk) latest(id string) (v *catalog.Video, known bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if v, known = d.waiting[id]; !known {
		v, known = d.writing[id]
	}
	return v, known
}

// take takes what lies there, to be written.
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

// done says that what was taken is written; else it lies there again, but for what there is a later word about.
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

// forget takes away what goes says of. What is being written of it is written when it returns.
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

// write writes what comes in: at once, but no sooner than 2 s after the write before.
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
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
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
