package edge

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	"shoal/internal/network/fetch"
)

// This file fetches the files of mirrored videos from their origin instance, in pieces called
// blocks. A file is "listed" if one of the video's playlists names it. Only listed files are
// fetched, so that a viewer cannot make this node request arbitrary files from the origin.

const (
	// liveBlockSize is the block size for live streams. It holds 4 s at 8 Mbit/s, which is almost
	// always a whole segment. A recording's blocks are smaller, because a viewer who needs only a
	// few seconds must wait for a whole block.
	liveBlockSize = 4 << 20
	// livePlaylistTTL is the maximum age of a live stream's media playlist. playlistTTL is the
	// maximum age of all other playlists, which change only when a new encoder connects.
	livePlaylistTTL, playlistTTL = time.Second, 30 * time.Second
)

// request holds the state of a viewer's request for one block of a mirrored video.
type request struct {
	*Edge
	video     *video
	viewerCtx context.Context
	deadline  time.Time
}

// get returns a block of a media file or a playlist. On success, the caller must release the entry.
func (e *Edge) get(ctx context.Context, v *video, b block) (*entry, *failure) {
	if !e.acquireSlot(v) {
		return nil, errOverloaded
	}
	defer e.releaseSlot(v)
	r := request{e, v, ctx, time.Now().Add(viewerWaitTimeout)}
	if !isMedia(b.Name) {
		return r.playlist(b.Name)
	}
	// Only listed files may be fetched. A later block needs no check, because block 0 has passed it.
	if b.Number == 0 {
		if f := r.awaitListing(b.Name); f != nil {
			return nil, f
		}
	}
	for {
		cached, f := r.awaitBlock(b)
		// Do not retry if this node is overloaded or shutting down, or if the file has changed.
		if f == nil || f == errOverloaded || f == errReplaced || f == errShutdown {
			return cached, f
		}
		// The file is listed, so the origin may still deliver it. Retry once the cached failure has
		// expired.
		if f := r.sleep(failureTTL); f != nil {
			return nil, f
		}
	}
}

// playlist returns the multivariant playlist, or one of the media playlists listed in it.
func (r request) playlist(name string) (*entry, *failure) {
	if name != r.video.masterName() {
		names, f := r.mediaPlaylists()
		if f != nil || !slices.Contains(names, name) {
			return nil, cmp.Or(f, errNotFound)
		}
	}
	return r.awaitBlock(block{Name: name})
}

// mediaPlaylists loads the multivariant playlist and returns the names of the media playlists in
// it.
func (r request) mediaPlaylists() ([]string, *failure) {
	master, f := r.awaitBlock(block{Name: r.video.masterName()})
	if f != nil {
		return nil, f
	}
	master.release()
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.video.playlists, nil
}

// awaitListing waits until a playlist lists a file. It reloads the playlists meanwhile, but their
// TTL limits how often they are fetched from the origin.
func (r request) awaitListing(name string) *failure {
	for !r.isListed(name) {
		// A recording's playlists do not grow, so once they are loaded there is nothing to wait for.
		complete := r.refreshPlaylists() == nil && !r.video.Live
		if r.isListed(name) {
			break
		}
		if complete {
			return errNotFound
		}
		// A file that is still not listed at the request's deadline counts as missing.
		if f := r.sleep(livePlaylistTTL); f == errTimeout {
			return errNotFound
		} else if f != nil {
			return f
		}
	}
	return nil
}

// isListed reports whether a playlist has listed a file, which allows fetching it. The file stays
// allowed for as long as viewers keep requesting it.
func (r request) isListed(name string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.video.files.touch(name)
}

// refreshPlaylists loads the video's expired playlists concurrently.
func (r request) refreshPlaylists() *failure {
	names, lastFailure := r.mediaPlaylists()
	var loading []*entry
	for _, name := range names {
		if e, f := r.acquire(r.video, block{Name: name}); f != nil {
			lastFailure = f
		} else {
			loading = append(loading, e)
		}
	}
	for _, e := range loading {
		if f := r.await(r.viewerCtx, e, time.Until(r.deadline)); f != nil {
			lastFailure = f
		} else {
			e.release()
		}
	}
	return lastFailure
}

