package peer

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/sys/retry"
)

const (
	// fetchFor is the timeout of a fetch. By then, the requester has stopped waiting.
	fetchFor = 5 * time.Second
	// fetchAtOnce limits the concurrent fetches per stream. More would only share the link, and the
	// newest media would arrive as late as the rest.
	fetchAtOnce = 2
	// fetchSilence is how long a node may send nothing before the next one is asked as well, so
	// that an unreachable node cannot use up the whole timeout.
	fetchSilence = time.Second
)

// ErrAbsent means that no node could supply the requested media.
var ErrAbsent = errors.New("not found on any reachable node")

// key identifies a part.
type key struct {
	live      media.LiveID
	rendition media.RenditionID
	epoch     media.Epoch
	segment   uint64
	part      uint32
}

// fetch is a part that is being fetched.
type fetch struct {
	done chan struct{}
	part []*media.Chunk // valid once done is closed; nil on failure
}

// Fetch returns the bytes of a part or segment that the stream lists, from memory or from another
// node. Concurrent callers share one transfer, and the stream keeps the result. Fetch returns
// ErrAbsent if the name is not listed or no node has the bytes.
func (r *Relay) Fetch(ctx context.Context, id media.LiveID, name m3u8.Name) ([]byte, error) {
	s, ok := r.Stream(id)
	if !ok {
		return nil, fmt.Errorf("fetch %s: %w", name, ErrAbsent)
	}
	a := &asked{live: id, rendition: name.Rendition, epoch: name.Epoch, segment: name.Number}
	g := find(s, a)
	switch {
	case g == nil || name.Sort == m3u8.InitFile:
		return nil, fmt.Errorf("fetch %s: %w", name, ErrAbsent)
	case name.Sort == m3u8.PartFile:
		if int64(name.Part) >= int64(len(g.Parts)) {
			return nil, fmt.Errorf("fetch %s: %w", name, ErrAbsent)
		}
		a.parts = []uint32{name.Part}
	default:
		for n := range g.Parts {
			a.parts = append(a.parts, uint32(n))
		}
	}
	want := *a
	want.parts = absent(s, a)
	got := r.load(ctx, &want)
	data := make([]byte, 0, g.Size)
	for _, n := range a.parts {
		chunks := g.Parts[n].Chunks
		if g.Parts[n].Absent() {
			chunks = got[n]
		}
		// Another request may have fetched the part since g was read, and then it was not loaded here.
		if chunks == nil {
			if now := find(s, a); now != nil && int(n) < len(now.Parts) && !now.Parts[n].Absent() {
				chunks = now.Parts[n].Chunks
			}
		}
		if chunks == nil {
			return nil, fmt.Errorf("fetch %s: %w", name, ErrAbsent)
		}
		for _, c := range chunks {
			data = append(data, c.Data...)
		}
	}
	return data, nil
}

// load fetches the given parts and waits for them, joining any fetches already in progress.
func (r *Relay) load(ctx context.Context, a *asked) map[uint32][]*media.Chunk {
	ctx, cancel := context.WithTimeout(ctx, fetchFor)
	defer cancel()
	all := map[uint32]*fetch{}
	ask := *a
	ask.parts = nil
	r.mu.Lock()
	if f := r.follows[a.live]; f != nil && !r.closed {
		for _, n := range a.parts[:min(len(a.parts), mostParts)] {
			k := key{a.live, a.rendition, a.epoch, a.segment, n}
			if r.fetches[k] == nil {
				r.fetches[k] = &fetch{done: make(chan struct{})}
				ask.parts = append(ask.parts, n)
			}
			all[n] = r.fetches[k]
		}
		if len(ask.parts) > 0 {
			mine := make(map[uint32]*fetch, len(ask.parts))
			for _, n := range ask.parts {
				mine[n] = all[n]
			}
			r.all.Go(func() { r.transfer(f, &ask, mine) })
		}
	}
	r.mu.Unlock()
	got := make(map[uint32][]*media.Chunk, len(all))
	for n, one := range all {
		select {
		case <-one.done:
			got[n] = one.part
		case <-ctx.Done():
			return got
		}
	}
	return got
}

