package budget

import "sync"

// Pool is a part of the memory budget that several users share. It refuses instead of waiting, so
// users cannot block each other. A nil Pool has no limit.
type Pool struct {
	size int64

	mu   sync.Mutex
	used int64
}

// NewPool returns a Pool of the given size in bytes.
func NewPool(size int64) *Pool { return &Pool{size: size} }

// Grow reserves n more bytes for a user, and reports whether they fit. held is the number of bytes
// that this user has reserved already. A new user (isNew) must leave a fifth of the pool free, so
// that established users can still grow. If no other user has reserved anything, Grow always
// succeeds, even beyond the pool's size.
func (p *Pool) Grow(held, n int64, isNew bool) bool {
	if p == nil {
		return true
	}
	limit := p.size
	if isNew {
		limit -= p.size / 5
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	hasOtherUsers := p.used > held
	if hasOtherUsers && p.used+n > limit {
		return false
	}
	p.used += n
	return true
}

// Release returns n bytes to the pool.
func (p *Pool) Release(n int64) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.used -= n
}
