package ladder

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"
)

// avoidPeriod is how long a node is chosen only as a last resort after transcoding has failed on
// it.
const avoidPeriod = time.Minute

// offer is a node's reply when it is asked to transcode: its load, and the connection on which to
// send it the request.
type offer struct {
	node string // "" for this node
	conn net.Conn
	load float64
	err  error
}

// assignWorker starts a rung (one transcoded rendition) on the least loaded node that accepts it. A
// node that is unreachable, full, too old or without ffmpeg makes no offer.
func (l *Ladder) assignWorker(ctx context.Context, r request) (offer, error) {
	// Assign one rung at a time, so that the loads include the rungs that were just placed.
	select {
	case l.assignLock <- struct{}{}:
		defer func() { <-l.assignLock }()
	case <-ctx.Done():
		return offer{}, ctx.Err()
	}
	offers := l.requestOffers(ctx)
	err := offers[0].err // this node's error is reported if no node makes an offer
	offers = slices.DeleteFunc(offers, func(o offer) bool { return o.err != nil })
	for i, o := range offers {
		if l.failedRecently(o.node) {
			offers[i].load += 1000 // above any real load, so that the node sorts last
		}
	}
	slices.SortStableFunc(offers, func(a, b offer) int { return cmp.Compare(a.load, b.load) })
	// Submit the request to each node in turn until one accepts. Close all other connections.
	var chosen offer
	for _, o := range offers {
		if chosen.conn == nil {
			if err = l.submit(o.conn, r); err == nil {
				chosen = o
				continue
			}
		}
		_ = o.conn.Close()
	}
	if chosen.conn == nil {
		return offer{}, fmt.Errorf("%w: %w", ErrNoWorker, err)
	}
	return chosen, nil
}

// requestOffers asks all nodes in parallel. The first offer is this node's.
func (l *Ladder) requestOffers(ctx context.Context) []offer {
	nodes := append([]string{""}, l.opts.Peers()...)
	offers := make([]offer, len(nodes))
	var wg sync.WaitGroup
	for i, node := range nodes {
		wg.Go(func() { offers[i] = l.requestOffer(ctx, node) })
	}
	wg.Wait()
	return offers
}

// requestOffer connects to a node's worker, or the local one if node is "", and reads its load.
func (l *Ladder) requestOffer(ctx context.Context, node string) offer {
	ctx, cancel := context.WithTimeout(ctx, l.limits.offerTimeout)
	defer cancel()
	o := offer{node: node}
	if node == "" {
		var workerEnd net.Conn
		o.conn, workerEnd = net.Pipe()
		go l.opts.Worker.Serve("", workerEnd) // Worker.Close waits for it
	} else if o.conn, o.err = l.opts.Open(ctx, node, Service); o.err != nil {
		return o
	}
	_ = o.conn.SetDeadline(time.Now().Add(l.limits.offerTimeout))
	if o.err = readJSON(o.conn, msgLoad, &o.load); o.err != nil {
		_ = o.conn.Close()
	}
	return o
}

// submit sends a request to a worker and waits until the worker accepts it.
func (l *Ladder) submit(c net.Conn, r request) error {
	_ = c.SetDeadline(time.Now().Add(l.limits.offerTimeout))
	if err := writeJSON(c, msgRequest, r); err != nil {
		return err
	}
	if _, err := readMessage(c, msgAccepted); err != nil {
		return err
	}
	return c.SetDeadline(time.Time{})
}

func (l *Ladder) markFailed(node string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failedAt[node] = time.Now()
}

func (l *Ladder) failedRecently(node string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Since(l.failedAt[node]) < avoidPeriod
}
