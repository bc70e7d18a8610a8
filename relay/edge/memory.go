package edge

import "time"

// The caller must hold e.mu for every function in this file except tidy, release, bytes and
// CachedBytes.

// makeRoom evicts the least recently used pieces until n more bytes from host fit in memory. It
// returns false if the remaining pieces are all in use.
func (e *Edge) makeRoom(host string, n int64) bool {
	for e.kept[host]+n > ofHost {
		if !e.evict(host) {
			return false
		}
	}
	for e.total()+n > ofAll {
		if !e.evict("") {
			return false
		}
	}
	return true
}

// count adds n bytes, which may be negative, to a host's memory use.
func (e *Edge) count(host string, n int64) {
	if e.kept[host] += n; e.kept[host] == 0 {
		delete(e.kept, host)
	}
}

func (e *Edge) total() (n int64) {
	for _, k := range e.kept {
		n += k
	}
	return n
}

// evict drops the least recently used piece from host, or from any host if host is "". It returns
// false if all pieces are in use.
func (e *Edge) evict(host string) bool {
	var from *file
	var number int64
	var oldest *piece
	for _, v := range e.videos {
		if host != "" && v.at.Host != host {
			continue
		}
		for _, f := range v.files {
			for n, p := range f.pieces {
				if p.over() && p.readers == 0 && p.room > 0 && (oldest == nil || p.used.Before(oldest.used)) {
					from, number, oldest = f, n, p
				}
			}
		}
	}
	if oldest == nil {
		return false
	}
	e.forget(from, number)
	return true
}

// forget removes a piece from its file. Current readers can keep using it.
func (e *Edge) forget(f *file, n int64) {
	p := f.pieces[n]
	delete(f.pieces, n)
	if p.gone = true; p.over() && p.readers == 0 {
		e.free(p)
	}
}

// free returns a removed piece's memory to the budget.
func (e *Edge) free(p *piece) {
	e.count(p.host, -p.room)
	p.room = 0
}

// release ends one reader's use of a piece.
func (e *Edge) release(v *video, p *piece) {
	e.mu.Lock()
	defer e.mu.Unlock()
	v.asked = time.Now() // the reader may want the next piece
	if p.readers--; p.gone && p.readers == 0 {
		e.free(p)
	}
}

// drop removes a video from the cache.
func (e *Edge) drop(uuid string) {
	v := e.videos[uuid]
	if v == nil {
		return
	}
	for name := range v.files {
		e.close(v, name)
	}
	for name := range v.lists {
		e.shut(v, name)
	}
	v.gone = true
	delete(e.videos, uuid)
}

// used reports whether any request is waiting for the video or reading it.
func (v *video) used() bool {
	if v.waiting > 0 {
		return true
	}
	for _, f := range v.files {
		for _, p := range f.pieces {
			if p.readers > 0 {
				return true
			}
		}
	}
	return false
}

// dropIdle drops the least recently requested video that has no waiting requests. It returns false
// if there is none.
func (e *Edge) dropIdle() bool {
	idle := ""
	for uuid, v := range e.videos {
		if v.waiting == 0 && (idle == "" || v.asked.Before(e.videos[idle].asked)) {
			idle = uuid
		}
	}
	e.drop(idle)
	return idle != ""
}

// shut removes a playlist from the cache.
func (e *Edge) shut(v *video, name string) {
	if l := v.lists[name]; l != nil {
		e.count(v.at.Host, -l.room)
		delete(v.lists, name)
	}
}

// close removes a file and all its pieces from the cache.
func (e *Edge) close(v *video, name string) {
	for n := range v.files[name].pieces {
		e.forget(v.files[name], n)
	}
	delete(v.files, name)
}

// arm schedules tidy, unless it is already scheduled.
func (e *Edge) arm() {
	if e.sweep == nil && !e.closed {
		e.sweep = time.AfterFunc(keepFor/4, e.tidy)
	}
}

// tidy drops everything that has not been used for keepFor.
func (e *Edge) tidy() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.sweep = nil
	for uuid, v := range e.videos {
		if time.Since(v.asked) >= keepFor && !v.used() {
			e.drop(uuid)
			continue
		}
		for name, f := range v.files {
			for n, p := range f.pieces {
				if p.over() && p.readers == 0 && time.Since(p.used) >= keepFor {
					e.forget(f, n)
				}
			}
			if len(f.pieces) == 0 && time.Since(f.listed) >= keepFor {
				delete(v.files, name)
			}
		}
		for name, l := range v.lists {
			if l.over() && time.Since(l.began) >= keepFor {
				e.shut(v, name)
			}
		}
	}
	if len(e.videos) > 0 {
		e.arm()
	}
}

func (e *Edge) bytes() int64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.total()
}

// CachedBytes returns the memory used by cached files.
func (e *Edge) CachedBytes() int64 { return e.bytes() }