// transfer fetches parts from the stream's current source, or from other nodes that may have them.
func (r *Relay) transfer(f *follow, a *asked, wanted map[uint32]*fetch) {
	ctx, cancel := context.WithTimeout(r.stopping, fetchFor)
	defer cancel()
	defer func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		for n, one := range wanted {
			delete(r.fetches, key{a.live, a.rendition, a.epoch, a.segment, n})
			close(one.done)
		}
	}()
	if !f.turns.enter(ctx, a.segment) {
		return
	}
	defer f.turns.leave()
	r.mu.Lock()
	nodes := []string{f.source}
	if f.source == "" {
		nodes = nil
	}
	r.mu.Unlock()
	others, _ := r.sources(a.live)
	for _, n := range others {
		if !slices.Contains(nodes, n) {
			nodes = append(nodes, n)
		}
	}
	s, ok := r.Hub.Stream(a.live)
	if !ok {
		return
	}
	r.gather(ctx, nodes, s, a, wanted)
}

// gather requests parts from each node in turn. It adds the next node when a request ends without
// all of them, or when nothing has arrived for fetchSilence.
func (r *Relay) gather(ctx context.Context, nodes []string, s *live.Stream, a *asked, wanted map[uint32]*fetch) {
	ctx, cancel := context.WithCancel(ctx)
	var asking sync.WaitGroup
	defer asking.Wait()
	defer cancel() // abort outstanding requests before waiting for them
	come, over := make(chan arrival), make(chan struct{}, len(nodes))
	silent := time.NewTimer(0)
	defer silent.Stop()
	for open, next := 0, 0; open > 0 || next < len(nodes); {
		select {
		case <-silent.C:
			if next == len(nodes) {
				continue
			}
			rest := *a
			rest.parts = slices.DeleteFunc(slices.Clone(a.parts), func(n uint32) bool { return wanted[n].part != nil })
			node := nodes[next]
			asking.Go(func() {
				r.requested(a, node, r.request(ctx, node, s, &rest, come))
				over <- struct{}{}
			})
			open, next = open+1, next+1
			silent.Reset(fetchSilence)
		case one := <-come:
			if one.chunks != nil && wanted[one.number].part == nil {
				wanted[one.number].part = one.chunks
			}
			if !slices.ContainsFunc(a.parts, func(n uint32) bool { return wanted[n].part == nil }) {
				return
			}
			silent.Reset(fetchSilence)
		case <-over:
			open--
			silent.Reset(0)
		case <-ctx.Done():
			return
		}
	}
}

// requested records the result of a request.
func (r *Relay) requested(a *asked, node string, err error) {
	if err == nil {
		r.metrics.fetches.WithLabelValues("ok").Inc()
		return
	}
	r.metrics.fetches.WithLabelValues("failed").Inc()
	r.Log.Debug("failed to fetch stream parts", "live", a.live, "node", node, "segment", a.segment, "error", err)
}

// arrival is a received part or, if chunks is nil, a sign of progress on it.
type arrival struct {
	number uint32
	chunks []*media.Chunk
}

