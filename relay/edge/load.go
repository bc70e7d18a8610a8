package edge

import (
	"bytes"
	"context"
	"path"
	"time"
)

// This file loads blocks, the pieces in which files are cached, for a Proxy. An upstream is this
// node's state for one origin server. To spare the origin, only one node of the cluster, the owner,
// fetches a stream's blocks from it. The other nodes get them from the owner. Block 0 of a file
// determines the file's version, so expiring block 0 makes the next request check the whole file.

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
	for _, n := range u.pendingFetches {
		total += n
	}
	if u.pendingFetches[b.stream()] >= maxStreamFetches || total >= maxOriginFetches {
		return nil, errOverloaded
	}
	const reservedBytes = 0 // the limits above bound the fetches, so they reserve no memory
	e, f := p.startLoad(u.key(b), reservedBytes, func(e *entry, expired object) object { return p.load(u, e, expired, owner()) })
	if f == nil {
		u.pendingFetches[b.stream()]++
	}
	return e, f
}

// get returns a block for a viewer. On success, the caller must release the entry.
func (p *Proxy) get(ctx context.Context, u *upstream, b block, timeout time.Duration) (*entry, *failure) {
	e, f := p.getWithin(ctx, u, b, timeout)
	if f != nil && (f.Reason == errTimeout.Reason || f.Reason == errUnreachable.Reason) {
		u.failedAt.Store(new(time.Now()))
	}
	if f == errTimeout || f == errOverloaded { // load reports all other failures
		p.reportProblem(u, b.Name, f)
	}
	return e, f
}

// getWithin is like get, but does not record a failure for the origin's health check or status.
func (p *Proxy) getWithin(ctx context.Context, u *upstream, b block, timeout time.Duration) (*entry, *failure) {
	e, f := p.acquire(u, b, func() string { return p.owner(u, b) })
	if f != nil {
		return nil, f
	}
	return e, p.await(ctx, e, timeout)
}

// fetchBlock fetches a block from the node that owns its stream. If this node is the owner or the
// owner cannot supply the block, it fetches from the origin.
func (p *Proxy) fetchBlock(u *upstream, b block, expired object, owner string) object {
	obj, err := p.fetchFromPeer(owner, u, b, expired) // fails at once if owner is "", which is this node
	if err != nil {
		ctx, cancel := context.WithTimeout(p.ctx, fetchTimeout)
		defer cancel()
		if obj, err = u.fetch(ctx, b, expired); err != nil {
			obj = failedObject(err)
			p.reportProblem(u, b.Name, obj.Failure)
		}
	}
	return obj
}

// load reads an entry's block from disk, or fetches it. It also compresses playlists and hash lists,
// expires the cached files that the result makes stale, and ends the pending fetch that acquire
// counted. expired is the previously cached copy, or the zero value.
func (p *Proxy) load(u *upstream, e *entry, expired object, owner string) object {
	b := e.key.block
	p.mu.Lock()
	e.owner = owner
	p.mu.Unlock()
	obj := p.disk.load(p.ctx, u, b, func() object { return p.fetchBlock(u, b, expired, owner) })
	if isText(b.Name) && obj.Failure == nil { // a playlist or a list of segment hashes
		// Reuse the compressed form of the previous copy, unless the file has changed.
		obj.gzipped = expired.gzipped
		if obj.Version != expired.Version {
			obj.gzipped = p.gzip.Compress(obj.data)
		}
	}
	// If a later block failed, the file may have changed, so expire block 0 to recheck its version.
	// If a playlist has changed, the files in it may be stale.
	if obj.Failure != nil && b.Number > 0 {
		p.expire(u.key(block{Name: b.Name}))
	} else if obj.Failure == nil && path.Ext(b.Name) == ".m3u8" && obj.Version != expired.Version {
		p.expireListed(u, b.Name, expired.data, obj.data)
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if u.pendingFetches[b.stream()]--; u.pendingFetches[b.stream()] == 0 {
		delete(u.pendingFetches, b.stream())
	}
	return obj
}

// expireListed expires the cached files that a changed playlist may have made stale. If a newly
// listed file is already cached, the cached copy is either incomplete or from an earlier broadcast.
// In the second case the init segment is stale too, so all listed files expire. All files also
// expire if the playlist has byte ranges, because such a live stream appends to its files.
func (p *Proxy) expireListed(u *upstream, name string, oldPlaylist, newPlaylist []byte) {
	// expire reports whether the file was cached.
	expire := func(file string) bool { return p.expire(u.key(block{Name: file})) }
	// The list of segment hashes in the playlist's directory changes along with the playlist.
	expire(path.Join(path.Dir(name), hashesName))
	previouslyListed, listed := u.listedFiles(name, oldPlaylist), u.listedFiles(name, newPlaylist)
	stale := bytes.Contains(newPlaylist, []byte("#EXT-X-BYTERANGE"))
	for file := range listed {
		if !previouslyListed[file] && expire(file) {
			stale = true
		}
	}
	if stale {
		for file := range listed {
			expire(file)
		}
	}
}
