package edge

import "time"

// All of this is called with the mutex held, but for tidy, release and bytes.

// makeRoom sees to it that so many bytes more of a host fit into memory. What nobody has used for the longest time goes first; false if
// all of it is in use.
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

// count notes that so many bytes more of a host are in memory.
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

// evict forgets the piece of a host, or of any for "", that was used first. False if there is none that nobody reads.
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

// forget drops a piece. Who reads it already may go on.
func (e *Edge) forget(f *file, n int64) {
	p := f.pieces[n]
	delete(f.pieces, n)
	if p.gone = true; p.over() && p.readers == 0 {
		e.free(p)
	}
}

// free gives the room of a piece back that is gone.
func (e *Edge) free(p *piece) {
	e.count(p.host, -p.room)
	p.room = 0
}

// release lets go of a piece of a video.
func (e *Edge) release(v *video, p *piece) {
	e.mu.Lock()
	defer e.mu.Unlock()
	v.asked = time.Now() // for the next one, perhaps
	if p.readers--; p.gone && p.readers == 0 {
		e.free(p)
	}
}

// drop forgets a video.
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

// used says whether somebody waits for something of a video, or reads it.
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

// dropIdle forgets the video for which nobody has asked for the longest time. False if somebody waits for something of each.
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

// shut forgets a playlist of a video.
func (e *Edge) shut(v *video, name string) {
	if l := v.lists[name]; l != nil {
		e.count(v.at.Host, -l.room)
		delete(v.lists, name)
	}
}

// close forgets a file of a video, with all of its pieces.
func (e *Edge) close(v *video, name string) {
	for n := range v.files[name].pieces {
		e.forget(v.files[name], n)
	}
	delete(v.files, name)
}

// arm has the Edge tidied up later, as long as there is something to tidy.
func (e *Edge) arm() {
	if e.sweep == nil && !e.closed {
		e.sweep = time.AfterFunc(keepFor/4, e.tidy)
	}
}

// tidy forgets what nobody has asked for lately.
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
