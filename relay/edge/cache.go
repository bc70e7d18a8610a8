package edge

import (
	lru "container/list"
	"context"
	"sync"
	"time"

	"shoal/internal/network/httpd"
)

// This file implements the memory cache for files of other servers. It has two users: an Edge
// serves mirrored videos of remote instances, and a Proxy serves the files of configured origin
// servers. An entry counts its readers, which are the requests and the fetch that currently use it.
// An entry with readers is never evicted, so each reader must call release when it is done.

const (
	// MaxCacheSize is the size of the cache on a node with enough memory, in bytes.
	MaxCacheSize = 128 << 20

	// entryOverhead is the number of bytes added to each entry's size. A cached failure has no
	// data, so without this overhead the cache could hold any number of failures.
	entryOverhead = 4 << 10
	sweepInterval = time.Minute
)

// Cache is the memory that an Edge and a Proxy share. When it is full, the least recently used
// block is evicted, regardless of whether the Edge or the Proxy cached it.
type Cache struct {
	limit int64

	mu    sync.Mutex // also guards the state of the stores, the Edge and the Proxy
	order lru.List   // list of entries, most recently used first
	size  int64
}

// NewCache returns a Cache of limit bytes.
func NewCache(limit int64) *Cache { return &Cache{limit: limit} }

// store is the share of a Cache that belongs to one Edge or Proxy. It holds that user's blocks and
// runs its fetches. A block is one cached piece of a file.
type store struct {
	*Cache
	hostLimit   int64         // bytes per host; 0 for no limit
	idleTimeout time.Duration // a sweep drops entries that are unused for this long
	afterSweep  func()
	ctx         context.Context // parent of all fetches; canceled while holding mu
	cancel      context.CancelFunc
	tasks       sync.WaitGroup

	entries     map[cacheKey]*entry
	bytesByHost map[string]int64 // bytes cached or reserved
	sweeper     *time.Timer
}

// cacheKey identifies a block in a store.
type cacheKey struct {
	source any // the file's origin server (*upstream) for a Proxy, or its *video for an Edge
	host   string
	block
}

// entry is a block that is cached or being fetched. Its object is immutable once done is closed.
// The other fields are guarded by Cache.mu.
type entry struct {
	object                 // the result of the fetch: the data or a failure
	done     chan struct{} // closed when the fetch has ended
	store    *store
	key      cacheKey
	owner    string // the cluster node from which a Proxy fetches the block; "" for the origin server
	expires  time.Time
	lastUsed time.Time // when it was last requested
	readers  int
	// size is in bytes. It counts against the limits until the entry is removed and has no readers.
	size    int64
	element *lru.Element // nil once removed
}

func (e *entry) isLoaded() bool {
	select {
	case <-e.done:
		return true
	default:
		return false
	}
}

