package broadcast

import (
	"context"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

// follow is another node's stream that this node shadows.
type follow struct {
	session   string
	stream    *live.Stream
	recording Recording // nil until there is something to record

	// These track fetching the media from before this node became the shadow.
	from     uint64 // the first segment recorded here
	caught   bool   // nothing more needs to be fetched
	catching bool   // a fetch is running
	asked    time.Time
}

// shadow relays and records another node's stream, so that its window, sequence numbers and
// recording survive the loss of that node. epoch is the latest one known to belong to the
// broadcast, or 0 if that is uncertain.
func (l *Lives) shadow(ctx context.Context, o *Open, owner string, epoch uint64) {
	l.mu.Lock()
	f := l.follows[o.Live.ID]
	fresh := f == nil && !l.closed
	if fresh {
		f = &follow{}
		l.follows[o.Live.ID] = f
	}
	l.mu.Unlock()
	if f == nil {
		return
	}
	if fresh && l.Shadows != nil {
		l.Shadows.Hold(o.Live.ID)
	}
	stream, ok := l.Hub.Stream(o.Live.ID)
	if !ok || !o.Live.Record || l.Recorder == nil {
		return
	}
	l.mu.Lock()
	old, recording := *f, f.recording != nil && f.session == o.Session && f.stream == stream
	if recording && epoch > 0 {
		limitEpoch(f.recording, epoch) // under the lock, so that it cannot follow a handover
	}
	l.mu.Unlock()
	if recording {
		l.catchUp(f, o.Session, owner)
		return
	}
	if a := l.find(o.Live.ID); a != nil && a.keeps() {
		return
	}
	from := l.endShadowed(ctx, &old, o, stream)
	r, err := l.Recorder.Record(ctx, stream, &o.Live, o.Session, from)
	if err != nil {
		l.Log.Error("failed to start backup recording of another node's stream", "live", o.Live.Name, "error", err)
	}
	limitEpoch(r, epoch)
	l.mu.Lock()
	f.session, f.stream, f.recording = o.Session, stream, r
	// a rewind-only recording does not need its start
	f.from, f.caught, f.asked = from, o.Live.Keep > 0, time.Time{}
	l.mu.Unlock()
}

// catchUp fetches, in the background, what the owner recorded before this node became the shadow.
// No other node has that media if the owner is lost.
func (l *Lives) catchUp(f *follow, session, owner string) {
	k, ok := l.Recorder.(Catcher)
	l.mu.Lock()
	ok = ok && !f.caught && !f.catching && time.Since(f.asked) >= retryInterval
	if ok {
		f.catching, f.asked = true, time.Now()
	}
	from := f.from
	l.mu.Unlock()
	if !ok {
		return
	}
	l.aside(func(ctx context.Context) {
		err := k.Catch(ctx, session, owner, from)
		if err != nil && ctx.Err() == nil {
			l.Log.Debug("cannot fetch start of recording yet", "session", session, "node", owner, "error", err)
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		f.catching = false
		if f.session == session && f.from == from {
			f.caught = err == nil
		}
	})
}

// keeps reports whether the actor may still have an unfinished recording.
func (a *actor) keeps() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return !a.forgotten && (a.state == Running || a.state == Interrupted || a.recording != nil)
}

// shadowed hands the shadow's recording of a broadcast to the caller, which continues it. It
// returns nil if there is none.
func (l *Lives) shadowed(id media.LiveID, session string) Recording {
	l.mu.Lock()
	defer l.mu.Unlock()
	f := l.follows[id]
	if f == nil || f.recording == nil || f.session != session {
		return nil
	}
	if s, ok := l.Hub.Stream(id); !ok || s != f.stream {
		return nil // the watch finishes it
	}
	r := f.recording
	f.recording = nil
	return r
}

// abandon finishes the shadow's recording of a stream, if there is one.
func (l *Lives) abandon(ctx context.Context, id media.LiveID) {
	l.mu.Lock()
	var old follow
	if f := l.follows[id]; f != nil {
		old = *f
		f.recording = nil
	}
	l.mu.Unlock()
	l.end(ctx, &old)
}

// unshadow stops shadowing all streams that are not in shadowed.
func (l *Lives) unshadow(ctx context.Context, shadowed map[media.LiveID]bool) {
	l.mu.Lock()
	over := map[media.LiveID]*follow{}
	for id, f := range l.follows {
		if !shadowed[id] {
			over[id] = f
		}
	}
	l.mu.Unlock()
	for id, f := range over {
		if a := l.find(id); a == nil {
			l.leave(ctx, id, f)
		} else {
			select {
			case a.turn <- struct{}{}:
				l.leave(ctx, id, f)
				a.give()
			default: // an encoder is connecting, and will continue this recording
			}
		}
	}
}

// leave stops shadowing a stream.
func (l *Lives) leave(ctx context.Context, id media.LiveID, f *follow) {
	l.mu.Lock()
	if l.follows[id] == f {
		delete(l.follows, id)
	}
	old := *f
	f.recording = nil
	l.mu.Unlock()
	l.end(ctx, &old)
	if l.Shadows != nil {
		l.Shadows.Release(id)
	}
	l.orphan(id)
}

// end finishes the recording in f, if there is one.
func (l *Lives) end(ctx context.Context, f *follow) {
	if f.recording == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, vigil) // the watch must not wait for a hung disk
	defer cancel()
	if _, err := f.recording.Finish(ctx); err != nil {
		l.Log.Error("failed to finalize recording; keeping partial recording", "session", f.session, "error", err)
	}
}

// drop removes an actor. Its stream stays for a while, because local viewers continue to watch it
// as relayed from the new owner.
func (l *Lives) drop(a *actor) {
	l.mu.Lock()
	if l.actors[a.id] == a {
		delete(l.actors, a.id)
	}
	l.mu.Unlock()
	l.orphan(a.id)
}

// orphan schedules a stream for removal after linger, unless it is in use by then.
func (l *Lives) orphan(id media.LiveID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.orphans[id] = time.Now()
}

// sweep removes the orphaned streams that are no longer in use.
func (l *Lives) sweep() {
	l.mu.Lock()
	var over []media.LiveID
	for id, since := range l.orphans {
		if time.Since(since) < linger {
			continue
		}
		if l.actors[id] == nil && l.follows[id] == nil {
			over = append(over, id)
			continue
		}
		delete(l.orphans, id) // in use again; its new user removes it
	}
	l.mu.Unlock()
	for _, id := range over {
		if l.Held != nil && l.Held(id) {
			continue
		}
		l.mu.Lock()
		if delete(l.orphans, id); l.actors[id] == nil && l.follows[id] == nil {
			l.Hub.Remove(id)
		}
		l.mu.Unlock()
	}
}

// aside runs f on a goroutine that Close waits for. Its context ends when Close gives up. After
// Close, f is not run.
func (l *Lives) aside(f func(context.Context)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return
	}
	l.ends.Add(1)
	go func() {
		defer l.ends.Done()
		f(l.working)
	}()
}
