package httpd

import (
	"net"
	"net/http"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// The tail is the last tailSize bytes of an HTTP/2 body. WriteBody writes it separately, so
	// that it stays in net/http's 4 KiB buffer and is sent in the frame that ends the stream.
	//
	// That matters to a batchConn, which holds writes back until it has seen as many bytes as the
	// body has. It also counts headers, framing and TLS overhead. The tail is larger than that
	// overhead for an LL-HLS part, so the count is reached only with the last frame, and the whole
	// response is sent in one write.
	tailSize = 4000
	// maxBufferedBodies bounds the buffers that stalled readers can hold. Beyond this limit, bodies
	// are written without a buffer.
	maxBufferedBodies = 128
	// paceTimeout limits pacing: a response that has waited this long in yieldToActive proceeds
	// without yielding.
	paceTimeout = 30 * time.Millisecond
)

// These variables are process-wide, because the memory and the scheduler are shared by all servers.
var (
	bufferedBodies atomic.Int32
	yieldMu        sync.Mutex
)

// WriteBody writes bufs as the whole body of a response, with few frames and socket writes. It
// consumes the list, but does not modify the bytes. The handler must return right after it.
func WriteBody(w http.ResponseWriter, r *http.Request, bufs net.Buffers) (int64, error) {
	size, tail := 0, 0
	for _, p := range bufs {
		size += len(p)
	}
	if r.ProtoMajor == 2 && size > tailSize {
		tail = tailSize
		yieldToActive()
	}
	if c, ok := r.Context().Value(batchKey{}).(*batchConn); ok {
		c.expect(size)
	}
	defer bufferedBodies.Add(-1)
	isOverLimit := bufferedBodies.Add(1) > maxBufferedBodies
	if isOverLimit || size <= tailSize {
		return bufs.WriteTo(w)
	}
	buf, sent := batchPool.Get().(*[batchSize]byte), 0
	// Write everything before the tail, and then the tail separately; see tailSize.
	for _, end := range [...]int{size - tail, size} {
		for sent < end {
			n, _ := bufs.Read(buf[:min(len(buf), end-sent)])
			n, err := w.Write(buf[:n])
			sent += n
			if err != nil {
				// Do not return buf to the pool, because an aborted write may still refer to it.
				return int64(sent), err
			}
		}
	}
	batchPool.Put(buf)
	return int64(sent), nil
}

// yieldToActive paces responses: it lets those in progress finish before another response starts.
// All viewers request a part at once, and HTTP/2 switches goroutines for every frame. Without
// pacing, hundreds of responses advance in turn, and their buffers evict each other from the CPU
// cache. A response that waits for its client is not runnable, so it does not delay other
// responses.
func yieldToActive() {
	// New responses queue on yieldMu. The first in the queue lets other runnable goroutines go
	// ahead once, and then leaves.
	arrived := time.Now()
	yieldMu.Lock()
	defer yieldMu.Unlock()
	if time.Since(arrived) < paceTimeout {
		runtime.Gosched()
	}
}