func newStore(c *Cache, hostLimit int64, idleTimeout time.Duration, afterSweep func()) *store {
	s := &store{
		Cache: c, hostLimit: hostLimit, idleTimeout: idleTimeout, afterSweep: afterSweep,
		entries: map[cacheKey]*entry{}, bytesByHost: map[string]int64{},
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// close cancels all fetches and waits for them.
func (s *store) close() {
	s.mu.Lock()
	s.cancel()
	if s.sweeper != nil {
		s.sweeper.Stop()
	}
	s.mu.Unlock()
	s.tasks.Wait()
}

// cached returns the entry for a block unless it is missing or has expired. The caller holds s.mu,
// and must release the entry.
func (s *store) cached(key cacheKey) *entry {
	now, e := time.Now(), s.entries[key]
	if e == nil || e.isLoaded() && !now.Before(e.expires) {
		return nil
	}
	e.readers++
	e.lastUsed = now
	s.order.MoveToFront(e.element)
	return e
}

// startLoad adds an entry and fills it in the background with the result of load. The load function
// receives the expired copy, if there is one. Until load returns, the entry counts as reservedBytes
// against the limits. The caller holds s.mu, and must release the entry.
func (s *store) startLoad(key cacheKey, reservedBytes int64, load func(e *entry, expired object) object) (*entry, *failure) {
	if s.ctx.Err() != nil {
		return nil, errShutdown
	}
	if !s.makeRoom(key.host, reservedBytes) {
		return nil, errOverloaded
	}
	var expired object
	if e := s.entries[key]; e != nil {
		expired = e.object
		e.remove()
	}
	// The fetch holds a reference, so it counts as the first reader.
	e := &entry{done: make(chan struct{}), store: s, key: key, readers: 1}
	e.element, s.entries[key] = s.order.PushFront(e), e
	e.resize(reservedBytes)
	s.tasks.Go(func() {
		defer e.release()
		obj := load(e, expired)
		s.mu.Lock()
		defer s.mu.Unlock()
		e.object, e.expires = obj, time.Now().Add(obj.TTL)
		e.resize(int64(cap(obj.data)+cap(obj.gzipped)) + entryOverhead)
		close(e.done)
		// The block may be larger than its reservation, so evict others until the limits hold again.
		s.makeRoom(key.host, 0)
	})
	s.scheduleSweep()
	return s.cached(key), nil // returns e, and counts the caller as a second reader
}

// await waits until an entry is loaded, and releases the entry on failure. The fetch continues
// after the timeout, so that the viewer's next attempt can use its result.
func (s *store) await(ctx context.Context, e *entry, timeout time.Duration) (f *failure) {
	if !e.isLoaded() {
		f = s.wait(ctx, e.done, timeout)
	}
	if f == nil {
		f = e.Failure
	}
	if f != nil {
		e.release()
	}
	return f
}

// wait waits for done to be closed, on behalf of the request with the given context.
func (s *store) wait(ctx context.Context, done <-chan struct{}, timeout time.Duration) *failure {
	select {
	case <-done:
		return nil
	case <-time.After(timeout):
		return errTimeout
	case <-httpd.Stopping(ctx):
	case <-ctx.Done():
	case <-s.ctx.Done():
	}
	return errShutdown
}

func (e *entry) release() {
	e.store.mu.Lock()
	defer e.store.mu.Unlock()
	e.readers--
	e.freeIfUnused()
}

// expire makes the next request fetch a block again, and reports whether the block is cached.
func (s *store) expire(key cacheKey) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.entries[key]
	if e != nil {
		e.expires = time.Time{}
	}
	return e != nil
}

// makeRoom evicts the least recently used entries that have no readers until there is room for n
// more bytes from the given host. It reports whether it freed enough. The caller must hold s.mu, as
// must the callers of remove, freeIfUnused, resize and scheduleSweep.
func (s *store) makeRoom(host string, n int64) bool {
	for element := s.order.Back(); ; {
		full := s.size+n > s.limit
		hostFull := s.hostLimit > 0 && s.bytesByHost[host]+n > s.hostLimit
		hasRoom := !full && !hostFull
		if element == nil || hasRoom {
			return hasRoom
		}
		e := element.Value.(*entry)
		element = element.Prev()
		// If only the host is over its limit, evicting another host's entry would not help.
		isFromHost := e.store == s && e.key.host == host
		if e.readers == 0 && (full || isFromHost) {
			e.remove()
		}
	}
}

// remove takes an entry out of the cache. Its readers can keep using it.
func (e *entry) remove() {
	e.store.order.Remove(e.element)
	delete(e.store.entries, e.key)
	e.element = nil
	e.freeIfUnused()
}

// freeIfUnused stops counting an entry's memory once it is removed and has no readers.
func (e *entry) freeIfUnused() {
	if e.element == nil && e.readers == 0 {
		e.resize(0)
	}
}

func (e *entry) resize(size int64) {
	s, host := e.store, e.key.host
	s.size += size - e.size
	if s.bytesByHost[host] += size - e.size; s.bytesByHost[host] == 0 {
		delete(s.bytesByHost, host)
	}
	e.size = size
}

func (s *store) scheduleSweep() {
	if s.sweeper == nil {
		s.sweeper = time.AfterFunc(sweepInterval, s.sweep)
	}
}

// sweep drops idle entries. It schedules the next sweep unless the store is empty.
func (s *store) sweep() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sweeper = nil
	if s.ctx.Err() != nil {
		return
	}
	for _, e := range s.entries {
		if e.readers == 0 && time.Since(e.lastUsed) >= s.idleTimeout {
			e.remove()
		}
	}
	if len(s.entries) > 0 {
		s.scheduleSweep()
	}
	s.tasks.Go(s.afterSweep)
}
