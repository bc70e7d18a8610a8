package edge

import (
	"context"
	"errors"
	"path"
	"slices"
	"sync"
	"time"

	"shoal/internal/network/fetch"
)

// maxFiles limits the files tracked per video. A live stream has about a hundred, and a recording
// has one per resolution.
const maxFiles = 2000

// list is a playlist that is cached or being fetched.
type list struct {
	task
	began time.Time
	playlist
	room int64 // bytes charged to the memory budget
}

// text returns one of a video's playlists, rewritten for viewers.
func (e *Edge) text(ctx context.Context, v *video, name string) (string, error) {
	leave, err := e.enter(v)
	if err != nil {
		return "", err
	}
	defer leave()
	top := path.Base(v.at.Path)
	l, err := e.list(ctx, v, top)
	if err == nil && name != top {
		if !slices.Contains(l.lists, name) {
			return "", errMissing
		}
		l, err = e.list(ctx, v, name)
	}
	if fetch.Gone(err) {
		err = errMissing
	}
	if err != nil {
		return "", err
	}
	return l.text, nil
}

// list returns a playlist, fetching it if the cached copy is missing or too old.
func (e *Edge) list(ctx context.Context, v *video, name string) (*list, error) {
	e.mu.Lock()
	if v.gone {
		e.mu.Unlock()
		return nil, errGone
	}
	l := v.lists[name]
	if l == nil || l.over() && time.Since(l.began) >= v.age(name, l) {
		e.shut(v, name)
		l = &list{task: newTask(), began: time.Now()}
		v.lists[name] = l
		e.start(func() { e.read(v, name, l) })
	}
	e.mu.Unlock()
	if err := e.wait(ctx, l.done); err != nil {
		return nil, err
	}
	return l, l.err
}

// age returns the maximum age of a cached playlist.
func (v *video) age(name string, l *list) time.Duration {
	switch {
	case l.err != nil:
		return again
	case v.Live && name != path.Base(v.at.Path):
		return fresh
	}
	return steady
}

// read fetches a playlist, and allows requests for the files that it lists.
func (e *Edge) read(v *video, name string, l *list) {
	limit := int64(maxPlaylist)
	if v.Live {
		limit = maxLive
	}
	got, err := e.ask(v, fetch.Request{Limit: limit}, name)
	if err == nil {
		l.playlist, err = parse(v.at, string(got.Body))
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if n := int64(len(l.text)); v.lists[name] == l && e.makeRoom(v.at.Host, n) {
		l.room = n
		e.count(v.at.Host, n)
	} else if err == nil {
		l.playlist, err = playlist{}, errBusy
	}
	for _, name := range l.files {
		if f := v.files[name]; f != nil {
			f.listed = time.Now()
		} else if len(v.files) < maxFiles {
			v.files[name] = &file{listed: time.Now(), pieces: map[int64]*piece{}}
		}
	}
	l.end(err)
}

// search reloads the playlists, at a limited rate, to look for a file that none has listed yet. It
// returns a channel to wait on before looking again. The caller must hold e.mu.
func (e *Edge) search(v *video) (done <-chan struct{}, err error) {
	switch t := v.look; {
	case t == nil:
	case !t.over():
		return t.done, nil
	case !v.Live && t.err == nil && time.Since(t.at) < steady:
		return nil, errMissing // a recording's playlists are complete
	case time.Since(t.at) < fresh:
		return after(fresh - time.Since(t.at)), nil
	}
	t := newTask()
	v.look = &t
	e.start(func() {
		err := e.all(v)
		e.mu.Lock()
		defer e.mu.Unlock()
		t.end(err)
	})
	return t.done, nil
}

// all loads all of a video's playlists.
func (e *Edge) all(v *video) error {
	top, err := e.list(e.ctx, v, path.Base(v.at.Path))
	if err != nil {
		return err
	}
	errs := make([]error, len(top.lists))
	var tasks sync.WaitGroup
	for i, name := range top.lists {
		tasks.Go(func() { _, errs[i] = e.list(e.ctx, v, name) })
	}
	tasks.Wait()
	return errors.Join(errs...)
}
