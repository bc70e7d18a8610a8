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
	"shoal/internal/network/carrier"
)

// A node that relays a stream may know of parts whose bytes it has not received, for example those
// from before it began to relay. Such parts are "absent". This file fetches their bytes from other
// nodes when they are needed.

const (
	// fetchTimeout limits the duration of a fetch. After this long, the viewer who needed the media
	// has stopped waiting.
	fetchTimeout = 5 * time.Second
	// maxConcurrentFetches limits the concurrent fetches per stream. More fetches would only share
	// the same bandwidth, and the newest media would arrive as late as the rest.
	maxConcurrentFetches = 2
	// hedgeDelay is how long a node may send nothing before the next node is asked as well, so that
	// an unreachable node cannot use up the whole timeout.
	hedgeDelay = time.Second
)

// ErrAbsent means that no node could supply the requested media.
var ErrAbsent = errors.New("not found on any reachable node")

// partKey identifies a part.
type partKey struct {
	live      media.LiveID
	rendition media.RenditionID
	epoch     media.Epoch
	segment   uint64
	part      uint32
}

// fetch is a part that is being fetched.
type fetch struct {
	done   chan struct{}
	chunks []*media.Chunk // valid once done is closed; nil on failure
}

// Fetch returns the bytes of a part or segment that the stream lists, from memory or from another
// node. Concurrent callers share one transfer, and the stream keeps the result. Fetch returns
// ErrAbsent if the name is not listed or no node has the bytes.
func (r *Relay) Fetch(ctx context.Context, id media.LiveID, name m3u8.Name) ([]byte, error) {
	s, ok := r.Stream(id)
	if !ok {
		return nil, fmt.Errorf("fetch %s: %w", name, ErrAbsent)
	}
	req := &partsRequest{live: id, rendition: name.Rendition, epoch: name.Epoch, segment: name.Number}
	seg := findSegment(s, req)
	switch {
	case seg == nil || name.Sort == m3u8.InitFile:
		return nil, fmt.Errorf("fetch %s: %w", name, ErrAbsent)
	case name.Sort == m3u8.PartFile:
		if int64(name.Part) >= int64(len(seg.Parts)) {
			return nil, fmt.Errorf("fetch %s: %w", name, ErrAbsent)
		}
		req.parts = []uint32{name.Part}
	default:
		for n := range seg.Parts {
			req.parts = append(req.parts, uint32(n))
		}
	}
	missing := *req
	missing.parts = missingParts(s, req)
	fetched := r.load(ctx, &missing)
	data := make([]byte, 0, seg.Size)
	for _, n := range req.parts {
		chunks := seg.Parts[n].Chunks
		if seg.Parts[n].Absent() {
			chunks = fetched[n]
		}
		if chunks == nil {
			// Another request may have fetched the part since seg was read, in which case this
			// request did not load it.
			chunks = localChunks(s, req, n)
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

// localChunks returns the chunks that the stream now has for part n of the requested segment, or nil.
func localChunks(s *live.Stream, req *partsRequest, n uint32) []*media.Chunk {
	seg := findSegment(s, req)
	if seg == nil || int(n) >= len(seg.Parts) || seg.Parts[n].Absent() {
		return nil
	}
	return seg.Parts[n].Chunks
}

// load fetches the given parts and waits for them, joining any fetches already in progress. It
// returns the chunks by part number. A part that could not be fetched has no chunks.
func (r *Relay) load(ctx context.Context, req *partsRequest) map[uint32][]*media.Chunk {
	if s, ok := r.Hub.Stream(req.live); ok && s.Withheld(req.rendition) {
		return nil // the link from the source has no room for this rendition
	}
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	fetches := r.startFetches(req)
	fetched := make(map[uint32][]*media.Chunk, len(fetches))
	for n, item := range fetches {
		select {
		case <-item.done:
			fetched[n] = item.chunks
		case <-ctx.Done():
			return fetched
		}
	}
	return fetched
}

// startFetches returns the fetch of each requested part, by part number. It starts one transfer for
// the parts that no other request is fetching yet. The result is empty if the relay is closed or
// does not follow the stream.
func (r *Relay) startFetches(req *partsRequest) map[uint32]*fetch {
	fetches := map[uint32]*fetch{}
	unclaimed := *req
	unclaimed.parts = nil
	r.mu.Lock()
	defer r.mu.Unlock()
	f := r.follows[req.live]
	if f == nil || r.closed {
		return fetches
	}
	for _, n := range req.parts[:min(len(req.parts), maxParts)] {
		k := partKey{req.live, req.rendition, req.epoch, req.segment, n}
		if r.fetches[k] == nil {
			r.fetches[k] = &fetch{done: make(chan struct{})}
			unclaimed.parts = append(unclaimed.parts, n)
		}
		fetches[n] = r.fetches[k]
	}
	if len(unclaimed.parts) > 0 {
		owned := make(map[uint32]*fetch, len(unclaimed.parts))
		for _, n := range unclaimed.parts {
			owned[n] = fetches[n]
		}
		r.tasks.Go(func() { r.transfer(f, &unclaimed, owned) })
	}
	return fetches
}

// transfer fetches parts from the stream's current source, or from other nodes that may have them.
// When it returns, every fetch in the wanted map is marked as done, whether or not it succeeded.
func (r *Relay) transfer(f *followedStream, req *partsRequest, wanted map[uint32]*fetch) {
	ctx, cancel := context.WithTimeout(r.stopping, fetchTimeout)
	defer cancel()
	defer func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		for n, item := range wanted {
			delete(r.fetches, partKey{req.live, req.rendition, req.epoch, req.segment, n})
			close(item.done)
		}
	}()
	if !f.fetchSlots.acquire(ctx, req.segment) {
		return
	}
	defer f.fetchSlots.release()
	nodes := r.fetchSources(f, req.live)
	s, ok := r.Hub.Stream(req.live)
	if !ok {
		return
	}
	r.fetchFromAny(ctx, nodes, s, req, wanted)
}

// fetchSources returns the nodes to ask for a stream's parts: its current source, if there is one,
// and then the other possible sources.
func (r *Relay) fetchSources(f *followedStream, id media.LiveID) []string {
	var nodes []string
	r.mu.Lock()
	if f.source != "" {
		nodes = append(nodes, f.source)
	}
	r.mu.Unlock()
	others, _ := r.sources(id)
	for _, n := range others {
		if !slices.Contains(nodes, n) {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// fetchFromAny requests parts from each node in turn. It asks the next node when a request ends
// with parts still missing, or when nothing has arrived for hedgeDelay.
func (r *Relay) fetchFromAny(ctx context.Context, nodes []string, s *live.Stream, req *partsRequest, wanted map[uint32]*fetch) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel() // abort outstanding requests before waiting for them
	arrivals, done := make(chan arrival), make(chan struct{}, len(nodes))
	// Each time the hedge timer fires, the next node is asked. Setting it to 0 asks that node at once.
	hedge := time.NewTimer(0)
	defer hedge.Stop()
	isMissing := func(n uint32) bool { return wanted[n].chunks == nil }
	inFlight, nextNode := 0, 0
	for inFlight > 0 || nextNode < len(nodes) {
		select {
		case <-hedge.C:
			if nextNode == len(nodes) {
				continue
			}
			remaining := *req
			remaining.parts = slices.DeleteFunc(slices.Clone(req.parts), func(n uint32) bool { return !isMissing(n) })
			node := nodes[nextNode]
			wg.Go(func() {
				err := r.request(ctx, node, s, &remaining, arrivals)
				if errors.Is(err, errSuperseded) {
					// A better connection to the same node has become available, so ask once more.
					err = r.request(ctx, node, s, &remaining, arrivals)
				}
				r.recordResult(req, node, err)
				done <- struct{}{}
			})
			inFlight++
			nextNode++
			hedge.Reset(hedgeDelay)
		case item := <-arrivals:
			if item.chunks != nil && isMissing(item.number) {
				wanted[item.number].chunks = item.chunks
			}
			if !slices.ContainsFunc(req.parts, isMissing) {
				return
			}
			hedge.Reset(hedgeDelay)
		case <-done:
			inFlight--
			hedge.Reset(0)
		case <-ctx.Done():
			return
		}
	}
}

// recordResult counts the result of a parts request in the metrics, and logs a failure.
func (r *Relay) recordResult(req *partsRequest, node string, err error) {
	if err == nil {
		r.metrics.fetches.WithLabelValues("ok").Inc()
		return
	}
	r.metrics.fetches.WithLabelValues("failed").Inc()
	r.Log.Debug("failed to fetch stream parts", "live", req.live, "node", node, "segment", req.segment, "error", err)
}

// arrival is a received part or, if the chunks field is nil, a notice that the part is still
// arriving.
type arrival struct {
	number uint32
	chunks []*media.Chunk
}

// request fetches parts from one node, stores them in the stream and sends them on the arrivals
// channel.
func (r *Relay) request(ctx context.Context, node string, s *live.Stream, req *partsRequest, arrivals chan<- arrival) error {
	seg := findSegment(s, req)
	if seg == nil {
		return ErrAbsent
	}
	conn, err := r.dial(carrier.WithBulk(ctx), node, partsFrame, req.append)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	// The other node may have to fetch the parts itself, so use the deadline of the whole fetch
	// instead of readTimeout.
	if at, ok := ctx.Deadline(); ok {
		_ = conn.SetReadDeadline(at)
	}
	deliver := func(item arrival) error {
		select {
		case arrivals <- item:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	br := bufio.NewReaderSize(conn.Conn, 32<<10)
	for range req.parts {
		kind, body, err := readFrame(br)
		if err != nil {
			return fmt.Errorf("read part: %w", err)
		}
		if kind != partFrame {
			return ErrAbsent
		}
		rd := &reader{b: body}
		n, count := uint32(rd.number(maxPartsPerSegment)), rd.number(maxPendingChunks)
		if err := rd.end("part"); err != nil {
			return err
		}
		if !slices.Contains(req.parts, n) || int64(n) >= int64(len(seg.Parts)) {
			return fmt.Errorf("%w: part %d was not requested", errFrame, n)
		}
		chunks, err := r.readPart(br, req, seg.Parts[n], int(count), func() error {
			if conn.superseded() {
				return errSuperseded
			}
			return deliver(arrival{number: n})
		})
		if err != nil {
			return err
		}
		// A part that has since left the window is still returned to the requester.
		if err := s.Fill(req.rendition, req.epoch, req.segment, n, chunks); err != nil && !errors.Is(err, live.ErrNoPart) {
			return err
		}
		if err := deliver(arrival{n, chunks}); err != nil {
			return err
		}
	}
	return nil
}

// readPart reads a part's chunks and checks them against its index entry p. It calls onProgress
// after each chunk.
func (r *Relay) readPart(br *bufio.Reader, req *partsRequest, p *media.Part, count int, onProgress func() error) ([]*media.Chunk, error) {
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
		c, err := readChunk(req.live, req.epoch, body)
		if err != nil {
			return nil, err
		}
		size += len(c.Data)
		if c.RemoteSize > 0 || size > p.Size || c.Segment != req.segment {
			return nil, fmt.Errorf("%w: chunk does not belong to the part", errFrame)
		}
		chunks = append(chunks, c)
		if err := onProgress(); err != nil {
			return nil, err
		}
	}
	if size != p.Size || size == 0 {
		return nil, fmt.Errorf("%w: part has %d bytes, expected %d", errFrame, size, p.Size)
	}
	r.metrics.received.Add(float64(size))
	return chunks, nil
}
