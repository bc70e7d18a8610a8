package edge

import (
	"bytes"
	"context"
	"path"
	"time"
)

// Limits on concurrent fetches, so that one stalled stream cannot use all of its origin's
// connections.
const (
	maxStreamFetches = 16
	maxOriginFetches = 32
)

// acquire returns the entry for a block, and starts to fetch it if necessary. The owner callback
// returns the node that should supply the block, or "" for the origin. On success, the caller must
// release the entry.
func (p *Proxy) acquire(u *upstream, b block, owner func() string) (*entry, *failure) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if e := p.cached(u.key(b)); e != nil {
		return e, nil
	}
	total := 0
	for _, n := range u.pending {
		total += n
	}
	if u.pending[b.stream()] >= maxStreamFetches || total >= maxOriginFetches {
		return nil, errOverloaded
	}
	e, f := p.startLoad(u.key(b), 0, func(e *entry, old object) object { return p.load(u, e, old, owner()) })
	if f == nil {
		u.pending[b.stream()]++
	}
	return e, f
}

// get returns a block for a viewer. On success, the caller must release the entry.
func (p *Proxy) get(ctx context.Context, u *upstream, b block) (*entry, *failure) {
	e, f := p.getWithin(ctx, u, b, viewerWaitTimeout)
	if f == errTimeout || f == errOverloaded { // load reports all other failures
		p.reportProblem(u, b.Name, f)
	}
	return e, f
}

// getWithin is like get, but waits at most timeout and reports no problem.
func (p *Proxy) getWithin(ctx context.Context, u *upstream, b block, timeout time.Duration) (*entry, *failure) {
	e, f := p.acquire(u, b, func() string { return p.owner(u, b) })
	if f != nil {
		return nil, f
	}
	return e, p.await(ctx, e, timeout)
}

// load fetches an entry's block from the node that owns its stream. If this node is the owner or
// the owner cannot supply the block, it fetches from the origin.
func (p *Proxy) load(u *upstream, e *entry, old object, owner string) object {
	b := e.key.block
	p.mu.Lock()
	e.owner = owner
	p.mu.Unlock()
	o, err := p.fetchFromPeer(owner, u, b, old)
	if err != nil {
		ctx, cancel := context.WithTimeout(p.ctx, fetchTimeout)
		defer cancel()
		if o, err = u.fetch(ctx, b, old); err != nil {
			o = failedObject(err)
			p.reportProblem(u, b.Name, o.Failure)
		}
	}
	// If a later block failed, the file may have changed, so expire block 0 to recheck its version.
	// If a playlist has changed, the files in it may be stale.
	if o.Failure != nil && b.Number > 0 {
		p.expire(u.key(block{Name: b.Name}))
	} else if o.Failure == nil && path.Ext(b.Name) == ".m3u8" && o.Version != old.Version {
		p.expireListed(u, b.Name, old.data, o.data)
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if u.pending[b.stream()]--; u.pending[b.stream()] == 0 {
		delete(u.pending, b.stream())
	}
	return o
}

// expireListed expires the cached files that a changed playlist may have made stale. If a newly
// listed file is already cached, the cached copy is either incomplete or from an earlier broadcast.
// In the second case the init segment is stale too, so all listed files expire. All files also
// expire if the playlist has byte ranges, because such a live stream appends to its files.
func (p *Proxy) expireListed(u *upstream, name string, before, after []byte) {
	expire := func(file string) bool { return p.expire(u.key(block{Name: file})) }
	expire(path.Join(path.Dir(name), hashesName))
	known, listed := u.listedFiles(name, before), u.listedFiles(name, after)
	stale := bytes.Contains(after, []byte("#EXT-X-BYTERANGE"))
	for file := range listed {
		if !known[file] && expire(file) {
			stale = true
		}
	}
	if stale {
		for file := range listed {
			expire(file)
		}
	}
}