// request fetches parts from one node, stores them in the stream and sends them on come.
func (r *Relay) request(ctx context.Context, node string, s *live.Stream, a *asked, come chan<- arrival) error {
	g := find(s, a)
	if g == nil {
		return ErrAbsent
	}
	l, err := r.dial(ctx, node, partsFrame, a.append)
	if err != nil {
		return err
	}
	defer func() { _ = l.Close() }()
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	// The other node may have to fetch the parts itself, so use the deadline of the whole fetch
	// instead of the silence timeout.
	if at, ok := ctx.Deadline(); ok {
		_ = l.SetReadDeadline(at)
	}
	say := func(one arrival) error {
		select {
		case come <- one:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	br := bufio.NewReaderSize(l.Conn, 32<<10)
	for range a.parts {
		kind, body, err := readFrame(br)
		if err != nil {
			return fmt.Errorf("read part: %w", err)
		}
		if kind != partFrame {
			return ErrAbsent
		}
		rd := &reader{b: body}
		n, count := uint32(rd.number(mostListed)), rd.number(mostPending)
		if err := rd.end("part"); err != nil {
			return err
		}
		if !slices.Contains(a.parts, n) || int64(n) >= int64(len(g.Parts)) {
			return fmt.Errorf("%w: part %d was not requested", errFrame, n)
		}
		chunks, err := r.readPart(br, a, g.Parts[n], int(count), func() error { return say(arrival{number: n}) })
		if err != nil {
			return err
		}
		// A part that has since left the window is still returned to the requester.
		if err := s.Fill(a.rendition, a.epoch, a.segment, n, chunks); err != nil && !errors.Is(err, live.ErrNoPart) {
			return err
		}
		if err := say(arrival{n, chunks}); err != nil {
			return err
		}
	}
	return nil
}

// readPart reads a part's chunks and checks them against its index entry p. It calls some after
// each chunk.
func (r *Relay) readPart(br *bufio.Reader, a *asked, p *media.Part, count int, some func() error) ([]*media.Chunk, error) {
	size := 0
	var chunks []*media.Chunk
	for range count {
		kind, body, err := readFrame(br)
		if err != nil {
			return nil, fmt.Errorf("read part: %w", err)
		}
		if kind != chunkFrame {
			return nil, fmt.Errorf("%w: unexpected frame %q in part", errFrame, kind)
		}
		c, err := readChunk(a.live, a.epoch, body)
		if err != nil {
			return nil, err
		}
		size += len(c.Data)
		if c.Elsewhere > 0 || size > p.Size || c.Segment != a.segment {
			return nil, fmt.Errorf("%w: chunk does not belong to the part", errFrame)
		}
		chunks = append(chunks, c)
		if err := some(); err != nil {
			return nil, err
		}
	}
	if size != p.Size || size == 0 {
		return nil, fmt.Errorf("%w: part has %d bytes, expected %d", errFrame, size, p.Size)
	}
	r.metrics.received.Add(float64(size))
	return chunks, nil
}

// backfill fetches the missing media of a held stream (see Relay.Hold), newest first. It fetches
// one segment at a time so as not to delay viewers' requests.
func (f *follow) backfill(ctx context.Context) {
	for range retry.Every(ctx, look) {
		s, ok := f.relay.Hub.Stream(f.id)
		if !ok || !f.isHeld() {
			continue
		}
		for _, id := range s.Renditions() {
			if a := newestAbsent(f.id, s.Window(id)); a != nil {
				f.relay.load(ctx, a)
				break
			}
		}
	}
}

// newestAbsent returns a request for the missing parts of the newest segment that has any, or nil.
func newestAbsent(id media.LiveID, w *live.Window) *asked {
	if w == nil {
		return nil
	}
	for g := w.Last(); g != nil; g = w.Segment(g.Number - 1) {
		if !g.Absent() {
			continue
		}
		a := &asked{live: id, rendition: w.Rendition, epoch: g.Init.Epoch, segment: g.Number}
		for n, p := range g.Parts {
			if p.Absent() {
				a.parts = append(a.parts, uint32(n))
			}
		}
		return a
	}
	return nil
}

// turns is a semaphore that admits the waiter with the highest number first.
type turns struct {
	mu      sync.Mutex
	free    int
	waiting []*turn
}

type turn struct {
	number uint64
	begin  chan struct{}
}

func newTurns(n int) *turns { return &turns{free: n} }

func (t *turns) enter(ctx context.Context, number uint64) bool {
	t.mu.Lock()
	if t.free > 0 {
		t.free--
		t.mu.Unlock()
		return true
	}
	one := &turn{number, make(chan struct{})}
	t.waiting = append(t.waiting, one)
	t.mu.Unlock()
	select {
	case <-one.begin:
		return true
	case <-ctx.Done():
	}
	t.mu.Lock()
	at := slices.Index(t.waiting, one)
	if at >= 0 {
		t.waiting = slices.Delete(t.waiting, at, at+1)
	}
	t.mu.Unlock()
	if at < 0 { // admitted just as ctx ended
		t.leave()
	}
	return false
}

func (t *turns) leave() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.waiting) == 0 {
		t.free++
		return
	}
	best := 0
	for i, w := range t.waiting {
		if w.number > t.waiting[best].number {
			best = i
		}
	}
	close(t.waiting[best].begin)
	t.waiting = slices.Delete(t.waiting, best, best+1)
}