func (r request) awaitBlock(b block) (*entry, *failure) {
	e, f := r.acquire(r.video, b)
	if f != nil {
		return nil, f
	}
	return e, r.await(r.viewerCtx, e, time.Until(r.deadline))
}

// sleep sleeps for the duration d. It fails if the request times out or is canceled first.
func (r request) sleep(d time.Duration) *failure {
	remaining := time.Until(r.deadline)
	// A nil channel is never closed, so wait returns errTimeout after a full sleep. That is a failure
	// only if the sleep lasted until the request's deadline.
	if f := r.wait(r.viewerCtx, nil, min(d, remaining)); f != errTimeout || remaining <= d {
		return f
	}
	return nil
}

// acquire returns the entry for a block, and starts to fetch it if necessary. Unless it fails, the
// caller must release the entry.
func (e *Edge) acquire(v *video, b block) (*entry, *failure) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if cached := e.cached(v.key(b)); cached != nil {
		return cached, nil
	}
	load, reservedBytes := e.loadPlaylist, int64(0)
	if isMedia(b.Name) {
		// Reserving memory limits the concurrent fetches from a slow host.
		load, reservedBytes = e.loadMedia, v.blockSize()
	}
	started, f := e.startLoad(v.key(b), reservedBytes, func(*entry, object) object { return load(v, b) })
	if f == errOverloaded {
		v.failedAt = time.Now()
	}
	return started, f
}

// loadPlaylist fetches and rewrites a playlist, and allows requests for the files listed in it.
func (e *Edge) loadPlaylist(v *video, b block) object {
	start, limit, ttl := time.Now(), int64(maxPlaylistSize), playlistTTL
	if v.Live {
		limit = maxLivePlaylistSize
		if b.Name != v.masterName() {
			ttl = livePlaylistTTL
		}
	}
	resp, err := e.fetch(v, fetch.Request{Limit: limit}, b.Name)
	if err != nil {
		return failedObject(err)
	}
	p, err := parsePlaylist(v.playlistURL, string(resp.Body))
	if err != nil {
		return failedObject(err)
	}
	data := []byte(p.text)

	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.makeRoom(v.playlistURL.Host, int64(cap(data))) {
		return failedObject(errOverloaded)
	}
	if b.Name == v.masterName() {
		v.playlists = p.playlists
	}
	v.files.merge(p.files)
	// The playlist's age counts from the start of the fetch, so the TTL is reduced by that time.
	return object{Version: version{Size: int64(len(data))}, TTL: ttl - time.Since(start), data: data}
}

// loadMedia fetches a block of a media file. The file's size serves as its version.
func (e *Edge) loadMedia(v *video, b block) object {
	offset, n := b.Number*v.blockSize(), v.blockSize()
	resp, err := e.fetch(v, fetch.Request{Limit: n, Range: fmt.Sprintf("bytes=%d-%d", offset, offset+n-1)}, b.Name)
	if err != nil {
		return failedObject(err)
	}
	size, err := validateRange(resp, offset, n)
	if err != nil {
		return failedObject(err)
	}
	// A different size means that the file has changed since block 0 was fetched. Expire block 0, so
	// that the next request starts with the new version.
	if b.Number > 0 && size != b.Version.Size {
		e.expire(v.key(block{Name: b.Name}))
		return failedObject(errReplaced)
	}
	return object{Version: version{Size: size}, TTL: blockTTL, data: resp.Body}
}

// fetch requests a file from the video's directory on the origin. After a failure other than a
// missing file, Path sends the video's new viewers to the origin for redirectPeriod.
func (e *Edge) fetch(v *video, r fetch.Request, name string) (*fetch.Response, error) {
	r.URL, r.Timeout, r.NoRedirects = v.playlistURL.JoinPath("..", name).String(), fetchTimeout, true
	resp, err := fetchResuming(e.ctx, e.opts.Client, r)
	if err == nil {
		e.metrics.fetched.Add(float64(len(resp.Body)))
		return resp, nil
	}
	e.metrics.failures.Inc()
	if !fetch.IsGone(err) && e.ctx.Err() == nil {
		e.mu.Lock()
		defer e.mu.Unlock()
		v.failedAt = time.Now()
	}
	return nil, err
}

func isMedia(name string) bool { return mediaTypes[path.Ext(name)] != "" }
