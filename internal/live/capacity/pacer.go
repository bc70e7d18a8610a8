package capacity

import (
	"context"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
	"golang.org/x/time/rate"

	"shoal/internal/network/httpd"
)

const (
	// The pacer may send a twentieth of a second's data at once, to make up for timers that fire
	// late. A longer burst would fill a slow router's queue.
	burstsPerSecond = 20
	minChunkBytes   = 4 << 10
	maxChunkBytes   = 16 << 10
	maxBurstBytes   = 8 * maxChunkBytes
	// visitBytes is how much a visitor may load before losing its place. It covers the watch page
	// with the scripts for sharing.
	visitBytes = 400 << 10
	maxVisits  = 1024
	// keepAliveInterval must be well below the HTTP server's write timeout.
	keepAliveInterval = time.Second
)

// pacer limits the total rate of responses, and serves visitors in the order of their arrival. If a
// crowd shared a slow line evenly, every page would time out before any had loaded.
type pacer struct {
	limiter *rate.Limiter

	mu        sync.Mutex
	visits    *simplelru.LRU[netip.Addr, visit]
	lastPlace uint64
	waiting   []*turn // by place
	isPausing bool    // a timer will call resume
}

type visit struct {
	place     uint64
	bytesLeft int
}

// turn is a chunk that waits to be sent.
type turn struct {
	place   uint64
	bytes   int
	granted chan struct{}
}

func newPacer() *pacer {
	visits, _ := simplelru.NewLRU[netip.Addr, visit](maxVisits, nil) // the size is valid
	return &pacer{limiter: rate.NewLimiter(rate.Inf, maxBurstBytes), visits: visits}
}

// setBitRate sets the limit, or removes it if bitRate is 0.
func (p *pacer) setBitRate(bitRate int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if bitRate == 0 {
		p.limiter.SetLimit(rate.Inf)
		p.limiter.SetBurst(maxBurstBytes)
		return
	}
	p.limiter.SetLimit(rate.Limit(bitRate) / 8)
	p.limiter.SetBurst(int(min(max(bitRate/8/burstsPerSecond, minChunkBytes), maxBurstBytes)))
}

// enqueue requests a turn for up to the given number of bytes. Without a visitor's address, the turn
// goes to the end of the queue.
func (p *pacer) enqueue(visitor netip.Addr, bytes int) *turn {
	p.mu.Lock()
	defer p.mu.Unlock()
	v, _ := p.visits.Get(visitor)
	// A new visitor, or one who has used up visitBytes, gets the last place in the queue.
	if v.bytesLeft <= 0 {
		p.lastPlace++
		v = visit{place: p.lastPlace, bytesLeft: visitBytes}
	}
	t := &turn{place: v.place, bytes: min(bytes, maxChunkBytes, p.limiter.Burst()), granted: make(chan struct{})}
	if visitor.IsValid() {
		v.bytesLeft -= t.bytes
		p.visits.Add(visitor, v)
	}
	i := slices.IndexFunc(p.waiting, func(other *turn) bool { return other.place > t.place })
	if i < 0 {
		i = len(p.waiting)
	}
	p.waiting = slices.Insert(p.waiting, i, t)
	p.grant()
	return t
}

// grant lets the waiting chunks be sent, in order, until the rate limit requires a pause. A chunk
// is granted before the pause that pays for it. Its writer can therefore queue its next chunk
// during the pause, and stays ahead of later visitors. The caller holds mu.
func (p *pacer) grant() {
	for !p.isPausing && len(p.waiting) > 0 {
		t := p.waiting[0]
		p.waiting = slices.Delete(p.waiting, 0, 1)
		t.bytes = min(t.bytes, p.limiter.Burst())
		pause := p.limiter.ReserveN(time.Now(), t.bytes).Delay()
		close(t.granted)
		if pause > 0 {
			p.isPausing = true
			time.AfterFunc(pause, p.resume)
		}
	}
}

func (p *pacer) resume() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.isPausing = false
	p.grant()
}

// cancel removes a turn if it is still waiting.
func (p *pacer) cancel(t *turn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiting = slices.DeleteFunc(p.waiting, func(other *turn) bool { return other == t })
}

type pacedWriter struct {
	http.ResponseWriter
	ctx       context.Context
	downloads *downloads
	visitor   netip.Addr // determines the place in the queue; the zero address goes to its end
}

var _ httpd.ResponseWrapper = (*pacedWriter)(nil)

func (w *pacedWriter) Write(p []byte) (written int, err error) {
	for written < len(p) {
		size, err := w.awaitTurn(len(p) - written)
		if err != nil {
			return written, err
		}
		n, err := w.ResponseWriter.Write(p[written : written+size])
		written += n
		w.downloads.sent.Add(int64(n))
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// awaitTurn returns how many of the given bytes may be written.
func (w *pacedWriter) awaitTurn(bytes int) (int, error) {
	t := w.downloads.pacer.enqueue(w.visitor, bytes)
	defer w.downloads.pacer.cancel(t)
	for {
		select {
		case <-t.granted:
			return t.bytes, w.ctx.Err()
		case <-w.ctx.Done():
			return 0, w.ctx.Err()
		case <-time.After(keepAliveInterval):
			// An empty write extends the response's write deadline.
			if _, err := w.ResponseWriter.Write(nil); err != nil {
				return 0, err
			}
		}
	}
}

// Unwrap is for http.ResponseController.
func (w *pacedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
