package peer

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

// A parent is an untrusted relay that supplies a stream's chunks in place of the source, a trusted
// node. During the parent's trial, both send every chunk, and parentFeed checks that the parent
// keeps up. After that the parent is "proven", and the source sends only a digest (a hash) of each
// chunk.

const (
	// trialDuration is the maximum length of a parent's trial (see Parents). To pass, the parent
	// must deliver one chunk at most half of Parent.Timeout later than the source does.
	trialDuration = 10 * time.Second
	// maxPending limits how many of the source's chunks are remembered while waiting for the
	// parent's copies.
	maxPending = 512
	// maxUnverifiedBytes limits the bytes from a parent that have not matched a digest. Each
	// matched chunk reduces the count by its size plus a quarter. The extra quarter allows for
	// snapshots and heartbeats, which have no digests.
	maxUnverifiedBytes = 12 << 20
	frameOverhead      = 64 // bytes that each frame counts in addition to its body
)

// Reasons to stop relying on a parent.
var (
	errParentSlow  = errors.New("no valid chunk arrived in time")
	errParentLate  = errors.New("the chunk that the cluster announced did not arrive in time")
	errParentWrong = errors.New("a chunk differs from what the cluster announced")
	errParentFlood = errors.New("too much data that the cluster did not announce")
)

// parentFeed matches a parent's chunks with the source's chunks and digests. Either side may arrive
// first.
type parentFeed struct {
	id      string
	maxLag  time.Duration // how far the parent may lag behind the source and still pass the trial
	changed chan struct{} // capacity 1

	mu              sync.Mutex
	chunks          []unverifiedChunk // chunks received from the parent
	pending         []pendingChunk    // digests of chunks received from the source
	unverifiedBytes int
	trialStart      time.Time // when the first chunk came from the source
	proven          bool      // the parent has passed its trial
	err             error
}

// unverifiedChunk is a chunk from the parent that has not been matched with the source's data yet.
type unverifiedChunk struct {
	sum  digest
	body []byte
}

// pendingChunk records a chunk that the source has sent and the parent has not sent yet.
type pendingChunk struct {
	sum digest
	at  time.Time
}

func newParentFeed(p Parent) *parentFeed {
	return &parentFeed{id: p.ID, maxLag: p.Timeout / 2, changed: make(chan struct{}, 1)}
}

// isProven reports whether the parent has passed its trial. p may be nil.
func (p *parentFeed) isProven() bool {
	if p == nil {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.proven
}

// collect reads frames from the parent until an error occurs.
func (p *parentFeed) collect(ctx context.Context, conn *upstreamConn) error {
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	for {
		kind, body, err := conn.read()
		switch {
		case err != nil:
			return err
		case kind == notFoundFrame:
			return errNotFound
		}
		if err := errors.Join(p.add(kind, body), conn.sendAck()); err != nil {
			return err
		}
	}
}

// add accepts a frame from the parent.
func (p *parentFeed) add(kind byte, body []byte) error {
	sum := digestOf(nil, body)
	defer p.notify()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.unverifiedBytes += len(body) + frameOverhead; p.unverifiedBytes > maxUnverifiedBytes {
		return errParentFlood
	}
	if kind != chunkFrame {
		return p.err // not nil if the parent has already failed, for example in its trial
	}
	p.chunks = append(p.chunks, unverifiedChunk{sum, body})
	if i := slices.IndexFunc(p.pending, func(c pendingChunk) bool { return c.sum == sum }); i >= 0 {
		// The source has already sent this chunk. The parent passes its trial if it is not far behind.
		p.proven = p.proven || p.err == nil && time.Since(p.pending[i].at) <= p.maxLag
		p.pending = p.pending[i+1:]
		p.remove(sum)
	}
	return p.err
}

// compare records a chunk that the source has sent in full, and checks whether the parent has
// already delivered the same chunk.
func (p *parentFeed) compare(sum digest, at time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.trialStart.IsZero() {
		p.trialStart = at
	}
	switch {
	case p.err != nil:
	case p.remove(sum) != nil: // the parent was faster than the source, so the parent passes its trial
		p.proven, p.pending = true, nil
	case !p.proven && at.Sub(p.trialStart) > trialDuration:
		p.err = errParentSlow
	default:
		p.pending = append(p.pending[max(0, len(p.pending)-maxPending):], pendingChunk{sum, at})
	}
}

// remove returns the body of the parent's chunk that matches the given digest, or nil. It discards
// that chunk and the ones before it. The caller must hold p.mu.
func (p *parentFeed) remove(sum digest) []byte {
	i := slices.IndexFunc(p.chunks, func(c unverifiedChunk) bool { return c.sum == sum })
	if i < 0 {
		return nil
	}
	body := p.chunks[i].body
	p.chunks = slices.Delete(p.chunks, 0, i+1)
	size := len(body) + frameOverhead
	p.unverifiedBytes = max(0, p.unverifiedBytes-size-size/4)
	return body
}

func (p *parentFeed) fail(err error) {
	defer p.notify()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.err = err
}

func (p *parentFeed) notify() {
	select {
	case p.changed <- struct{}{}:
	default:
	}
}

// await waits for the chunk that matches the given digest, and returns its body.
func (p *parentFeed) await(ctx context.Context, sum digest, deadline time.Time) ([]byte, error) {
	timer := time.NewTimer(time.Until(deadline))
	defer timer.Stop()
	for extended := false; ; {
		body, err := p.take(sum)
		if err != nil {
			return body, err
		}
		if body != nil {
			return body, nil
		}
		select {
		case <-p.changed:
		case <-timer.C:
			if extended {
				return nil, errParentLate
			}
			// Wait once more, briefly. This machine may have stalled with the chunk in its socket.
			extended = true
			timer.Reset(pauseGrace)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// take returns the body of the chunk that matches the given digest. It returns nil and no error if
// the chunk may still arrive.
func (p *parentFeed) take(sum digest) ([]byte, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if body := p.remove(sum); body != nil {
		return body, nil
	}
	if len(p.chunks) > 0 { // chunks arrive in order, so the parent has sent another one in its place
		return nil, errParentWrong
	}
	return nil, p.err
}
