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
	// tailSize is how many bytes at the end of a body stay in net/http's 4 KiB buffer, so that
	// HTTP/2 sends them in the frame that ends the stream. The size exceeds the header, frame and
	// TLS overhead of an LL-HLS part. A batchConn therefore reaches its expected byte count only
	// with that last frame, and sends the whole response in one write.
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
	arrived := time.Now()
	yieldMu.Lock()
	defer yieldMu.Unlock()
	if time.Since(arrived) < paceTimeout {
		runtime.Gosched()
	}
}
